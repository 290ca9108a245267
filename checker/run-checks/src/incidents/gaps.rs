//! Finds the longest time without a write, and without a read, in each incident.

use checker_base::history::History;
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Selection, Success, Timeline};
use checker_timeline::suite::is_single_test;

use super::Incident;

/// The longest gap of some operations in one incident.
#[derive(Clone, Copy, Default)]
struct Longest {
    length: Option<u64>,
    /// The same without the final reads, which include no writes.
    before_final_reads: Option<u64>,
}

/// Adds the gaps to incidents, given in order.
pub(super) fn add(
    incidents: &mut [Incident],
    history: &History,
    timeline: &Timeline<'_>,
    demands: &Demands,
) {
    if is_single_test(history) {
        return; // It has no clients.
    }
    let final_reads = history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
    let acknowledged = Timeline::counting(history, Success::Ok);
    let of_all = longest(incidents, timeline, Selection::All, final_reads);
    let of_writes = longest(incidents, &acknowledged, Selection::Writes(demands), final_reads);
    let of_reads = longest(incidents, &acknowledged, Selection::Reads(demands), final_reads);

    for (number, incident) in incidents.iter_mut().enumerate() {
        // Clients that hang in reads attempt no write, and the other way round.
        let all = of_all.as_ref().map(|all| all[number]).unwrap_or_default();
        if let Some(writes) = &of_writes {
            incident.write_gap_ns = writes[number].length.max(all.before_final_reads);
        }
        if let Some(reads) = &of_reads {
            incident.read_gap_ns = reads[number].length.max(all.length);
        }
    }
}

/// Returns the longest gap in each incident, or nothing if no client ever waited for these
/// operations. A gap that begins in an incident counts until the next one: reads may return after
/// writes.
fn longest(
    incidents: &[Incident],
    timeline: &Timeline<'_>,
    selection: Selection<'_>,
    final_reads: u64,
) -> Option<Vec<Longest>> {
    let mut all = vec![Longest::default(); incidents.len()];
    let mut has_gap = false;
    let mut later = (0..incidents.len()).peekable();
    let mut overlapping = Vec::new();
    timeline.visit_gaps(selection, |gap| {
        has_gap = true;
        while let Some(number) = later.next_if(|number| incidents[*number].began < gap.to) {
            overlapping.push(number);
        }
        overlapping.retain(|number| incidents[*number].end() > gap.from);

        for &number in &overlapping {
            let began = incidents[number].began;
            let next = incidents.get(number + 1).map_or(u64::MAX, |next| next.began);
            let whole = timeline.part(selection, gap, &(began..next));
            let early = timeline.part(selection, gap, &(began..next.min(final_reads)));
            let Longest { length, before_final_reads } = &mut all[number];
            *length = Some(whole.length()).max(*length);
            *before_final_reads = Some(early.length()).max(*before_final_reads);
        }
    });
    has_gap.then_some(all)
}
