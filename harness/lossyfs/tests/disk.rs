//! Disks that programs use through the kernel.
//!
//! A process with several threads cannot enter a user namespace, so each test runs in a process of
//! its own: as this user and, if that is root, as an ordinary user as well.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use lossyfs::{
    Access, AccessKind, Decision, DirectoryEntries, Faults, Follower, Loss, LossyDisk, TornWrite,
    mount, unmount,
};
use test_support::installed;

/// Tells the test binary that it is the process of a test.
const MARK: &str = "FAULTLINE_TEST_OF_DISKS";
/// Gives an ordinary user a device that it may open, whatever the machine has, and a user
/// namespace.
const AS_NOBODY: &str = "mount -t tmpfs none /mnt && mknod -m 666 /mnt/fuse c 10 229 \
     && mount --bind /mnt/fuse /dev/fuse \
     && exec setpriv --reuid=65534 --regid=65534 --clear-groups \
        unshare --user --map-root-user \"$0\" \"$@\"";

/// Runs the body of a test in processes that may mount file systems.
fn isolated(test: &str, body: fn()) {
    if std::env::var_os(MARK).is_some() {
        return body();
    }
    let as_root: &[&str] = &["unshare", "--mount"];
    let as_nobody: &[&str] = &["unshare", "--mount", "sh", "-c", AS_NOBODY];
    let as_user: &[&str] = &["unshare", "--user", "--map-root-user", "--mount"];
    let is_root = rustix::process::geteuid().is_root();
    for user in if is_root { vec![as_root, as_nobody] } else { vec![as_user] } {
        // An ordinary user may not be able to reach the path of the binary.
        let mut command = Command::new(user[0]);
        command.args(&user[1..]).args(["/proc/self/fd/0", test, "--exact", "--nocapture"]);
        command.stdin(File::open(std::env::current_exe().unwrap()).unwrap()).env(MARK, "1");
        let output = command.output().unwrap();
        let description =
            String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.success() && description.contains("1 passed"),
            "{user:?}: {description}"
        );
    }
}

/// Runs a program on a disk. Returns the disk as it is when the program has ended, or when it
/// receives from `cut` that its power is to be cut.
fn run(directory: &Path, program: impl FnOnce(&Path) + Send) -> LossyDisk {
    run_prepared(directory, |_| {}, program)
}

/// Does the same with a disk that is prepared first.
fn run_prepared(
    directory: &Path,
    prepare: impl FnOnce(&mut LossyDisk),
    program: impl FnOnce(&Path) + Send,
) -> LossyDisk {
    let (devices, device) = channel();
    let (follow, followed) = channel();
    std::thread::scope(|scope| {
        let running = scope.spawn(move || {
            netns::leave_mounts().unwrap();
            devices.send(mount(directory).unwrap()).unwrap();
            followed.recv().unwrap();
            program(directory);
            unmount(directory).unwrap();
        });
        let device = device.recv().unwrap();
        let mut disk = LossyDisk::start(device, directory, DirectoryEntries::Ext4).unwrap();
        prepare(&mut disk);
        follow.send(()).unwrap();
        running.join().unwrap();
        disk
    })
}

fn directory() -> tempfile::TempDir {
    tempfile::tempdir().unwrap()
}

fn append(path: &Path, text: &str) -> File {
    let mut file = File::options().append(true).create(true).open(path).unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

#[test]
fn what_was_synced_survives_a_thousand_power_failures_and_nothing_else() {
    isolated("what_was_synced_survives_a_thousand_power_failures_and_nothing_else", || {
        let place = directory();
        let mut synced = String::new();
        for round in 0..1_000 {
            let line = format!("{round}\n");
            let size = synced.len();
            let disk = run(place.path(), |disk| {
                let log = disk.join("log");
                assert_eq!(std::fs::read_to_string(&log).unwrap_or_default().len(), size);
                append(&log, &line).sync_data().unwrap();
                append(&log, "lost");
                std::fs::write(disk.join("other"), "lost").unwrap();
            });
            let Loss { bytes, names, writes, syncs, .. } = disk.lose(None).unwrap();
            assert_eq!((bytes, names, writes, syncs), (8, 1, 3, 1), "round {round}");
            synced += &line;
            assert_eq!(std::fs::read_to_string(place.path().join("log")).unwrap(), synced);
            assert!(!place.path().join("other").exists());
        }
    });
}

#[test]
fn power_that_fails_at_any_moment_spares_what_a_sync_has_acknowledged() {
    isolated("power_that_fails_at_any_moment_spares_what_a_sync_has_acknowledged", || {
        let place = directory();
        let log = place.path().join("log");
        for round in 0..100 {
            let (devices, device) = channel();
            let mut synced = log.metadata().map_or(0, |found| found.len());
            let synced = std::thread::scope(|scope| {
                let writer = scope.spawn(|| {
                    netns::leave_mounts().unwrap();
                    devices.send(mount(place.path()).unwrap()).unwrap();
                    // The power may fail before the file is open.
                    if let Ok(mut file) = File::options().append(true).create(true).open(&log) {
                        while file.write_all(b"line\n").and_then(|()| file.sync_data()).is_ok() {
                            synced += 5;
                        }
                    }
                    unmount(place.path()).unwrap();
                    synced
                });
                let device = device.recv().unwrap();
                let disk = LossyDisk::start(device, place.path(), DirectoryEntries::Ext4).unwrap();
                std::thread::sleep(Duration::from_micros(100 * round));
                drop(disk.power_off());
                let synced = writer.join().unwrap();
                disk.lose(Some((TornWrite::Last, &mut |bound| round % bound))).unwrap();
                synced
            });
            // The sync that was cut short may have left a part of its line, also the second one
            // alone.
            let kept = std::fs::read(&log).unwrap_or_default();
            assert!((synced..=synced + 5).contains(&(kept.len() as u64)), "round {round}");
            assert_ne!(kept[synced as usize..], *b"line\n", "round {round}");
            assert!(kept[..synced as usize].chunks(5).all(|line| line == b"line\n"));
            std::fs::write(&log, &kept[..synced as usize]).unwrap();
        }
    });
}

#[test]
fn memory_maps_reach_the_disk_when_they_are_synced() {
    if !installed("python3") {
        return;
    }
    isolated("memory_maps_reach_the_disk_when_they_are_synced", || {
        let place = directory();
        let page = rustix::param::page_size();
        std::fs::write(place.path().join("map"), vec![b'.'; 2 * page]).unwrap();
        let program = "import mmap, sys\n\
             file = open(sys.argv[1], 'r+b'); pages = mmap.mmap(file.fileno(), 0)\n\
             pages[0:6] = b'synced'; pages.flush(0, mmap.PAGESIZE)\n\
             file.seek(1); assert file.read(5) == b'ynced'\n\
             pages[mmap.PAGESIZE:mmap.PAGESIZE + 4] = b'lost'; pages.close()";
        let disk = run(place.path(), |disk| {
            let mut python = Command::new("python3");
            let ended = python.args(["-c", program]).arg(disk.join("map")).status().unwrap();
            assert!(ended.success());
        });
        disk.lose(None).unwrap();
        let kept = std::fs::read(place.path().join("map")).unwrap();
        assert_eq!((&kept[..7], &kept[page..page + 4]), (&b"synced."[..], &b"...."[..]));
    });
}

#[derive(Debug)]
struct FailingOverwrites;

impl Faults for FailingOverwrites {
    fn is_active(&self) -> bool {
        true
    }

    fn is_full(&self) -> bool {
        false
    }

    fn decide(&self, access: &Access) -> Decision {
        match access.kind {
            AccessKind::Overwrite => Decision::Fail(rustix::io::Errno::IO),
            _ => Decision::Proceed,
        }
    }
}

#[test]
fn failed_write_of_a_memory_map_is_reported_once_unless_the_node_restarts() {
    if !installed("python3") {
        return;
    }
    isolated("failed_write_of_a_memory_map_is_reported_once_unless_the_node_restarts", || {
        let program = "import mmap, sys\n\
             file = open(sys.argv[1], 'r+b'); mmap.mmap(file.fileno(), 0)[0:3] = b'new'";
        for (restarts, durable) in [(false, "old"), (true, "new")] {
            let place = directory();
            std::fs::write(place.path().join("map"), "old").unwrap();
            let control = OnceLock::new();
            let prepare = |disk: &mut LossyDisk| {
                control.get_or_init(|| disk.control()).inject(Arc::new(FailingOverwrites));
            };
            let disk = run_prepared(place.path(), prepare, |disk| {
                let map = disk.join("map");
                let ended = Command::new("python3").args(["-c", program]).arg(&map).status();
                assert!(ended.unwrap().success());
                if restarts {
                    control.get().unwrap().note_restart().unwrap();
                }
                let file = File::open(&map).unwrap();
                assert_eq!(file.sync_data().is_ok(), restarts);
                file.sync_data().unwrap();
                assert_eq!(std::fs::read_to_string(&map).unwrap(), "new");
            });
            disk.lose(None).unwrap();
            assert_eq!(std::fs::read_to_string(place.path().join("map")).unwrap(), durable);
        }
    });
}

#[test]
fn a_disk_that_is_kept_is_the_directory_that_programs_made_of_it() {
    isolated("a_disk_that_is_kept_is_the_directory_that_programs_made_of_it", || {
        let place = directory();
        let model = directory();
        let script = "set -e; cd \"$0\"; umask 027\n\
             mkdir -p a/b/c d; echo one > a/one; echo two > a/b/two; ln a/one a/b/same\n\
             ln -s ../one a/b/link; chmod 400 a/b/two; mkfifo d/pipe; mv a/b d/moved\n\
             rmdir d/moved/c; mkdir -m 500 closed; echo three > three; mv three a/one\n\
             dd if=/dev/zero of=sparse bs=1 count=1 seek=1000000 2>/dev/null; truncate -s 10 a/one\n\
             for n in $(seq 300); do echo $n > d/file-with-a-long-name-$n; done; rm d/*-name-1*";
        let made = |at: &Path| {
            assert!(Command::new("sh").args(["-c", script]).arg(at).status().unwrap().success());
        };
        made(model.path());
        run(place.path(), made).keep().unwrap();
        // Once more: what was loaded is what was stored.
        run(place.path(), |disk| assert_eq!(listing(disk), listing(model.path()))).keep().unwrap();
        assert_eq!(listing(place.path()), listing(model.path()));
        assert!(!place.path().with_extension("disk").exists(), "the contents have moved back");
    });
}

/// Describes everything in a directory, with contents.
fn listing(directory: &Path) -> Vec<String> {
    let mut found = Vec::new();
    let mut open = vec![directory.to_path_buf()];
    while let Some(path) = open.pop() {
        let attributes = path.symlink_metadata().unwrap();
        let name = path.strip_prefix(directory).unwrap().display().to_string();
        let content = match () {
            () if attributes.is_file() => std::fs::read_to_string(&path).unwrap(),
            () if attributes.is_symlink() => format!("{:?}", path.read_link().unwrap()),
            () => String::new(),
        };
        let links = if attributes.is_dir() { 0 } else { attributes.nlink() };
        let mode = attributes.mode();
        let user = attributes.uid();
        found.push(format!("{name} {mode:o} {user} {links} {} {content}", content.len()));
        if attributes.is_dir() {
            open.extend(std::fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
    }
    found.sort();
    found
}

#[test]
fn synchronous_writes_need_no_sync() {
    isolated("synchronous_writes_need_no_sync", || {
        let place = directory();
        let disk = run(place.path(), |disk| {
            let flags = rustix::fs::OFlags::DSYNC.bits() as i32;
            let mut options = File::options();
            let options = options.write(true).create(true).custom_flags(flags);
            options.open(disk.join("file")).unwrap().write_all(b"there").unwrap();
        });
        disk.lose(None).unwrap();
        assert_eq!(std::fs::read(place.path().join("file")).unwrap(), b"there");
    });
}

/// Looks for digits.
#[derive(Debug)]
struct Digits(std::sync::mpsc::Sender<(&'static str, Vec<u64>)>);

impl Follower for Digits {
    fn find(&self, bytes: &[u8]) -> Vec<u64> {
        let pairs = bytes.windows(2).filter(|pair| pair.iter().all(u8::is_ascii_digit));
        pairs.map(|pair| std::str::from_utf8(pair).unwrap().parse().unwrap()).collect()
    }

    fn durable(&mut self, found: Vec<u64>) {
        self.0.send(("durable", found)).unwrap();
    }

    fn lost(&mut self, found: Vec<u64>) {
        self.0.send(("lost", found)).unwrap();
    }
}

#[test]
fn follower_hears_when_a_write_is_durable_and_when_it_never_was() {
    isolated("follower_hears_when_a_write_is_durable_and_when_it_never_was", || {
        let place = directory();
        let (news, heard) = channel();
        let heard = Mutex::new(heard);
        let heard_now = || heard.lock().unwrap().try_iter().collect::<Vec<_>>();
        let follow = |disk: &mut LossyDisk| disk.follow(Box::new(Digits(news)));
        let disk = run_prepared(place.path(), follow, |directory| {
            let log = directory.join("log");
            append(&log, "a 1");
            let file = append(&log, "2 b");
            assert_eq!(heard_now(), []);
            file.sync_data().unwrap();
            assert_eq!(heard_now(), [("durable", vec![12])], "it lies across two writes");
            append(&directory.join("removed"), "34");
            std::fs::remove_file(directory.join("removed")).unwrap();
            append(&log, "56");
        });
        disk.lose(None).unwrap();
        // The kernel decides when a removed file is gone.
        let each = |(news, found): (_, Vec<_>)| found.into_iter().map(move |it| (it, news));
        let mut heard: Vec<_> = heard_now().into_iter().flat_map(each).collect();
        heard.sort_unstable();
        assert_eq!(heard, [(34, "lost"), (56, "lost")]);
    });
}

#[test]
fn only_what_is_old_survives_without_a_sync_if_a_kernel_writes_it_back() {
    isolated("only_what_is_old_survives_without_a_sync_if_a_kernel_writes_it_back", || {
        let place = directory();
        let write_back = |disk: &mut LossyDisk| disk.write_back_after(Duration::from_secs(1));
        let disk = run_prepared(place.path(), write_back, |directory| {
            std::fs::create_dir(directory.join("old")).unwrap();
            append(&directory.join("old/file"), "kept");
            std::fs::create_dir(directory.join("new")).unwrap();
            std::thread::sleep(Duration::from_secs(2));
            append(&directory.join("new/file"), "lost");
        });
        disk.lose(None).unwrap();
        assert_eq!(std::fs::read(place.path().join("old/file")).unwrap(), b"kept");
        assert!(!place.path().join("new/file").exists());
    });
}
