//! Commit stability: a committed entry stays committed (Raft, 5.3 and 5.4; figure 2, volatile
//! state). Nodes never commit different entries at an index, the commit index of a node only grows,
//! and no node loses a committed entry, not even over a restart. Applied entries count as
//! committed. A node that is no longer bound as a voter may lose its disk (`voter_duty.rs`), and
//! one that knows what it has lost may get it back (`log_repair.rs`).

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Hash, Trace};

use super::agreement::Agreement;
use super::voter_duty::VoterDuty;
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "commit-stability";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let mut commits = Agreement::new();
    let mut checked = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut node = Commits::default();
        for place in incarnations.into_iter().flat_map(places) {
            if let Event::Committed { at }
            | Event::Applied { at, .. }
            | Event::Installed { at, .. } = &place.line().event
            {
                commits.record(at.index, at.hash, place);
            }
            checked += usize::from(matches!(place.line().event, Event::Committed { .. }));
            violations.extend(node.follow(place));
        }
    }
    let good = format!("{}, none changed or lost", counted(checked, "commit"));
    violations.extend(commits.contradictions().map(|(index, places)| changed(index, places)));
    conclude(NAME, checked, "no entry was committed", good, violations)
}

/// The commit index of one node.
#[derive(Default)]
struct Commits<'a> {
    /// The highest commit of any incarnation, as its index and its line.
    highest: Option<(u64, Place<'a>)>,
    /// The latest commit of the current incarnation. A restarted node learns the index anew.
    latest: Option<(u64, Place<'a>)>,
    /// The highest commit that damage took away, until the node has it again.
    missing: Option<(u64, Place<'a>)>,
    duty: VoterDuty,
}

impl<'a> Commits<'a> {
    /// Updates the state with a line of the trace. Returns a violation if a commit was lost, or if
    /// the commit index did not grow.
    fn follow(&mut self, place: Place<'a>) -> Option<Violation> {
        let event = &place.line().event;
        if matches!(event, Event::Started { .. }) && self.duty.is_over() {
            self.highest = None;
            self.missing = None; // No majority was counted with its log.
        }
        self.duty.follow(place.trace, event);
        match event {
            Event::Started { .. } => {
                self.latest = None;
                self.remember_missing();
                self.lost(place, 0, "started with an empty log")
            }
            Event::Restarted { last_index, last_hashes, repairing: Some(up_to), .. } => {
                self.latest = None;
                self.remember_missing();
                let is_there = |(index, commit): (u64, Place<'_>)| {
                    let hash = commit.line().event.position().map(|at| at.hash);
                    hash.is_some() && hash_at(index, *last_index, last_hashes) == hash
                };
                // A commit that damage removed is tolerated if the repair will fetch it again.
                if self.highest.is_some_and(|commit| !is_there(commit)) {
                    self.missing = self.highest.take_if(|(highest, _)| *highest <= *up_to);
                }
                self.lost(place, *last_index, &format!("started to repair its log up to {up_to}"))
            }
            Event::Restarted { last_index, .. } => {
                self.latest = None;
                self.remember_missing();
                self.lost(
                    place,
                    *last_index,
                    &format!("started with a log up to index {last_index}"),
                )
            }
            Event::Truncated { from } => {
                let kept = from.saturating_sub(1);
                self.lost(place, kept, &format!("removed its log from index {from} on"))
            }
            Event::Committed { at } | Event::Installed { at, .. } => {
                let before = self.latest.replace((at.index, place));
                if self.highest.is_none_or(|(highest, _)| highest < at.index) {
                    self.highest = self.latest;
                }
                self.missing = self.missing.filter(|(missing, _)| *missing > at.index);
                let (index, earlier) = before?;
                if at.index > index {
                    return None;
                }
                Some(regressed(index, earlier, at.index, place))
            }
            _ => None,
        }
    }

    /// Moves a commit that is still missing back to `highest`, so that each start must exempt it.
    fn remember_missing(&mut self) {
        let index = |(index, _): &(u64, Place<'_>)| *index;
        self.highest = self.highest.into_iter().chain(self.missing.take()).max_by_key(index);
    }

    /// Returns a violation if the log, which now ends at `kept`, lacks the highest commit. Forgets
    /// that commit.
    fn lost(&mut self, place: Place<'a>, kept: u64, did: &str) -> Option<Violation> {
        let (index, committed) = self.highest.filter(|(highest, _)| *highest > kept)?;
        self.highest = None; // Reported once.
        Some(violation(
            fingerprint!("{} lost entry {N}, which it had committed", place.trace.node),
            format!("{} lost entry {index}, which it had committed", place.trace.node),
            place.line().time,
            vec![committed.cite(format_args!("committed up to index {index}")), place.cite(did)],
        ))
    }
}

/// Returns the hash of a log up to an index, if it is among those of its last entries. Damage may
/// have removed the entry, or brought back one that was replaced long ago.
fn hash_at(index: u64, last_index: u64, last_hashes: &[Hash]) -> Option<Hash> {
    let distance_from_end = last_index.checked_sub(index)?;
    last_hashes.iter().rev().nth(distance_from_end as usize).copied()
}

fn regressed(from: u64, earlier: Place<'_>, to: u64, place: Place<'_>) -> Violation {
    violation(
        fingerprint!("the commit index of {} did not grow from {N} to {N}", place.who()),
        format!("the commit index of {} did not grow from {from} to {to}", place.who()),
        place.line().time,
        vec![
            earlier.cite(format_args!("committed up to index {from}")),
            place.cite(format_args!("committed up to index {to}")),
        ],
    )
}

fn changed(index: u64, places: [Place<'_>; 2]) -> Violation {
    let [first, second] = places.map(Place::who);
    let time = places.map(|place| place.line().time);
    let cites = places.map(|place| {
        let did = match place.line().event {
            Event::Applied { .. } => "applied",
            Event::Installed { .. } => "installed a snapshot up to",
            _ => "committed",
        };
        match place.line().event.position() {
            Some(at) => place.cite(format_args!(
                "{did} index {index} of term {} in term {}, log {}",
                at.entry_term,
                place.line().term,
                at.hash
            )),
            None => place.who(),
        }
    });
    let summary = format!("{first} and {second} committed different logs up to index {index}");
    let fingerprint = fingerprint!("{first} and {second} committed different logs up to index {N}");
    violation(fingerprint, summary, time[0].max(time[1]), cites.to_vec())
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    #[test]
    fn commits_grow_and_each_incarnation_learns_them_anew() {
        let traces = "
            n1.1 1 commit 1@1 a\nn1.1 1 commit 3@1 c\nn1.2 2 restart 3@1 c\nn1.2 2 commit 2@1 b
            n2.1 1 commit 3@1 c\nn2.1 2 truncate 4";
        valid(check, traces, "4 commits, none changed or lost");
    }

    #[test]
    fn a_commit_that_changed_is_named() {
        refuted(
            check,
            "n1.1 1 commit 1@1 a\nn2.1 1 commit 2@1 b\nn3.1 3 apply 1@1 a\nn3.1 3 apply 2@3 c",
            "n2.1 and n3.1 committed different logs up to index 2",
            &[
                "n2.1 committed index 2 of term 1 in term 1, log 000000000000000b: line 1",
                "n3.1 applied index 2 of term 3 in term 3, log 000000000000000c: line 2",
            ],
        );
    }

    #[test]
    fn a_commit_index_that_does_not_grow_is_named() {
        refuted(
            check,
            "n1.1 1 commit 3@1 c\nn1.1 1 commit 2@1 b",
            "the commit index of n1.1 did not grow from 3 to 2",
            &["n1.1 committed up to index 3: line 1", "n1.1 committed up to index 2: line 2"],
        );
    }

    #[test]
    fn a_commit_that_is_lost_is_named() {
        let summary = "n1 lost entry 3, which it had committed";
        let committed = "n1.1 committed up to index 3: line 1";
        for (then, cited) in [
            ("n1.1 2 truncate 3", "n1.1 removed its log from index 3 on: line 2"),
            ("n1.2 2 truncate 2", "n1.2 removed its log from index 2 on: line 1"),
            ("n1.2 2 restart 2@1 b", "n1.2 started with a log up to index 2: line 1"),
            ("n1.2 0 start", "n1.2 started with an empty log: line 1"),
        ] {
            refuted(check, &format!("n1.1 1 commit 3@1 c\n{then}"), summary, &[committed, cited]);
        }
    }

    #[test]
    fn a_learner_may_lose_its_disk_and_a_voter_may_not() {
        let wiped = "n4.1 0 start n1 n2 n3\nn4.1 1 commit 3@1 c\nn4.2 0 start n1 n2 n3\nn4.2 1 commit 2@1 b";
        valid(check, wiped, "2 commits, none changed or lost");
        let voter = wiped.replace("n4", "n1");
        refuted(check, &voter, "n1 lost entry 3, which it had committed", &[]);
    }

    #[test]
    fn a_node_that_knows_what_it_lost_may_get_it_back() {
        let repaired = "n1.1 1 commit 3@1 c\nn1.2 1 repair 4 1@1 a n1\nn1.2 1 commit 2@1 b\n";
        valid(check, repaired, "2 commits, none changed or lost");
        let whole = repaired.to_string() + "n1.2 1 commit 4@1 d\nn1.3 1 restart 4@1 d";
        valid(check, &whole, "3 commits, none changed or lost");
        let again = repaired.to_string() + "n1.3 1 repair 4 2@1 b n1";
        valid(check, &again, "2 commits, none changed or lost");
        let summary = "n1 lost entry 3, which it had committed";
        for wrong in [
            "n1.1 1 commit 3@1 c\nn1.2 1 repair 2 1@1 a n1".to_string(),
            repaired.to_string() + "n1.3 1 restart 2@1 b",
            repaired.to_string() + "n1.3 0 start",
        ] {
            refuted(check, &wrong, summary, &["n1.1 committed up to index 3: line 1"]);
        }
        let back = repaired.to_string() + "n1.2 1 truncate 2";
        refuted(check, &back, "n1 lost entry 2, which it had committed", &[]);
    }

    #[test]
    fn damage_may_bring_back_an_entry_that_was_replaced() {
        let commits = "n1.1 2 commit 2@1 b\nn1.1 2 commit 3@2 c\n";
        let old = commits.to_string() + "n1.2 2 repair 3 3@1 e n1\nn1.2 2 truncate 3";
        valid(check, &old, "2 commits, none changed or lost");
        let same = commits.to_string() + "n1.2 2 repair 3 3@2 c n1\nn1.2 2 truncate 3";
        refuted(check, &same, "n1 lost entry 3, which it had committed", &[]);
    }

    #[test]
    fn without_a_commit_nothing_is_proved() {
        unknown(check, "n1.1 1 append 1@1 a\nn1.1 2 truncate 1");
    }

    #[test]
    fn a_snapshot_is_a_commit() {
        let install = "n1.1 1 commit 2@1 b\nn1.1 1 install 4@1 d 4\n";
        valid(check, install.to_string().as_str(), "1 commit, none changed or lost");
        let back = install.to_string() + "n1.1 1 commit 3@1 c";
        refuted(check, &back, "the commit index of n1.1 did not grow from 4 to 3", &[]);
        let lost = install.to_string() + "n1.2 1 restart 3@1 c";
        refuted(check, &lost, "n1 lost entry 4, which it had committed", &[]);
        let other = install.to_string() + "n2.1 1 commit 4@1 e";
        refuted(
            check,
            &other,
            "n1.1 and n2.1 committed different logs up to index 4",
            &["n1.1 installed a snapshot up to"],
        );
    }
}
