//! Reads served by followers. A workload that is to test them can demand a minimum number.

use checker_base::history::History;
use checker_base::report::CheckReport;
use checker_base::text::counted;
use checker_base::verdict::Verdict;

/// Name of the check.
pub const NAME: &str = "follower-reads";

/// Compares the number of follower reads with the expected minimum. Nodes report theirs at the end
/// of the run (nemesis lines `reads-served`).
pub fn check(history: &History, expected: u64) -> CheckReport {
    let reports = history.nemesis().iter().filter(|event| event.f == "reads-served");
    let served: Vec<_> = reports.filter_map(|event| event.value["followed"].as_u64()).collect();
    let sum = served.iter().sum::<u64>();
    let nodes = served.iter().filter(|n| **n > 0).count();
    let detail = format!(
        "followers on {} served {sum} reads; at least {expected} expected",
        counted(nodes, "node")
    );
    let verdict = if sum >= expected { Verdict::Valid } else { Verdict::Unknown };
    CheckReport::new(NAME, verdict, detail)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;

    use super::*;

    #[test]
    fn follower_reads_of_all_nodes_are_added_up() {
        let lines = [
            (1, r#"nemesis info reads-served {"leased":9,"followed":0}"#),
            (1, r#"nemesis info reads-served {"leased":0,"followed":3}"#),
            (1, r#"nemesis info reads-served {"leased":0,"followed":4}"#),
        ];
        let report = check(&history(&lines), 7);
        assert_eq!(report.verdict, Verdict::Valid);
        assert!(
            report.detail.starts_with("followers on 2 nodes served 7 reads"),
            "{}",
            report.detail
        );
        assert_eq!(check(&history(&lines), 8).verdict, Verdict::Unknown);
        assert_eq!(check(&History::default(), 1).verdict, Verdict::Unknown);
    }
}
