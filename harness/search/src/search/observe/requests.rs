//! The kinds of request in a history.

use std::collections::BTreeSet;

use checker::history::History;
use checker::nemesis::FaultLine;
use faultline_spec::workload::RequestKind;
use serde::Deserialize;

/// The most kinds that one line adds. It lists commits and frequent kinds first.
const KINDS_MAX: usize = 20;

/// Returns what `observe_requests` and the faults of responses have seen.
pub(super) fn seen(history: &History) -> BTreeSet<RequestKind> {
    let lists = history.nemesis().iter().map(|event| FaultLine::of(event).requests());
    let lists = lists.filter_map(|list| Vec::<(RequestKind, u64)>::deserialize(list).ok());
    lists.flat_map(|list| list.into_iter().take(KINDS_MAX)).map(|(kind, _)| kind).collect()
}
