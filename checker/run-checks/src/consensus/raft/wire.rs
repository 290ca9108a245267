//! The rules of Raft on the messages between nodes, which have the form of traces.
//!
//! One observer saw each message before its receiver did. So unlike those of other traces, the
//! times of these lines order the events of different nodes.

use checker_base::history::History;
use checker_base::report::CheckReport;
use checker_base::trace::Trace;
use checker_timeline::disk_losses::disk_losses;

use super::{Place, commit_quorum, term_monotone};

/// Checks the rule of that name, if there is one.
pub fn check(name: &str, wire: &[Trace], history: &History) -> Option<CheckReport> {
    let mut report = match name {
        commit_quorum::NAME => commit_quorum::check_in_order(wire),
        term_monotone::NAME => check_terms(wire, history),
        _ => super::check(name, wire)?,
    };
    report.detail += " (observed on the wire)";
    Some(report)
}

/// A node that lost its disk may return as a new member at the same address, and begin anew.
fn check_terms(wire: &[Trace], history: &History) -> CheckReport {
    let losses = disk_losses(history);
    term_monotone::check_except(wire, |before: Place<'_>, after: Place<'_>| {
        losses.iter().any(|(node, during)| {
            *node == after.trace.node
                && before.line().time <= *during.end()
                && *during.start() <= after.line().time
        })
    })
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::fixtures::traces;
    use checker_base::history::Event;
    use checker_base::verdict::Verdict;

    use super::*;

    #[test]
    fn term_may_go_back_only_across_the_loss_of_the_disk_of_that_node() {
        let mut wire = traces("n1.1 0 start\nn1.1 9 follower\nn1.1 3 follower");
        (wire[0].lines[1].time, wire[0].lines[2].time) = (10, 20);
        for (f, node, time, verdict) in [
            ("wipe", "n1", 15, Verdict::Valid),
            ("remove-member", "n1", 15, Verdict::Valid),
            ("damage-files", "n1", 15, Verdict::Valid),
            ("power-loss", "n1", 15, Verdict::Invalid),
            ("wipe", "n2", 15, Verdict::Invalid),
            ("wipe", "n1", 5, Verdict::Invalid),
            ("wipe", "n1", 25, Verdict::Invalid),
        ] {
            let event = nemesis(f, &format!(r#"{{"nodes":[{{"node":"{node}"}}]}}"#));
            let history = of_nemesis(vec![Event { time, fault: Some("f1".into()), ..event }]);
            let report = check(term_monotone::NAME, &wire, &history).unwrap();
            assert_eq!(report.verdict, verdict, "{f} of {node} at {time}");
        }
    }
}
