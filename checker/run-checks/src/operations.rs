//! Enough operations succeeded for the run to prove something.

use std::collections::BTreeMap;

use checker_base::history::{Access, History};
use checker_base::report::CheckReport;
use checker_base::text::{counted, name};
use checker_base::verdict::Verdict;

use super::writes::Writes;

/// Name of the check.
pub const NAME: &str = "operations";

/// Checks that each kind of operation succeeded at least as often as expected.
pub fn check(history: &History, expected: &BTreeMap<String, u64>) -> CheckReport {
    let counts = history.counts();
    let ok = |f: &str| counts.get(f).map_or(0, |count| count.ok);
    let mut missed = Vec::new();
    for (f, &least) in expected {
        let succeeded = ok(f);
        if succeeded < least {
            missed.push(format!("{f}: {succeeded} ok, at least {least} expected"));
        }
    }
    if !missed.is_empty() {
        let missed = missed.join("; ");
        let error = commonest_error(history);
        let detail = format!("too few operations succeeded for a verdict: {missed}{error}");
        return CheckReport::new(NAME, Verdict::Unknown, detail);
    }

    let all: u64 = counts.values().map(|count| count.ok).sum();
    if all == 0 {
        let error = commonest_error(history);
        let detail = format!("no operation succeeded, so the result is unknown{error}");
        return CheckReport::new(NAME, Verdict::Unknown, detail);
    }

    let each: Vec<_> = counts.iter().map(|(f, count)| format!("{f} {}", count.ok)).collect();
    let detail = format!("{} succeeded: {}", counted(all, "operation"), each.join(", "));
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// Like [`check`], and at least one write and one read must have succeeded if any was tried.
pub fn check_with_writes(
    history: &History,
    expected: &BTreeMap<String, u64>,
    writes: &Writes<'_>,
) -> CheckReport {
    let report = check(history, expected);
    if report.verdict != Verdict::Valid {
        return report;
    }
    let (kind, count) = match (writes.all_in_vain(), reads_in_vain(writes)) {
        (Some(count), _) => ("write", count),
        (None, Some(count)) => ("read", count),
        (None, None) => return report,
    };
    let tried = counted(count, kind);
    let error = commonest_error(history);
    let detail = format!("no {kind} succeeded ({tried} tried), so the result is unknown{error}");
    CheckReport::new(NAME, Verdict::Unknown, detail)
}

/// Returns the number of reads if there are some, and only blind writes have succeeded. Those are
/// consistent in any order. The writes of a custom object may return its state.
fn reads_in_vain(writes: &Writes<'_>) -> Option<usize> {
    let mut tried = 0;
    for (f, count) in writes.history.counts() {
        match Access::of(&f) {
            Access::Store | Access::Extend => {}
            _ if count.ok > 0 => return None,
            Access::Read => tried += count.fail + count.info,
            _ => {}
        }
    }
    (tried > 0 && writes.object.is_none()).then_some(tried as usize)
}

/// Quotes the error that most operations ended with, which often shows what is wrong.
fn commonest_error(history: &History) -> String {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for operation in history.views().filter(|it| !it.failed_as_planned()) {
        *counts.entry(operation.error().unwrap_or_default()).or_default() += 1;
    }
    counts.remove(""); // These operations had no error.
    match counts.into_iter().max_by_key(|(_, count)| *count) {
        Some((error, count)) => format!("; the most common error, {count} times: {}", name(error)),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history as recorded;
    use checker_base::models::Model;

    use super::*;

    fn history(ok: u64) -> History {
        let each = |n: u64| [(2 * n, "0 invoke read null"), (2 * n + 1, "0 ok read 1")];
        recorded(&(0..ok).flat_map(each).collect::<Vec<_>>())
    }

    #[test]
    fn history_whose_reads_all_failed_proves_nothing() {
        for (end, verdict) in
            [("1 info read null", Verdict::Unknown), ("1 ok read 1", Verdict::Valid)]
        {
            let history = &recorded(&[
                (0, "0 invoke write 1"),
                (1, "0 ok write 1"),
                (2, "1 invoke read null"),
                (3, end),
            ]);
            let initial = &Default::default();
            let writes = Writes { history, model: Model::Register, object: None, initial };
            assert_eq!(check_with_writes(history, &BTreeMap::new(), &writes).verdict, verdict);
        }
    }

    #[test]
    fn fewer_than_expected_proves_nothing() {
        let expected = BTreeMap::from([("read".to_string(), 3)]);
        assert_eq!(check(&history(3), &expected).verdict, Verdict::Valid);
        let report = check(&history(2), &expected);
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains("read: 2 ok, at least 3 expected"), "{}", report.detail);
        assert_eq!(check(&history(0), &BTreeMap::new()).verdict, Verdict::Unknown);
    }
}
