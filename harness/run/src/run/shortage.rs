//! Ends a run without a verdict if the host lacks a resource, so that the system is not blamed.

use std::path::Path;

use checker::analysis::Class;
use checker::run_checks::{node_logs, nodes_alive};
use checker::verdict::Verdict;
use faultline_os::resources::ResourceWatch;
use faultline_spec::workload::Workload;
use tokio_util::sync::CancellationToken;

use super::Finished;
use crate::cluster::StartError;

/// The two ways to end a run early.
#[derive(Clone, Default)]
pub(crate) struct Stops {
    /// Heals the faults, and shuts the nodes down.
    pub(super) interrupt: CancellationToken,
    /// Kills the nodes.
    pub(super) abort: CancellationToken,
}

impl Stops {
    /// Waits for a part of the run, but drops it at an abort.
    pub(super) async fn unless_aborted<T>(
        &self,
        part: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        let result = self.abort.run_until_cancelled(part).await;
        result.unwrap_or_else(|| Err(anyhow::anyhow!("the run was aborted")))
    }
}

/// Aborts the run at a shortage, because a heal would restart nodes and wait for them. The faults
/// of an existing cluster outlast the run, so they are still healed.
pub(super) fn watch(
    workload: &Workload,
    out: &Path,
    stops: Stops,
) -> anyhow::Result<ResourceWatch> {
    let may_abort = !workload.system.is_existing_cluster();
    ResourceWatch::start(out, move || {
        if may_abort {
            stops.abort.cancel();
        }
        stops.interrupt.cancel();
    })
}

/// Adds a resource that was low to the error of a node that did not start, or of a system call.
pub(super) fn explain(error: anyhow::Error, resources: &ResourceWatch) -> anyhow::Error {
    let may_be_caused = error.chain().any(|it| it.is::<StartError>() || it.is::<std::io::Error>());
    match resources.possible_shortage() {
        Some(shortage) if may_be_caused => error.context(shortage),
        _ => error,
    }
}

/// Takes the verdict back if a node has crashed, and a resource was low enough to be the cause.
pub(super) fn confirm(run: Finished, resources: &ResourceWatch) -> anyhow::Result<Finished> {
    // No shortage exempts a wrong response.
    let mut violated = run.run_verdict.checks.iter().filter(|it| it.verdict == Verdict::Invalid);
    if violated.any(|it| it.name != node_logs::NAME && !Class::of(it).is_about_availability()) {
        return Ok(run);
    }
    let alive = run.run_verdict.check(nodes_alive::NAME);
    let crash = alive.filter(|check| check.verdict == Verdict::Invalid);
    let Some((crash, shortage)) = crash.zip(resources.possible_shortage()) else { return Ok(run) };
    std::fs::remove_file(run.directory.file("verdict.json"))?;
    Err(anyhow::anyhow!("that may have ended a node: {}", crash.detail).context(shortage))
}
