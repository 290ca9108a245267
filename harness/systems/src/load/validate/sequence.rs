//! Validates how the steps of a rule depend on each other: names, heals and held file operations.

use std::collections::BTreeSet;

use faultline_spec::workload::{
    Fault, FaultRule, FileEvent, Lasts, RuleStep, Target, Trigger, When,
};
use faultline_spec::yaml::{Segment, suggest};

use super::{Validation, extended, step_path};

impl Validation<'_> {
    pub(super) fn sequence(&mut self, number: usize, rule: &FaultRule) {
        let mut names = BTreeSet::new();
        let mut injected = Vec::new();
        if let When::On(trigger, _) = &rule.when {
            let path = path!["faults", number, "on"];
            self.variables(&path, trigger.targets(), &names);
            let first = rule.steps.first().filter(|step| step.on.is_none());
            self.held_operation(&path, trigger, first);
        }
        for (place, step) in rule.steps.iter().enumerate() {
            let path = step_path(number, rule, place);
            let key = |key: &str| extended(&path, [key.into()]);
            if let Some(trigger) = &step.on {
                self.variables(&key("on"), trigger.targets(), &names);
                self.held_operation(&key("on"), trigger, Some(step));
            }
            self.names(&key("name"), step, &mut names);
            let targets = step.faults.iter().flat_map(|weighted| weighted.fault.targets());
            self.variables(&key(step.faults_key()), targets, &names);
            self.variables(&key("until"), step.until.iter().flat_map(Trigger::targets), &names);
            if step.lasts == Lasts::UntilHealed {
                injected.extend(step.faults.iter().map(|weighted| &weighted.fault));
            }
            if let Some(target) = &step.heal {
                self.heal(&key("heal"), target, &mut injected);
            }
        }
    }

    /// Validates the names that a step gives. `known` has those of the earlier steps.
    fn names<'s>(&mut self, path: &[Segment], step: &'s RuleStep, known: &mut BTreeSet<&'s str>) {
        for (name, node) in &step.names {
            let at = extended(path, [name.as_str().into()]);
            self.require(Target::is_name(name), &at, "use letters, digits, `-`, `_` and `.`");
            self.require(known.insert(name), &at, format!("`{name}` is already a name"));
            let is_single = node.is_one() && !matches!(node, Target::Variable(_));
            self.require(is_single, &at, "name a single node, such as `leader` or `any`");
            self.role_is_reported(&at, node);
            self.target(&at, node);
        }
    }

    /// Requires each `$NAME` among the targets to be a name that a step has given.
    fn variables<'t>(
        &mut self,
        path: &[Segment],
        targets: impl IntoIterator<Item = (&'static str, &'t Target)>,
        known: &BTreeSet<&str>,
    ) {
        for (_, target) in targets {
            let Target::Variable(name) = target else { continue };
            let hint = suggest(name, &Vec::from_iter(known.iter().copied()));
            let message = format!("no earlier step has `name: {{ {name}: … }}`{hint}");
            self.require(known.contains(name.as_str()), path, message);
        }
    }

    /// Validates a `heal`, and removes what it ends from the faults that are `injected`.
    fn heal(&mut self, path: &[Segment], target: &Target, injected: &mut Vec<&Fault>) {
        // Any other target may mean another node by now.
        let is_fixed = matches!(
            target,
            Target::Variable(_) | Target::All | Target::FirstMinority | Target::LastMinority
        );
        if !is_fixed {
            return self.require(false, path, "write `heal: $NAME` or `heal: all`");
        }
        let healed = injected.extract_if(.., |fault| fault.is_healed_by(target)).count();
        self.require(healed > 0, path, format!("no fault from `inject` is active on {target}"));
    }

    /// A held file operation stalls its node without a fault, so it must not wait for long.
    fn held_operation(&mut self, path: &[Segment], trigger: &Trigger, step: Option<&RuleStep>) {
        let asks_cluster = |fault: &Fault| {
            matches!(
                fault,
                Fault::Hook(_) | Fault::Members(_) | Fault::Transfer(_) | Fault::Replace(_)
            )
        };
        let injects_at_once = |step: &RuleStep| {
            !step.faults.is_empty()
                && step.names.is_empty()
                && !step.faults.iter().any(|weighted| asks_cluster(&weighted.fault))
        };
        let message = "the file operation waits for a fault: inject one in this very step, without \
                       `name`, `hook`, `replace`, `members` or `transfer`";
        let holds = matches!(trigger, Trigger::File(_));
        self.require(!holds || step.is_some_and(injects_at_once), path, message);

        let Trigger::File(FileEvent { node, after: true, .. }) = trigger else { return };
        let signals_watched_node = |fault: &Fault| {
            // Targets of different forms may still resolve to the same node.
            let may_be_watched_node = |target: &Target| match (target, node) {
                (Target::Variable(_), Target::Variable(_)) | (Target::Node(_), Target::Node(_)) => {
                    target == node
                }
                _ => true,
            };
            matches!(fault, Fault::Pause(_) | Fault::Terminate(_))
                && fault.targets().into_iter().any(|(_, target)| may_be_watched_node(target))
        };
        let mut faults = step.iter().flat_map(|step| &step.faults);
        let message = "`after: true` stops and resumes the process, so `pause` and `terminate` \
                       cannot work on it: remove `after`, or use `kill`";
        self.require(!faults.any(|weighted| signals_watched_node(&weighted.fault)), path, message);
    }
}
