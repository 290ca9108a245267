//! The released modules of checks. A new check needs no entry here.
//!
//! A check returns a [`Report`], but its released functions return a [`CheckReport`]. So each
//! module re-exports all items of its check, and shadows those functions with ones that convert.

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::models::Model;
use checker_base::options::Options;
use checker_base::report::Report;
use checker_base::trace::Trace;
use checker_base::verdict::CheckReport;
use checker_run_checks::consensus;

/// Checks one property of a history. The verdict is unknown for a model that is not a property.
pub fn check(history: &History, property: Model, options: &Options) -> CheckReport {
    super::by_model::check(history, property, options).into()
}

pub mod bank {
    pub use checker_history_checks::bank::*;

    use super::*;

    pub fn check(history: &History, total: Option<i64>, negative_balances: bool) -> CheckReport {
        checker_history_checks::bank::check(history, total, negative_balances).into()
    }
}

pub mod bounded_staleness {
    pub use checker_history_checks::bounded_staleness::*;

    use super::*;

    pub fn check(history: &History, options: &Options) -> CheckReport {
        checker_history_checks::bounded_staleness::check(history, options).into()
    }
}

pub mod counter_bounds {
    pub use checker_history_checks::counter_bounds::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::counter_bounds::check(history).into()
    }
}

pub mod delivery {
    pub use checker_history_checks::delivery::*;

    use super::*;

    pub fn check(
        history: &History,
        guarantee: Guarantee,
        redelivers_within: Option<u64>,
    ) -> CheckReport {
        checker_history_checks::delivery::check(history, guarantee, redelivers_within).into()
    }
}

pub mod echo {
    pub use checker_history_checks::echo::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::echo::check(history).into()
    }
}

pub mod eventual_counter {
    pub use checker_history_checks::eventual_counter::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::eventual_counter::check(history).into()
    }
}

pub mod latency {
    pub use checker_history_checks::latency::*;

    use super::*;

    pub fn check(
        history: &History,
        limits: &BTreeMap<String, BTreeMap<String, u64>>,
    ) -> CheckReport {
        checker_history_checks::latency::check(history, limits).into()
    }
}

pub mod lease {
    pub use checker_history_checks::lease::*;

    use super::*;

    pub fn check(history: &History, options: &Options) -> CheckReport {
        checker_history_checks::lease::check(history, options).into()
    }
}

pub mod long_fork {
    pub use checker_history_checks::long_fork::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::long_fork::check(history).into()
    }
}

pub mod monotonic_ids {
    pub use checker_history_checks::monotonic_ids::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::monotonic_ids::check(history).into()
    }
}

pub mod monotonic_reads {
    pub use checker_history_checks::monotonic_reads::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::monotonic_reads::check(history).into()
    }
}

pub mod session_guarantees {
    pub use checker_history_checks::session_guarantees::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::session_guarantees::check(history).into()
    }
}

pub mod set_full {
    pub use checker_history_checks::set_full::*;

    use super::*;

    pub fn check(history: &History, linearizable: bool) -> CheckReport {
        checker_history_checks::set_full::check(history, linearizable).into()
    }
}

pub mod stream {
    pub use checker_history_checks::stream::*;

    use super::*;

    pub fn check(history: &History, linearizable: bool) -> CheckReport {
        checker_history_checks::stream::check(history, linearizable).into()
    }
}

pub mod total_queue {
    pub use checker_history_checks::total_queue::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::total_queue::check(history).into()
    }
}

pub mod unique_ids {
    pub use checker_history_checks::unique_ids::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_history_checks::unique_ids::check(history).into()
    }
}

pub mod follower_reads {
    pub use checker_run_checks::consensus::follower_reads::*;

    use super::*;

    pub fn check(history: &History, expected: u64) -> CheckReport {
        consensus::follower_reads::check(history, expected).into()
    }
}

pub mod split_votes {
    pub use checker_run_checks::consensus::split_votes::*;

    use super::*;

    pub fn check(traces: &[Trace], expected: u64) -> CheckReport {
        consensus::split_votes::check(traces, expected).into()
    }
}

pub mod wire_leaders {
    pub use checker_run_checks::consensus::wire_leaders::*;

    use super::*;

    pub fn check(history: &History, traces: &[Trace]) -> Option<CheckReport> {
        consensus::wire_leaders::check(history, traces).map(CheckReport::from)
    }
}

pub mod availability {
    pub use checker_run_checks::availability::*;

    use super::*;

    pub fn check(history: &History, options: &Options) -> CheckReport {
        checker_run_checks::availability::check(history, options).into()
    }
}

pub mod durable_copies {
    pub use checker_run_checks::durable_copies::*;

    use super::*;

    pub fn check(history: &History, expected: u64) -> CheckReport {
        checker_run_checks::durable_copies::check(history, expected).into()
    }
}

pub mod faults_effective {
    pub use checker_run_checks::faults_effective::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_run_checks::faults_effective::check(history).into()
    }

    pub fn check_rules(history: &History, rules: &[RuleExpectation]) -> CheckReport {
        checker_run_checks::faults_effective::check_rules(history, rules).into()
    }
}

pub mod final_reads {
    pub use checker_run_checks::final_reads::*;

    use super::*;

    pub fn check(history: &History, keys: &[String]) -> CheckReport {
        checker_run_checks::final_reads::check(history, keys).into()
    }
}

pub mod messages_per_operation {
    pub use checker_run_checks::messages_per_operation::*;

    use super::*;

    pub fn check(history: &History, limit: Option<f64>) -> Option<CheckReport> {
        checker_run_checks::messages_per_operation::check(history, limit).map(CheckReport::from)
    }
}

pub mod node_logs {
    pub use checker_run_checks::node_logs::*;

    use super::*;

    pub fn check(history: &History) -> Option<CheckReport> {
        checker_run_checks::node_logs::check(history).map(CheckReport::from)
    }
}

pub mod nodes_alive {
    pub use checker_run_checks::nodes_alive::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_run_checks::nodes_alive::check(history).into()
    }
}

pub mod operations {
    pub use checker_run_checks::operations::*;

    use super::*;

    pub fn check(history: &History, expected: &BTreeMap<String, u64>) -> CheckReport {
        checker_run_checks::operations::check(history, expected).into()
    }
}

pub mod run_complete {
    pub use checker_run_checks::run_complete::*;

    use super::*;

    pub fn check(history: &History) -> CheckReport {
        checker_run_checks::run_complete::check(history).into()
    }

    pub fn check_files(history: &History, missing: Vec<String>) -> CheckReport {
        checker_run_checks::run_complete::check_files(history, missing).into()
    }
}

pub mod state_digests {
    pub use checker_run_checks::state_digests::*;

    use super::*;

    pub fn check(history: &History, traces: &[Trace]) -> CheckReport {
        checker_run_checks::state_digests::check(history, traces).into()
    }
}

pub mod told_leaders {
    use super::*;

    pub fn check(history: &History) -> CheckReport {
        consensus::told_leaders::check(history).into()
    }
}

pub mod skipped_checks {
    use checker_base::verdict::Judgement;
    use checker_run_checks::skipped_checks as internal;
    pub use checker_run_checks::skipped_checks::{NAME, Skipped};

    use super::*;

    /// Returns the reports of the checks that a run skipped.
    pub fn reports(judgement: &Judgement) -> Vec<CheckReport> {
        let Some(own) = judgement.checks.iter().find(|check| check.name == NAME) else {
            return Vec::new();
        };
        Report::from(own.clone()).attachments.skipped.into_iter().map(CheckReport::from).collect()
    }

    /// Wraps the reports of skipped checks into one. Returns nothing if there are none.
    pub fn wrap(reports: &[CheckReport]) -> Option<CheckReport> {
        internal::wrap(&Vec::from_iter(reports.iter().cloned().map(Report::from)))
            .map(CheckReport::from)
    }
}

/// Defines such a module for each rule of Raft, and the list of them.
macro_rules! rules {
    ($($rule:ident),*) => {
        $(pub mod $rule {
            use super::*;
            pub use checker_run_checks::consensus::raft::$rule::*;

            pub fn check(traces: &[Trace]) -> CheckReport {
                internal::$rule::check(traces).into()
            }
        })*

        /// The released rules with their names, in the order in which they are shown.
        pub const PROPERTIES: [(&str, Check); 15] = [$(($rule::NAME, $rule::check)),*];
    };
}

pub mod raft {
    use checker_run_checks::consensus::raft as internal;
    pub use checker_run_checks::consensus::raft::*;

    use super::*;

    /// A check of the traces of a run.
    pub type Check = fn(&[Trace]) -> CheckReport;

    rules! {
        election_safety, election_quorum, vote_once, election_restriction, term_monotone,
        log_matching, acknowledged_log, leader_append_only, leader_completeness, commit_quorum,
        commit_stability, state_machine_safety, index_order, membership_changes, members_in_force
    }

    /// Checks the rule of that name, if there is one.
    pub fn check(name: &str, traces: &[Trace]) -> Option<CheckReport> {
        internal::check(name, traces).map(CheckReport::from)
    }

    /// Checks what nodes sent to each other on their links, where that can be read. It has the form
    /// of traces, and lacks what a node does without informing the others.
    pub fn check_said(traces: &[Trace]) -> impl Iterator<Item = CheckReport> {
        let check = |name| wire::check(name, traces, &History::default());
        OF_MESSAGES.into_iter().filter_map(check).map(CheckReport::from)
    }
}
