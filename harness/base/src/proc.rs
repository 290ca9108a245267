//! Reads `/proc` with `procfs`, whatever processes and their files are called.
//!
//! Names are bytes, and the kernel cuts that of a program after 15, even within a character. Most
//! parsers of `procfs` refuse a file that is not UTF-8, so they get it through [`read`].

use std::fmt::Display;
use std::io;
use std::path::PathBuf;

use procfs::process::{MemoryMap, MemoryMaps, Process, Stat, Status, all_processes};
use procfs::{FromRead, ProcessCGroup, ProcessCGroups};

/// Parses a file of a process or thread. Bytes that are not UTF-8 become U+FFFD.
pub fn read<T: FromRead>(pid: impl Display, file: &str) -> io::Result<T> {
    let bytes = std::fs::read(format!("/proc/{pid}/{file}"))?;
    T::from_read(String::from_utf8_lossy(&bytes).as_bytes())
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

pub fn stat(pid: u32) -> io::Result<Stat> {
    read(pid, "stat")
}

pub fn status(thread: u32) -> io::Result<Status> {
    read(thread, "status")
}

/// Returns the memory mappings of a process. It has none once it has ended.
pub fn maps(pid: u32) -> io::Result<MemoryMaps> {
    read(pid, "maps")
}

/// Returns the path of a mapped file. That in `maps` is inexact: it is escaped and decoded.
pub fn mapped_file(pid: u32, map: &MemoryMap) -> Option<PathBuf> {
    let (begin, end) = map.address;
    std::fs::read_link(format!("/proc/{pid}/map_files/{begin:x}-{end:x}")).ok()
}

/// Returns the arguments of a process, each followed by a zero. `procfs` would drop empty ones.
pub fn command_line(pid: u32) -> Vec<u8> {
    std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default()
}

/// Opens the directory of a process or thread, unless it is gone.
pub fn process(pid: u32) -> Option<Process> {
    Process::new(pid.try_into().ok()?).ok()
}

/// Returns the path of the program of a process.
pub fn executable(pid: u32) -> Option<PathBuf> {
    process(pid)?.exe().ok()
}

/// Returns the ids of the threads of a process, or none if it is gone.
pub fn threads(pid: u32) -> Vec<u32> {
    let threads = process(pid).and_then(|process| process.tasks().ok());
    threads.into_iter().flatten().flatten().map(|thread| thread.tid as u32).collect()
}

/// Returns the pids of all processes.
pub fn pids() -> Vec<u32> {
    all_processes().into_iter().flatten().flatten().map(|process| process.pid as u32).collect()
}

/// Returns the control groups of this process.
pub fn own_cgroups() -> Vec<ProcessCGroup> {
    read::<ProcessCGroups>("self", "cgroup").into_iter().flatten().collect()
}
