//! Cuts the power of nodes: they are killed, and what they had not synced is taken back.
//!
//! Evidence: their wait status, how many writes and syncs their disks have seen, and what was lost.

use async_trait::async_trait;
use checker::nemesis::{NodeLine, Note};
use faultline_base::console::counted;
use faultline_base::random::stream;
use faultline_base::recorder::Line;
use faultline_spec::workload::{self, EndedBy, PowerLoss};
use lossyfs::{Damage, DamagedFile, Loss, TornWrite};
use serde_json::{Value, json};

use super::report::{Report, exit_line, is_wanted};
use crate::cluster::PowerLost;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// The most damaged files of a node that are named in words. The history has more.
const NAMED_MAX: usize = 5;

/// Nodes that lost their power.
struct PowerlessNodes {
    nodes: Vec<PowerLost>,
    /// Whether the fault was meant to tear a write, but found none.
    has_missed: bool,
}

#[async_trait]
impl Inject for PowerLoss {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let mut random = stream(context.planned.seed, "torn writes");
        let system = context.system.system.clone();
        let recorder = context.system.recorder.clone();
        let layout = context.system.layout();
        let since = recorder.now().as_nanos() as u64;
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let torn = self.torn.map(|torn| match torn.of {
            workload::TornWrite::Last => TornWrite::Last,
            workload::TornWrite::Random => TornWrite::Random,
            workload::TornWrite::Pages => TornWrite::Pages,
        });
        let nodes = cluster.lose_power(&names, torn, &mut |bound| random.below(bound)).await?;
        cluster.set_addresses(&names, self.address).await;

        // Other nodes may keep data on a disk that has lost its power.
        for node in layout.nodes.iter().filter(|node| !names.contains(node)) {
            if let Some(owner) = system.data_owners(node).iter().find(|it| names.contains(it)) {
                let runs_tests = system.suite().is_some_and(|suite| suite.runs_in(node));
                let is_client =
                    runs_tests && !layout.votes(node) && !layout.serving().contains(node);
                let value = json!({ "owner": owner, "since": since, "is_client": is_client });
                let line = Line::note(Note::SharedDiskLost, value);
                recorder.record(Line { node: Some(node.clone()), ..line });
            }
        }

        let nothing_torn =
            nodes.iter().filter_map(|it| it.loss.as_ref()).all(|loss| loss.torn.is_empty());
        let has_missed = torn.is_some() && nothing_torn && !cluster.is_simulated();
        let action = format!("cut the power of {}", roles.describe_all(&names));
        let lines = nodes.iter().map(line).collect();
        Ok(Injection::on_nodes(action, lines, PowerlessNodes { nodes, has_missed }))
    }
}

#[async_trait]
impl Injected for PowerlessNodes {
    /// Restarts the nodes with what was durable.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        // Where nothing was ever written, a power loss is a kill.
        let writes = self.nodes.iter().filter_map(|lost| match system.system.suite() {
            // Test commands may take seconds to start, and so write nothing between two faults.
            Some(_) => cluster.disk_writes(&lost.node),
            None => Some(lost.loss.as_ref()?.writes),
        });
        report.effective = writes.sum::<u64>() > 0;
        let warnings = self.nodes.iter().filter_map(warning).collect();
        let note = self.has_missed.then(|| "the power loss found no unsynced write to tear".into());
        for lost in self.nodes {
            let PowerLost { node, ended, loss, .. } = &lost;
            // A node whose disk has failed may be aborting already, and still loses its data.
            report.effective &=
                is_wanted(EndedBy::Kill, &ended.status) || cluster.had_errors(ended.pid);
            let loss = loss.as_ref().map_or_else(|| "kept its disk".into(), describe_loss);
            let done = format!("pid {} killed ({}), {loss}", ended.pid, ended.status);
            report.bring_back(cluster, node, done, line(&lost)).await;
        }
        report.effect().with_warnings(warnings).with_notes(Vec::from_iter(note))
    }
}

/// Warns if a node was writing a file that the power loss did not cover.
fn warning(lost: &PowerLost) -> Option<String> {
    let node = &lost.node;
    let file = lost.spared.as_ref()?.display();
    Some(format!(
        "{node} was writing {file}, which a power loss does not affect: if it holds state, add its \
         directory to `data`"
    ))
}

/// Describes what a disk lost.
fn describe_loss(loss: &Loss) -> String {
    let Loss { bytes, names, syncs, writes, torn, .. } = loss;
    let mut words = format!(
        "{} and {} lost after {} and {}",
        counted(*bytes, "byte"),
        counted(*names, "name"),
        counted(*writes, "write"),
        counted(*syncs, "sync"),
    );
    let whole = torn.iter().filter(|write| write.survived == write.bytes).count();
    for (writes, fate) in [(torn.len() - whole, "torn"), (whole, "kept without a sync")] {
        if writes > 0 {
            words += &format!(", {} {fate}", counted(writes, "write"));
        }
    }
    if let Some(files) = damaged_files(loss) {
        words += &format!(" ({files})");
    }
    words
}

/// `wal lost 884 bytes, vote is missing, and 12 more files`, unless no file was damaged.
fn damaged_files(loss: &Loss) -> Option<String> {
    let describe = |DamagedFile { file, damage, bytes, .. }: &DamagedFile| match damage {
        Damage::Missing => format!("{} is missing", file.display()),
        Damage::Emptied => format!("{} is empty", file.display()),
        Damage::Reverted => format!("{} has an older version", file.display()),
        Damage::LostWrites => format!("{} lost {}", file.display(), counted(*bytes, "byte")),
    };
    let mut files = Vec::from_iter(loss.files.iter().take(NAMED_MAX).map(describe));
    let omitted = loss.damaged - files.len() as u64;
    if omitted > 0 {
        files.push(format!("and {}", counted(omitted, "more file")));
    }
    if files.is_empty() { None } else { Some(files.join(", ")) }
}

/// Describes a damaged file for the history.
fn file_entry(damaged: &DamagedFile) -> Value {
    let DamagedFile { file, damage, bytes, .. } = damaged;
    let damage = match damage {
        Damage::Missing => "missing",
        Damage::Emptied => "emptied",
        Damage::Reverted => "reverted",
        Damage::LostWrites => "lost-writes",
    };
    json!({ "file": file.to_string_lossy(), "bytes": bytes, "damage": damage })
}

fn line(lost: &PowerLost) -> NodeLine {
    let PowerLost { node, ended, loss, .. } = lost;
    let mut line = exit_line(node, ended);
    let Some(loss) = loss else { return line };
    let lost = json!({
        "bytes": loss.bytes,
        "names": loss.names,
        "files": loss.files.iter().map(file_entry).collect::<Vec<_>>(),
        "files_omitted": loss.damaged - loss.files.len() as u64,
    });
    if let Some(files) = damaged_files(loss) {
        line = line.damaged_files(&files);
    }
    line = line.detail("lost", lost).detail("writes", loss.writes).detail("syncs", loss.syncs);
    let torn = |torn: &lossyfs::Torn| {
        let path = torn.file.to_string_lossy();
        json!({ "file": path, "bytes": torn.bytes, "survived": torn.survived })
    };
    if !loss.torn.is_empty() {
        line = line.detail("torn", Vec::from_iter(loss.torn.iter().map(torn)));
    }
    line
}

#[cfg(test)]
mod tests {
    use lossyfs::MemoryDisk;

    use super::*;

    #[test]
    fn effect_names_the_first_damaged_files_and_counts_the_others() {
        let mut disk = MemoryDisk::default();
        for name in ["a", "b", "c", "d", "e", "f", "g"] {
            let file = disk.create(name.as_ref()).unwrap();
            disk.write(file, 0, b"1").unwrap();
        }
        let words = describe_loss(&disk.lose_power(None).unwrap());
        assert!(words.contains("0 syncs (a is missing, b is missing, "), "{words}");
        assert!(words.ends_with("e is missing, and 2 more files)"), "{words}");
    }
}
