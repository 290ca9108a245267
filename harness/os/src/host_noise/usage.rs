//! What this process and its descendants use of the host, and what is left.

use std::fs::read_to_string;
use std::path::Path;

use faultline_base::proc;
use procfs::{Current, Meminfo, ProcessCGroup};

use super::cpus::Waits;
use crate::processes::kernel::cpu_time_with_children;

/// The names under which one version of cgroups reports memory.
struct CgroupNames {
    controller: &'static str,
    limit_file: &'static str,
    usage_file: &'static str,
    /// The line of `memory.stat` with the cache that the kernel reclaims first.
    cache_key: &'static str,
}

/// The names of cgroup v2 and v1.
const CGROUPS: [CgroupNames; 2] = [
    CgroupNames {
        controller: "",
        limit_file: "memory.max",
        usage_file: "memory.current",
        cache_key: "inactive_file",
    },
    CgroupNames {
        controller: "memory",
        limit_file: "memory.limit_in_bytes",
        usage_file: "memory.usage_in_bytes",
        cache_key: "total_inactive_file",
    },
];

/// The use of the host between two readings. What cannot be read counts as plentiful.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// The CPU seconds of this process and its descendants.
    pub cpu: f64,
    /// The seconds that the threads of the descendants waited for a CPU.
    pub waited: f64,
    /// The seconds for which its CPUs were idle.
    pub idle: f64,
    /// The bytes of memory and of disk that are free now.
    pub free: [u64; 2],
}

/// The last reading of the host.
#[derive(Debug, Default)]
pub struct Meter {
    waits: Waits,
    cpu: f64,
}

impl Meter {
    /// Reads the host, and the disk that has a directory.
    pub fn read(&mut self, directory: &Path) -> Usage {
        let waits = self.waits.next();
        let pids = waits.pids.iter().copied().chain([std::process::id()]);
        let cpu = pids.filter_map(cpu_time_with_children).map(|time| time.as_secs_f64()).sum();
        let last = std::mem::replace(self, Self { waits, cpu });
        let disk = rustix::fs::statvfs(directory).ok().filter(|it| it.f_blocks > 0);
        let disk = disk.map(|it| it.f_bavail.saturating_mul(it.f_frsize));
        let idle = match (self.waits.idle, last.waits.idle) {
            (Some((now, _)), Some((before, _))) => now - before,
            _ => f64::MAX,
        };
        Usage {
            // The time of a process that is never reaped vanishes with it.
            cpu: (cpu - last.cpu).max(0.0),
            waited: self.waits.waited_since(&last.waits),
            idle,
            free: [free_memory(), disk].map(|free| free.unwrap_or(u64::MAX)),
        }
    }
}

fn free_memory() -> Option<u64> {
    let host = Meminfo::current().ok().and_then(|memory| memory.mem_available);
    let groups = proc::own_cgroups().into_iter();
    let groups = groups.filter_map(|it| free_in_cgroup(Path::new("/sys/fs/cgroup"), &it));
    groups.chain(host).min()
}

/// Returns what the tightest limit leaves to a group.
fn free_in_cgroup(root: &Path, group: &ProcessCGroup) -> Option<u64> {
    let controller = &group.controllers.join(",");
    let names = CGROUPS.iter().find(|names| names.controller == controller)?;
    let free = |group: &Path| {
        let read =
            |file: &str, key: &str| number(&root.join(controller).join(group).join(file), key);
        let usage = read(names.usage_file, "")?;
        let cache = read("memory.stat", names.cache_key)?;
        let limit = read(names.limit_file, "")?;
        Some(limit.saturating_sub(usage.saturating_sub(cache)))
    };
    Path::new(group.pathname.strip_prefix('/')?).ancestors().filter_map(free).min()
}

/// Reads the number that follows a key at the start of a line.
fn number(file: &Path, key: &str) -> Option<u64> {
    let text = read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(path: &str) -> ProcessCGroup {
        ProcessCGroup { hierarchy: 0, controllers: Vec::new(), pathname: path.into() }
    }

    #[test]
    fn limit_of_a_parent_group_counts_and_its_cache_is_free() {
        let root = tempfile::tempdir().unwrap();
        for (group, limit) in [("ci", "1000"), ("ci/job", "max")] {
            let group = root.path().join(group);
            std::fs::create_dir(&group).unwrap();
            for (file, text) in
                [("max", limit), ("current", "700"), ("stat", "anon 1\ninactive_file 200")]
            {
                std::fs::write(group.join(format!("memory.{file}")), text).unwrap();
            }
        }
        assert_eq!(free_in_cgroup(root.path(), &group("/ci/job")), Some(500));
        assert_eq!(free_in_cgroup(root.path(), &group("/other")), None);
        assert!(Meter::default().read(root.path()).free.iter().all(|free| *free < u64::MAX));
    }
}
