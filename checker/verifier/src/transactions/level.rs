//! Decides which isolation levels a cycle or an anomaly contradicts, after Adya 1999 and Cerone,
//! Bernardi and Gotsman 2015. The names of the levels are those of Elle.

/// The order in time that an isolation level guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimeOrder {
    /// None.
    None,
    /// Transactions of one process keep their order.
    Process,
    /// Transactions that do not overlap keep their order.
    RealTime,
}

/// Splits a consistency model into its isolation level and its time-order guarantee. Unknown names
/// keep the strongest meaning.
pub(super) fn parts(consistency: &str) -> (&str, TimeOrder) {
    match consistency {
        "strict-serializable" | "linearizable" => ("serializable", TimeOrder::RealTime),
        "strong-session-causal" => ("causal-cerone", TimeOrder::Process),
        _ => match consistency.strip_prefix("strong-") {
            Some(rest) => match rest.strip_prefix("session-") {
                Some(level) => (level, TimeOrder::Process),
                None => (rest, TimeOrder::RealTime),
            },
            None => (consistency, TimeOrder::None),
        },
    }
}

/// The known levels. Each lists those that it directly implies, which come before it.
const LEVELS: [(&str, &[&str]); 17] = [
    ("read-uncommitted", &[]),
    ("read-committed", &["read-uncommitted"]),
    ("monotonic-view", &["read-committed"]),
    ("monotonic-snapshot-read", &["read-committed"]),
    ("cursor-stability", &["read-committed"]),
    ("consistent-view", &["cursor-stability", "monotonic-view"]),
    ("forward-consistent-view", &["consistent-view"]),
    ("monotonic-atomic-view", &["read-committed"]),
    ("read-atomic", &["monotonic-atomic-view"]),
    ("update-atomic", &["read-atomic"]),
    ("causal-cerone", &["read-atomic"]),
    ("prefix", &["causal-cerone"]),
    ("parallel-snapshot-isolation", &["causal-cerone", "update-atomic"]),
    ("repeatable-read", &["cursor-stability", "monotonic-atomic-view"]),
    (
        "snapshot-isolation",
        &[
            "forward-consistent-view",
            "monotonic-snapshot-read",
            "parallel-snapshot-isolation",
            "prefix",
        ],
    ),
    ("update-serializable", &["forward-consistent-view"]),
    ("serializable", &["repeatable-read", "snapshot-isolation", "update-serializable"]),
];

/// Whether a level is known.
pub(super) fn is_known(level: &str) -> bool {
    LEVELS.iter().any(|(known, _)| *known == level)
}

/// Whether one level implies another.
fn implies(level: &str, weaker: &str) -> bool {
    let known = LEVELS.iter().find(|(known, _)| *known == level);
    level == weaker || known.is_some_and(|(_, direct)| direct.iter().any(|l| implies(l, weaker)))
}

/// Whether a level allows transactions that read from a snapshot and commit later.
pub(super) fn allows_snapshots(level: &str) -> bool {
    implies("snapshot-isolation", level)
}

/// Whether a level allows a read to return any version that was committed before.
pub(super) fn allows_old_reads(level: &str) -> bool {
    implies("read-committed", level)
}

/// Whether a level allows a scan to miss keys that others wrote.
pub(super) fn allows_phantoms(level: &str) -> bool {
    implies("repeatable-read", level) && level != "monotonic-atomic-view"
}

/// Whether a level requires at least that transactions read from snapshots.
pub(super) fn requires_snapshots(level: &str) -> bool {
    implies(level, "snapshot-isolation")
}

/// Whether a level forbids a cycle. `writes_only` says that the cycle has no wr edge,
/// `anti_dependencies` counts its rw edges, and `adjacent` says that two of those are consecutive.
pub(super) fn forbids_cycle(
    level: &str,
    writes_only: bool,
    anti_dependencies: usize,
    adjacent: bool,
) -> bool {
    // The weakest levels that forbid such a cycle. Every level that implies one of them does too.
    let weakest: &[&str] = match (anti_dependencies, adjacent) {
        (0, _) if writes_only => &["read-uncommitted"],
        (0, _) => &["read-committed"],
        (1, _) => &["consistent-view", "repeatable-read", "parallel-snapshot-isolation"],
        (_, false) => &["repeatable-read", "snapshot-isolation"],
        (_, true) => &["repeatable-read"],
    };
    weakest.iter().any(|weakest| implies(level, weakest))
}

/// Whether a level rules out that a transaction sees one write of another and misses a second one.
pub(super) fn forbids_fractured_reads(level: &str) -> bool {
    implies(level, "read-atomic")
}

/// Whether a level forbids an anomaly that is not a cycle.
pub(super) fn forbids_anomaly(level: &str, name: &str) -> bool {
    let weakest: &[&str] = match name {
        "duplicate-elements" | "thin-air" => &["read-uncommitted"],
        "internal" => &["read-atomic"],
        "lost-update" => &["cursor-stability", "update-atomic"],
        _ => &["read-committed"],
    };
    weakest.iter().any(|weakest| implies(level, weakest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consistency_model_splits_into_isolation_and_time() {
        assert_eq!(parts("strict-serializable"), ("serializable", TimeOrder::RealTime));
        assert_eq!(
            parts("strong-session-snapshot-isolation"),
            ("snapshot-isolation", TimeOrder::Process)
        );
        assert_eq!(parts("strong-snapshot-isolation"), ("snapshot-isolation", TimeOrder::RealTime));
        assert_eq!(parts("read-committed"), ("read-committed", TimeOrder::None));
    }

    #[test]
    fn weaker_levels_allow_more() {
        assert!(!forbids_cycle("snapshot-isolation", false, 2, true));
        assert!(forbids_cycle("snapshot-isolation", false, 2, false));
        assert!(forbids_cycle("serializable", false, 2, true));
        assert!(!forbids_cycle("read-uncommitted", false, 0, false));
        assert!(forbids_cycle("read-uncommitted", true, 0, false));
        assert!(!is_known("no-such-level"));
        assert!(!forbids_anomaly("read-committed", "internal"));
        assert!(forbids_anomaly("snapshot-isolation", "lost-update"));
        assert!(!forbids_anomaly("read-uncommitted", "G1a"));
    }
}
