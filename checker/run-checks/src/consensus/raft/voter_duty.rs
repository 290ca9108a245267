//! Whether a node is still bound by what it did as a voter.
//!
//! A voter must not forget its term, its vote and the entries that it acknowledged: majorities were
//! counted with them. A node that only ever was a learner counted for nothing, so it may lose its
//! disk. The same holds for a former voter once a configuration without it is committed. A majority
//! of the remaining voters then has that configuration and all entries before it, and a candidate
//! that lacks them cannot win, even with the vote of a node that forgot everything.
//!
//! One thing stays forbidden: a second vote in a term, which [`super::vote_once`] checks whatever
//! was lost in between.

use checker_base::trace::{Event, Trace};

/// Follows a node's own traces, line by line.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct VoterDuty {
    duty: Duty,
    /// The log ends at this index, or began to be replaced from it on.
    last_index: u64,
    committed: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Duty {
    /// Its first line is not read yet.
    #[default]
    Unknown,
    /// It has never been a voter, or its duty is over.
    None,
    /// It votes by its own configuration, or a candidate counted its vote.
    Bound,
    /// Its configuration no longer has it as a voter: over once this index is committed.
    UntilCommitted(u64),
}

impl VoterDuty {
    /// Takes the next line of the node's trace.
    pub(super) fn follow(&mut self, trace: &Trace, event: &Event) {
        match event {
            Event::Started { voters } => {
                self.last_index = 0;
                self.committed = 0;
                // A trace that does not name the voters may be that of one.
                if voters.is_empty() || voters.contains(&trace.node) {
                    self.duty = Duty::Bound;
                } else if self.duty == Duty::Unknown {
                    self.duty = Duty::None;
                }
            }
            Event::Restarted { last_index, .. } => self.last_index = *last_index,
            Event::Configured { voters, outgoing, .. } => {
                let votes = voters.contains(&trace.node) || outgoing.contains(&trace.node);
                if votes {
                    self.duty = Duty::Bound;
                } else if matches!(self.duty, Duty::Bound) {
                    self.duty = Duty::UntilCommitted(self.last_index);
                }
            }
            // Candidates ask only nodes that vote by their configuration.
            Event::VoteGranted { .. } => self.duty = Duty::Bound,
            Event::Appended { at } => self.last_index = at.index,
            // What replaces the removed entries must be committed.
            Event::Truncated { from } => self.last_index = *from,
            Event::Committed { at } => self.committed = at.index,
            Event::Installed { at, log_ends } => {
                self.committed = at.index;
                self.last_index = *log_ends;
            }
            _ => {}
        }
        if matches!(self.duty, Duty::UntilCommitted(index) if index <= self.committed) {
            self.duty = Duty::None;
        }
    }

    /// Whether the node may lose its disk without harm.
    pub(super) fn is_over(&self) -> bool {
        self.duty == Duty::None
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    /// Whether the duty of the only node of these traces is over after their last line.
    fn is_over(text: &str) -> bool {
        let mut duty = VoterDuty::default();
        for trace in &traces(text) {
            trace.lines.iter().for_each(|line| duty.follow(trace, &line.event));
        }
        duty.is_over()
    }

    const LEARNER: &str =
        "n4.1 0 start n1 n2 n3\nn4.1 1 append 1@1 a\nn4.1 1 members n1,n2,n3 - n4\n";
    const VOTER: &str = "n4.1 1 append 2@1 b\nn4.1 1 members n1,n2,n3,n4\nn4.1 1 commit 2@1 b\n";

    #[test]
    fn a_learner_has_no_duty() {
        assert!(is_over(LEARNER));
        assert!(!is_over("n1.1 0 start n1 n2 n3"));
        assert!(!is_over("n1.1 0 start"), "the trace does not name the voters");
    }

    #[test]
    fn a_demoted_voter_is_bound_until_its_demotion_is_committed() {
        let voter = LEARNER.to_string() + VOTER;
        assert!(!is_over(&voter));
        let joint = voter
            + "n4.1 1 append 3@1 c\nn4.1 1 members n1,n2,n3 n1,n2,n3,n4\nn4.1 1 commit 3@1 c\n";
        assert!(!is_over(&joint));
        let demoted = joint + "n4.1 1 append 4@1 d\nn4.1 1 members n1,n2,n3 - n4\n";
        assert!(!is_over(&demoted));
        assert!(is_over(&(demoted + "n4.1 1 commit 4@1 d")));
    }

    #[test]
    fn a_promotion_that_was_rolled_back_binds_until_its_replacement_is_committed() {
        let appended = LEARNER.to_string()
            + "n4.1 1 commit 1@1 a\nn4.1 1 append 2@1 b\nn4.1 1 members n1,n2,n3,n4\n";
        let removed = appended + "n4.1 2 truncate 2\nn4.1 2 members n1,n2,n3 - n4\n";
        assert!(!is_over(&removed));
        assert!(is_over(&(removed + "n4.1 2 append 2@2 e\nn4.1 2 commit 2@2 e")));
    }

    #[test]
    fn a_learner_that_was_asked_for_its_vote_is_bound() {
        assert!(!is_over(&(LEARNER.to_string() + "n4.1 2 vote n1\nn4.1 2 commit 1@1 a")));
    }
}
