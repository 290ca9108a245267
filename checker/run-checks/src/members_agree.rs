//! After an operator has changed the members, all of them list the same members in the end.
//!
//! For example, n2 missed the removal of n1, and a snapshot has since hidden that entry from it. n2
//! now counts other majorities than the rest, which no client notices until the next partition.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, printable};
use checker_base::verdict::Verdict;
use checker_timeline::host::Host;
use serde::{Deserialize, Serialize};

/// Name of the check.
pub const NAME: &str = "members-agree";
/// The `f` of the line with the lists.
pub const LINE: &str = "members-listed";

/// What the members said in the end.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Lists {
    /// The list of each member that no fault touches. Nothing if it gave none.
    pub nodes: BTreeMap<String, Option<List>>,
    /// The members that the changes of the run should have left.
    pub expected: BTreeSet<String>,
    /// How long the harness waited for them to agree.
    pub waited_ns: u64,
}

/// The members that one node lists.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct List {
    /// The members with a vote.
    pub voters: BTreeSet<String>,
    /// The members without one.
    pub learners: BTreeSet<String>,
}

/// Checks a history. Returns nothing if the harness did not ask for the members.
pub fn check(history: &History, host: &Host) -> Option<CheckReport> {
    let line = history.nemesis().iter().rfind(|event| event.f == LINE)?;
    let Ok(lists) = Lists::deserialize(&line.value) else {
        return Some(unknown("the line with the members is malformed".into()));
    };
    let distinct = lists.distinct();
    if distinct.len() > 1 {
        let exemption = host.mostly_slow(line.time.saturating_sub(lists.waited_ns), line.time);
        return Some(match exemption {
            Some(exemption) => exemption.report(NAME, "the members gave different lists"),
            None => disagreement(&lists, line.time),
        });
    }
    if let Some((node, _)) = lists.nodes.iter().find(|(_, list)| list.is_none()) {
        return Some(unknown(format!("{} gave no list of members", printable(node))));
    }

    let list = distinct.first()?;
    // The system may add and remove members by itself, or it may have lost a change.
    if !lists.are_as_expected() {
        let expected = names(&lists.expected);
        return Some(unknown(format!("all list {list}, but the changes leave {expected}")));
    }
    let detail = format!("{} agree on {list}", counted(lists.nodes.len(), "member"));
    Some(CheckReport::new(NAME, Verdict::Valid, detail))
}

impl Lists {
    /// Whether all nodes give the same list, which has the expected members.
    pub fn are_as_expected(&self) -> bool {
        let mut lists = self.nodes.values().map(Option::as_ref);
        self.distinct().len() == 1
            && lists.all(|list| list.is_some_and(|it| &it.voters | &it.learners == self.expected))
    }

    fn distinct(&self) -> BTreeSet<&List> {
        self.nodes.values().flatten().collect()
    }
}

impl fmt::Display for List {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "voters {}", names(&self.voters))?;
        if !self.learners.is_empty() {
            write!(f, " and learners {}", names(&self.learners))?;
        }
        Ok(())
    }
}

fn disagreement(lists: &Lists, time: u64) -> CheckReport {
    let mut steps = Vec::new();
    for (node, list) in &lists.nodes {
        steps.extend(list.as_ref().map(|list| format!("{} lists {list}.", printable(node))));
    }
    let summary = format!(
        "the members still gave different lists of members {} after the last operation",
        duration(lists.waited_ns)
    );
    let fingerprint = fingerprint!("the members give different lists of members");
    let violation = Violation::new(fingerprint, summary.clone(), steps);
    CheckReport::invalid(NAME, summary, vec![violation.at(time)])
}

fn unknown(why: String) -> CheckReport {
    CheckReport::new(NAME, Verdict::Unknown, why)
}

fn names(nodes: &BTreeSet<String>) -> String {
    printable(&Vec::from_iter(nodes.iter().map(String::as_str)).join(" ")).to_string()
}
