//! The disks of nodes that may lose their power, or meet a `disk` or `clock` fault.
//!
//! Only these nodes run on the file system that can lose what was not synced. It is mounted in the
//! namespace of the thread that starts the nodes, so it vanishes with them. It stays mounted while
//! a node is killed and restarted: what is in the page cache is as little durable as before.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use faultline_base::recorder::Recorder;
use lossyfs::{
    Choose, DirectoryEntries, DiskControl, Loss, LossyDisk, PowerOff, TornWrite, Unsupported,
};

use super::marks::DurableWrites;
use crate::spawner::Spawner;

/// The disks of the nodes that may lose their power.
#[derive(Debug, Default)]
pub struct LossyDisks {
    /// The nodes that may lose their power.
    fragile: BTreeSet<String>,
    /// The other nodes that get such a disk if this machine allows it.
    optional: BTreeSet<String>,
    /// Where each disk reports the calls that it refuses.
    unsupported: BTreeMap<String, Unsupported>,
    /// The number of changes to each disk before it was last mounted.
    earlier_changes: BTreeMap<String, u64>,
    entries: DirectoryEntries,
    mounted: BTreeMap<String, Mounted>,
    /// How long after it first became dirty a file is durable without a sync.
    writeback: Option<Duration>,
    /// Where to record which writes of clients are durable, if requested.
    recorder: Option<Arc<Recorder>>,
    /// Whether the thread that starts nodes has a mount namespace for them.
    has_namespace: bool,
}

#[derive(Debug)]
struct Mounted {
    directory: PathBuf,
    disk: LossyDisk,
}

impl LossyDisks {
    pub fn new(
        fragile: BTreeSet<String>,
        entries: DirectoryEntries,
        writeback: Option<Duration>,
    ) -> Self {
        Self { fragile, entries, writeback, ..Self::default() }
    }

    /// Records when the writes of clients become durable.
    pub fn record_writes(self, recorder: Arc<Recorder>) -> Self {
        Self { recorder: Some(recorder), ..self }
    }

    /// Gives a node a disk too, unless this machine cannot mount one.
    pub fn add_if_possible(&mut self, node: &str) {
        self.optional.insert(node.into());
    }

    /// Reports the calls that the disk of a node refuses although Linux supports them.
    pub fn report_to(&mut self, node: &str, unsupported: Unsupported) {
        self.unsupported.insert(node.into(), unsupported);
    }

    /// Mounts the disk of a node over the directory with its data, unless that is done or not
    /// needed.
    pub fn mount(&mut self, spawner: &Spawner, node: &str, directory: &Path) -> anyhow::Result<()> {
        let is_needed = self.fragile.contains(node);
        let is_wanted = is_needed || self.optional.contains(node);
        if !is_wanted || self.mounted.contains_key(node) {
            return Ok(());
        }

        netns::allocator::map_large_blocks();
        // The thread that starts nodes mounts it, in its own mount namespace.
        let unmountable = || format!("cannot mount the disk of node {node}");
        std::fs::create_dir_all(directory).with_context(unmountable)?;
        let directory = directory.canonicalize().with_context(unmountable)?;
        let place = directory.clone();
        let is_first = !self.has_namespace;
        let device = spawner.call(move || {
            if is_first {
                netns::leave_mounts()?;
            }
            lossyfs::mount(&place)
        });
        // An optional disk that cannot be mounted is given up, and not tried again.
        if device.is_err() && !is_needed {
            self.optional.remove(node);
            return Ok(());
        }
        let device = device.with_context(unmountable)?;
        self.has_namespace = true;

        // Serve the file system.
        let mut disk =
            LossyDisk::start(device, &directory, self.entries).with_context(unmountable)?;
        disk.report_to(self.unsupported.get(node).cloned().unwrap_or_default());
        if let Some(age) = self.writeback {
            disk.write_back_after(age);
        }
        if let Some(recorder) = &self.recorder {
            disk.follow(Box::new(DurableWrites::new(node, recorder.clone())));
        }
        self.mounted.insert(node.into(), Mounted { directory, disk });
        Ok(())
    }

    /// Whether a node may lose its power.
    pub fn may_fail(&self, node: &str) -> bool {
        self.fragile.contains(node)
    }

    /// Returns the means to sync the disk of a node or inject faults, if it has one.
    pub fn sync(&self, node: &str) -> Option<DiskControl> {
        Some(self.mounted.get(node)?.disk.control())
    }

    /// Returns the number of changes to the disk of a node in the whole run, if it has one.
    pub fn changes(&self, node: &str) -> Option<u64> {
        let earlier = self.earlier_changes.get(node).copied();
        let Some(mounted) = self.mounted.get(node) else { return earlier };
        Some(earlier.unwrap_or(0) + mounted.disk.changes())
    }

    /// Makes everything on all disks durable.
    pub fn sync_all(&self) -> std::io::Result<()> {
        self.mounted.values().try_for_each(|mounted| mounted.disk.control().sync())
    }

    /// Whether only processes of the run see the files of a node.
    pub fn is_mounted(&self, node: &str) -> bool {
        self.mounted.contains_key(node)
    }

    /// Drops what failed syncs have left only in the cache of a node, unless a power loss can.
    pub fn evict_unwritten(&self, node: &str) -> std::io::Result<()> {
        match self.mounted.get(node) {
            Some(mounted) if !self.may_fail(node) => mounted.disk.evict_unwritten(),
            _ => Ok(()),
        }
    }

    /// Returns the root of the disk of a node.
    pub fn open(&self, spawner: &Spawner, node: &str) -> Option<File> {
        let directory = self.mounted.get(node)?.directory.clone();
        spawner.call(move || File::open(directory)).ok()
    }

    /// Cuts the power of nodes. Their requests wait until the result is dropped.
    pub fn power_off(&self, nodes: &[String]) -> anyhow::Result<Vec<PowerOff<'_>>> {
        for node in nodes {
            ensure!(
                self.mounted.contains_key(node),
                "node {node} has no disk that supports power loss, or its files were already \
                 damaged"
            );
        }
        Ok(nodes.iter().map(|node| self.mounted[node].disk.power_off()).collect())
    }

    /// Takes back what a node had not synced when its power was cut.
    pub fn lose(
        &mut self,
        spawner: &Spawner,
        node: &str,
        torn: Option<(TornWrite, Choose<'_>)>,
    ) -> anyhow::Result<Loss> {
        let disk = self.unmount(spawner, node)?.context("it has a disk")?;
        disk.lose(torn).with_context(|| format!("cannot restore the disk of node {node}"))
    }

    /// Makes the disk of a node that is down an ordinary directory, with everything that was
    /// written.
    pub fn keep(&mut self, spawner: &Spawner, node: &str) -> anyhow::Result<()> {
        let Some(disk) = self.unmount(spawner, node)? else { return Ok(()) };
        disk.keep().with_context(|| format!("cannot store the disk of node {node}"))
    }

    /// Like [`Self::keep`], but the node gets no new disk and can no longer lose its power.
    pub fn keep_permanently(&mut self, spawner: &Spawner, node: &str) -> anyhow::Result<()> {
        self.fragile.remove(node);
        self.optional.remove(node);
        self.keep(spawner, node)?;
        self.earlier_changes.remove(node);
        Ok(())
    }

    /// Makes the disks of all nodes ordinary directories, at the end of a run.
    pub fn keep_all(&mut self, spawner: &Spawner) -> anyhow::Result<()> {
        let nodes: Vec<_> = self.mounted.keys().cloned().collect();
        nodes.iter().try_for_each(|node| self.keep(spawner, node))
    }

    fn unmount(&mut self, spawner: &Spawner, node: &str) -> anyhow::Result<Option<LossyDisk>> {
        let Some(Mounted { directory, disk }) = self.mounted.remove(node) else { return Ok(None) };
        let why = format!("cannot unmount {}", directory.display());
        spawner.call(move || lossyfs::unmount(&directory)).context(why)?;
        *self.earlier_changes.entry(node.into()).or_default() += disk.changes();
        Ok(Some(disk))
    }
}
