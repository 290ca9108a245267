//! The messages that reached no client until the harness closed the consumers of a run.
//!
//! For example, a worker loses the response to a fetch. The broker has given it the job, which the
//! worker knows nothing of. The job is not lost, but it waits for as long as that worker lives.

use checker_base::history::{NEVER, Outcome};
use checker_base::nemesis::Note;
use checker_base::report::findings::Findings;

use super::copies::ByMessage;
use super::drain::Looks;
use super::traffic::Traffic;

/// Reports each acknowledged message that was first delivered to a new consumer, although the old
/// ones had got a later message, and had then found its queue empty for `limit`.
pub(super) fn check(
    traffic: &Traffic<'_>,
    messages: &ByMessage<'_>,
    limit: u64,
    findings: &mut Findings,
) {
    let Some(replaced) = Note::ConsumersReplaced.lines(traffic.history).next() else { return };
    let empty = empty_before(traffic, replaced.time, limit);
    let latest = latest_delivered(traffic, replaced.time);
    for copies in messages.iter() {
        let queue = copies.message.queue as usize;
        let Some(looks) = &empty[queue] else { continue };
        // A message without any delivery is reported as lost.
        let (&[publish], Some(&first)) = (copies.publishes, copies.deliveries.first()) else {
            continue;
        };
        let is_acknowledged = traffic.operation(publish).outcome == Outcome::Ok;
        let came_late = traffic.receive(first).invoked > traffic.operation(looks.last).completed;
        // An ordered queue may hold back all messages behind one that a consumer has forgotten.
        let was_overtaken = traffic.operation(publish).completed < latest[queue];
        if is_acknowledged && came_late && was_overtaken {
            findings.add("stuck", || copies.stuck(publish, first, looks));
        }
    }
}

/// Returns for each queue the event at which the latest publish began whose message the old
/// consumers got.
fn latest_delivered(traffic: &Traffic<'_>, replaced: u64) -> Vec<u32> {
    let mut latest = vec![0; traffic.queues.len()];
    for delivery in &traffic.deliveries {
        let message = &traffic.messages[delivery.message as usize];
        if let Some(publish) = message.publish
            && traffic.view(delivery.place).invoked_time() < replaced
        {
            let latest = &mut latest[message.queue as usize];
            *latest = traffic.operation(publish).invoked.max(*latest);
        }
    }
    latest
}

/// Returns for each queue the last series of empty responses to the old consumers, if it lasted
/// for `limit`. A delivery ends a series.
fn empty_before(traffic: &Traffic<'_>, replaced: u64, limit: u64) -> Vec<Option<Looks>> {
    let mut changed = vec![last_uncertainty(traffic, replaced); traffic.queues.len()];
    for delivery in &traffic.deliveries {
        let queue = traffic.messages[delivery.message as usize].queue as usize;
        let time = traffic.view(delivery.place).completed_time().filter(|time| *time <= replaced);
        changed[queue] = changed[queue].max(time.unwrap_or_default());
    }

    let series = |(empty, changed): (&[u32], u64)| {
        let asked = |place: &u32| traffic.view(*place).invoked_time();
        // The series begins with its first response, which need not be that to its first request.
        let series = empty.iter().filter(|place| asked(place) >= changed);
        let first = *series.min_by_key(|place| traffic.operation(**place).completed)?;
        let last = *empty.iter().rfind(|place| asked(place) < replaced)?;
        let watched = asked(&last).checked_sub(traffic.view(first).completed_time()?)?;
        if watched >= limit { Some(Looks { first, last }) } else { None }
    };
    traffic.queues.iter().map(|queue| &queue.empty[..]).zip(changed).map(series).collect()
}

/// Returns the time from which the old consumers asked for every queue, and each `receive` had a
/// known outcome. One of unknown outcome may have taken a message.
fn last_uncertainty(traffic: &Traffic<'_>, replaced: u64) -> u64 {
    let history = traffic.history;
    let mut time = history.phase("final-reads").map_or(replaced, |phase| phase.time);
    for (operation, &end) in history.views().zip(&traffic.ends) {
        let is_unknown = matches!(operation.outcome(), Outcome::Info | Outcome::Open);
        if is_unknown && operation.f() == "receive" && operation.invoked_time() < replaced {
            let given_up = if end == NEVER { replaced } else { history.time(end as usize) };
            time = time.max(given_up);
        }
    }
    time
}
