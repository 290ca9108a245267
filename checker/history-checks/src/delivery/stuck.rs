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
/// ones held no earlier message of its queue, and had found that queue empty for `limit`.
pub(super) fn check(
    traffic: &Traffic<'_>,
    messages: &ByMessage<'_>,
    limit: u64,
    findings: &mut Findings,
) {
    let Some(replaced) = Note::ConsumersReplaced.lines(traffic.history).next() else { return };
    let empty = empty_before(traffic, replaced.time, limit);
    let held = earliest_held(traffic, messages, replaced.time);
    for copies in messages.iter() {
        let queue = copies.message.queue as usize;
        let Some(looks) = &empty[queue] else { continue };
        // A message without any delivery is reported as lost.
        let (&[publish], Some(&first)) = (copies.publishes, copies.deliveries.first()) else {
            continue;
        };
        let is_acknowledged = traffic.operation(publish).outcome == Outcome::Ok;
        let came_late = traffic.receive(first).invoked > traffic.operation(looks.last).completed;
        // A broker may hold a message back until an earlier one has been acknowledged.
        let may_be_blocked = held[queue] < traffic.operation(publish).completed;
        if is_acknowledged && came_late && !may_be_blocked {
            findings.add("stuck", || copies.stuck(publish, first, looks));
        }
    }
}

/// Returns for each queue the event at which the earliest publish began whose message the old
/// consumers still held: they had got it, and it came again after they were closed. Their ack may
/// have been lost, or never sent.
fn earliest_held(traffic: &Traffic<'_>, messages: &ByMessage<'_>, replaced: u64) -> Vec<u32> {
    let mut earliest = vec![NEVER; traffic.queues.len()];
    for copies in messages.iter() {
        let (Some(publish), &[first, .., last]) = (copies.message.publish, copies.deliveries)
        else {
            continue;
        };
        if asked_for(traffic, first) < replaced && asked_for(traffic, last) >= replaced {
            let earliest = &mut earliest[copies.message.queue as usize];
            *earliest = traffic.operation(publish).invoked.min(*earliest);
        }
    }
    earliest
}

/// Returns when the `receive` of a delivery began.
fn asked_for(traffic: &Traffic<'_>, delivery: u32) -> u64 {
    traffic.view(traffic.deliveries[delivery as usize].place).invoked_time()
}

/// Returns for each queue the last series of empty responses to the old consumers, if it lasted
/// for `limit`. A delivery ends a series, and so does an ack, which may release further messages.
fn empty_before(traffic: &Traffic<'_>, replaced: u64, limit: u64) -> Vec<Option<Looks>> {
    let mut changed = vec![last_uncertainty(traffic, replaced); traffic.queues.len()];
    let deliveries =
        traffic.deliveries.iter().map(|it| (traffic.messages[it.message as usize].queue, it.place));
    let replies = traffic.replies.iter().map(|it| (it.queue, it.place));
    for (queue, place) in deliveries.chain(replies) {
        let queue = queue as usize;
        let time = traffic.view(place).completed_time().filter(|time| *time <= replaced);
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
