//! The messages that reached no client until the harness closed the consumers of a run.
//!
//! For example, a worker loses the response to a fetch. The broker has given it the job, which the
//! worker knows nothing of. The job is not lost, but it waits for as long as that worker lives.

use checker_base::history::{History, Outcome};
use checker_base::nemesis::Note;
use checker_base::report::findings::Findings;

use super::copies::ByMessage;
use super::drain::Looks;
use super::traffic::Traffic;

/// Reports each acknowledged message that was first delivered to a new consumer, although the old
/// ones had found its queue empty for `limit`.
pub(super) fn check(
    traffic: &Traffic<'_>,
    messages: &ByMessage<'_>,
    limit: u64,
    findings: &mut Findings,
) {
    let Some(replaced) = Note::ConsumersReplaced.lines(traffic.history).next() else { return };
    let empty = empty_before(traffic, replaced.time, limit);
    for copies in messages.iter() {
        let Some(looks) = &empty[copies.message.queue as usize] else { continue };
        // A message without any delivery is reported as lost.
        let (&[publish], Some(&first)) = (copies.publishes, copies.deliveries.first()) else {
            continue;
        };
        let is_acknowledged = traffic.operation(publish).outcome == Outcome::Ok;
        let came_late = traffic.receive(first).invoked > traffic.operation(looks.last).completed;
        if is_acknowledged && came_late {
            findings.add("stuck", || copies.stuck(publish, first, looks));
        }
    }
}

/// Returns for each queue the last series of empty responses to the old consumers, if it lasted
/// for `limit`. A delivery ends a series.
fn empty_before(traffic: &Traffic<'_>, replaced: u64, limit: u64) -> Vec<Option<Looks>> {
    let mut changed = vec![last_uncertainty(traffic.history, replaced); traffic.queues.len()];
    for delivery in &traffic.deliveries {
        let queue = traffic.messages[delivery.message as usize].queue as usize;
        let time = traffic.view(delivery.place).completed_time().filter(|time| *time <= replaced);
        changed[queue] = changed[queue].max(time.unwrap_or_default());
    }

    let series = |(empty, changed): (&[u32], u64)| {
        let asked = |place: &u32| traffic.view(*place).invoked_time();
        let first = *empty.iter().find(|place| asked(place) >= changed)?;
        let last = *empty.iter().rfind(|place| asked(place) < replaced)?;
        let watched = asked(&last).checked_sub(traffic.view(first).completed_time()?)?;
        if watched >= limit { Some(Looks { first, last }) } else { None }
    };
    traffic.queues.iter().map(|queue| &queue.empty[..]).zip(changed).map(series).collect()
}

/// Returns the time from which the old consumers asked for every queue, and each `receive` had a
/// known outcome. One of unknown outcome may have taken a message.
fn last_uncertainty(history: &History, replaced: u64) -> u64 {
    let mut time = history.phase("final-reads").map_or(replaced, |phase| phase.time);
    for receive in history.views().filter(|it| it.f() == "receive") {
        let is_unknown = matches!(receive.outcome(), Outcome::Info | Outcome::Open);
        if is_unknown && receive.invoked_time() < replaced {
            time = time.max(receive.completed_time().unwrap_or(replaced));
        }
    }
    time
}
