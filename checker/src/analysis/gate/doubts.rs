//! Finds out which guarantees an unknown check or a warning concerns.
//!
//! For example, a disk fault without effect concerns its own guarantee, and a key that was not read
//! in the end only the final checks. A doubt that cannot be placed concerns every guarantee.

use checker_base::history::{Event, History};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::{CheckReport, WarningKind};
use checker_base::verdict::{FaultReport, Verdict};
use checker_run_checks::guarantees::{self, Turn, is_expired_wait};
use checker_run_checks::incidents::Incident;
use checker_run_checks::{
    evidence, faults_effective, members_agree, node_logs, progress, warnings,
};
use checker_timeline::baseline::DEFAULT_LIMIT;
use checker_timeline::plan::RunPlan;

use crate::analysis::Judgement;
use crate::checks::Class;

/// What a gate has recorded.
#[derive(Clone, Copy)]
pub(super) struct Evidence<'a> {
    pub(super) verdict: &'a Judgement,
    pub(super) history: &'a History,
    pub(super) plan: &'a RunPlan,
    pub(super) turns: &'a [Turn<'a>],
}

/// What a doubt is about, the likeliest cause of the others first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Outage,
    Recovery,
    /// A step or a rule that waited in vain.
    Wait,
    Nodes,
    /// Whether the disks that lost their power held the state.
    PowerLoss,
    /// Who the members are in the end.
    Members,
    WeakFaults,
    /// Faults that had no effect, or were never injected.
    Faults,
    /// What only the end of the run shows.
    End,
    /// All operations of the run.
    History,
}

impl<'a> Evidence<'a> {
    /// Says why a guarantee without a violation does not pass.
    pub(super) fn doubt_about(&self, turn: &Turn<'_>) -> Option<String> {
        let concerns = |(subject, _): &(Subject, String)| self.concerns(*subject, turn);
        let (subject, doubt) = self.doubts().into_iter().find(concerns)?;
        // A check describes only its first case, which may be that of another guarantee.
        let own = match subject {
            Subject::Faults => {
                self.without_effect(turn).map(|it| format!("{}: {}", it.action, it.effect))
            }
            Subject::Wait => self.lines(turn).filter(|it| is_expired_wait(it)).find_map(|line| {
                let wait = FaultLine::of(line);
                wait.missed().or_else(|| wait.what()).map(String::from)
            }),
            _ => None,
        };
        Some(own.unwrap_or(doubt))
    }

    /// Returns a doubt that concerns no guarantee.
    pub(super) fn doubt_at_end(&self) -> Option<String> {
        let is_placed = |subject| self.turns.iter().any(|turn| self.concerns(subject, turn));
        let mut doubts = self.doubts().into_iter();
        // A guarantee that was not played says so itself.
        let has_unplayed = guarantees::first_unplayed(self.plan, self.turns).is_some();
        let is_shown = |subject| is_placed(subject) || subject == Subject::Faults && has_unplayed;
        doubts.find(|(subject, _)| !is_shown(*subject)).map(|(_, doubt)| doubt)
    }

    pub(super) fn lines(&self, turn: &Turn<'_>) -> impl Iterator<Item = &'a Event> + use<'a> {
        let time = turn.time.clone();
        self.history.nemesis().iter().filter(move |line| time.contains(&line.time))
    }

    pub(super) fn incidents(
        &self,
        turn: &Turn<'_>,
    ) -> impl Iterator<Item = &'a Incident> + use<'a> {
        let time = turn.time.clone();
        self.verdict.incidents.iter().filter(move |it| it.began < time.end && time.start < it.end())
    }

    fn doubts(&self) -> Vec<(Subject, String)> {
        let mut doubts = Vec::new();
        for warning in &self.verdict.warnings {
            doubts.push((Subject::of_warning(warning.kind), warning.to_string()));
        }
        for check in self.verdict.checks.iter().filter(|it| it.verdict == Verdict::Unknown) {
            let doubt = format!("{}: {}", check.name, check.detail);
            doubts.extend(self.subject_of(check).map(|subject| (subject, doubt)));
        }
        doubts.sort_by_key(|(subject, _)| *subject);
        doubts
    }

    /// Returns None for a check that only refers to other doubts.
    fn subject_of(&self, check: &CheckReport) -> Option<Subject> {
        if check.attachments.reached_time_limit {
            return Some(Subject::History);
        }
        let has_missed_state = Note::StateElsewhere.lines(self.history).next().is_some();
        Some(match (check.name.as_str(), Class::of(check)) {
            (warnings::NAME | guarantees::NAME, _) | (_, Class::Host) => return None,
            (faults_effective::NAME, _) => Subject::Faults,
            (node_logs::NAME, _) => Subject::Nodes,
            (members_agree::NAME, _) => Subject::Members,
            (progress::NAME, _) => Subject::Outage,
            (evidence::NAME, _) if has_missed_state => Subject::PowerLoss,
            (evidence::NAME, _) | (_, Class::Safety | Class::Evidence) => Subject::History,
            (_, Class::Outage) => Subject::Recovery,
            (_, Class::Crash) => Subject::Nodes,
            (_, Class::Protocol | Class::Divergence | Class::Lag | Class::Completeness) => {
                Subject::End
            }
        })
    }

    fn concerns(&self, subject: Subject, turn: &Turn<'_>) -> bool {
        let is_placed = self.turns.iter().any(|turn| self.shows(subject, turn));
        match subject {
            // Faults and nodes leave a trace if they are a guarantee's, and outages may not.
            Subject::Outage | Subject::Recovery | Subject::History if !is_placed => true,
            _ => self.shows(subject, turn),
        }
    }

    /// Whether something happened in a turn that such a doubt could be about.
    fn shows(&self, subject: Subject, turn: &Turn<'_>) -> bool {
        let limit = self.plan.expect.progress.map_or(DEFAULT_LIMIT, |it| it.within_ns);
        let mut incidents = self.incidents(turn);
        let mut lines = self.lines(turn);
        match subject {
            Subject::Faults => self.without_effect(turn).is_some(),
            Subject::WeakFaults => lines.any(|it| FaultLine::of(it).warnings().next().is_some()),
            Subject::Wait => lines.any(is_expired_wait),
            Subject::Outage => incidents.any(|it| it.write_gap_ns > Some(limit)),
            Subject::Recovery => {
                let limit = self.plan.expect.recovers_within.unwrap_or(DEFAULT_LIMIT);
                incidents.any(|it| it.end().saturating_sub(it.healed.unwrap_or_default()) > limit)
            }
            Subject::Nodes => incidents.any(|incident| !incident.exited.is_empty()),
            Subject::PowerLoss => {
                self.faults_of(&turn.guarantee.rules).any(|fault| fault.kind == "power_loss")
            }
            Subject::Members => {
                self.faults_of(&turn.guarantee.rules).any(|fault| fault.kind == "members")
            }
            Subject::End | Subject::History => false,
        }
    }

    fn without_effect(&self, turn: &Turn<'_>) -> Option<&'a FaultReport> {
        for rule in &turn.guarantee.rules {
            let faults = Vec::from_iter(self.faults_of(&[*rule]));
            let expected = self.plan.expect.faults.iter().find(|it| it.rule as u64 == *rule);
            let has_fired = faults.iter().any(|fault| fault.effective);
            let may_miss = expected.is_some_and(|it| it.at_least == 0 || it.in_storm && has_fired);
            if let Some(missed) = faults.into_iter().find(|fault| !may_miss && !fault.effective) {
                return Some(missed);
            }
        }
        None
    }

    /// Lists the faults of some rules, also those that were never injected.
    fn faults_of(&self, rules: &[u64]) -> impl Iterator<Item = &'a FaultReport> + use<'a> {
        let is_own =
            |line: &&Event| FaultLine::of(line).rule().is_some_and(|rule| rules.contains(&rule));
        let ids =
            Vec::from_iter(self.history.nemesis().iter().filter(is_own).flat_map(|it| &it.fault));
        self.verdict.faults.iter().filter(move |fault| ids.contains(&&fault.id))
    }
}

impl Subject {
    fn of_warning(kind: WarningKind) -> Self {
        match kind {
            WarningKind::WeakFault => Self::WeakFaults,
            WarningKind::WriteOutage => Self::Outage,
            WarningKind::ExpiredWait => Self::Wait,
            WarningKind::Degraded => Self::Recovery,
            WarningKind::StuckReplica => Self::End,
            _ => Self::History,
        }
    }
}
