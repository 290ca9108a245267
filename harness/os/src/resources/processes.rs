//! How many more processes can start. For the kernel's limits, each thread is one.

use std::fs::{self, DirEntry, read_to_string};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::process::{Pid, Resource, getrlimit, getuid, test_kill_process};

/// Returns how many can start, if they are fewer than `wanted`.
pub(super) fn left_below(wanted: u64) -> Option<u64> {
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    let groups = groups.lines().filter_map(|it| left_in_cgroup(Path::new("/sys/fs/cgroup"), it));
    groups.chain(left_to_user(wanted)).min().filter(|left| *left < wanted)
}

/// Returns what the tightest limit leaves to the group in a line of `/proc/self/cgroup`.
fn left_in_cgroup(root: &Path, line: &str) -> Option<u64> {
    let (controller, group) = line.split_once(':')?.1.split_once(":/")?;
    // Version 2 names no controller.
    if !matches!(controller, "" | "pids") {
        return None;
    }
    let left = |group: &Path| {
        let directory = root.join(controller).join(group);
        let read = |file| read_to_string(directory.join(file)).ok()?.trim().parse::<u64>().ok();
        Some(read("pids.max")?.saturating_sub(read("pids.current")?))
    };
    Path::new(group).ancestors().filter_map(left).min()
}

/// Returns what `ulimit -u` leaves. Counting is slow, so it is skipped if enough must be left.
fn left_to_user(wanted: u64) -> Option<u64> {
    let limit = getrlimit(Resource::Nproc).current?;
    if getuid().is_root() || threads_of_host()? + wanted <= limit {
        return None;
    }
    let used = fs::read_dir("/proc").ok()?.flatten().filter_map(|it| own_threads(&it)).sum();
    Some(limit.saturating_sub(used))
}

fn threads_of_host() -> Option<u64> {
    let load = read_to_string("/proc/loadavg").ok()?;
    load.split_once('/')?.1.split(' ').next()?.parse().ok()
}

/// Returns the number of threads of a process, if it is this user's.
fn own_threads(process: &DirEntry) -> Option<u64> {
    let pid = Pid::from_raw(process.file_name().to_str()?.parse().ok()?)?;
    // In a user namespace all other users appear as `nobody`, who may be this one.
    test_kill_process(pid).ok()?;
    let tasks = process.path().join("task").metadata().ok()?;
    if tasks.uid() != getuid().as_raw() {
        return None;
    }
    // A directory has two links, and one for each directory in it.
    Some(tasks.nlink().saturating_sub(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_of_a_parent_group_counts() {
        let root = tempfile::tempdir().unwrap();
        for (group, limit) in [("ci", "100\n"), ("ci/job", "max\n")] {
            let group = root.path().join(group);
            fs::create_dir(&group).unwrap();
            fs::write(group.join("pids.max"), limit).unwrap();
            fs::write(group.join("pids.current"), "70\n").unwrap();
        }
        assert_eq!(left_in_cgroup(root.path(), "0::/ci/job"), Some(30));
        assert_eq!(left_in_cgroup(root.path(), "0::/other"), None);
    }
}
