//! Runs file operations until a power failure: on ext4 in an image file, and on a lossy disk.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::channel;

use lossyfs::{DirectoryEntries, LossyDisk};
use test_support::{installed, skip_without};

use crate::faults::Markers;

/// The content of every file by its path. A directory is an empty file.
pub(crate) type Tree = BTreeMap<PathBuf, Vec<u8>>;

/// The defaults, but that neither time nor reading commits the journal.
const MOUNT_OPTIONS: &str = "loop,commit=3600,noatime";

/// The result of a sequence of operations.
pub(crate) struct Outcome {
    /// The errno of each operation.
    pub(crate) errors: String,
    /// What survived the power failure.
    pub(crate) kept: Tree,
}

/// An image of ext4 with the initial files.
pub(crate) struct Ext4(tempfile::TempDir);

impl Ext4 {
    /// Returns none, and says that the test is skipped, if this machine cannot mount an image.
    pub(crate) fn new() -> Option<Self> {
        if !rustix::process::geteuid().is_root() {
            skip_without("root");
            return None;
        }
        if !installed("mkfs.ext4") || !installed("python3") {
            return None;
        }
        let ext4 = Self(tempfile::tempdir().unwrap());
        let image = ext4.0.path().join("image");
        let directory = ext4.0.path().join("mounted");
        std::fs::create_dir(&directory).unwrap();
        std::fs::File::create(&image).unwrap().set_len(16 << 20).unwrap();
        let options = ["-q", "-b", "4096", "-I", "256", "-E", "lazy_itable_init=0"];
        assert!(succeeds(Command::new("mkfs.ext4").args(options).arg(&image)));
        if mounted(&image, &directory, || fill(&directory.join("data"))).is_none() {
            skip_without("loop devices");
            return None;
        }
        Some(ext4)
    }

    /// A copy of the image, made while nothing runs, is what the device holds at a power failure.
    pub(crate) fn run(&self, operations: &[String]) -> Outcome {
        let [image, running, crashed, directory] =
            ["image", "running", "crashed", "mounted"].map(|name| self.0.path().join(name));
        let data = directory.join("data");
        copy(&image, &running);
        let execute = || execute(&data, Path::new("-"), operations, || copy(&running, &crashed));
        let errors = mounted(&running, &directory, execute).unwrap();
        Outcome { errors, kept: mounted(&crashed, &directory, || read_tree(&data)).unwrap() }
    }

    /// The same with the image on a small tmpfs, where only its free blocks are holes.
    pub(crate) fn run_with_faults(&self, operations: &[String]) -> Outcome {
        let place = tempfile::tempdir().unwrap();
        let [running, directory] = ["running", "mounted"].map(|name| place.path().join(name));
        let data = directory.join("data");
        let crashed = self.0.path().join("crashed");
        let execute = || {
            assert!(succeeds(Command::new("fstrim").arg(&directory)));
            execute(&data, Path::new("-"), operations, || copy(&running, &crashed))
        };
        let on_tmpfs = || {
            netns::leave_mounts().unwrap();
            let options = ["-t", "tmpfs", "-o", "size=20m,huge=never", "tmpfs"];
            assert!(succeeds(Command::new("mount").args(options).arg(place.path())));
            std::fs::create_dir(&directory).unwrap();
            std::fs::write(&running, std::fs::read(self.0.path().join("image")).unwrap()).unwrap();
            let errors = mounted(&running, &directory, execute).unwrap();
            Outcome { errors, kept: mounted(&crashed, &directory, || read_tree(&data)).unwrap() }
        };
        std::thread::scope(|scope| scope.spawn(on_tmpfs).join().unwrap())
    }
}

/// Runs operations on a lossy disk. Also returns what the program saw before and after each.
pub(crate) fn run_model(rule: DirectoryEntries, operations: &[String]) -> (Outcome, Vec<Tree>) {
    let place = tempfile::tempdir().unwrap();
    let data = &place.path().join("data");
    let states = &place.path().join("states");
    fill(data);
    let (devices, device) = channel();
    let (disks, disk) = channel::<LossyDisk>();
    let (errors, disk) = std::thread::scope(|scope| {
        let program = scope.spawn(move || {
            netns::leave_mounts().unwrap();
            devices.send(lossyfs::mount(data).unwrap()).unwrap();
            let disk = disk.recv().unwrap();
            let errors = execute(data, states, operations, || drop(disk.power_off()));
            lossyfs::unmount(data).unwrap();
            (errors, disk)
        });
        let started = LossyDisk::start(device.recv().unwrap(), data, rule).unwrap();
        started.control().inject(Arc::new(Markers(place.path().into())));
        disks.send(started).unwrap();
        program.join().unwrap()
    });
    disk.lose(None).unwrap();
    let seen = (0..=operations.len()).map(|step| read_tree(&states.join(step.to_string())));
    (Outcome { errors, kept: read_tree(data) }, seen.collect())
}

/// Creates the files that are durable in the beginning.
fn fill(data: &Path) {
    std::fs::create_dir_all(data.join("d")).unwrap();
    std::fs::write(data.join("a"), [255; 10_000]).unwrap();
    std::fs::write(data.join("d/a"), [254; 100]).unwrap();
}

/// Executes operations, and cuts the power while the program still has its files open.
fn execute(data: &Path, states: &Path, operations: &[String], cut: impl FnOnce()) -> String {
    let mut python = Command::new("python3");
    python.args(["-S", "-c", include_str!("operations.py")]).args([data, states]).args(operations);
    let mut python = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut errors = String::new();
    BufReader::new(python.stdout.take().unwrap()).read_line(&mut errors).unwrap();
    cut();
    assert!(python.wait().unwrap().success(), "{operations:?}");
    errors
}

/// Calls a function while an image is mounted, in a mount namespace of its own.
fn mounted<T: Send>(image: &Path, directory: &Path, act: impl FnOnce() -> T + Send) -> Option<T> {
    let inside = || {
        netns::leave_mounts().ok()?;
        let mut mount = Command::new("mount");
        let result =
            succeeds(mount.args(["-o", MOUNT_OPTIONS]).args([image, directory])).then(act)?;
        lossyfs::unmount(directory).unwrap();
        Some(result)
    };
    std::thread::scope(|scope| scope.spawn(inside).join().unwrap())
}

/// Copies an image to a new file: a loop device may still have the old one.
fn copy(from: &Path, to: &Path) {
    let options = ["--sparse=always", "--remove-destination"];
    assert!(succeeds(Command::new("cp").args(options).args([from, to])));
}

fn succeeds(command: &mut Command) -> bool {
    command.status().is_ok_and(|status| status.success())
}

fn read_tree(root: &Path) -> Tree {
    let mut tree = Tree::new();
    let mut open = vec![root.to_path_buf()];
    while let Some(directory) = open.pop() {
        for entry in std::fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            let content = if path.is_dir() { Vec::new() } else { std::fs::read(&path).unwrap() };
            tree.insert(path.strip_prefix(root).unwrap().into(), content);
            open.extend(path.is_dir().then_some(path));
        }
    }
    tree
}
