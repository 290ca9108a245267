//! Catching up by a snapshot: the settings of its scenarios, and what the report says about it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use faultline_spec::shipped::BuiltIn;
use faultline_spec::yaml::Setting;
use serde_json::Value;

use super::catalog::{explore, points};
use super::{record, subject, timing};
use crate::runner::Variant;
use crate::search::Archive;
use crate::search::Summary;
use crate::search::reporting::gaps::{gaps, skipped};
use crate::search::scenarios::catalog::scenarios;
use crate::search::scenarios::scenario::Family;
use crate::search::state::record::{Line, Played, Purpose, Record};
use crate::search::subject::Subject;

#[test]
fn storms_catch_ups_and_file_operations_have_small_limits() {
    for name in ["etcd", "consul", "nomad", "vault"] {
        let jobs = explore(&subject(name), 60, |_| false);
        let limits = |family| {
            let of_family = jobs.iter().filter(|job| job.purpose == Purpose::Explore(family));
            let limits = of_family.map(|job| &job.workload["system"]["with"]["snapshot_entries"]);
            BTreeSet::from_iter(limits.map(Value::as_u64))
        };
        for family in [Family::Storm, Family::CatchUp, Family::CrashPoint, Family::Hold] {
            assert_eq!(limits(family), [Some(20)].into(), "{name}: {family:?}");
        }
        for family in [Family::Disk, Family::Rest, Family::Crash] {
            assert_eq!(limits(family), [None].into(), "{name}: {family:?}");
        }
    }
}

#[test]
fn limit_of_etcd_has_the_key_of_every_version_and_no_pair_that_is_refused() {
    let text = BuiltIn::find("etcd").unwrap().text;
    let second = "experimental-snapshot-catch-up-entries";
    for key in ["snapshotcatchupentries", second, "snapshot-catchup-entries"] {
        assert!(
            text.to_lowercase().contains(&format!(" {key}: {{{{ with.snapshot_entries")),
            "{key}"
        );
    }
    assert!(!text.contains(second), "etcd 3.6 refuses this spelling beside its own key");
}

#[test]
fn limit_that_the_user_sets_is_not_varied() {
    let setting = Setting::parse("system.with.snapshot_entries=7").unwrap();
    let subject =
        Subject::load(Path::new("nomad"), &[setting], Variant::default(), BTreeMap::new());
    let all = scenarios(&subject.unwrap(), &timing(), Some(&points()), &Default::default());
    let mut choices = all.iter().flat_map(|scenario| scenario.setup.choices());
    assert!(!choices.any(|choice| choice.contains("snapshot_entries")));
}

#[test]
fn report_counts_the_complete_scenarios_with_a_snapshot_or_says_that_there_was_none() {
    let subject = subject("etcd");
    let place = tempfile::tempdir().unwrap();
    let mut archive = Archive::open(place.path(), false).unwrap();
    archive.append(&Line::Scenarios(vec![(Family::CatchUp, "away".into())])).unwrap();
    let mut play = |has_snapshot, missed: Option<&str>| {
        let missed = missed.map(String::from);
        let played = Played { name: "away".into(), has_snapshot, missed, ..Played::default() };
        let run = record(Purpose::Explore(Family::CatchUp), &Value::Null, &[]);
        archive.append(&Line::Run(Box::new(Record { scenarios: vec![played], ..run }))).unwrap();

        let says_none = skipped(&subject, &archive.state).iter().any(|it| it.contains("snapshot"));
        (Summary::of(&archive, &Default::default()).coverage[0].with_snapshot, says_none)
    };
    assert_eq!(play(false, None), (0, true));
    assert_eq!(play(true, Some("kill: no effect")), (0, true));
    assert_eq!(play(true, None), (1, false));
}

#[test]
fn cluster_without_snapshot_settings_is_told_about_them() {
    let has_advice = |name| gaps(&subject(name)).iter().any(|gap| gap.contains("snapshots:"));
    assert_eq!(["galera", "etcd", "postgres"].map(has_advice), [true, false, false]);
}
