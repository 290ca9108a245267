//! The table of all checks: when each runs, and what its verdict means.

use checker_algorithms::linearizability;
use checker_base::models::{Family, Model};
use checker_run_checks::consensus::{
    disk_repairs, follower_reads, raft, split_votes, wire_leaders,
};
use checker_run_checks::{
    availability, commands, convergence, durability, durable_copies, evidence, faults_effective,
    final_reads, guarantees, invariants, members_agree, messages_per_operation, node_logs,
    nodes_alive, operations, progress, recovery, run_complete, warnings,
};
use checker_timeline::host;

use super::Check;
use super::class::Class;
use super::models::{Custom, Linearizable, Property, Transactions};
use super::mutation_score::MutationScore;
use super::runs::{self, Always, OfRun, Progress, Recovery};
use super::tag::Tag;
use super::traces::{OptionalRule, Rule, StateDigests, WireRule};
use crate::mutation;

/// A check in the table.
pub(super) struct Row {
    pub(super) when: When,
    pub(super) check: &'static dyn Check,
    /// What its verdicts mean. That decides retries and exemptions.
    pub(super) class: Class,
    /// What to do if it is unknown.
    pub(super) next_step: &'static str,
    /// What to do if it has seen a violation that may have another cause than the system.
    pub(super) next_step_if_suspect: &'static str,
    /// Its rank among the checks that often leave others unknown. Of several unknown checks, a
    /// report names the one with the lowest rank as the cause.
    pub(super) cause: Option<u8>,
    /// Whether it finds only the first violation of each key, command or rule.
    pub(super) stops_early: bool,
    /// What sets it apart from the others of its class.
    pub(super) tags: &'static [Tag],
}

/// When a check runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum When {
    /// If the history has this model, or a run names it.
    Model(Model),
    /// Like `Model`, for each model of this family that has no row of its own.
    Family(Family),
    /// If a run names it.
    Named(&'static str),
    /// For each rule of Raft that a run names.
    NamedRule,
    /// For each rule of Raft that a run names as optional.
    OptionalRule,
    /// In every run, once under each of these names.
    Run(&'static [&'static str]),
    /// For every history that stands alone.
    Alone(&'static str),
    /// For every history, in a run or alone.
    Always(&'static str),
}

const LOOK_UP: &str = "look the reason up in docs/debugging.md";
const RUN_LONGER: &str = "run longer, or repeat with --retries";
const SUSPECT_NODE: &str = "this may be a bug: read the log of that node";

/// All checks. A report begins with those of the model, or those that the run names. The others
/// follow in this order.
#[rustfmt::skip]
pub(super) static CHECKS: &[Row] = &[
    row(When::Model(Model::Described), &Custom, Class::Safety, LOOK_UP),
    row(When::Family(Family::Object), &Linearizable, Class::Safety, LOOK_UP).stops_early(),
    row(When::Family(Family::Transactions), &Transactions, Class::Safety, LOOK_UP),
    row(When::Model(Model::StateDigests), &StateDigests, Class::Divergence, LOOK_UP),
    row(When::Family(Family::Property), &Property, Class::Safety, LOOK_UP),

    row(When::Named(commands::NAME), &OfRun(|i, _| Some(commands::check(i.history))),
        Class::Safety, "read the output of the commands in the report (docs/own-tests.md)")
        .cause(2).stops_early()
        .tags(&[Tag::QuotesErrors, Tag::QuotesOutput, Tag::ExplainsTotalFailure]),
    row(When::Run(&[durability::NAME]), &OfRun(|i, run| durability::check(i.history, &run.plan)),
        Class::Safety, "read the logs of the nodes, and repeat the run"),
    row(When::NamedRule, &Rule, Class::Protocol, RUN_LONGER),
    row(When::OptionalRule, &OptionalRule, Class::Protocol, RUN_LONGER),
    row(When::Run(&[wire_leaders::NAME]), &OfRun(|i, _| wire_leaders::check(i.history, i.traces)),
        Class::Safety, LOOK_UP),
    row(When::Run(&raft::OF_MESSAGES), &WireRule, Class::Protocol, RUN_LONGER),
    row(When::Run(&[nodes_alive::NAME]), &OfRun(runs::nodes_alive),
        Class::Crash, "read the log of that node; if it only starts slowly, raise `ready.within`")
        .cause(1).if_suspect(SUSPECT_NODE),
    row(When::Run(&[node_logs::NAME]), &OfRun(runs::node_logs), Class::Safety, LOOK_UP)
        .if_suspect(SUSPECT_NODE).stops_early(),
    row(When::Run(&[invariants::NAME]), &OfRun(|i, _| invariants::check(i.history)),
        Class::Safety, LOOK_UP)
        .stops_early(),
    row(When::Run(&[disk_repairs::NAME]), &OfRun(|i, _| disk_repairs::check(i.history, i.traces)),
        Class::Safety, LOOK_UP),
    row(When::Run(&[availability::NAME]), &OfRun(runs::availability), Class::Outage, LOOK_UP),
    row(When::Run(&[progress::NAME]), &Progress, Class::Outage, LOOK_UP),
    row(When::Run(&[recovery::NAME]), &Recovery, Class::Outage,
        "read the logs of the nodes; if the system may take so long, state its limits with \
         `expect.recovers_within` and `expect.progress`")
        .cause(3),
    row(When::Run(&[convergence::NAME]), &OfRun(|i, run| convergence::check(i.history, &run.host)),
        Class::Lag, LOOK_UP),
    row(When::Run(&[members_agree::NAME]),
        &OfRun(|i, run| members_agree::check(i.history, &run.host)), Class::Divergence,
        "read the logs of the nodes; if the system takes back a node that still runs, let \
         `members.remove` make that node leave"),
    row(When::Run(&[faults_effective::NAME]), &OfRun(runs::faults_effective),
        Class::Evidence, "lengthen the fault, aim it at a busy node, or repeat with --retries")
        .cause(6),
    operations_row(When::Run(&[operations::NAME])),
    row(When::Run(&[final_reads::NAME]), &OfRun(runs::final_reads),
        Class::Completeness,
        "read the logs of the nodes; to fail if a key stays unreadable, set `expect.recovers_within`")
        .cause(7).tags(&[Tag::NeedsResponses]),
    row(When::Run(&[evidence::NAME]), &OfRun(runs::evidence),
        Class::Outage, "compare the errors in the report with the system file and the nodes' logs")
        .cause(4).tags(&[Tag::QuotesErrors]),
    row(When::Always(mutation::NAME), &MutationScore, Class::Evidence, RUN_LONGER),
    operations_row(When::Alone(operations::NAME)),
    row(When::Run(&[split_votes::NAME]), &OfRun(runs::split_votes), Class::Evidence, RUN_LONGER),
    row(When::Run(&[durable_copies::NAME]), &OfRun(runs::durable_copies),
        Class::Evidence, RUN_LONGER),
    row(When::Run(&[follower_reads::NAME]), &OfRun(runs::follower_reads),
        Class::Evidence, RUN_LONGER),
    row(When::Run(&[messages_per_operation::NAME]), &OfRun(runs::messages_per_operation),
        Class::Safety, LOOK_UP),
    row(When::Run(&[host::NAME]), &OfRun(runs::host), Class::Host, LOOK_UP),
    row(When::Always(run_complete::NAME), &Always(runs::run_complete),
        Class::Completeness, "read the logs of the nodes, and repeat the run")
        .tags(&[Tag::ReportsIncompleteRun]),
    // Warnings depend on the other reports, so `analysis/run_warnings.rs` adds this one.
    row(When::Run(&[warnings::NAME]), &OfRun(|_, _| None), Class::Evidence,
        "follow the advice of each warning, or accept it with `expect.allow_warnings`")
        .cause(4).tags(&[Tag::QuotesErrors]),
    // `analysis/gate.rs` adds this one, for the same reason.
    row(When::Run(&[guarantees::NAME]), &OfRun(|_, _| None), Class::Outage,
        "remove that obstacle, or what ended the run early, and repeat it")
        .tags(&[Tag::QuotesErrors]),
];

const fn row(when: When, check: &'static dyn Check, class: Class, next_step: &'static str) -> Row {
    let next_step_if_suspect = "this may be a bug: remove the other cause, and repeat the run";
    Row {
        when,
        check,
        class,
        next_step,
        next_step_if_suspect,
        cause: None,
        stops_early: false,
        tags: &[],
    }
}

/// `operations` has two places in the order of reports.
const fn operations_row(when: When) -> Row {
    let next_step = "fix the most common error of the clients, or run longer";
    let tags = &[Tag::QuotesErrors, Tag::ExplainsTotalFailure, Tag::CountsSuccesses];
    row(when, &Always(runs::operations), Class::Evidence, next_step).cause(5).tags(tags)
}

impl Row {
    /// Returns the row of a report. Any name that the table lacks is that of a model, of a level of
    /// consistency, or of a check of a later version.
    pub(super) fn of(name: &str) -> &'static Self {
        let named = CHECKS.iter().find(|row| row.names().contains(&name));
        let of_models = CHECKS.iter().find(|row| row.when == When::Family(Family::Property));
        named.or(of_models).expect("every family has a row")
    }

    /// Returns the names that its reports always have.
    pub(super) fn names(&self) -> Vec<&'static str> {
        match self.when {
            When::Named(name) | When::Alone(name) | When::Always(name) => vec![name],
            When::Run(names) => names.to_vec(),
            When::NamedRule | When::OptionalRule => {
                raft::INVARIANTS.iter().map(|(name, _)| *name).collect()
            }
            When::Family(Family::Object) => vec![linearizability::NAME],
            When::Model(Model::Described) | When::Family(_) => Vec::new(),
            When::Model(model) => vec![model.name()],
        }
    }

    const fn cause(self, rank: u8) -> Self {
        Self { cause: Some(rank), ..self }
    }

    const fn if_suspect(self, next_step_if_suspect: &'static str) -> Self {
        Self { next_step_if_suspect, ..self }
    }

    const fn tags(self, tags: &'static [Tag]) -> Self {
        Self { tags, ..self }
    }

    const fn stops_early(self) -> Self {
        Self { stops_early: true, ..self }
    }
}
