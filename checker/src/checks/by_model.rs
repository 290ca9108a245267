//! Calls the check of each model that is a property.

use checker_algorithms::linearizability::Limits;
use checker_base::history::History;
use checker_base::models::Model;
use checker_base::nemesis::Note;
use checker_base::options::Options;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_history_checks::{
    bank, bounded_staleness, counter_bounds, delivery, echo, eventual_counter, lease, long_fork,
    monotonic_ids, monotonic_reads, session_guarantees, set_full, stream, total_queue, unique_ids,
};
use checker_run_checks::{availability, latency, state_digests};
use checker_timeline::host::{Exemption, Host};

/// Checks a complete history.
pub(crate) fn at_end(
    history: &History,
    model: Model,
    options: &Options,
    limits: &Limits,
) -> CheckReport {
    match model {
        Model::Availability => availability::check(history, options),
        Model::Bank => bank::check(history, options.total, options.negative_balances),
        Model::BoundedStaleness => bounded_staleness::check(history, options, limits),
        Model::CounterBounds => counter_bounds::check(history),
        Model::Delivery => check_delivery(history, options),
        Model::Echo => echo::check(history),
        Model::EventualCounter => eventual_counter::check(history, options),
        Model::Latency => check_latency(history, options),
        Model::Lease => lease::check(history, options, limits),
        Model::LongFork => long_fork::check(history),
        Model::MonotonicIds => monotonic_ids::check(history),
        Model::MonotonicReads => monotonic_reads::check(history),
        Model::SessionGuarantees => session_guarantees::check(history),
        Model::SetFull => set_full::check(history, options),
        Model::StateDigests => {
            state_digests::check(history, &[], &Host::of(history, options.slow_host))
        }
        Model::Stream => stream::check(history, &options.stream()),
        Model::TotalQueue => total_queue::check(history),
        Model::UniqueIds => unique_ids::check(history),
        _ => {
            let detail = "this model is not a property of a history";
            CheckReport::new(model.name(), Verdict::Unknown, detail)
        }
    }
}

/// Checks a history that is still being recorded. Omits the violations that later operations could
/// explain, such as lost elements.
pub(crate) fn so_far(
    history: &History,
    model: Model,
    options: &Options,
    limits: &Limits,
) -> Option<CheckReport> {
    if needs_whole_history(model) {
        return None;
    }
    Some(match model {
        Model::Delivery => delivery::check_so_far(history, options.guarantee()),
        Model::Lease => lease::check_so_far(history, options, limits),
        Model::SetFull => set_full::check_so_far(history, options.linearizable),
        Model::Stream => stream::check_so_far(history, options.stream()),
        Model::TotalQueue => total_queue::check_so_far(history),
        _ => at_end(history, model, options, limits),
    })
}

/// Whether no part of a history can show a violation, as with a quantile.
pub(crate) fn needs_whole_history(model: Model) -> bool {
    matches!(
        model,
        Model::Availability | Model::EventualCounter | Model::Latency | Model::StateDigests
    )
}

/// A run that states no `redelivers_within` has used its default. That is no promise of the broker,
/// so a message that is stuck for longer is no violation.
fn check_delivery(history: &History, options: &Options) -> CheckReport {
    let report = check_delivery_within(history, options, options.redelivers_within);
    let has_used_default = options.redelivers_within.is_none()
        && Note::ConsumersReplaced.lines(history).next().is_some();
    if report.verdict != Verdict::Valid || !has_used_default {
        return report;
    }
    let default = delivery::REDELIVERS_WITHIN.as_nanos() as u64;
    let by_default = check_delivery_within(history, options, Some(default));
    if by_default.verdict != Verdict::Invalid {
        return by_default;
    }
    let cause = "the workload does not state `expect.redelivers_within`";
    CheckReport::possible_violation(delivery::NAME, by_default.summary(), cause)
}

/// Time in which the host was slow does not count towards the limit.
fn check_delivery_within(history: &History, options: &Options, limit: Option<u64>) -> CheckReport {
    let host = Host::of(history, options.slow_host);
    let report = delivery::check(history, options.guarantee(), limit, limit);
    Exemption::apply(host.slow_final_reads(history), report, |exemption| {
        let extended = |slow: u64| limit.map(|it| it.saturating_add(slow));
        let stuck_after = extended(host.slow_first_drain(history));
        delivery::check(history, options.guarantee(), extended(exemption.slow), stuck_after)
    })
}

/// A slow host relaxes the limits.
fn check_latency(history: &History, options: &Options) -> CheckReport {
    let report = latency::check(history, &options.latency_max);
    Exemption::apply(Host::of(history, options.slow_host).ever_slow(), report, |exemption| {
        let relaxed = options.latency_max.iter().map(|(f, it)| (f.clone(), exemption.relax(it)));
        latency::check(history, &relaxed.collect())
    })
}
