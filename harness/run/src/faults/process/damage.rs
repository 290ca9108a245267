//! Kills nodes and damages their files, or brings back old ones.
//!
//! Evidence: the damaged files with the places in them, and where the originals are. A fault that
//! changed no byte had no effect.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_os::disk::damage::Damaged;
use faultline_spec::workload::{EndedBy, FileDamage};

use super::report::{Report, exit_line, is_wanted};
use crate::cluster::{Cluster, Copies, Ended};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes whose files were damaged, or will be replaced by old ones.
struct DamagedNodes {
    fault: FileDamage,
    seed: u64,
    nodes: Vec<(String, Stage)>,
}

/// How far a node has come.
enum Stage {
    /// It is down, and its files are damaged.
    Damaged(Damage),
    /// It runs, and its files were copied.
    Copied(anyhow::Result<Copies>),
}

/// The end of a process, and what was done to its files then.
struct Damage {
    ended: Ended,
    /// The damaged files, and where their originals are kept.
    files: anyhow::Result<(Damaged, String)>,
}

#[async_trait]
impl Inject for FileDamage {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let seed = context.planned.seed;
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let who = roles.describe_all(&names);
        let mut nodes = Vec::new();
        let action = match self.change() {
            Some(change) => format!("damage {} of {who}: {}", self.files, change.describe()),
            None => format!("copy {} of {who}, to bring them back", self.files),
        };
        match self.change() {
            Some(_) => cluster.ensure_up(&names)?,
            None => cluster.ensure_running(&names)?,
        }
        for name in &names {
            let stage = match self.change() {
                Some(change) => {
                    let ended = cluster.kill(name).await?;
                    let files = cluster.damage_files(name, self, change, seed);
                    Stage::Damaged(Damage { ended, files })
                }
                None => Stage::Copied(cluster.copy_files(name, self).await),
            };
            nodes.push((name.clone(), stage));
        }
        let lines = nodes.iter().map(|(name, stage)| stage.line(name)).collect();
        let fault = self.clone();
        Ok(Injection::on_nodes(action, lines, DamagedNodes { fault, seed, nodes }))
    }
}

impl Stage {
    fn line(&self, node: &str) -> NodeLine {
        match self {
            Self::Damaged(damage) => damage.line(node),
            Self::Copied(Ok(copies)) => NodeLine::new(node).detail("copied", copies.files),
            Self::Copied(Err(error)) => NodeLine::new(node).error(&format!("{error:#}")),
        }
    }
}

impl Damage {
    fn line(&self, node: &str) -> NodeLine {
        let mut line = exit_line(node, &self.ended);
        match &self.files {
            Ok((damaged, originals)) => {
                line = line.detail("matched", damaged.matched);
                line = line.damaged(&damaged.files);
                line = line.detail("originals", originals);
            }
            Err(error) => line = line.error(&format!("{error:#}")),
        }
        line
    }

    /// Describes the damage, and reports whether there is any.
    fn describe(&self) -> (String, bool) {
        let Ended { pid, status } = &self.ended;
        let (files, changed) = match &self.files {
            Ok((damaged, _)) => (damaged.describe(), !damaged.files.is_empty()),
            Err(error) => (format!("its files were not damaged: {error:#}"), false),
        };
        let is_effect = changed && is_wanted(EndedBy::Kill, status);
        (format!("pid {pid} killed ({status}), {files}"), is_effect)
    }
}

#[async_trait]
impl Injected for DamagedNodes {
    /// Brings old files back if that is the fault, and restarts the nodes on what they have.
    ///
    /// The reference node repairs its disk. Any other program may refuse damaged data: it then
    /// stays down, and that is no violation.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let repairs_itself = system.system.follows_node_contract();
        let cluster = &mut system.cluster;
        let fault = &self.fault;
        let seed = self.seed;
        let mut report = Report::new();
        // With several nodes, one of them may have had no file to damage.
        let mut is_effect = false;
        for (name, stage) in self.nodes {
            let damage = match stage {
                Stage::Damaged(damage) => Ok(damage),
                Stage::Copied(copies) => restore(cluster, &name, copies, fault, seed).await,
            };
            let damage = match damage {
                Ok(damage) => damage,
                Err(error) => {
                    report.words.push(format!("{name}: no old files were restored: {error:#}"));
                    report.nodes.push(NodeLine::new(&name).error(&format!("{error:#}")));
                    continue;
                }
            };
            let (done, changed) = damage.describe();
            is_effect |= changed;

            // `bring_back` counts a failed start as not healed. Undo that if the program may
            // refuse its damaged data.
            let was_healed = report.healed;
            report.bring_back(cluster, &name, done, damage.line(&name)).await;
            let Some(line) = report.nodes.last_mut() else { continue };
            if !repairs_itself && line.tolerate_failed_start() {
                report.healed = was_healed;
            }
        }
        report.effective = is_effect;
        report.effect()
    }
}

/// Kills a node and brings its old files back.
async fn restore(
    cluster: &mut Cluster,
    name: &str,
    copies: anyhow::Result<Copies>,
    fault: &FileDamage,
    seed: u64,
) -> anyhow::Result<Damage> {
    let copies = copies?;
    let ended = cluster.kill(name).await?;
    let files = cluster.restore_files(name, &copies, fault, seed);
    Ok(Damage { ended, files })
}
