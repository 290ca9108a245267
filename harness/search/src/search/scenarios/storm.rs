//! The rules of a storm, at the pace of the system under test.
//!
//! They are those of the guarantee `survives-storm`, so a gate and a search share one definition.
//! `catalog/storms.rs` makes scenarios of them.

use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use faultline_spec::workload::units::{Time, Window};
use faultline_spec::workload::{Guarantee, WorkloadSyntax, duration_words};
use faultline_spec::yaml;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::search::timing::Timing;
use crate::shrink::{is_storm, list};

const GUARANTEE: &str = "survives-storm";

/// The file of that guarantee, with each fault in its long form.
static GATE: LazyLock<Value> = LazyLock::new(|| {
    let text = Guarantee::built_in_text(GUARANTEE).expect("it is built in");
    yaml::parse_as(&WorkloadSyntax::GUARANTEE, Path::new(GUARANTEE), text).expect("it is valid").0
});

/// Rules that fire side by side.
#[derive(Clone, Debug, Default)]
pub(crate) struct Storm {
    rules: Vec<Rule>,
    /// How many times slower they are than as written.
    slowdown: u32,
    length: Duration,
}

/// A rule of a storm, as written for a quick system.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Rule {
    every: Time,
    /// The part of the gate's storm in which it fires. By default, that is all of it.
    during: Option<Window>,
    /// The guarantees to which its faults belong. The plain storm has no such rule.
    #[serde(default)]
    pub(crate) needs: Vec<String>,
    /// What it does each time: the keys of a step, or a `sequence`.
    #[serde(flatten)]
    pub(crate) action: Map<String, Value>,
}

impl Storm {
    /// Returns the shortest storm in which each of these rules fires.
    pub(crate) fn new(rules: Vec<Rule>, timing: &Timing) -> Self {
        let slowdown = slowdown(timing);
        let needed = rules.iter().map(|rule| (rule.every.0 * slowdown).div_f64(rule.part()));
        let length = needed.max().unwrap_or_default();
        Self { rules, slowdown, length }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    pub(crate) fn length(&self) -> Duration {
        whole_seconds(self.length)
    }

    /// Lets it last for at least so long.
    pub(crate) fn lengthen(&mut self, length: Duration) {
        if !self.is_empty() {
            self.length = self.length.max(length);
        }
    }

    /// Returns its rules as a workload has them.
    pub(crate) fn rules(&self) -> Vec<Value> {
        self.rules.iter().map(|rule| self.written(rule)).collect()
    }

    fn written(&self, rule: &Rule) -> Value {
        let end = whole_seconds(self.length.mul_f64(rule.part()));
        let mut written = Value::Object(rule.action.clone());
        written["after"] = "recovery".into();
        written["every"] = duration_words(rule.every.0).into();
        written["during"] = format!("0s..{}", duration_words(end)).into();
        slow_down(&mut written, self.slowdown);
        written
    }
}

impl Rule {
    /// Returns the rules of the gate's storm.
    pub(crate) fn of_gate() -> Vec<Self> {
        let rules = list(&GATE["faults"]).iter().filter(|rule| is_storm(rule));
        let mut rules = Vec::from_iter(rules.cloned().map(Self::new));
        rules.iter_mut().for_each(|rule| drop(rule.action.remove("after")));
        rules
    }

    pub(crate) fn new(written: Value) -> Self {
        serde_json::from_value(written).expect("the rules of storms are valid")
    }

    /// Returns the fraction of a storm after which it stops firing.
    fn part(&self) -> f64 {
        let ends = list(&GATE["faults"]).iter().filter_map(|rule| window_end(&rule["during"]));
        let whole = ends.max().expect("the gate has a storm");
        self.during.as_ref().map_or(1.0, |Window(during)| during.end.div_duration_f64(whole))
    }
}

fn window_end(during: &Value) -> Option<Duration> {
    Some(Window::deserialize(during).ok()?.0.end)
}

/// Returns how many times slower the system fails over than the gate's storm assumes. As in a
/// gate, a storm keeps its times until a failover has been measured.
fn slowdown(timing: &Timing) -> u32 {
    let Time(assumed) = Time::deserialize(&GATE["failover"]).expect("the gate's storm has one");
    let failover = timing.usual_failover().unwrap_or(assumed);
    (failover.div_duration_f64(assumed).round() as u32).max(1)
}

/// Multiplies the period of a rule, and the times of its steps.
fn slow_down(rule: &mut Value, factor: u32) {
    for key in ["every", "for", "next", "wait", "within"] {
        if let Ok(Time(time)) = Time::deserialize(&rule[key]) {
            rule[key] = json!(duration_words(time * factor));
        }
    }
    let steps = rule.get_mut("sequence").and_then(Value::as_array_mut).into_iter().flatten();
    steps.for_each(|step| slow_down(step, factor));
}

/// Rounds up, but not for what a division has left in the last digits.
fn whole_seconds(time: Duration) -> Duration {
    Duration::from_secs((time.as_millis() as u64).div_ceil(1_000))
}
