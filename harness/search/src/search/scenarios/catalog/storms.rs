//! Scenarios in which many faults overlap, for the bugs that no other scenario foresees.
//!
//! The plain storm loses no data, and needs no preparation of the nodes. Each other one adds one
//! sort of fault to it, so that a finding says which sort it was seen with.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::search::needs::Needs;
use crate::search::scenarios::crash_points::CrashPoint;
use crate::search::scenarios::scenario::{Family, Scenario, VICTIM, Writer, fault, heal, inject};
use crate::search::scenarios::storm::{Rule, Storm};
use crate::search::subject::clients::Client;
use crate::shrink::list;

/// How many crash points one storm waits for. With more, its nodes would hardly ever serve.
const POINTS_PER_STORM: usize = 8;

/// An item of `storms.yaml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Addition {
    name: String,
    #[serde(default)]
    guarantees: Vec<String>,
    #[serde(default)]
    rules: Vec<Rule>,
}

/// Returns the storms of the usual cluster, and a plain one for each other size.
pub(super) fn storms(writers: &[Writer<'_>], points: &[CrashPoint]) -> Vec<Scenario> {
    let usual = &writers[0];
    let plain = plain_rules(usual);
    let mut all = Vec::new();
    for (name, added) in additions(usual) {
        all.push(scenario(usual, Family::Storm, name, [plain.clone(), added].concat()));
    }
    for writer in &writers[1..] {
        let name = format!("storm on {} nodes", writer.nodes);
        all.push(scenario(writer, Family::Storm, name, plain_rules(writer)));
    }
    all.retain(|scenario| !scenario.storm.is_empty());

    let in_order = all.into_iter().enumerate().map(|(round, scenario)| scenario.in_round(round));
    in_order.chain(at_crash_points(usual, &plain, points)).collect()
}

fn scenario(writer: &Writer<'_>, family: Family, name: String, rules: Vec<Rule>) -> Scenario {
    let mut scenario = writer.scenario(family, name, vec![need_each_node(writer)]);
    scenario.storm = Storm::new(rules, writer.timing);
    scenario.needs = Needs::of_rules(&Value::Null, &scenario.rules());
    scenario
}

/// A stuck replica harms nobody while the others are a majority, and a restart may repair it.
fn need_each_node(writer: &Writer<'_>) -> Vec<Value> {
    if writer.voters() < 3 || !writer.subject.allows("pause") {
        return Vec::new();
    }
    let served = writer.depend_despite("pause");
    let first = [inject("pause", "first minority"), served.clone(), heal("all")];
    [first.concat(), inject("pause", "last minority"), served].concat()
}

fn plain_rules(writer: &Writer<'_>) -> Vec<Rule> {
    let rules = Rule::of_gate().into_iter().filter(|rule| rule.needs.is_empty());
    rules.filter_map(|rule| adapted(writer, rule)).collect()
}

/// Returns the name of each storm that the system supports, and what it adds to the plain one.
fn additions(writer: &Writer<'_>) -> Vec<(String, Vec<Rule>)> {
    let additions: Vec<Addition> =
        serde_yaml::from_str(include_str!("storms.yaml")).expect("the list is valid");
    let mut all = Vec::new();
    for Addition { name, guarantees, rules } in additions {
        let is_plain = guarantees.is_empty() && rules.is_empty();
        let mut added = Rule::of_gate();
        added.retain(|rule| {
            !rule.needs.is_empty() && rule.needs.iter().all(|it| guarantees.contains(it))
        });
        added.extend(rules);
        let added = Vec::from_iter(added.into_iter().filter_map(|rule| adapted(writer, rule)));
        let is_tested = |name: &String| added.iter().any(|rule| rule.needs.contains(name));
        if is_plain || !added.is_empty() && guarantees.iter().all(is_tested) {
            all.push((name, added));
        }
    }
    all
}

/// Returns storms that crash or hold nodes at file operations, the rarest ones first. The storm
/// itself takes the nodes through recoveries, catch-ups and elections. Its waits for operations run
/// side by side, so one that never comes costs no time.
fn at_crash_points(writer: &Writer<'_>, plain: &[Rule], points: &[CrashPoint]) -> Vec<Scenario> {
    let mut crashes = Vec::new();
    let mut power_losses = Vec::new();
    let mut holds = Vec::new();
    for (place, point) in points.iter().enumerate() {
        if points[..place].iter().any(|earlier| earlier.is_like(point)) {
            continue;
        }
        let mut after = point.event();
        after["after"] = true.into();
        for file in [point.event(), after] {
            crashes.push(rule_at(writer, &file, "200ms", fault("kill", VICTIM)));
            power_losses.push(rule_at(writer, &file, "200ms", fault("power_loss", VICTIM)));
        }
        holds.push(rule_at(writer, &point.event(), "1200ms", point.stall()));
    }

    let ways = [("kills", crashes), ("held calls", holds), ("power losses", power_losses)];
    let mut all = Vec::new();
    for (place, (way, rules)) in ways.iter().enumerate() {
        for (part, rules) in rules.chunks(POINTS_PER_STORM).enumerate() {
            let name = format!("storm with {way} at file operations, part {}", part + 1);
            let storm = scenario(writer, Family::CrashStorm, name, [plain, rules].concat());
            all.push(storm.in_round(part * ways.len() + place));
        }
    }
    all
}

/// Returns a rule that waits for a file operation of any node, and injects a fault there.
fn rule_at(writer: &Writer<'_>, file: &Value, time: &str, fault: Value) -> Rule {
    Rule::new(json!({
        "every": "10s",
        "during": "0s..100s",
        "sequence": [
            { "name": { "victim": writer.any_voter() } },
            { "on": { "file": file }, "within": "5s", "for": time, "all_of": [fault] },
        ],
    }))
}

/// Returns a rule with those of its faults that the system supports, if there are any.
fn adapted(writer: &Writer<'_>, mut rule: Rule) -> Option<Rule> {
    let Some(written) = rule.action.remove("one_of") else {
        return is_supported(writer, &rule).then_some(rule);
    };
    let mut faults = Vec::from_iter(list(&written).iter().flat_map(|it| with_hooks(writer, it)));
    faults.retain(|fault| can_work(writer, fault));
    if writer.leader() != "leader" {
        rule.action.remove("until");
        faults.iter_mut().for_each(|fault| aim_at_any_voter(writer, fault));
    }

    // Validation is slow, and most rules are valid as a whole.
    if !is_supported(writer, &with_faults(&rule, &faults)) {
        faults.retain(|it| is_supported(writer, &with_faults(&rule, std::slice::from_ref(it))));
    }
    (!faults.is_empty()).then(|| with_faults(&rule, &faults))
}

fn with_faults(rule: &Rule, faults: &[Value]) -> Rule {
    let mut rule = rule.clone();
    rule.action.insert("one_of".into(), faults.into());
    rule
}

fn is_supported(writer: &Writer<'_>, rule: &Rule) -> bool {
    writer.supports(&scenario(writer, Family::Storm, String::new(), vec![rule.clone()]))
}

/// Turns a `hook` without a name into one for each hook of the system.
fn with_hooks(writer: &Writer<'_>, fault: &Value) -> Vec<Value> {
    if fault["hook"].is_null() {
        return vec![fault.clone()];
    }
    let hooks = writer.subject.hooks().into_iter();
    hooks.map(|name| json!({ "hook": { "name": name, "node": fault["hook"]["node"] } })).collect()
}

/// Whether a fault that validation accepts makes sense, and is not like one that is left out.
fn can_work(writer: &Writer<'_>, fault: &Value) -> bool {
    let subject = writer.subject;
    Needs::of_steps([&json!({ "all_of": [fault] })]).kinds().all(|kind| match kind {
        "partition" | "packets" | "connections" | "messages" => writer.has_peers(),
        // Two rules pause a node most of the time, so a lone one would never serve.
        "pause" => writer.voters() > 2,
        "restart" => subject.allows("kill"),
        "starve" => subject.allows("pause"),
        // Leases guarantee their time only under a small drift.
        "clock" => !subject.clients.iter().all(Client::holds_locks),
        _ => true,
    })
}

fn aim_at_any_voter(writer: &Writer<'_>, fault: &mut Value) {
    match fault {
        Value::String(target) if target == "leader" || target == "follower" => {
            *target = writer.any_voter();
        }
        Value::Object(keys) => keys.values_mut().for_each(|it| aim_at_any_voter(writer, it)),
        _ => {}
    }
}
