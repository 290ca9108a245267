//! Tries whether the disks of nodes can be made to fail on this machine.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};

use anyhow::{Context, ensure};
use faultline_spec::workload::FileOperation;
use lossyfs::{DirectoryEntries, LossyDisk};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, getpid, pidfd_getfd, pidfd_open};

use super::FileCalls;
use crate::processes::OURSELVES;

/// Mounts a disk, writes two files, syncs one of them, and cuts the power.
pub fn try_lossy_disk() -> anyhow::Result<()> {
    let place = tempfile::tempdir().context("cannot create a directory")?;
    let directory = place.path().join("disk");
    std::fs::create_dir(&directory)?;
    let (devices, device) = channel();
    let program = std::thread::spawn({
        let directory = directory.clone();
        move || write(&directory, &devices)
    });
    let disk = match device.recv() {
        Ok(device) => Some(LossyDisk::start(device, &directory, DirectoryEntries::Ext4)?),
        Err(_) => None,
    };
    program.join().expect("it does not panic").context("cannot use the FUSE file system")?;
    disk.context("there is no disk")?.lose(None)?;
    let synced = std::fs::read(directory.join("synced")).unwrap_or_default();
    ensure!(synced == b"synced", "a simulated power loss dropped synced data");
    ensure!(!directory.join("other").exists(), "a simulated power loss kept unsynced data");
    Ok(())
}

/// Plays the program that uses the disk.
fn write(directory: &Path, devices: &Sender<std::os::fd::OwnedFd>) -> io::Result<()> {
    netns::leave_mounts()?;
    let device = lossyfs::mount(directory)?;
    devices.send(device).expect("somebody waits for it");
    let mut synced = File::create(directory.join("synced"))?;
    synced.write_all(b"synced")?;
    synced.sync_all()?;
    drop(synced);
    std::fs::write(directory.join("other"), "not synced")?;
    lossyfs::unmount(directory)
}

/// Checks that an operation of a program can be made to fail, and works again afterwards.
pub fn try_file_calls() -> Result<String, String> {
    let place = tempfile::tempdir().map_err(|error| error.to_string())?;
    let data = place.path().join("data");
    std::fs::create_dir(&data).map_err(|error| error.to_string())?;
    let calls = Arc::new(FileCalls::new(&data, vec![FileOperation::Open]));
    let fault = r#"{"node":"n1","on":"open","error":"EDQUOT"}"#;
    let fault = serde_json::from_str(fault).expect("the fault is well formed");
    calls.begin("probe", &fault, 0);
    let is_created = |name: &str| create(&calls, &data.join(name));
    if is_created("refused")? {
        return Err("creating a file succeeded despite an injected error".into());
    }
    let counts = calls.end("probe").unwrap_or_default();
    if counts.disturbed == 0 {
        return Err("creating a file failed, but the system call was not intercepted".into());
    }
    if !is_created("allowed")? {
        return Err("creating a file failed although no error was injected".into());
    }
    Ok("a system call failed with an injected error, and succeeded once the fault ended".into())
}

/// Whether `short: true` works. It writes to the node's descriptor, which takes `pidfd_getfd`.
pub fn can_shorten_writes() -> bool {
    let Ok(ourselves) = pidfd_open(getpid(), PidfdFlags::empty()) else { return false };
    pidfd_getfd(&ourselves, ourselves.as_raw_fd(), PidfdGetfdFlags::empty()).is_ok()
}

/// Whether a program with intercepted calls can create a file.
fn create(calls: &Arc<FileCalls>, path: &Path) -> Result<bool, String> {
    let script = ["-c".to_string(), format!(": > '{}'", path.display())];
    let mut command = Command::new(OURSELVES);
    command.args(calls.arguments(Path::new("/bin/sh"), &script, false));
    command.stdin(calls.supervise(None).map_err(|error| error.to_string())?);
    let output = command.output().map_err(|error| error.to_string())?;
    let printed = String::from_utf8_lossy(&output.stderr);
    match printed.lines().find(|line| line.starts_with("faultline intercept:")) {
        Some(line) => Err(line.to_string()),
        None => Ok(output.status.success() && path.exists()),
    }
}
