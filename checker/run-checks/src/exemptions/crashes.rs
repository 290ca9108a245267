//! Decides who is to blame for the exit of a process, or for a forbidden line in its log.

use std::collections::BTreeSet;

use checker_base::history::{Event, History, Outcome, View};
use checker_base::nemesis::{EndCause, FaultLine, Note, ProcessEnd};
use checker_base::report::{CheckReport, Violation};
use checker_base::text::printable;
use checker_timeline::between::completed_between;
use checker_timeline::conditions::{Period, has_one_voter, periods};
use checker_timeline::demands::Demands;
use checker_timeline::faults::faults;
use checker_timeline::responses::is_served;
use checker_timeline::symptoms::{Process, Processes, Symptom};

use super::disks::{Disks, Disturbance, Trouble};
use super::{refusals, shared_disks};

/// Who is to blame for an exit or a forbidden log line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Blame {
    /// It is the intended reaction to a fault.
    Fault,
    /// It cannot be known, for this reason.
    Unknown(String),
    System,
}

/// How nodes may react to a broken disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contract {
    /// They may exit in any deliberate way.
    AnyProgram,
    /// They repair damaged data, wait for a slow disk, and have one exit code for disk errors.
    ReferenceNode,
}

/// The exemptions that the nodes of a run have.
pub(crate) struct Exemptions<'a> {
    pub(crate) processes: Processes<'a>,
    history: &'a History,
    disks: Disks<'a>,
    demands: &'a Demands,
    /// When each fault or storm began, in order.
    fault_starts: Vec<u64>,
    periods: Vec<Period>,
    contract: Contract,
}

impl<'a> Exemptions<'a> {
    pub(crate) fn of(history: &'a History, demands: &'a Demands, contract: Contract) -> Self {
        let processes = Processes::of(history);
        let disks = Disks::of(history, &processes);
        let fault_starts = fault_starts(history);
        Self {
            processes,
            history,
            disks,
            demands,
            fault_starts,
            periods: periods(history),
            contract,
        }
    }

    pub(crate) fn blame(&self, symptom: &Symptom<'_>) -> Blame {
        if symptom.shows_memory_error() {
            return Blame::System;
        }
        let by_disk = match self.contract {
            Contract::AnyProgram => self.blame_disk_of_any_program(symptom),
            Contract::ReferenceNode => self.blame_disk_of_reference_node(symptom),
        };
        if let Some(blame) = by_disk {
            return blame;
        }
        match self.refusal_of_version(symptom).or_else(|| self.cause_in_setup(symptom)) {
            Some(cause) => Blame::Unknown(cause),
            None => Blame::System,
        }
    }

    /// Whether a node runs on files that a fault damaged, and has served nothing from them.
    pub(crate) fn refuses_damaged_files(&self, symptom: &Symptom<'_>) -> bool {
        let Some(damage) = self.disks.damage(symptom.process()) else { return false };
        !damage.is_wiped && !self.responses(symptom, damage.healed).any(|it| is_served(&it))
    }

    /// Whether a process began on files that a fault had damaged, so that it may refuse to serve.
    pub(crate) fn runs_on_damaged_files(&self, process: Process<'_>) -> bool {
        self.disks.damage(process).is_some_and(|damage| !damage.is_wiped)
    }

    fn blame_disk_of_any_program(&self, symptom: &Symptom<'_>) -> Option<Blame> {
        let errors = self.disks.last_disturbance(symptom, Trouble::Errors);
        if let Some(errors) = errors
            && self.is_current(errors, symptom)
        {
            return Some(Blame::Fault);
        }

        // A node that has written since the damage has repaired it.
        let damage = self.disks.damage(symptom.process());
        if let Some(damage) = damage
            && !self.has_written(symptom, damage.healed)
            && !self.came_up(symptom).is_some_and(|time| self.had_fault_since(time, symptom))
        {
            return Some(Blame::Fault);
        }

        // A node whose disk hangs does right to give way to another.
        let delays = self.disks.last_disturbance(symptom, Trouble::Delays);
        if delays.is_some_and(|delays| delays.is_stall && self.is_current(delays, symptom)) {
            match symptom.evidence.end_cause() {
                Some(EndCause::Deliberate) => return Some(Blame::Fault),
                Some(EndCause::Signal) => {
                    return Some(Blame::Unknown(
                        "its disk hung, so a watchdog may have ended it".into(),
                    ));
                }
                _ => {}
            }
        }
        // A slow disk loses nothing. It can explain only that a program ran out of patience. A
        // stalled call returns at the heal, so the next fault may come before that exit.
        if let Some(delays) = delays
            && !self.has_written(symptom, delays.healed)
            && symptom.is_timeout()
        {
            let cause = "it reported a timeout on a disk that a fault had made slow";
            return Some(Blame::Unknown(cause.into()));
        }

        match (errors, damage) {
            (Some(errors), _) => Some(late_reaction(errors.fault)),
            (None, Some(damage)) => Some(late_reaction(damage.fault)),
            (None, None) => None,
        }
    }

    fn blame_disk_of_reference_node(&self, symptom: &Symptom<'_>) -> Option<Blame> {
        if symptom.evidence.end() != Some(ProcessEnd::COULD_NOT_GO_ON) {
            return None;
        }
        let errors = self.disks.last_disturbance(symptom, Trouble::Errors)?;
        if self.is_current(errors, symptom) {
            return Some(Blame::Fault);
        }
        Some(late_reaction(errors.fault))
    }

    /// Quotes a process of another version that exited on purpose before it was ready. It may need
    /// a migration that the system file lacks.
    fn refusal_of_version(&self, symptom: &Symptom<'_>) -> Option<String> {
        let is_refusal = symptom.evidence.end_cause() == Some(EndCause::Deliberate)
            && self.processes.is_of_upgrade(symptom.process())
            && self.came_up(symptom).is_none_or(|time| time > symptom.time);
        let last_line = symptom.evidence.log().rfind(|line| !line.trim().is_empty());
        let quote = last_line.map(|line| format!("; its log ends with `{}`", printable(line)));
        is_refusal.then(|| {
            format!(
                "it may refuse the data of another version on purpose{}",
                quote.unwrap_or_default()
            )
        })
    }

    /// Names what in the test setup can have made a node crash.
    fn cause_in_setup(&self, symptom: &Symptom<'_>) -> Option<String> {
        let (node_name, _) = symptom.process();
        let node = Some(node_name);
        let is_own = |refusal: &Event| refusal.node.as_deref() == node;
        if let Some(refused) = refusals::open_at(self.history, symptom.time, is_own) {
            return Some(refused);
        }
        shared_disks::lost_between(self.history, node, 0, symptom.time)
    }

    /// Whether a disturbance still exempts a node. A follower may never acknowledge a write, so the
    /// first fault after the heal also ends its exemption.
    fn is_current(&self, disturbance: &Disturbance<'_>, symptom: &Symptom<'_>) -> bool {
        !self.had_fault_since(disturbance.healed, symptom)
            && !self.has_written(symptom, disturbance.healed)
    }

    /// Whether a fault began between a time and a symptom.
    fn had_fault_since(&self, time: u64, symptom: &Symptom<'_>) -> bool {
        let faults_until = |time| self.fault_starts.partition_point(|start| *start <= time);
        // An exit may be recorded much later than it happened, such as at the end of another fault.
        let happened = symptom.evidence.ended_ns().unwrap_or(symptom.time);
        faults_until(time) < faults_until(happened)
    }

    /// Returns when a restarted process became ready. Each process meets damaged files anew, and
    /// has not finished reading them before that.
    fn came_up(&self, symptom: &Symptom<'_>) -> Option<u64> {
        let (node, _) = symptom.process();
        let start = self.processes.start(symptom.process())?;
        let later = &self.periods[self.periods.partition_point(|period| period.from < start)..];
        if let Some(up) = later.iter().find(|period| period.conditions.is_up(node)) {
            return Some(up.from);
        }

        // A node under a permanent fault never counts as up, but its first response shows it.
        self.responses(symptom, start).find(is_served)?.completed_time()
    }

    /// Whether the node acknowledged a write between a heal and its symptom.
    fn has_written(&self, symptom: &Symptom<'_>, healed: u64) -> bool {
        self.responses(symptom, healed)
            .any(|it| it.outcome() == Outcome::Ok && self.demands.is_write(&it))
    }

    /// Lists the operations that a node completed between a time and its symptom.
    fn responses(&self, symptom: &Symptom<'_>, since: u64) -> impl Iterator<Item = View<'a>> {
        let (node, _) = symptom.process();
        let is_alone = has_one_voter(self.history);
        let completed = completed_between(self.history, since, symptom.time);
        completed.filter(move |operation| match operation.last_node() {
            Some(asked) => asked == node,
            // Test commands do not say which node they asked.
            None => is_alone,
        })
    }
}

/// Lists when the faults began, in order. A storm counts as one fault: some of its own begin at
/// any moment, also before a paused node can react to its disk.
fn fault_starts(history: &History) -> Vec<u64> {
    let mut starts = Vec::new();
    let mut storm_rules = BTreeSet::new();
    for line in Note::RuleStarted.lines(history) {
        if FaultLine::of(line).slowdown().is_some() {
            starts.push(line.time);
            storm_rules.extend(FaultLine::of(line).rule());
        }
    }
    let is_in_storm =
        |line: &&Event| FaultLine::of(line).rule().is_some_and(|it| storm_rules.contains(&it));
    let in_storms =
        BTreeSet::from_iter(history.nemesis().iter().filter(is_in_storm).flat_map(|it| &it.fault));
    starts.extend(
        faults(history).iter().filter(|it| !in_storms.contains(&it.id)).filter_map(|it| it.began),
    );
    starts.sort_unstable();
    starts
}

/// Symptoms by who is to blame.
#[derive(Default)]
pub(crate) struct Blamed {
    /// The symptoms for which the system is to blame.
    pub(crate) violations: Vec<Violation>,
    /// The first symptom whose blame is unknown, with the reason.
    doubt: Option<(Violation, String)>,
    /// The number of symptoms that faults explain.
    pub(crate) exempt: usize,
}

impl Blamed {
    pub(crate) fn add(&mut self, violation: Violation, blame: Blame) {
        match blame {
            Blame::System => self.violations.push(violation),
            Blame::Unknown(cause) => _ = self.doubt.get_or_insert((violation, cause)),
            Blame::Fault => self.exempt += 1,
        }
    }

    /// Returns the unknown report of a check if the blame for some symptom is unknown.
    pub(crate) fn doubt(&self, check: &str) -> Option<CheckReport> {
        let (violation, cause) = self.doubt.as_ref()?;
        Some(CheckReport::possible_violation(check, &violation.summary, cause))
    }
}

fn late_reaction(fault: &str) -> Blame {
    Blame::Unknown(format!("that may be a late reaction to the disk fault {fault}, which was over"))
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::history::{Event, Stage};
    use checker_base::verdict::Verdict;
    use serde_json::Value;

    use super::*;

    /// A line of the evidence of a fault about n1.
    fn fault_line(fault: &str, f: &str, stage: Stage, line: &str) -> Event {
        let nodes = format!(r#"{{"nodes":[{{"node":"n1",{line}}}]}}"#);
        Event { fault: Some(fault.into()), stage: Some(stage), ..nemesis(f, &nodes) }
    }

    /// Checks an end of a process of n1.
    fn checked(events: Vec<Event>, evidence: &str) -> Verdict {
        let history = of_nemesis(events);
        let death = Event { node: Some("n1".into()), time: 9, ..nemesis("node-died", evidence) };
        match Exemptions::of(&history, &Demands::default(), Contract::AnyProgram)
            .blame(&Symptom::of(&death))
        {
            Blame::Fault => Verdict::Valid,
            Blame::Unknown(_) => Verdict::Unknown,
            Blame::System => Verdict::Invalid,
        }
    }

    /// Whether faults explain the ends of the first four processes of n1.
    fn explained(events: &[Event]) -> [bool; 4] {
        [1, 2, 3, 4].map(|incarnation| {
            let evidence = format!(r#"{{"incarnation":{incarnation}}}"#);
            checked(events.to_vec(), &evidence) == Verdict::Valid
        })
    }

    #[test]
    fn disturbed_process_may_exit_and_its_successor_may_not() {
        let started =
            fault_line("f1", "kill", Stage::End, r#""pid":7,"new_pid":8,"incarnation":2"#);
        let begins = fault_line("f2", "start-disk", Stage::Done, r#""pid":8"#);
        let ends = |disturbed| {
            let line = format!(r#""pid":8,"operations":{{"disturbed":{disturbed}}}"#);
            fault_line("f2", "stop-disk", Stage::End, &line)
        };
        let events = |disturbed| vec![started.clone(), begins.clone(), ends(disturbed)];
        assert_eq!(explained(&events(1)), [false, true, false, false]);
        assert_eq!(explained(&events(0)), [false; 4]);
        // The kernel gave its pid to a process of another node.
        let other = r#"{"nodes":[{"node":"n2","pid":6,"new_pid":8,"incarnation":3}]}"#;
        let other = Event { stage: Some(Stage::End), ..nemesis("kill", other) };
        assert_eq!(explained(&[events(1), vec![other]].concat()), [false, true, false, false]);
        let late = Event { time: 10, ..begins };
        assert_eq!(explained(&[started, late]), [false; 4]);
    }

    #[test]
    fn process_may_end_before_the_evidence_of_its_disk_fault_is_written() {
        let line =
            |stage, time| Event { time, ..fault_line("f1", "start-disk", stage, r#""pid":7"#) };
        let plan = |time| Event { value: Value::Null, ..line(Stage::Plan, time) };
        assert!(explained(&[plan(8), line(Stage::Done, 11)])[0]);
        assert!(!explained(&[plan(10), line(Stage::Done, 11)])[0]);
    }

    #[test]
    fn next_fault_ends_the_exemption_also_beside_a_permanent_one() {
        let fault = |id, f, times: &[u64]| {
            let line = |(stage, time): (Stage, &u64)| Event {
                time: *time,
                ..fault_line(id, f, stage, r#""pid":7"#)
            };
            Vec::from_iter([Stage::Plan, Stage::Done, Stage::End].into_iter().zip(times).map(line))
        };
        let verdict = |next: u64, exit: &str| {
            let delay = fault("f1", "delay", &[0, 0]);
            let disk = fault("f2", "start-disk", &[1, 1, 3]);
            let mut events = [delay, disk, fault("f3", "pause", &[next, next, next])].concat();
            events.sort_by_key(|event| event.time);
            checked(events, &format!(r#"{{"incarnation":1{exit}}}"#))
        };
        assert_eq!([verdict(2, ""), verdict(4, "")], [Verdict::Valid, Verdict::Unknown]);
        assert_eq!(verdict(4, r#","ended_ns":2"#), Verdict::Valid, "it was only recorded late");

        let storm = nemesis("rule-started", r#"{"rule":2,"slowdown":1}"#);
        let in_storm = |line| Event { value: serde_json::json!({ "rule": 2 }), ..line };
        let pause = Vec::from_iter(fault("f3", "pause", &[4, 4, 4]).into_iter().map(in_storm));
        let events = [vec![storm], fault("f2", "start-disk", &[1, 1, 3]), pause].concat();
        assert_eq!(checked(events, r#"{"incarnation":1}"#), Verdict::Valid, "a storm is one fault");
    }

    #[test]
    fn slow_disk_explains_a_time_out_at_most_and_no_disk_a_data_race() {
        use Verdict::{Invalid, Unknown, Valid};
        let plan = |disturbance: &str| {
            let value = format!(r#"{{"disk":{{"node":"n1","on":"fsync",{disturbance}}}}}"#);
            let fault = Some("f1".into());
            let stage = Some(Stage::Plan);
            Event { fault, stage, ..nemesis("start-disk", &value) }
        };
        let begins = fault_line("f1", "start-disk", Stage::Done, r#""pid":7"#);
        let verdicts = |status: &str, line: &str| {
            let disturbances = [r#""error":"EIO""#, r#""delay":"100ms""#, r#""stall":true"#];
            let evidence =
                format!(r#"{{"incarnation":1,"status":"{status}","log":["{line}",""]}}"#);
            disturbances
                .map(|disturbance| checked(vec![plan(disturbance), begins.clone()], &evidence))
        };
        let exit = "exit status: 2";
        let abort = "signal: 6 (SIGABRT)";
        assert_eq!(verdicts(exit, "panic: broken"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "fsync timed out"), [Valid, Unknown, Unknown]);
        assert_eq!(verdicts(abort, "fsync timed out"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "assertion: no timeout"), [Valid, Invalid, Invalid]);
        assert_eq!(verdicts(exit, "WARNING: DATA RACE"), [Invalid; 3]);
        assert_eq!(verdicts(abort, "==7==ERROR: AddressSanitizer: heap"), [Invalid; 3]);
        assert_eq!(verdicts(exit, "[signal SIGSEGV: segmentation violation]"), [Invalid; 3]);
        assert_eq!(verdicts("exit status: 66", "Found 1 data race(s)"), [Invalid; 3]);
        assert_eq!(verdicts(exit, "==6==ERROR: ThreadSanitizer: SEGV"), [Invalid; 3]);
        for banner in ["plugins: html-sanitizer", "handles SIGSEGV", "0 data race(s) seen"] {
            assert_eq!(verdicts(exit, banner), [Valid, Invalid, Invalid], "{banner}");
        }
    }

    #[test]
    fn damaged_data_explain_every_end_until_the_node_is_a_new_member() {
        let damage = r#""pid":7,"damaged":[{"file":"wal","bytes":3}],"new_pid":8,"incarnation":2"#;
        let damage = fault_line("f1", "restart", Stage::End, damage);
        let kill =
            fault_line("f2", "restart", Stage::End, r#""pid":8,"new_pid":9,"incarnation":3"#);
        let replaced = fault_line("f3", "remove-member", Stage::Done, r#""pid":9,"aside":"x""#);
        let mut events = vec![damage, kill];
        assert_eq!(explained(&events), [false, true, true, true]);
        events.push(replaced);
        assert_eq!(explained(&events), [false, true, true, false]);
        let untouched = fault_line("f1", "damage-files", Stage::Done, r#""pid":7,"damaged":[]"#);
        assert_eq!(explained(&[untouched]), [false; 4]);
    }
}
