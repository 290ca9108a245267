//! The situations that scenarios reach, as far as they show outside a node: a kind of log line, or
//! an election or an exit during some kinds of faults.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use checker::history::History;
use checker::nemesis::Note;
use checker::verdict::FaultReport;
use faultline_base::run_directory::logs::kinds::kind;

use super::log_lines;
use super::record::Played;

/// The most new situations of one scenario. Log lines with random words never repeat.
const NEW_MAX: usize = 100;

/// Returns the hashes of the situations in each span of a run.
pub(super) fn reached(
    run: &Path,
    history: &History,
    faults: &[FaultReport],
    spans: &[Range<u64>],
) -> Vec<BTreeSet<u64>> {
    let mut reached = vec![BTreeSet::new(); spans.len()];
    let mut add = |time: u64, situation: &str| {
        if let Some(span) = spans.iter().position(|span| span.contains(&time)) {
            reached[span].insert(kind(situation));
        }
    };
    log_lines::for_each_with_time(run, &mut add);
    for event in history.nemesis().iter().filter(|it| it.f == "leader" || Note::NodeDied.is(it)) {
        let is_active = |fault: &&FaultReport| {
            fault.began.is_some_and(|it| it <= event.time)
                && fault.ended.is_none_or(|it| event.time < it)
        };
        let active = BTreeSet::from_iter(faults.iter().filter(is_active).map(|it| &it.kind));
        add(event.time, &format!("{} during {active:?}", event.f));
    }
    reached
}

/// Leaves each scenario the situations that none before it has reached.
pub(super) fn keep_new(scenarios: &mut [Played], known: &BTreeSet<u64>) {
    let mut seen = BTreeSet::new();
    for played in scenarios {
        let new = played.situations.difference(known).copied().filter(|it| seen.insert(*it));
        played.situations = new.take(NEW_MAX).collect();
    }
}
