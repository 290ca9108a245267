//! How many more processes can start. For the kernel's limits, each thread is one.

use std::fs::{self, read_to_string};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use faultline_base::proc;
use procfs::{Current, LoadAverage, ProcessCGroup};
use rustix::process::{Pid, Resource, getrlimit, getuid, test_kill_process};

/// Returns how many can start, if they are fewer than `wanted`.
pub(super) fn left_below(wanted: u64) -> Option<u64> {
    let groups = proc::own_cgroups().into_iter();
    let groups = groups.filter_map(|it| left_in_cgroup(Path::new("/sys/fs/cgroup"), &it));
    groups.chain(left_to_user(wanted)).min().filter(|left| *left < wanted)
}

/// Returns what the tightest limit leaves to a group.
fn left_in_cgroup(root: &Path, group: &ProcessCGroup) -> Option<u64> {
    let controller = &*group.controllers.join(",");
    // Version 2 names no controller.
    if !matches!(controller, "" | "pids") {
        return None;
    }
    let left = |group: &Path| {
        let directory = root.join(controller).join(group);
        let read = |file| read_to_string(directory.join(file)).ok()?.trim().parse::<u64>().ok();
        Some(read("pids.max")?.saturating_sub(read("pids.current")?))
    };
    Path::new(group.pathname.strip_prefix('/')?).ancestors().filter_map(left).min()
}

/// Returns what `ulimit -u` leaves. Counting is slow, so it is skipped if enough must be left.
fn left_to_user(wanted: u64) -> Option<u64> {
    let limit = getrlimit(Resource::Nproc).current?;
    if getuid().is_root() || threads_of_host()? + wanted <= limit {
        return None;
    }
    let used = proc::pids().into_iter().filter_map(own_threads).sum();
    Some(limit.saturating_sub(used))
}

fn threads_of_host() -> Option<u64> {
    Some(LoadAverage::current().ok()?.max.into())
}

/// Returns the number of threads of a process, if it is this user's.
fn own_threads(pid: u32) -> Option<u64> {
    // In a user namespace all other users appear as `nobody`, who may be this one.
    test_kill_process(Pid::from_raw(pid as i32)?).ok()?;
    let tasks = fs::metadata(format!("/proc/{pid}/task")).ok()?;
    if tasks.uid() != getuid().as_raw() {
        return None;
    }
    // A directory has two links, and one for each directory in it.
    Some(tasks.nlink().saturating_sub(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(path: &str) -> ProcessCGroup {
        ProcessCGroup { hierarchy: 0, controllers: Vec::new(), pathname: path.into() }
    }

    #[test]
    fn limit_of_a_parent_group_counts() {
        let root = tempfile::tempdir().unwrap();
        for (group, limit) in [("ci", "100\n"), ("ci/job", "max\n")] {
            let group = root.path().join(group);
            fs::create_dir(&group).unwrap();
            fs::write(group.join("pids.max"), limit).unwrap();
            fs::write(group.join("pids.current"), "70\n").unwrap();
        }
        assert_eq!(left_in_cgroup(root.path(), &group("/ci/job")), Some(30));
        assert_eq!(left_in_cgroup(root.path(), &group("/other")), None);
    }
}
