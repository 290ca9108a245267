//! What faults do to the disks of nodes: damage their files, bring back old ones, and disturb their
//! file operations.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, ensure};
use checker::nemesis::INTERRUPTED_CALLS;
use faultline_base::random::stream;
use faultline_base::recorder::{Line, Recorder};
use faultline_os::disk::damage::{self, Damaged};
use faultline_os::disk::{FileCalls, OBSERVED};
use faultline_spec::workload::{
    Disk, Fault, FaultRule, FileChange, FileDamage, FileOperation, Target, Trigger, WhichClocks,
    Workload,
};
use lossyfs::Unsupported;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::{Cluster, Platform, State};

/// Copies of the files of a node.
#[derive(Clone, Debug)]
pub struct Copies {
    /// The directory with the copies.
    pub path: PathBuf,
    /// How many files they are.
    pub files: usize,
}

/// Whether nodes get the FUSE disk for `disk` and `clock` faults, which also work without it.
#[derive(Clone, Debug)]
pub enum OptionalDisks {
    /// They do. The token is cancelled if a node renames or links across that mount.
    Mount(CancellationToken),
    Omit,
}

impl Cluster {
    /// Intercepts the operations that the faults of a workload may disturb, on the nodes that they
    /// may concern. All other nodes run as always. Must be called before the nodes start, and after
    /// [`Self::with_disks`].
    pub fn intercept(
        &mut self,
        workload: &Workload,
        recorder: &Arc<Recorder>,
        optional: &OptionalDisks,
    ) {
        let names: Vec<_> = self.nodes.keys().cloned().collect();
        let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
        let loses_power = faults.any(|fault| matches!(fault, Fault::PowerLoss(_)))
            || workload.prepares_for("power_loss");
        let may_miss_state = loses_power && !self.system.follows_node_contract();
        for name in names {
            let operations = intercepted_operations(workload, &name);
            let node = name.clone();
            let recorder = recorder.clone();
            let unsupported =
                Unsupported::new(move |what| recorder.record_unsupported(&node, what));
            self.disks.report_to(&name, unsupported.clone());
            self.node_mut(&name).unsupported = unsupported.clone();

            // Give the node a FUSE disk that it can do without, unless it needs one anyway.
            let mut has_optional_disk = false;
            let mut blocked_by_mount = Unsupported::default();
            if let OptionalDisks::Mount(blocked) = optional.clone()
                && prefers_lossy_disk(workload, &name)
                && !self.disks.may_fail(&name)
            {
                self.disks.add_if_possible(&name);
                has_optional_disk = true;
                blocked_by_mount = Unsupported::new(move |_| blocked.cancel());
            }

            // Some calls never reach a FUSE disk, so a node with one is always intercepted.
            let is_real = matches!(self.platform, Platform::Machine(_));
            let is_on_lossy_disk = is_real && self.disks.may_fail(&name);
            let is_on_optional_disk = is_real && has_optional_disk;
            let may_have_fuse_disk = is_on_lossy_disk || is_on_optional_disk;
            if !operations.is_empty() || may_have_fuse_disk {
                let calls = FileCalls::new(&self.data(&name), operations)
                    .sharing_with_disk(left_to_disk(workload), workload.watches_files())
                    .reporting_to(unsupported)
                    .reporting_mount_to(blocked_by_mount)
                    .following_opens(is_on_lossy_disk && may_miss_state);
                if workload.system.observe_files {
                    calls.start_counting();
                }
                self.intercepted.insert(name, Arc::new(calls));
            }
        }
    }

    /// Records the file operations since the last call, if they are observed.
    pub(crate) fn record_file_operations(&self, recorder: &Recorder) {
        for (node, calls) in &self.intercepted {
            let entry = |((on, files), count)| json!({ "on": on, "files": files, "count": count });
            let counts: Vec<_> = calls.take_counts().into_iter().map(entry).collect();
            if !counts.is_empty() {
                let line = Line::nemesis("file-operations", counts.into());
                recorder.record(Line { node: Some(node.clone()), ..line });
            }
        }
    }

    /// Makes all files durable, so that a power loss spares them.
    pub(crate) fn sync_disks(&self) -> anyhow::Result<()> {
        self.disks.sync_all().context("cannot sync the disks")
    }

    /// Returns the number of changes to contents, names and attributes that the lossy disk of a
    /// node has seen in the whole run. None without such a disk. A write through a memory map
    /// counts only once it is synced or unmapped.
    pub(crate) fn disk_writes(&self, node: &str) -> Option<u64> {
        self.disks.changes(node)
    }

    /// Records it if a node has exited with an `EINTR` that the harness may have caused: a signal
    /// can interrupt a call that is intercepted, or traced since a clock fault.
    pub(crate) fn note_interrupted_call(&self, name: &str, last_lines: &[String]) {
        let names_it = |line: &String| {
            line.to_lowercase().contains("interrupted system call")
                || line.split(|c: char| !c.is_alphanumeric()).any(|word| word == "EINTR")
        };
        let is_held = self.intercepted.contains_key(name) || self.clocks.contains_key(name);
        if is_held && last_lines.iter().any(names_it) {
            self.nodes[name].unsupported.report(INTERRUPTED_CALLS);
        }
    }

    /// Returns the intercepted operations of a node.
    pub(crate) fn file_calls(&self, name: &str) -> anyhow::Result<Arc<FileCalls>> {
        let calls = self.intercepted.get(name).cloned();
        calls.with_context(|| format!("the system calls of node {name} are not intercepted"))
    }

    /// Moves the data directory of a node that is down aside. Returns its new path within the run
    /// directory.
    pub(crate) fn set_data_aside(&mut self, name: &str) -> anyhow::Result<String> {
        let node = &self.nodes[name];
        ensure!(matches!(node.state, State::Down), "node {name} is not down");
        let aside = format!("{name}.wiped-{}", node.incarnation);
        match &self.platform {
            Platform::Machine(spawner) => self.disks.keep(spawner, name)?,
            Platform::Simulation(simulation) => {
                simulation.wipe(name);
                return Ok("nowhere: the disk was in memory".into());
            }
        }
        let data = self.directory.data(name);
        let moved = std::fs::rename(&data, data.with_file_name(&aside));
        moved.with_context(|| format!("cannot set {} aside", data.display()))?;
        Ok(format!("data/{aside}"))
    }

    /// Damages files of a node that is down. Returns where the originals are within the run
    /// directory.
    pub(crate) fn damage_files(
        &mut self,
        name: &str,
        fault: &FileDamage,
        change: FileChange,
        seed: u64,
    ) -> anyhow::Result<(Damaged, String)> {
        self.ensure_down(name)?;
        // A disk that may lose its power is mounted where only nodes see it. From now on it is an
        // ordinary one: a node repairs its data beside the damaged directory, which it moves aside,
        // and a mount point cannot be moved.
        if let Platform::Machine(spawner) = &self.platform {
            self.disks.keep_permanently(spawner, name)?;
        }
        let (aside, aside_name) = self.beside(name, "original")?;
        let mut random = stream(seed, &format!("damage {name}"));
        let damaged =
            self.with_files(name, |data| damage::damage(data, &aside, fault, change, &mut random))?;
        Ok((damaged, aside_name))
    }

    /// Copies files of a running node as they are at one moment: it is paused meanwhile.
    pub(crate) async fn copy_files(
        &mut self,
        name: &str,
        fault: &FileDamage,
    ) -> anyhow::Result<Copies> {
        ensure!(
            !self.disks.is_mounted(name),
            "the files of {name} cannot be copied while it runs, because it has a FUSE disk"
        );
        let (path, _) = self.beside(name, "before")?;
        let (pid, _) = self.pause(name).await?;
        let stored = match &self.platform {
            Platform::Machine(_) => Ok(()),
            Platform::Simulation(simulation) => simulation.store_files(name),
        };
        let copied = stored.and_then(|()| damage::copy(&self.data(name), &path, fault));
        self.resume(name, pid).await?;
        Ok(Copies { path, files: copied? })
    }

    /// Brings copied files back to a node that is down. Returns where the newer ones are within the
    /// run directory.
    pub(crate) fn restore_files(
        &self,
        name: &str,
        copies: &Copies,
        fault: &FileDamage,
        seed: u64,
    ) -> anyhow::Result<(Damaged, String)> {
        self.ensure_down(name)?;
        if copies.files == 0 {
            return Ok((Damaged::default(), String::new()));
        }
        let (aside, aside_name) = self.beside(name, "original")?;
        let mut random = stream(seed, &format!("damage {name}"));
        let restored = self.with_files(name, |data| {
            damage::restore(data, &aside, &copies.path, fault, &mut random)
        })?;
        Ok((restored, aside_name))
    }

    /// Changes the data directory of a node that is down. The disk of a simulated one is written
    /// there before, and read again afterwards.
    fn with_files<T>(
        &self,
        name: &str,
        change: impl FnOnce(&Path) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let Platform::Simulation(simulation) = &self.platform else {
            return change(&self.data(name));
        };
        simulation.store_files(name)?;
        let changed = change(&self.data(name))?;
        simulation.load_files(name)?;
        Ok(changed)
    }

    fn ensure_down(&self, name: &str) -> anyhow::Result<()> {
        ensure!(matches!(self.nodes[name].state, State::Down), "node {name} is not down");
        Ok(())
    }

    /// Returns a free place beside the data of a node, and its name within the run directory.
    fn beside(&self, name: &str, what: &str) -> anyhow::Result<(PathBuf, String)> {
        let data = self.directory.data(name);
        let mut places = (1..1_000).map(|number| format!("{name}.{what}-{number}"));
        let place = places.find(|place| data.with_file_name(place).symlink_metadata().is_err());
        let place = place.with_context(|| format!("no place is left beside {}", data.display()))?;
        Ok((data.with_file_name(&place), format!("data/{place}")))
    }
}

/// Whether a node gets the FUSE disk if the host allows it: to inject disk faults, or for the times
/// of its files. The files on such a disk cannot be copied for a `restore`.
fn prefers_lossy_disk(workload: &Workload, name: &str) -> bool {
    let faults = || workload.faults.iter().flat_map(FaultRule::faults);
    let uses_disk = |fault: &Fault| match fault {
        Fault::Disk(disk) => may_be(&disk.node, name),
        // The reference node reads no time of a file.
        Fault::Clock(clock) if workload.system.facts.is_some() => {
            clock.which != WhichClocks::Monotonic && may_be(&clock.node, name)
        }
        _ => false,
    };
    let benefits = faults().any(uses_disk) || workload.prepares_for("disk");
    let restores =
        |fault: &Fault| matches!(fault, Fault::Damage(damage) if damage.restore.is_some());
    benefits && !faults().any(restores)
}

/// Returns the operations that the FUSE disk can disturb alone. It does not see every kind of sync.
fn left_to_disk(workload: &Workload) -> Vec<FileOperation> {
    let holds_writes = |fault: &Fault| match fault {
        Fault::Disk(disk) => disk.on == FileOperation::Write && !disk.needs_no_seccomp(),
        _ => false,
    };
    let needs_writes = workload.watches_files()
        || workload.prepares_for("disk")
        || workload.faults.iter().flat_map(FaultRule::faults).any(holds_writes);
    if needs_writes { Vec::new() } else { vec![FileOperation::Write] }
}

/// Whether a target may resolve to this node. One without names, such as a role, may be any node.
fn may_be(target: &Target, node: &str) -> bool {
    target.named().is_empty() || target.named().iter().any(|name| name == node)
}

/// Returns the operations that a workload may disturb, wait for or observe on a node.
fn intercepted_operations(workload: &Workload, node: &str) -> Vec<FileOperation> {
    let mut operations = Vec::new();
    for fault in workload.faults.iter().flat_map(FaultRule::faults) {
        if let Fault::Disk(Disk { node: target, on, lose, .. }) = fault
            && may_be(target, node)
        {
            operations.push(*on);
            // Without a lossy disk, what is lost has to be known before.
            if *lose {
                operations.push(FileOperation::Write);
            }
        }
    }
    for trigger in workload.triggers() {
        if let Trigger::File(event) = trigger
            && may_be(&event.node, node)
        {
            operations.push(event.on);
        }
    }
    if workload.system.observe_files {
        operations.extend(OBSERVED);
    }
    if workload.prepares_for("disk") {
        use FileOperation::{Fsync, Open, Read, Rename, Write};
        operations.extend([Fsync, Write, Open, Rename, Read]);
    }
    operations.sort_unstable();
    operations.dedup();
    operations
}
