//! Reads that may be old, but not too old.

use checker::Options;
use checker::analysis::{Settings, analyze};
use checker::models::Model;
use checker::report::CheckReport;
use checker::verdict::Verdict;

use super::support::read;
use super::support::{check_invalid, check_unknown, done, history, is_invalid, metric};

fn write(process: u64, value: u64) -> String {
    done(process, "write", &value.to_string(), &value.to_string(), "")
}

/// Checks with limits: so many milliseconds, which are events, and so many writes.
fn evaluate(text: &str, time: Option<u64>, versions: Option<u64>) -> CheckReport {
    let mut options = Options::default();
    options.staleness_max = time.map(|time| time * 1_000_000);
    options.versions_behind_max = versions;
    checker::check_with(&history(text), Model::BoundedStaleness, &options)
}

#[test]
fn read_may_be_as_old_as_the_limit_and_no_older() {
    // The value 1 is replaced at 3 ms, and read from 8 ms on.
    let text = write(1, 1) + &write(2, 2) + &read(3, "2") + &read(3, "2") + &read(3, "1");
    assert_eq!(evaluate(&text, Some(5), None).verdict, Verdict::Valid);
    let culprits = ["1 write 1 ok", "2 write 2 ok", "3 read -> 1 ok"];
    let words = "what was replaced 5.00 ms before; the limit is 4.00 ms";
    is_invalid(&evaluate(&text, Some(4), None), words, &culprits);
    let unbounded = evaluate(&text, None, None);
    assert_eq!(unbounded.verdict, Verdict::Unknown);
    let measured = "3 reads, 1 of them stale: at most 5.00 ms old, and 1 version behind";
    let expected = format!("{measured}; unknown: no bound was set");
    assert!(unbounded.detail.starts_with(&expected), "{}", unbounded.detail);
}

#[test]
fn read_may_miss_as_many_writes_as_the_limit_and_no_more() {
    let text = write(1, 1) + &write(1, 2) + &write(2, 3) + &read(3, "1") + &write(1, 4);
    let text = text + &read(3, "4");
    assert_eq!(evaluate(&text, None, Some(2)).verdict, Verdict::Valid);
    let culprits = ["1 write 1 ok", "1 write 2 ok", "2 write 3 ok", "3 read -> 1 ok"];
    is_invalid(&evaluate(&text, None, Some(1)), "missed 2 later writes; the limit is 1", &culprits);
    // A write that the read overlaps may come later.
    let overlap = write(1, 1) + "2 invoke write 2; 3 invoke read; 2 ok write 2; 3 ok read 1;";
    let report = evaluate(&(overlap + &read(3, "2")), None, Some(0));
    assert_eq!(report.verdict, Verdict::Valid, "{report:#?}");
}

#[test]
fn missing_key_is_as_old_as_its_first_write() {
    let text = write(1, 1) + &read(3, "1") + &read(3, "null");
    is_invalid(
        &evaluate(&text, Some(2), None),
        "was there before the first write",
        &["1 write 1 ok", "3 read -> null ok"],
    );
    let deleted = write(1, 1) + &done(1, "write", "null", "null", "") + &read(3, "null");
    assert_eq!(evaluate(&deleted, Some(1), Some(0)).verdict, Verdict::Valid);
}

#[test]
fn cas_replaces_a_value_and_writes_another() {
    let cas = write(1, 1) + &done(2, "cas", "[1,2]", "[1,2]", "");
    assert_eq!(evaluate(&(cas.clone() + &read(3, "2")), None, Some(0)).verdict, Verdict::Valid);
    let culprits = ["1 write 1 ok", "2 cas 1 -> 2 ok", "3 read -> 1 ok"];
    is_invalid(&evaluate(&(cas + &read(3, "1")), None, Some(0)), "missed 1 later write", &culprits);
}

#[test]
fn repeated_value_is_as_young_as_its_last_write() {
    let text = write(1, 1) + &write(1, 2) + &write(1, 1);
    assert_eq!(evaluate(&(text.clone() + &read(3, "1")), None, Some(0)).verdict, Verdict::Valid);
    let twice = text + "2 invoke write 1; 2 info write 1;" + &write(1, 3) + &write(1, 4);
    let report = evaluate(&(twice + &read(3, "1")), None, Some(0));
    assert_eq!(report.verdict, Verdict::Valid, "the unknown write may have come last: {report:#?}");
}

#[test]
fn unknown_write_counts_from_when_a_client_read_it() {
    let unknown = "1 invoke write 1; 1 info write 1;".to_string() + &write(2, 2);
    assert_eq!(evaluate(&(unknown.clone() + &read(3, "1")), None, Some(0)).verdict, Verdict::Valid);
    let seen = "1 invoke write 1; 1 info write 1;".to_string() + &read(4, "1") + &write(2, 2);
    let culprits = ["1 write 1 info", "4 read -> 1 ok", "2 write 2 ok", "3 read -> 1 ok"];
    let report = evaluate(&(seen + &read(3, "1")), None, Some(0));
    is_invalid(&report, "It was read by process 4 on n4 (line 3) until 0.003 s", &culprits);
}

#[test]
fn value_that_no_client_wrote_needs_no_limit() {
    let check = |text: &str, words: &str, culprits: &[&str]| {
        check_invalid(Model::BoundedStaleness, text, words, culprits);
    };
    let nobody = write(1, 1) + &read(3, "7");
    check(&nobody, "a read returned 7, which nobody had written", &["3 read -> 7 ok"]);
    let failed = write(1, 1) + "2 invoke write 7; 2 fail write 7;" + &read(3, "7");
    check(&failed, "Its write failed", &["2 write 7 fail", "3 read -> 7 ok"]);
    let future = write(1, 1) + &read(3, "7") + &write(2, 7);
    check(&future, "It was written only later", &["3 read -> 7 ok", "2 write 7 ok"]);
}

#[test]
fn without_a_chance_to_be_too_old_nothing_is_proved() {
    let check = |text: &str, words| check_unknown(Model::BoundedStaleness, text, words);
    check(&write(1, 1), "no read succeeded");
    check(&(read(1, "null") + &write(1, 1)), "before the last read began");
    let limited = |time, versions, words: &str| {
        let report = evaluate(&(write(1, 1) + &read(3, "1")), time, versions);
        assert_eq!(report.verdict, Verdict::Unknown, "{report:#?}");
        assert!(report.detail.contains(words), "{}", report.detail);
    };
    limited(Some(1), None, "no read began more than 1.00 ms after the first write");
    limited(None, Some(1), "no read began after more than 1 write to its key");
}

#[test]
fn oldest_read_is_reported() {
    let text = write(1, 1) + &write(1, 2) + &read(3, "1") + &write(1, 3) + &read(3, "1");
    let report = evaluate(&text, None, None);
    assert_eq!((metric(&report, "stale"), metric(&report, "versions_behind_max")), (2, 2));
    assert_eq!(report.figures["staleness_ns"]["max"], 5_000_000);
}

#[test]
fn one_order_of_the_writes_must_explain_all_reads() {
    let writes = "1 invoke write 1; 2 invoke write 2; 1 ok write 1; 2 ok write 2; later;";
    let text = writes.to_string() + &read(3, "1") + &read(4, "1") + &read(5, "2");
    let culprits = ["1 write 1 ok", "2 write 2 ok", "4 read -> 1 ok", "5 read -> 2 ok"];
    let words = "no order of the writes explains all responses; the limit is";
    is_invalid(&evaluate(&text, Some(100), None), &format!("{words} 100.00 ms"), &culprits);
    is_invalid(&evaluate(&text, None, Some(0)), &format!("{words} 0 versions"), &culprits);
    assert_eq!(evaluate(&text, None, Some(1)).verdict, Verdict::Valid);
}

#[test]
fn cas_replaces_only_the_latest_value() {
    let cas = |process, pair| done(process, "cas", pair, pair, "");
    let text = write(1, 1) + &cas(2, "[1,2]") + &cas(3, "[1,3]");
    let culprits = ["1 write 1 ok", "2 cas 1 -> 2 ok", "3 cas 1 -> 3 ok"];
    is_invalid(&evaluate(&text, Some(100), None), "another value than it expects", &culprits);
}

#[test]
fn register_with_an_initial_value_never_was_null() {
    let mut settings = Settings::default();
    settings.model = Some(Model::BoundedStaleness);
    settings.options = r#"{"staleness_max":1000,"initial":{"all":5}}"#.parse().unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "client,op,value,start_ms,end_ms\n0,read,,0,1\n").unwrap();
    let report = &analyze(file.path(), &settings).unwrap().judgement.checks[0];
    assert_eq!(report.violations[0].summary, "a read returned null, which nobody had written");
}

#[test]
fn keys_that_remain_at_the_time_limit_are_unknown() {
    let mut settings = Settings::default();
    settings.model = Some(Model::BoundedStaleness);
    settings.options = r#"{"staleness_max":1000}"#.parse().unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "client,op,key,value,start_ms,end_ms\n0,write,x,1,0,1\n0,read,x,1,2,3\n\
                0,write,y,1,4,5\n0,read,y,1,6,7\n";
    std::fs::write(file.path(), text).unwrap();
    let check = |it: &Settings| analyze(file.path(), it).unwrap().judgement.checks.remove(0);
    assert_eq!(check(&settings).verdict, Verdict::Valid);
    settings.limits.time = std::time::Duration::ZERO;
    let report = check(&settings);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("raise --time-limit (and 1 doubt"), "{}", report.detail);
}
