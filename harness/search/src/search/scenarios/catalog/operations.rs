//! Scenarios around what operators do: hooks, repairs and upgrades.

use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    Family, INSTANT, Scenario, VICTIM, Writer, heal, hook, inject, inject_fault, name, timed,
};
use crate::search::subject::setup::VERSION;

/// How often a hook and its crash are repeated, because the window between them is short.
const HOOK_ROUNDS: usize = 3;

/// A hook runs, and its node crashes right afterwards.
pub(super) fn hooks(writer: &Writer<'_>) -> Vec<Scenario> {
    let mut all = Vec::new();
    for action in writer.subject.hooks() {
        for victim in writer.victims() {
            for crash in ["kill", "power_loss"] {
                let round = [
                    timed(INSTANT, hook(action)),
                    inject(crash, VICTIM),
                    heal(VICTIM),
                    writer.ready(),
                    writer.served(),
                ];
                let mut steps = vec![name("victim", &victim)];
                steps.extend(vec![round.concat(); HOOK_ROUNDS]);
                steps.push(writer.depend_on(&victim));
                all.push(writer.scenario(
                    Family::Hook,
                    format!("{action} on {victim}, then {crash}"),
                    steps,
                ));
            }
        }
    }
    all
}

/// A node returns with corrupt data, with none, or with another version.
pub(super) fn repairs(writer: &Writer<'_>) -> Vec<Scenario> {
    let mut all = Vec::new();
    for victim in writer.victims() {
        all.extend(upgrades(writer, &victim));
        if writer.voters() > 2 {
            all.extend(damages(writer, &victim));
            all.extend(replacements(writer, &victim));
        }
    }
    all
}

/// The victim's files are damaged, and another node is killed after its return.
fn damages(writer: &Writer<'_>, victim: &str) -> Vec<Scenario> {
    let Some(files) = writer.subject.damage() else { return Vec::new() };
    let scenario = |(how, amount): (&str, Value)| {
        let damage = json!({ "damage": { "node": VICTIM, "files": files, how: amount } });
        // The node may refuse its data, so nothing has to be served without the other one.
        let steps = vec![
            name("victim", victim),
            writer.wait(1.0),
            inject_fault(damage),
            writer.fall_behind(victim, "kill"),
            heal(VICTIM),
            writer.wait(1.0),
            writer.kill_other(victim),
            writer.wait(2.0),
        ];
        writer.scenario(Family::Repair, format!("damage {victim}: {how}"), steps)
    };
    [("bitflip", json!(10)), ("truncate", json!("1kB"))].map(scenario).into()
}

/// The victim rejoins with an empty disk, and another node is killed.
fn replacements(writer: &Writer<'_>, victim: &str) -> Vec<Scenario> {
    if !writer.subject.file.as_ref().is_some_and(|file| file.members().is_some()) {
        return Vec::new();
    }
    let scenario = |(when, pause): (&str, Vec<Value>)| {
        let away = [inject("replace", VICTIM), writer.fall_behind(victim, "kill"), heal(VICTIM)];
        let steps = vec![
            name("victim", victim),
            away.concat(),
            pause,
            writer.kill_other(victim),
            writer.wait(2.0),
        ];
        writer.scenario(
            Family::Repair,
            format!("replace {victim}; kill another node {when}"),
            steps,
        )
    };
    [("as it joins", vec![]), ("once it is ready", writer.ready())].map(scenario).into()
}

/// The victim is upgraded to each listed version, and the cluster then depends on it.
fn upgrades(writer: &Writer<'_>, victim: &str) -> Vec<Scenario> {
    let scenario = |version: &str| {
        let upgrade = json!({ "upgrade": { "node": VICTIM, "to": "next" } });
        let steps = vec![
            name("victim", victim),
            timed(INSTANT, upgrade),
            writer.ready(),
            writer.depend_on(victim),
        ];
        let mut scenario =
            writer.scenario(Family::Repair, format!("upgrade {victim} to {version}"), steps);
        scenario.setup = scenario.setup.with(VERSION, Value::Null).with("system.next", version);
        scenario
    };
    writer.subject.upgrades().map(scenario).collect()
}
