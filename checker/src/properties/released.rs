//! The released modules of checks. Each has the public items of its check, and functions that
//! return the released [`CheckReport`]. A new check needs no entry here.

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

macro_rules! modules {
    ($($group:ident::$module:ident {
        $(fn $function:ident($($argument:ident: $type:ty),*) -> $result:ty;)*
    })*) => {$(
        pub mod $module {
            use super::*;
            use $group::$module as internal;
            pub use $group::$module::*;

            $(pub fn $function($($argument: $type),*) -> $result {
                internal::$function($($argument),*).into_released()
            })*
        }
    )*};
}

modules! {
    checker_history_checks::bank {
        fn check(history: &History, total: Option<i64>, negative_balances: bool) -> CheckReport;
    }
    checker_history_checks::bounded_staleness { fn check(history: &History, options: &Options) -> CheckReport; }
    checker_history_checks::counter_bounds { fn check(history: &History) -> CheckReport; }
    checker_history_checks::delivery {
        fn check(history: &History, guarantee: Guarantee, redelivers_within: Option<u64>)
            -> CheckReport;
    }
    checker_history_checks::echo { fn check(history: &History) -> CheckReport; }
    checker_history_checks::eventual_counter { fn check(history: &History) -> CheckReport; }
    checker_history_checks::latency {
        fn check(history: &History, limits: &BTreeMap<String, BTreeMap<String, u64>>)
            -> CheckReport;
    }
    checker_history_checks::lease { fn check(history: &History, options: &Options) -> CheckReport; }
    checker_history_checks::long_fork { fn check(history: &History) -> CheckReport; }
    checker_history_checks::monotonic_ids { fn check(history: &History) -> CheckReport; }
    checker_history_checks::monotonic_reads { fn check(history: &History) -> CheckReport; }
    checker_history_checks::session_guarantees { fn check(history: &History) -> CheckReport; }
    checker_history_checks::set_full { fn check(history: &History, linearizable: bool) -> CheckReport; }
    checker_history_checks::stream { fn check(history: &History, linearizable: bool) -> CheckReport; }
    checker_history_checks::total_queue { fn check(history: &History) -> CheckReport; }
    checker_history_checks::unique_ids { fn check(history: &History) -> CheckReport; }
    consensus::follower_reads { fn check(history: &History, expected: u64) -> CheckReport; }
    consensus::split_votes { fn check(traces: &[Trace], expected: u64) -> CheckReport; }
    consensus::wire_leaders {
        fn check(history: &History, traces: &[Trace]) -> Option<CheckReport>;
    }
    checker_run_checks::availability { fn check(history: &History, options: &Options) -> CheckReport; }
    checker_run_checks::durable_copies { fn check(history: &History, expected: u64) -> CheckReport; }
    checker_run_checks::faults_effective {
        fn check(history: &History) -> CheckReport;
        fn check_rules(history: &History, rules: &[RuleExpectation]) -> CheckReport;
    }
    checker_run_checks::final_reads { fn check(history: &History, keys: &[String]) -> CheckReport; }
    checker_run_checks::messages_per_operation {
        fn check(history: &History, limit: Option<f64>) -> Option<CheckReport>;
    }
    checker_run_checks::node_logs { fn check(history: &History) -> Option<CheckReport>; }
    checker_run_checks::nodes_alive { fn check(history: &History) -> CheckReport; }
    checker_run_checks::operations {
        fn check(history: &History, expected: &BTreeMap<String, u64>) -> CheckReport;
    }
    checker_run_checks::run_complete {
        fn check(history: &History) -> CheckReport;
        fn check_files(history: &History, missing: Vec<String>) -> CheckReport;
    }
    checker_run_checks::state_digests { fn check(history: &History, traces: &[Trace]) -> CheckReport; }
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
        internal::wrap(&Vec::from_iter(reports.iter().cloned().map(Report::from))).into_released()
    }
}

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
        internal::check(name, traces).into_released()
    }

    /// Checks what nodes said to each other on their links, where that can be read. It has the form
    /// of traces, and lacks what a node does without telling the others.
    pub fn check_said(said: &[Trace]) -> impl Iterator<Item = CheckReport> {
        let check = |name| wire::check(name, said, &History::default());
        OF_MESSAGES.into_iter().filter_map(check).map(CheckReport::from)
    }
}

trait IntoReleased<T> {
    fn into_released(self) -> T;
}

impl IntoReleased<CheckReport> for Report {
    fn into_released(self) -> CheckReport {
        self.into()
    }
}

impl IntoReleased<Option<CheckReport>> for Option<Report> {
    fn into_released(self) -> Option<CheckReport> {
        self.map(CheckReport::from)
    }
}
