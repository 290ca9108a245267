//! Leader completeness: an entry that was committed in a term is in the logs of the leaders of all
//! later terms (Raft, figure 3).
//!
//! An entry that a node commits or applies in term t was committed in t or earlier. The chained
//! hash at the highest commit index of a term stands for all its commits. So a leader's log is
//! compared at one index for each earlier term.

use std::collections::BTreeMap;

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Hash, Position, Trace};
use rustc_hash::FxHashMap;

use super::node_log::{Ancestry, Lookups, NodeLog};
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "leader-completeness";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let commits = furthest_commits(traces);
    let ancestry = Ancestry::collect(traces);
    let mut decided = Decided::default();
    let mut checked = 0;
    let mut unclear = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut log = NodeLog::default();
        for place in incarnations.into_iter().flat_map(places) {
            if let Event::BecameLeader { last_index, .. } = place.line().event {
                let mut leader = Leader { place, last_index, log: Lookups::new(&log, &ancestry) };
                match leader.evaluate(&commits, &mut decided) {
                    Checked::Nothing => {}
                    Checked::Complete => checked += 1,
                    Checked::Unclear => unclear += 1,
                    Checked::Lacks(commit, held) => violations.push(leader.lacks(commit, held)),
                }
            }
            log.follow(place.trace, place.seq);
        }
    }

    // A single unclear leader prevents a pass.
    let good = format!("{} had all entries committed before", counted(checked, "leader"));
    let nothing = match unclear {
        0 => "no leader was elected after a commit of an earlier term".into(),
        _ => format!("the traces do not show the log of {}", counted(unclear, "leader")),
    };
    let checked = if unclear > 0 { 0 } else { checked };
    let mut report = conclude(NAME, checked, &nothing, good, violations);
    if unclear > 0 {
        report.figures.insert("unclear".to_string(), unclear.into());
    }
    report.has_unknown_case = unclear > 0;
    report
}

/// The highest commit that any node reported in a term.
struct Commit<'a> {
    at: Position,
    place: Place<'a>,
    /// The highest index that was committed in this term or an earlier one.
    index_max: u64,
}

/// Lists the highest commit of each term, in order of terms.
fn furthest_commits(traces: &[Trace]) -> Vec<Commit<'_>> {
    let mut furthest = BTreeMap::new();
    for place in traces.iter().flat_map(places) {
        let (Event::Committed { at } | Event::Applied { at, .. } | Event::Installed { at, .. }) =
            place.line().event
        else {
            continue;
        };
        let known = furthest.entry(place.line().term).or_insert((at, place));
        let (known_at, _) = *known;
        if known_at.index < at.index {
            *known = (at, place);
        }
    }

    let mut commits = Vec::new();
    let mut index_max = 0;
    for (at, place) in furthest.into_values() {
        index_max = index_max.max(at.index);
        commits.push(Commit { at, place, index_max });
    }
    commits
}

/// A leader at its election.
struct Leader<'a> {
    place: Place<'a>,
    last_index: u64,
    log: Lookups<'a>,
}

/// The result of checking a leader.
#[derive(Clone, Copy)]
enum Checked<'a> {
    /// No entry had been committed in an earlier term.
    Nothing,
    /// It had all committed entries.
    Complete,
    /// The traces do not show its log.
    Unclear,
    /// It lacked a committed entry. It had this other hash there, or its log ended before.
    Lacks(&'a Commit<'a>, Option<Hash>),
}

/// The results for the commits up to a term, by that term and the hash of the log that covers them.
/// Leaders with equal logs share a result, so a run with many terms does not take quadratic time.
type Decided<'a> = FxHashMap<(u64, Hash), Checked<'a>>;

impl Leader<'_> {
    /// Compares the leader's log with the highest commit of each earlier term.
    fn evaluate<'a>(
        &mut self,
        commits: &'a [Commit<'a>],
        decided: &mut Decided<'a>,
    ) -> Checked<'a> {
        let term = self.place.line().term;
        let earlier = &commits[..commits.partition_point(|it| it.place.line().term < term)];
        let (count, mut checked) = self.longest_decided(earlier, decided);
        for commit in &earlier[count..] {
            checked = self.compare(commit, checked);
            // The traces may show more of the same log for another leader.
            let is_decided = !matches!(checked, Checked::Unclear);
            if is_decided && let Some(key) = self.key(commit) {
                decided.insert(key, checked);
            }
        }
        checked
    }

    /// Returns how many of the first commits were compared with an equal log, and the result.
    fn longest_decided<'a>(
        &mut self,
        commits: &[Commit<'_>],
        decided: &Decided<'a>,
    ) -> (usize, Checked<'a>) {
        for (number, commit) in commits.iter().enumerate().rev() {
            if let Some(key) = self.key(commit)
                && let Some(checked) = decided.get(&key)
            {
                return (number + 1, *checked);
            }
        }
        (0, Checked::Nothing)
    }

    /// Returns the key in [`Decided`] of the commits up to this one, if the log covers them.
    fn key(&mut self, commit: &Commit<'_>) -> Option<(u64, Hash)> {
        if commit.index_max > self.last_index {
            return None;
        }
        Some((commit.place.line().term, self.log.hash(commit.index_max)?))
    }

    /// Extends the result for the commits of the earlier terms by the next one.
    fn compare<'a>(&mut self, commit: &'a Commit<'a>, before: Checked<'a>) -> Checked<'a> {
        if let Checked::Lacks(..) = before {
            return before;
        }
        if commit.at.index > self.last_index {
            return Checked::Lacks(commit, None);
        }
        match (self.log.hash(commit.at.index), before) {
            (Some(held), _) if held != commit.at.hash => Checked::Lacks(commit, Some(held)),
            (None, _) | (_, Checked::Unclear) => Checked::Unclear,
            (Some(_), _) => Checked::Complete,
        }
    }

    fn lacks(&self, commit: &Commit<'_>, held: Option<Hash>) -> Violation {
        let Commit { at, place: committed, .. } = *commit;
        let node = &self.place.trace.node;
        let term = self.place.line().term;
        let Position { index, entry_term, hash } = at;
        let log = match held {
            Some(held) => format!("its log up to index {index} was {held}"),
            None => format!("its log went up to index {}", self.last_index),
        };
        violation(
            fingerprint!(
                "{node} became leader of term {N} without entry {N}, which was committed in term \
                 {N} or earlier"
            ),
            format!(
                "{node} became leader of term {term} without entry {index}, which was committed in \
                 term {} or earlier",
                committed.line().term
            ),
            self.place.line().time,
            vec![
                committed.cite(format_args!(
                    "had committed index {index} of term {entry_term} in term {}, log {hash}",
                    committed.line().term
                )),
                self.place.cite(format_args!("became leader of term {term}; {log}")),
                "A majority has a committed entry, and its nodes vote for no candidate without it. So the entry had no \
                 majority, a vote was wrong, or a node lost the entry."
                    .into(),
            ],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const COMMITTED: &str =
        "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\nn1.1 1 commit 2@1 b\nn1.1 1 append 3@1 c\n";

    #[test]
    fn a_leader_has_what_was_committed_in_earlier_terms() {
        let log = "n2.1 1 append 1@1 a\nn2.1 1 append 2@1 b\n";
        let detail = "1 leader had all entries committed before";
        valid(check, &(COMMITTED.to_string() + log + "n2.1 2 leader 2@1"), detail);
        // Cut and appended again, and over a restart.
        let cut = "n2.1 1 append 1@1 f\nn2.1 2 truncate 1\nn2.1 2 append 1@1 a\nn2.1 2 append 2@1 b\nn2.2 2 restart 2@1 b\n";
        valid(check, &(COMMITTED.to_string() + cut + "n2.2 3 leader 2@1"), detail);
        // Its log was written behind the trace's back; what it applies of it later shows what it
        // was.
        let learned =
            "n2.1 1 restart 3@2 d\nn2.1 2 leader 3@2\nn2.1 2 apply 1@1 a\nn2.1 2 apply 2@1 b";
        valid(check, &(COMMITTED.to_string() + learned), detail);
    }

    #[test]
    fn a_leader_without_a_committed_entry_is_named() {
        let summary =
            "n2 became leader of term 2 without entry 2, which was committed in term 1 or earlier";
        let committed =
            "n1.1 had committed index 2 of term 1 in term 1, log 000000000000000b: line 3";
        refuted(
            check,
            &(COMMITTED.to_string() + "n2.1 1 append 1@1 a\nn2.1 2 leader 1@1"),
            summary,
            &[committed, "n2.1 became leader of term 2; its log went up to index 1: line 2"],
        );
        refuted(
            check,
            &(COMMITTED.to_string()
                + "n2.1 1 append 1@1 a\nn2.1 1 append 2@1 e\nn2.1 2 leader 2@1"),
            summary,
            &[committed, "its log up to index 2 was 000000000000000e: line 3"],
        );
        // Not committed first and reported later, but reported in an earlier term by another node.
        refuted(
            check,
            "n1.1 5 apply 1@1 a\nn2.1 6 leader 0@0",
            "n2 became leader of term 6 without entry 1, which was committed in term 5 or earlier",
            &[],
        );
    }

    #[test]
    fn leader_need_not_have_commits_of_its_own_or_a_later_term() {
        unknown(check, &(COMMITTED.to_string() + "n2.1 1 leader 0@0"));
        unknown(check, "n1.1 5 commit 1@1 a\nn2.1 4 leader 0@0");
    }

    #[test]
    fn leader_with_a_snapshot_is_checked_by_the_traces_of_others() {
        let detail = "1 leader had all entries committed before";
        let installed = |hash| format!("{COMMITTED}n2.1 2 install 3@1 {hash} 3\nn2.1 3 leader 3@1");
        valid(check, &installed("c"), detail);
        unknown(check, &installed("e"));
        // And whoever took over a snapshot knew that it was committed.
        refuted(
            check,
            "n1.1 5 install 4@1 d 4\nn2.1 6 leader 0@0",
            "n2 became leader of term 6 without entry 4, which was committed in term 5 or earlier",
            &[],
        );
    }

    #[test]
    fn a_leader_whose_log_is_not_known_is_not_checked() {
        let report = check(&super::super::tests::traces(
            &(COMMITTED.to_string() + "n2.1 1 restart 3@1 f\nn2.1 2 leader 3@1"),
        ));
        assert_eq!(
            (report.verdict, report.detail.as_str()),
            (
                checker_base::verdict::Verdict::Unknown,
                "the traces do not show the log of 1 leader, so the result is unknown"
            )
        );
        // Nor does another one that had everything speak for it.
        let both = "n2.1 1 restart 3@1 f\nn2.1 2 leader 3@1\nn3.1 1 append 1@1 a\nn3.1 1 append 2@1 b\nn3.1 3 leader 2@1";
        unknown(check, &(COMMITTED.to_string() + both));
    }

    /// Writes the traces of three nodes that take turns to lead. They copy logs from each other, or
    /// install them as snapshots, and some of them lack commits.
    fn random_traces(mut seed: u64) -> String {
        let mut choose = |bound: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) as usize % bound
        };
        let mut logs = [vec![1], vec![1], vec![1]];
        let mut latest = 0;
        let mut text = String::new();
        for term in 1..12 {
            let node = choose(3);
            let mut line = |event: String| text += &format!("n{node}.1 {term} {event}\n");
            let mut log = logs[if choose(8) == 0 { node } else { latest }].clone();
            let length = log.len();
            let last = log[length - 1];
            if choose(2) == 0 {
                line(format!("install {length}@1 {last:x} {length}"));
            } else {
                (1..).zip(&log).for_each(|(at, hash)| line(format!("append {at}@1 {hash:x}")));
            }
            line(format!("leader {length}@1"));
            // No two entries have the same hash, so equal hashes mean equal logs.
            log.push(term + 1);
            if choose(10) > 0 {
                line(format!("append {}@1 {:x}", length + 1, term + 1));
            }
            let committed = choose(log.len());
            line(format!("commit {}@1 {:x}", committed + 1, log[committed]));
            logs[node] = log;
            latest = node;
        }
        text
    }

    /// Compares a log with every commit. Returns the term of the first that it lacks, or else
    /// whether all were compared.
    fn by_definition(
        log: &NodeLog,
        last_index: u64,
        ancestry: &Ancestry,
        commits: &[Commit<'_>],
    ) -> Result<bool, u64> {
        let mut is_clear = true;
        for Commit { at, place, .. } in commits {
            let held = log.hash(at.index, ancestry);
            if at.index > last_index || held.is_some_and(|hash| hash != at.hash) {
                return Err(place.line().term);
            }
            is_clear &= held.is_some();
        }
        Ok(is_clear)
    }

    #[test]
    fn shared_results_are_those_of_comparing_each_leader_with_every_commit() {
        for seed in 0..300 {
            let traces = checker_base::fixtures::traces(&random_traces(seed));
            let commits = furthest_commits(&traces);
            let ancestry = Ancestry::collect(&traces);
            let mut decided = Decided::default();
            for trace in &traces {
                let mut log = NodeLog::default();
                for place in places(trace) {
                    log.follow(trace, place.seq);
                    let Event::BecameLeader { last_index, .. } = place.line().event else {
                        continue;
                    };
                    let lookups = Lookups::new(&log, &ancestry);
                    let mut leader = Leader { place, last_index, log: lookups };
                    let found = match leader.evaluate(&commits, &mut decided) {
                        Checked::Nothing | Checked::Complete => Ok(true),
                        Checked::Unclear => Ok(false),
                        Checked::Lacks(commit, _) => Err(commit.place.line().term),
                    };
                    let earlier = &commits[..place.line().term as usize - 1];
                    assert_eq!(
                        found,
                        by_definition(&log, last_index, &ancestry, earlier),
                        "{seed}"
                    );
                }
            }
        }
    }
}
