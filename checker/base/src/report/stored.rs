//! The JSON of a report. Beside the measurements, its `figures` hold all that only some reports
//! have. Only this file knows the names of those.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    Attachments, CheckReport, Fingerprint, LoggedCrash, Outage, Violation, ViolationGroup,
};
use crate::history::Source;
use crate::text::name;
use crate::verdict::Verdict;

/// The figure of a check that saw a violation, but could not attribute it to the system.
pub const POSSIBLE_VIOLATION: &str = "possible_violation";
/// The figure of a check that a slow host made unknown: the lost time, in nanoseconds.
pub const EXCUSED: &str = "slow_host_ns";
const GROUPS: &str = "groups";
const AFFECTED: &str = "affected";
const SKIPPED: &str = "reports";
const LOGGED_CRASHES: &str = "logged_crashes";
const ALLOWED_ERRORS: &str = "allowed_errors";
const FAILED_HOOK: &str = "failed_hook";
const UNKNOWN_OUTCOMES: &str = "unknown_outcomes";
const DOUBTS_SYSTEM_FILE: &str = "doubts_system_file";
const DAMAGED_FILES: &str = "damaged_files";
const NEVER_INJECTED: &str = "never_injected";
const FROM_INJECTED_STATUS: &str = "from_injected_status";
const REACHED_TIME_LIMIT: &str = "reached_time_limit";
/// The outage of each violation, or null.
const OUTAGES: &str = "outages";
/// For each violation, where the history file has each of its operations.
const SOURCES: &str = "sources";
/// The fingerprints of the violations. Absent if [`implied_fingerprint`] gives the same.
const FINGERPRINTS: &str = "fingerprints";

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Json {
    /// The name of the check, such as `linearizable`.
    name: String,
    /// The verdict of this check.
    verdict: Verdict,
    /// What was checked, or why nothing could be, in one line.
    detail: String,
    /// The violations of an invalid verdict, the most important first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    violations: Vec<Violation>,
    /// Counts and measurements by name, and what only some checks report. A name that ends in `_ns`
    /// has nanoseconds.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "figures_schema")]
    figures: BTreeMap<String, Value>,
}

/// Describes the figures that are no measurements.
fn figures_schema(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "additionalProperties": true,
        "properties": {
            (FINGERPRINTS): figure::<Vec<String>>(generator,
                "The fingerprint of each violation, without the name of the check. It is absent \
                 if each is its `summary` without the key, the time and the numbers."),
            (GROUPS): figure::<Vec<ViolationGroup>>(generator,
                "The violations by kind, if the check has counted more than it explains."),
            (POSSIBLE_VIOLATION): figure::<bool>(generator,
                "The check saw a violation that it could not attribute to the system."),
            (EXCUSED): figure::<u64>(generator,
                "The time that a slow host took from a deadline, if that explains the miss."),
            (AFFECTED): figure::<Vec<String>>(generator,
                "Of `host`: the checks that a slow host made unknown."),
            (SKIPPED): figure::<Vec<CheckReport>>(generator,
                "Of `skipped-checks`: the reports of the checks that the workload leaves out."),
            (LOGGED_CRASHES): figure::<Vec<LoggedCrash>>(generator,
                "Of `nodes-alive`: the crashes that `node-logs` reports too."),
            (ALLOWED_ERRORS): figure::<Vec<String>>(generator,
                "Of `commands`: the most common errors that the workload tolerated."),
            (FAILED_HOOK): figure::<String>(generator,
                "Of `faults-effective`: the first hook or fault command that failed."),
            (UNKNOWN_OUTCOMES): figure::<Vec<String>>(generator,
                "Of `faults-effective`: the faults whose hook may or may not have taken effect."),
            (DOUBTS_SYSTEM_FILE): figure::<bool>(generator,
                "Of `evidence`: a mistake in the system file may be why the run is unknown."),
            (DAMAGED_FILES): figure::<BTreeMap<String, String>>(generator,
                "Of `faults-effective`: the files that each power loss damaged, by its id."),
            (NEVER_INJECTED): figure::<BTreeMap<u64, Vec<String>>>(generator,
                "Of `faults-effective`: the faults of `one_of` that a rule never injected, by \
                 the number of the rule."),
            (FROM_INJECTED_STATUS): figure::<Vec<String>>(generator,
                "The fingerprints that are violations only because a client took an injected \
                 HTTP status for a refusal."),
            (REACHED_TIME_LIMIT): figure::<bool>(generator,
                "The check was stopped at `--time-limit`, before it had any result."),
            (OUTAGES): figure::<Vec<Option<Outage>>>(generator,
                "The outage of each violation, or null."),
            (SOURCES): figure::<Vec<Vec<Option<Source>>>>(generator,
                "For each violation, where the history file has each of its operations."),
        }
    })
}

fn figure<T: JsonSchema>(generator: &mut SchemaGenerator, description: &str) -> Schema {
    let mut schema = generator.subschema_for::<T>();
    schema.insert("description".into(), description.into());
    schema
}

impl From<CheckReport> for Json {
    fn from(report: CheckReport) -> Self {
        let CheckReport {
            name,
            verdict,
            detail,
            violations,
            groups,
            mut figures,
            has_possible_violation,
            exempt_ns,
            has_unknown_case: _,
            logged_crashes,
            attachments,
        } = report;
        let Attachments {
            affected,
            skipped,
            allowed_errors,
            failed_hook,
            unknown_outcomes,
            doubts_system_file,
            damaged_files,
            never_injected,
            from_injected_status,
            reached_time_limit,
        } = attachments;

        let stated = Vec::from_iter(violations.iter().map(|it| it.fingerprint.clone()));
        let outages = Vec::from_iter(violations.iter().map(|it| it.outage.clone()));
        let sources = Vec::from_iter(violations.iter().map(sources));
        let is_implied = violations.iter().map(implied_fingerprint).eq(stated.iter().cloned());
        for (key, is_present, value) in [
            (FINGERPRINTS, !is_implied, json!(stated)),
            (GROUPS, !groups.is_empty(), json!(groups)),
            (POSSIBLE_VIOLATION, has_possible_violation, json!(true)),
            (EXCUSED, exempt_ns.is_some(), json!(exempt_ns)),
            (AFFECTED, affected.is_some(), json!(affected)),
            (SKIPPED, !skipped.is_empty(), json!(skipped)),
            (LOGGED_CRASHES, !logged_crashes.is_empty(), json!(logged_crashes)),
            (ALLOWED_ERRORS, !allowed_errors.is_empty(), json!(allowed_errors)),
            (FAILED_HOOK, failed_hook.is_some(), json!(failed_hook)),
            (UNKNOWN_OUTCOMES, !unknown_outcomes.is_empty(), json!(unknown_outcomes)),
            (DOUBTS_SYSTEM_FILE, doubts_system_file, json!(true)),
            (DAMAGED_FILES, !damaged_files.is_empty(), json!(damaged_files)),
            (NEVER_INJECTED, !never_injected.is_empty(), json!(never_injected)),
            (FROM_INJECTED_STATUS, !from_injected_status.is_empty(), json!(from_injected_status)),
            (REACHED_TIME_LIMIT, reached_time_limit, json!(true)),
            (OUTAGES, outages.iter().any(Option::is_some), json!(outages)),
            (SOURCES, sources.iter().flatten().any(Option::is_some), json!(sources)),
        ] {
            if is_present {
                figures.insert(key.into(), value);
            }
        }
        Self { name, verdict, detail, violations, figures }
    }
}

impl From<Json> for CheckReport {
    fn from(Json { name, verdict, detail, mut violations, mut figures }: Json) -> Self {
        let stated: Vec<Fingerprint> = take(&mut figures, FINGERPRINTS).unwrap_or_default();
        let mut stated = stated.into_iter();
        for violation in &mut violations {
            violation.fingerprint = stated.next().unwrap_or_else(|| implied_fingerprint(violation));
        }
        let outages: Vec<Option<Outage>> = take(&mut figures, OUTAGES).unwrap_or_default();
        for (violation, outage) in violations.iter_mut().zip(outages) {
            violation.outage = outage;
        }
        let sources: Vec<Vec<Option<Source>>> = take(&mut figures, SOURCES).unwrap_or_default();
        for (violation, sources) in violations.iter_mut().zip(sources) {
            for (operation, source) in violation.operations.iter_mut().zip(sources) {
                operation.source = source;
            }
        }
        Self {
            name,
            verdict,
            detail,
            violations,
            groups: take(&mut figures, GROUPS).unwrap_or_default(),
            has_possible_violation: figures.remove(POSSIBLE_VIOLATION).is_some(),
            exempt_ns: take(&mut figures, EXCUSED),
            has_unknown_case: false,
            logged_crashes: take(&mut figures, LOGGED_CRASHES).unwrap_or_default(),
            attachments: Attachments {
                affected: take(&mut figures, AFFECTED),
                skipped: take(&mut figures, SKIPPED).unwrap_or_default(),
                allowed_errors: take(&mut figures, ALLOWED_ERRORS).unwrap_or_default(),
                failed_hook: take(&mut figures, FAILED_HOOK),
                unknown_outcomes: take(&mut figures, UNKNOWN_OUTCOMES).unwrap_or_default(),
                doubts_system_file: figures.remove(DOUBTS_SYSTEM_FILE).is_some(),
                damaged_files: take(&mut figures, DAMAGED_FILES).unwrap_or_default(),
                never_injected: take(&mut figures, NEVER_INJECTED).unwrap_or_default(),
                from_injected_status: take(&mut figures, FROM_INJECTED_STATUS).unwrap_or_default(),
                reached_time_limit: figures.remove(REACHED_TIME_LIMIT).is_some(),
            },
            figures,
        }
    }
}

fn sources(violation: &Violation) -> Vec<Option<Source>> {
    violation.operations.iter().map(|operation| operation.source.clone()).collect()
}

/// Returns the fingerprint of a stored violation that states none: its summary, without the key.
/// This rule is part of the format, and must not change.
fn implied_fingerprint(violation: &Violation) -> Fingerprint {
    let mut text = violation.summary.clone();
    if let Some(key) = &violation.key {
        text = text.replace(&format!("key {}", name(key)), "key");
    }
    Fingerprint::new(text.strip_prefix("key: ").unwrap_or(&text))
}

/// Removes a figure if it has the expected type.
fn take<T: DeserializeOwned>(figures: &mut BTreeMap<String, Value>, key: &str) -> Option<T> {
    let value = T::deserialize(figures.get(key)?).ok()?;
    figures.remove(key);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(violation: Value, figures: Value) -> Value {
        let mut report =
            json!({ "name": "c", "verdict": "invalid", "detail": "", "violations": [violation] });
        if !figures.is_null() {
            report["figures"] = figures;
        }
        report
    }

    fn read(report: &Value) -> CheckReport {
        serde_json::from_value(report.clone()).unwrap()
    }

    #[test]
    fn violation_without_a_stated_fingerprint_gets_that_of_its_summary() {
        for (summary, fingerprint) in [
            ("key k1: stale read at 2.891 s: process 10 on n2 got ok", "c: stale read"),
            ("lost-update of key k1: both wrote it", "c: lost-update of key: both wrote it"),
            ("the system never served a add again", "c: the system never served a add again"),
            ("the system never served an add again", "c: the system never served a add again"),
        ] {
            let violation = json!({ "summary": summary, "key": "k1", "explanation": [] });
            assert_eq!(read(&stored(violation, Value::Null)).fingerprints(), [fingerprint]);
        }
    }

    #[test]
    fn fingerprint_survives_a_new_wording_of_its_summary() {
        let old = stored(json!({ "summary": "n1 lost entry 3", "explanation": [] }), Value::Null);
        let mut report = read(&old);
        assert_eq!(json!(report), old);
        report.violations[0].summary = "entry 3 is gone from n1".into();
        assert_eq!(read(&json!(report)).fingerprints(), ["c: … lost entry …"]);
    }

    #[test]
    fn flags_are_fields_in_a_report_and_figures_in_its_json() {
        let figures = json!({
            "possible_violation": true, "slow_host_ns": 7, "affected": ["recovery"], "count": 1,
            "reports": [{ "name": "bank", "verdict": "valid", "detail": "" }],
        });
        let old = stored(json!({ "summary": "lost", "explanation": [] }), figures);
        let report = read(&old);
        assert!(report.has_possible_violation && report.is_exempt());
        assert_eq!(report.attachments.skipped[0].name, "bank");
        assert_eq!(Vec::from_iter(report.figures.keys()), ["count"]);
        assert_eq!(json!(report), old);
    }
}
