//! Finds the longest time without a write, and without a read, in each incident.

use checker_base::history::History;
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Selection, Success, Timeline};
use checker_timeline::suite::is_single_test;

use super::Incident;

/// The longest gap of some operations in one incident.
#[derive(Clone, Copy, Default)]
struct Longest {
    /// Until the next incident.
    length: Option<u64>,
    /// The same without the final reads, which include no writes.
    before_final_reads: Option<u64>,
    /// Until the gap ended, however many incidents came before that.
    whole: Option<u64>,
    /// Whether no success ended that gap.
    is_endless: bool,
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
            // An incident ends with a write, so reads may fail far beyond it.
            incident.read_gap_ns = reads[number].whole.max(all.length);
            incident.reads_never_resumed = reads[number].is_endless;
        }
    }
}

/// Returns the longest gap in each incident, or nothing if no client ever waited for these
/// operations.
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
            let whole = timeline.part(selection, gap, &(began..u64::MAX));
            let own = timeline.part(selection, gap, &(began..next));
            let early = timeline.part(selection, gap, &(began..next.min(final_reads)));
            let longest = &mut all[number];
            longest.length = Some(own.length()).max(longest.length);
            longest.before_final_reads = Some(early.length()).max(longest.before_final_reads);
            if Some(whole.length()) > longest.whole {
                longest.whole = Some(whole.length());
                longest.is_endless = gap.after.is_none();
            }
        }
    });
    has_gap.then_some(all)
}
