//! Times in which the clients sent no writes, or nothing at all.

use std::ops::Range;

use checker_base::history::History;

/// The name of the line at the end of a time in which the harness held back all writes.
pub const WRITES_HELD: &str = "writes-held";
/// The name of the line at the end of a time in which no test command used the network.
pub const CLIENTS_IDLE: &str = "clients-idle";

/// Returns the time around the heal in which the harness held back all writes. It is no outage.
pub fn writes_held(history: &History) -> Range<u64> {
    spans(history, WRITES_HELD).next().unwrap_or_default()
}

/// Lists the times in which no test command used the network, in order.
pub fn idle_clients(history: &History) -> impl Iterator<Item = Range<u64>> {
    spans(history, CLIENTS_IDLE)
}

fn spans(history: &History, f: &'static str) -> impl Iterator<Item = Range<u64>> {
    let lines = history.nemesis().iter().filter(move |line| line.f == f);
    lines.filter_map(|line| Some(line.value["from"].as_u64()?..line.time))
}
