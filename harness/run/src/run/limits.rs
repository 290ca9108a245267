//! How long a run and its phases may take.

use std::time::Duration;

use checker::timeline::baseline::{DEFAULT_LIMIT, EXTRA_WAIT};
use faultline_spec::plan::Action;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::ClientSpec;
use faultline_systems::system_file::file::SystemFile;

use crate::cluster::ELECTION_TIMEOUT_MS;
use crate::suite;

/// How long the cluster may take to elect its first leader.
const SETTLE_LIMIT: Duration = Duration::from_secs(15);
/// How long clients continue after the heal, waiting for the cluster to serve again. The workload
/// can override this.
pub(super) const RECOVERY_LIMIT: Duration = Duration::from_nanos(DEFAULT_LIMIT);
/// How long preparing the objects may take. No fault has happened yet at that point.
pub(super) const PREPARE_LIMIT: Duration = Duration::from_secs(10);
pub(super) const FINAL_READS_LIMIT: Duration = Duration::from_secs(10);
/// How long clients go on after the last rule of a run that ends with it. What a fault has broken
/// may take a while to show.
pub(super) const WATCH: Duration = Duration::from_secs(10);
/// Extra time for starting, healing and stopping processes on a slow machine.
const SLACK: Duration = Duration::from_secs(30);

/// Returns when a run counts as hung. Waits that a slow host extends count twice.
pub(super) fn deadline(workload: &Workload) -> Duration {
    let recovery = recovery_limit(workload);
    let retrying = workload.clients.retry_for.unwrap_or_default();
    // The old consumers of a broker drain it up to twice, and then new ones.
    let draining =
        if workload.workload.has_queues() { 6 * workload.drains_within() } else { Duration::ZERO };
    settle_limit(workload)
        + PREPARE_LIMIT
        + system_file_allowance(workload)
        + workload.duration
        + longest_postponement(workload)
        // A rare kind of operation may first be requested near the end of the wait.
        + 4 * recovery
        // The rate may stay below the baseline.
        + 2 * (recovery + Duration::from_nanos(EXTRA_WAIT))
        + final_requests_limit(workload)
        + WATCH
        + guarantee_allowance(workload)
        + retrying
        + 2 * final_reads_limit(workload)
        + unreadable_key_wait(workload)
        + draining
        + suite::time_limit(workload)
        + SLACK
}

/// A guarantee needs each follower, and reads its old data back.
fn guarantee_allowance(workload: &Workload) -> Duration {
    if workload.guarantees.is_empty() {
        return Duration::ZERO;
    }
    (workload.system.nodes + 1) * 4 * workload.wait_for_writes() + recovery_limit(workload)
}

/// Timed faults wait for the first write, and then count from it.
pub(super) fn longest_postponement(workload: &Workload) -> Duration {
    if workload.faults.iter().all(|rule| rule.when.is_chained()) {
        return Duration::ZERO;
    }
    recovery_limit(workload) + workload.duration
}

/// Final requests go to any node, and then to each. One may be served at the last moment, and a
/// slow system may have many keys.
fn final_requests_limit(workload: &Workload) -> Duration {
    let timeout = workload.clients.timeout;
    let of_keys = timeout * workload.workload.key_names().len() as u32;
    6 * (recovery_limit(workload) + timeout * workload.system.nodes)
        + of_keys.min(workload.duration * workload.clients.count)
}

/// Returns the extra time for the starts, the operator, the hooks and the probes of a system file.
fn system_file_allowance(workload: &Workload) -> Duration {
    let Some(file) = SystemFile::of(&workload.system) else { return Duration::ZERO };
    let recovery = recovery_limit(workload);
    let faults = workload.faults.len() as u32 + 1;
    let digests = if file.has_digest_probe() { catch_up_limit(workload) } else { Duration::ZERO };
    let start = file.start_limit(workload.system.nodes);

    // An operator may be at work when the faults end, and again after the heal.
    let nodes = workload.system.node_names().len() as u32;
    let operator = file.recover_limit(nodes).map(|it| 2 * (it + nodes * start) + recovery);

    // At the end, four waits may each take as long as a start.
    4 * (start + recovery)
        + operator.unwrap_or_default()
        + file.setup_limit(&workload.system.layout())
        + faults * file.hooks_limit()
        // A transfer may try each node, with two requests, and then wait for the new leader.
        + faults * 2 * nodes * file.transfer_limit().unwrap_or_default()
        + 3 * digests
}

/// Returns how long the cluster may take to settle. Several elections must fit in, whatever their
/// timeout.
pub(super) fn settle_limit(workload: &Workload) -> Duration {
    SETTLE_LIMIT + 5 * workload.system.election_timeout.unwrap_or_default()
}

/// Returns the minimum election timeout of the nodes.
pub(super) fn election_timeout(workload: &Workload) -> Duration {
    workload.system.election_timeout.unwrap_or(Duration::from_millis(ELECTION_TIMEOUT_MS))
}

/// Returns the delay of a wake-up or a sync above which the host is slow.
pub(super) fn slow_host_limit(workload: &Workload) -> Duration {
    election_timeout(workload) / 2
}

pub(super) fn recovery_limit(workload: &Workload) -> Duration {
    workload.expect.recovers_within.unwrap_or(RECOVERY_LIMIT)
}

/// Returns how long the run waits for the cluster to serve.
pub(super) fn recovery_wait(workload: &Workload) -> Duration {
    recovery_limit(workload).min(workload.expect.stall_limit.unwrap_or(Duration::MAX))
}

/// Returns how long nodes may take after the heal until all know every change.
pub(super) fn catch_up_limit(workload: &Workload) -> Duration {
    recovery_limit(workload).max(FINAL_READS_LIMIT)
}

/// Returns how long the final reads may take. Where changes spread in the background, a system has
/// recovered when every node knows them.
pub(super) fn final_reads_limit(workload: &Workload) -> Duration {
    if workload.workload.is_eventual() { catch_up_limit(workload) } else { FINAL_READS_LIMIT }
}

/// Returns for how long after the heal a key may stay unreadable before the final reads' own time
/// begins. Only reads after that limit show that the key has not recovered.
pub(super) fn unreadable_key_wait(workload: &Workload) -> Duration {
    let reads = workload.workload.kind.has_action(|action| matches!(action, Action::Read { .. }));
    let is_limited = reads && workload.expect.recovers_within.is_some();
    // For other clients, the run has already waited until each node serves.
    if is_limited || clients_choose_nodes(workload) {
        recovery_wait(workload)
    } else {
        Duration::ZERO
    }
}

/// Whether the clients' library decides which node gets a request.
pub(super) fn clients_choose_nodes(workload: &Workload) -> bool {
    let file = SystemFile::of(&workload.system);
    let client = file.and_then(|file| file.clients.get(&workload.workload.kind));
    client.is_some_and(ClientSpec::chooses_nodes)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use faultline_systems::load::check_text;

    use super::*;

    #[test]
    fn nodes_have_the_time_that_the_workload_gives_them_to_learn_of_changes() {
        let limit = |kind: &str, expect: &str| {
            let text = format!(
                "system: {{ kind: raft, nodes: 3 }}\n\
                 clients: {{ count: 3, rate: 10/s, follower_reads: true }}\n\
                 workload: {{ kind: {kind}, keys: 1 }}\nduration: 5s\nexpect: {{ {expect} }}\n"
            );
            final_reads_limit(&check_text(Path::new("w.yaml"), &text).unwrap()).as_secs()
        };
        assert_eq!(limit("pn-counter", "recovers_within: 1m"), 60);
        assert_eq!(limit("pn-counter", "recovers_within: 1s"), 10);
        assert_eq!(limit("counter", "recovers_within: 1m"), 10);
    }
}
