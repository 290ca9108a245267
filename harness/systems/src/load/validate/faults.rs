//! Validates the fault rules of a workload.

use std::time::Duration;

use checker::history::Access;
use faultline_spec::workload::{
    Behind, CaughtUp, Choice, Fault, FaultRule, FileEvent, FilePattern, Lasts, REST, RuleStep,
    Served, Shape, TIMES_MAX, Target, Trigger, When, duration_words, is_node_name,
};
use faultline_spec::yaml::Segment;

use super::{Validation, extended};
use crate::system_file::file::SystemFile;

/// The most faults and waits of a schedule: one each second for a day. It is made before the run,
/// and needs some kilobytes for each.
const PLANNED_MAX: usize = 100_000;

const NO_WRITES: &str = "this waits for acknowledged writes, but the clients send none";
const ONE_OR_ALL: &str = "the target must be a single node, or `all`";
const NOT_ONE: &str = "the target must be a single node";

/// Returns the path of a step of a rule.
pub(crate) fn step_path(number: usize, rule: &FaultRule, place: usize) -> Vec<Segment> {
    let path = path!["faults", number];
    if rule.in_sequence {
        extended(&path, ["sequence".into(), place.into()])
    } else {
        path.to_vec()
    }
}

/// Counts the faults and waits that a rule plans for a run.
fn planned(rule: &FaultRule, duration: Duration) -> usize {
    let of_step = |step: &RuleStep| match step.choice {
        Choice::OneOf => 1,
        Choice::AllOf => step.faults.len().max(1),
    };
    rule.occurrences(duration).saturating_mul(rule.steps.iter().map(of_step).sum())
}

impl Validation<'_> {
    pub(super) fn number_of_faults(&mut self) {
        // An invalid rule may have a period of 0.
        if !self.problems.is_empty() {
            return;
        }
        let rules = self.workload.faults.iter();
        let counts = Vec::from_iter(rules.map(|rule| planned(rule, self.workload.duration)));
        let total = counts.iter().copied().fold(0, usize::saturating_add);
        let Some(largest) = (0..counts.len()).max_by_key(|number| counts[*number]) else { return };
        let message = format!(
            "the rules plan {total} faults and waits, and a run can have {PLANNED_MAX}: let this \
             rule occur less often, or shorten `duration` and run more seeds"
        );
        self.require(total <= PLANNED_MAX, &path!["faults", largest], message);
    }

    pub(super) fn rule(&mut self, number: usize) {
        let rule = &self.workload.faults[number];
        let rule_path = path!["faults", number];
        let key = |key: &str| extended(&rule_path, [key.into()]);
        let duration = self.workload.duration;
        let length = rule.length();
        let length_key = if rule.in_sequence { key("sequence") } else { key("for") };
        match &rule.when {
            When::Every(period) | When::Storm(period) => {
                let period_words = duration_words(*period);
                let short = format!("a fault must be shorter than its period of {period_words}");
                self.require(length < *period, &length_key, short);
                let window = rule.window(duration);
                let late =
                    format!("the run ends after {}: raise `duration`", duration_words(duration));
                if rule.during.is_some() && (window.is_empty() || window.end > duration) {
                    return self.require(false, &key("during"), late);
                }
                let whole = match rule.during {
                    Some(_) => {
                        format!("the rule's time of {}", duration_words(window.end - window.start))
                    }
                    None => "the run".into(),
                };
                let never =
                    format!("the period is longer than {whole}: the fault would never happen");
                self.require(window.start + *period <= window.end, &key("every"), never);
            }
            When::At(at) => {
                let late = "the fault must end within the run";
                self.require(*at + length <= duration, &key("at"), late);
            }
            When::On(trigger, times) => {
                self.trigger(&key("on"), trigger);
                let some = (1..=TIMES_MAX).contains(times);
                self.require(some, &key("times"), format!("must be from 1 to {TIMES_MAX}"));
                let late = "the fault must be able to end within the run";
                self.require(length <= duration, &length_key, late);
            }
            When::AfterRecovery | When::AfterStart => {
                let late = "the fault must be able to end within the run";
                self.require(length <= duration, &length_key, late);
            }
        }
        self.require(!rule.when.is_chained() || self.has_writes(), &key("after"), NO_WRITES);

        let has_action = rule.faults().next().is_some() || rule.has_rest();
        self.require(has_action || !rule.in_sequence, &key("sequence"), "a fault is needed");
        for (place, step) in rule.steps.iter().enumerate() {
            self.step(&step_path(number, rule, place), step, rule.in_sequence);
        }
        self.sequence(number, rule);
    }

    fn has_writes(&self) -> bool {
        let functions = self.workload.workload.functions().into_iter();
        self.workload.clients.rate > 0.0
            && functions
                .filter(|(_, weight)| *weight > 0)
                .any(|(name, _)| Access::of(name).may_write())
    }

    fn step(&mut self, path: &[Segment], step: &RuleStep, in_sequence: bool) {
        let key = |key: &str| extended(path, [key.into()]);
        if let Some(trigger) = &step.on {
            self.trigger(&key("on"), trigger);
        }
        if let Some(trigger) = &step.until {
            self.trigger(&key("until"), trigger);
        }

        let waits = in_sequence && step.faults.is_empty();
        let length_key = if step.is_rest {
            key(REST)
        } else if waits {
            key("wait")
        } else {
            key("for")
        };
        let pauses_commands = step.is_rest && self.workload.workload.suite().is_some();
        self.require(!pauses_commands, &length_key, "test commands cannot be paused");
        let zero = step.lasts == Lasts::For(Duration::ZERO);
        let what = if step.is_rest { "a rest" } else { "a fault" };
        self.require(!zero, &length_key, format!("{what} of length zero does nothing"));
        let stays = step.lasts == Lasts::Ever && self.workload.workload.is_eventual();
        let message = "eventually consistent objects can be checked only after all nodes \
             rejoin, because a node that stays down may hold the only copy of a write";
        self.require(!stays, &length_key, message);

        let choice = step.faults_key();
        let total_weight: u64 = step.faults.iter().map(|each| u64::from(each.weight)).sum();
        self.require(total_weight > 0 || waits, &key(choice), "at least one fault is needed");
        for (index, weighted) in step.faults.iter().enumerate() {
            let kind = weighted.fault.kind();
            self.fault(
                &extended(path, [choice.into(), index.into(), kind.into()]),
                &weighted.fault,
            );
            let has_unused_weight = step.choice == Choice::AllOf && weighted.weight != 1;
            let weight = extended(path, [choice.into(), index.into(), "weight".into()]);
            self.require(
                !has_unused_weight,
                &weight,
                "weights apply only to `one_of`: `all_of` injects every fault",
            );
        }
    }

    fn trigger(&mut self, path: &[Segment], trigger: &Trigger) {
        self.observable(path, trigger);
        let path = extended(path, [trigger.key().into()]);
        for (key, target) in trigger.targets() {
            let path = extended(&path, [key.into()]);
            self.target(&path, target);
            if !matches!(trigger, Trigger::Message(_) | Trigger::Behind(_) | Trigger::CaughtUp(_)) {
                self.role_is_reported(&path, target);
            }
        }
        let one = Target::is_one;
        match trigger {
            Trigger::Operations(count) => {
                self.require(
                    *count > 0,
                    &path,
                    "a trigger after 0 operations fires immediately: write `at: 0s`",
                );
            }
            Trigger::Requests(count) => {
                self.require(*count > 0, &path, "must be at least one request");
                let message = "only test commands send `requests`: wait for `operations` instead";
                self.require(self.workload.workload.suite().is_some(), &path, message);
            }
            Trigger::Message(event) => {
                self.message_kinds(&path, &event.kinds);
                let path = extended(&path, ["nth".into()]);
                self.require(event.nth != Some(0), &path, "messages are counted from 1");
            }
            Trigger::Behind(Behind { node, entries }) => {
                self.require(one(node), &path, NOT_ONE);
                self.require(*entries > 0, &path, "must be at least one entry");
            }
            Trigger::CaughtUp(CaughtUp { node }) => {
                self.require(one(node), &path, NOT_ONE);
            }
            Trigger::Served(Served { writes, without }) => {
                self.require(*writes > 0, &path, "must be at least one write");
                self.require(without.as_ref().is_none_or(one), &path, NOT_ONE);
                self.require(self.has_writes(), &path, NO_WRITES);
            }
            Trigger::Ready(node) => {
                self.require(one(node) || *node == Target::All, &path, ONE_OR_ALL)
            }
            Trigger::File(FileEvent { node, files, nth, .. }) => {
                self.require(one(node), &path, NOT_ONE);
                self.require(*nth != Some(0), &path, "operations are counted from 1");
                if let Some(message) = FilePattern::problem(files) {
                    self.require(false, &extended(&path, ["files".into()]), message);
                }
            }
            Trigger::Log(event) => {
                self.require(one(&event.node) || event.node == Target::All, &path, ONE_OR_ALL);
                if let Err(error) = event.regex() {
                    let message = format!("invalid regular expression: {error}");
                    self.require(false, &extended(&path, ["pattern".into()]), message);
                }
            }
            Trigger::Leader(_) => {}
        }
    }

    pub(super) fn fault(&mut self, path: &[Segment], fault: &Fault) {
        for (key, target) in fault.targets() {
            let at = extended(path, [key.into()]);
            match fault {
                Fault::Packets(_) | Fault::Connections(_) | Fault::Responses(_)
                    if *target == Target::Clients => {}
                // `partition` validates both sides of each grudge, at their own positions.
                Fault::Partition(_) if key == "grudge" => self.key_leader(&at, target),
                Fault::Partition(_) if is_free_word(target) => self.node_or_shape(&at, target),
                _ => self.target(&at, target),
            }
        }
        if let Fault::Messages(messages) = fault {
            self.message_kinds(path, &messages.kinds);
        }
        self.supported(path, fault);
        for (keys, message) in fault.errors(&self.workload.system.layout()) {
            let keys = keys.iter().map(|key| Segment::from(key.as_str()));
            let at: Vec<_> = path.iter().cloned().chain(keys).collect();
            self.require(false, &at, message);
        }
    }

    pub(super) fn target(&mut self, path: &[Segment], target: &Target) {
        for message in target.problems(&self.workload.system.layout()) {
            self.require(false, path, message);
        }
        self.key_leader(path, target);
    }

    /// Validates the word in `partition: WORD`, which may be meant as a shape.
    fn node_or_shape(&mut self, path: &[Segment], target: &Target) {
        for message in target.problems(&self.workload.system.layout()) {
            let shapes = Shape::names().join(", ");
            self.require(false, path, format!("{message}; the shapes of a partition are {shapes}"));
        }
    }

    fn key_leader(&mut self, path: &[Segment], target: &Target) {
        let Target::LeaderOf(key) = target else { return };
        let file = SystemFile::of(&self.workload.system).filter(|it| !it.is_existing_cluster());
        let message = format!(
            "`{target}` needs `key_leader` in the system file, and nodes that Faultline starts"
        );
        self.require(file.is_some_and(|file| file.key_leader.is_some()), path, message);
        // The keys of test commands are their own.
        let work = &self.workload.workload;
        let message = format!("there is no key {key}: the last is k{}", work.keys.max(1) - 1);
        self.require(work.suite().is_some() || work.key_names().contains(key), path, message);
    }
}

/// Whether a target is any other word than a role such as `leader`, or a name such as `n1`.
fn is_free_word(target: &Target) -> bool {
    matches!(target, Target::Node(name) if !is_node_name(name))
}
