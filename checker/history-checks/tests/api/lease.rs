//! Leases: one holder at a time, and tokens that grow.

use std::time::Duration;

use checker::Options;
use checker::analysis::{Settings, analyze};
use checker::models::Model;
use checker::report::CheckReport;
use checker::verdict::Verdict;

use super::support::{check_unknown, done, history, is_invalid, metric};

/// Checks leases of so many milliseconds, which are events, with a drift of one.
fn evaluate(ttl: u64, text: &str) -> CheckReport {
    let mut options = Options::default();
    options.ttl = Some(ttl * 1_000_000);
    options.drift = Some(1_000_000);
    checker::check_with(&history(text), Model::Lease, &options)
}

fn check_valid(ttl: u64, text: &str) -> CheckReport {
    let report = evaluate(ttl, text);
    assert_eq!(report.verdict, Verdict::Valid, "{text}: {report:#?}");
    report
}

fn check_two_holders(ttl: u64, text: &str, words: &str, culprits: &[&str]) {
    let report = evaluate(ttl, text);
    assert_eq!(metric(&report, "two_holders"), 1);
    is_invalid(&report, words, culprits);
}

fn acquire(process: u64, owner: &str, token: &str) -> String {
    done(process, "acquire", &format!("\"{owner}\""), token, "")
}

fn renew(process: u64, owner: &str) -> String {
    let owner = format!("\"{owner}\"");
    done(process, "renew", &owner, &owner, "")
}

fn release(process: u64, owner: &str) -> String {
    let owner = format!("\"{owner}\"");
    done(process, "release", &owner, &owner, "")
}

/// Lets some milliseconds pass.
fn wait(milliseconds: usize) -> String {
    "nemesis tick null;".repeat(milliseconds)
}

#[test]
fn lease_is_free_when_its_time_to_live_is_over() {
    // Asked for at 0 ms, so no client may rely on it from 9 ms on.
    let text = |pause| acquire(1, "a", "1") + &wait(pause) + &acquire(2, "b", "2");
    assert_eq!(metric(&check_valid(10, &text(6)), "expired"), 2);
    let culprits = ["1 acquire -> 1 ok", "2 acquire -> 2 ok"];
    check_two_holders(10, &text(5), "two clients held the lease at 0.008 s", &culprits);
    check_two_holders(10, &text(5), "may rely on the lease until 0.009 s", &culprits);
}

#[test]
fn release_frees_a_lease_from_when_it_was_asked_for() {
    check_valid(100, &(acquire(1, "a", "1") + &release(1, "a") + &acquire(2, "b", "2")));
    for outcome in ["fail", "info"] {
        let release = format!("1 invoke release \"a\"; 1 {outcome} release \"a\";");
        check_valid(100, &(acquire(1, "a", "1") + &release + &acquire(2, "b", "2")));
    }
    let early = acquire(1, "a", "1") + "1 invoke release \"a\";" + &acquire(2, "b", "2");
    check_valid(100, &early);
}

#[test]
fn renewal_counts_from_its_request() {
    let renewed = acquire(1, "a", "1") + &wait(5) + &renew(1, "a") + &wait(4);
    let culprits = ["1 acquire -> 1 ok", "1 renew \"a\" ok", "2 acquire -> 2 ok"];
    check_two_holders(10, &(renewed.clone() + &acquire(2, "b", "2")), "two clients", &culprits);
    check_valid(10, &(renewed + &wait(2) + &acquire(2, "b", "2")));
    // Who is refused a renewal knows that the lease is lost. Any other failure says nothing.
    let after = |outcome| {
        let renewal = format!("1 invoke renew \"a\"; 1 {outcome} renew \"a\";");
        evaluate(100, &(acquire(1, "a", "1") + &renewal + &acquire(2, "b", "2"))).verdict
    };
    let unknown = [after("refused"), after("fail"), after("info")];
    assert_eq!(unknown, [Verdict::Valid, Verdict::Invalid, Verdict::Invalid]);
}

#[test]
fn late_release_may_free_any_later_lease_of_the_same_owner() {
    let late = "1 invoke release \"a\"; 1 info release \"a\";";
    let same = acquire(1, "a", "1") + late + &acquire(3, "a", "2") + &acquire(2, "b", "3");
    check_valid(100, &(same + &wait(100) + &acquire(4, "c", "4")));
    let other = acquire(1, "a", "1") + late + &acquire(3, "c", "2") + &acquire(2, "b", "3");
    let culprits = ["3 acquire -> 2 ok", "2 acquire -> 3 ok"];
    check_two_holders(100, &other, "two clients", &culprits);
}

#[test]
fn owner_may_ask_twice_and_get_the_same_lease() {
    let again = acquire(1, "a", "1") + &acquire(3, "a", "1") + &release(3, "a");
    check_valid(100, &(again + &acquire(2, "b", "2")));
    // Without an owner, each process is one. Without tokens, only the holders are checked.
    let anonymous = |process, f| done(process, f, "null", "null", "");
    let text = anonymous(1, "acquire") + &anonymous(1, "release") + &anonymous(2, "acquire");
    check_valid(100, &text);
    let culprits = ["2 acquire ok", "3 acquire ok"];
    check_two_holders(100, &(text + &anonymous(3, "acquire")), "two clients", &culprits);
}

#[test]
fn token_that_does_not_grow_is_named() {
    let text = acquire(1, "a", "7") + &release(1, "a") + &acquire(2, "b", "7");
    let culprits = ["1 acquire -> 7 ok", "2 acquire -> 7 ok"];
    is_invalid(
        &evaluate(100, &text),
        "token 7 is not greater than 7, which came before",
        &culprits,
    );
}

#[test]
fn acquisition_of_unknown_outcome_is_no_violation() {
    let lost = "1 invoke acquire \"a\"; 1 info acquire \"a\";".to_string();
    check_valid(100, &(lost + &acquire(2, "b", "2") + &release(2, "b") + &acquire(3, "c", "3")));
}

#[test]
fn without_two_holders_in_turn_nothing_is_proved() {
    let turns = acquire(1, "a", "1") + &release(1, "a") + &acquire(2, "b", "2");
    check_unknown(Model::Lease, &turns, "the time to live is unknown");
    let report = evaluate(100, &acquire(1, "a", "1"));
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("no two clients had the same lease"), "{}", report.detail);
}

#[test]
fn client_may_renew_and_release_by_its_token() {
    let acquire = |process, token| done(process, "acquire", "null", token, "");
    let by_token = |f, token| done(1, f, token, token, "");
    let text = acquire(1, "7") + &by_token("renew", "7") + &by_token("release", "7");
    check_valid(50, &(text + &acquire(2, "8")));
    let text = acquire(1, "7") + &by_token("renew", "7") + &acquire(2, "8");
    check_two_holders(
        50,
        &text,
        "two clients held the lease",
        &["1 acquire -> 7 ok", "1 renew 7 ok", "2 acquire -> 8 ok"],
    );
}

#[test]
fn random_id_of_a_lease_is_no_token() {
    let text = acquire(1, "a", "\"f3a1\"") + &release(1, "a") + &acquire(2, "b", "\"09bc\"");
    check_valid(50, &text);
}

#[test]
fn grant_is_checked_however_long_its_request_waited() {
    let renewals = (wait(3) + &renew(1, "a")).repeat(4);
    let waited = acquire(1, "a", "1") + "2 invoke acquire \"b\";" + &renewals;
    let report = evaluate(10, &(waited.clone() + "2 ok acquire 2;"));
    let culprits = ["1 acquire -> 1 ok", "2 acquire -> 2 ok", "1 renew \"a\" ok"];
    is_invalid(&report, "the lease was granted while another client held it", &culprits);
    check_valid(10, &(waited + &wait(10) + "2 ok acquire 2;"));
}

#[test]
fn renewal_cannot_revive_a_lost_lease() {
    let check = |between: &str, culprit: &str| {
        let text = acquire(1, "a", "1") + &wait(20) + between + &renew(1, "a");
        let culprits = ["1 acquire -> 1 ok", culprit, "1 renew \"a\" ok"];
        is_invalid(&evaluate(10, &text), "renewed a lease that it did not hold", &culprits);
    };
    check(&(acquire(2, "b", "2") + &wait(20)), "2 acquire -> 2 ok");
    check(&release(1, "a"), "1 release ok");
    check("1 invoke renew \"a\"; 1 refused renew \"a\";", "1 renew \"a\" fail");
    // A lease may last longer than guaranteed.
    let late = acquire(1, "a", "1") + &wait(20) + &renew(1, "a") + &release(1, "a");
    check_valid(10, &(late + &acquire(2, "b", "2")));
}

#[test]
fn tokens_grow_in_the_order_of_the_grants() {
    let slow = "2 invoke acquire \"b\";".to_string() + &acquire(1, "a", "2") + &wait(20);
    let text = slow + "2 ok acquire 1;";
    check_valid(1, &text);
    let culprits = ["2 acquire -> 1 ok", "1 acquire -> 2 ok"];
    is_invalid(&evaluate(10, &text), "tokens do not grow in the order of the grants", &culprits);
}

#[test]
fn storage_rejects_an_older_token_than_it_has_seen() {
    let write = |process, token| done(process, "write", token, token, "");
    let turns = acquire(1, "a", "41") + &wait(20) + &acquire(2, "b", "42");
    check_valid(10, &(turns.clone() + &write(1, "41") + &write(2, "42") + &write(2, "42")));
    let report = evaluate(10, &(turns.clone() + &write(2, "42") + &write(1, "41")));
    let words = "a write with token 41 succeeded after one with token 42";
    is_invalid(&report, words, &["2 write 42 ok", "1 write 41 ok"]);
    let data = evaluate(10, &(turns + &write(2, "7") + &write(2, "3")));
    assert!(data.detail.contains("line 25: this write has no fencing token"), "{data:#?}");
}

#[test]
fn number_without_a_name_in_a_response_may_be_a_token() {
    let check =
        |a, b| evaluate(100, &(acquire(1, "a", a) + &release(1, "a") + &acquire(2, "b", b)));
    assert_eq!(check(r#"{"fence":41}"#, r#"{"fence":40}"#).verdict, Verdict::Invalid);
    assert_eq!(check(r#"{"id":41}"#, r#"{"id":40}"#).verdict, Verdict::Unknown);
    assert_eq!(check("[true,41]", "[true,40]").verdict, Verdict::Unknown);
    assert_eq!(check(r#"{"status":200}"#, r#"{"status":200}"#).verdict, Verdict::Valid);
}

#[test]
fn reentrant_lock_is_neither_a_violation_nor_proved() {
    let twice = acquire(1, "a", "1").repeat(2) + &release(1, "a") + &renew(1, "a");
    let report = evaluate(100, &(twice + &release(1, "a") + &acquire(2, "b", "2")));
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("reentrant lock"), "{}", report.detail);
}

#[test]
fn process_without_an_owner_may_act_for_another_one() {
    let anonymous = |process, f| done(process, f, "null", "null", "");
    let text = |f, pause| {
        anonymous(1, "acquire") + &wait(pause) + &anonymous(2, f) + &anonymous(3, "acquire")
    };
    for report in [evaluate(100, &text("release", 0)), evaluate(10, &text("renew", 20))] {
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains("never asked for the lease"), "{}", report.detail);
    }
    check_valid(10, &text("release", 20));
}

/// Checks operations of 10 ms each, given as `second f argument response fields`.
fn check_lines(options: &str, operations: &[&str]) -> Result<Verdict, String> {
    let mut settings = Settings::default();
    settings.options = options.parse().unwrap();
    Ok(report_lines(settings, operations)?.verdict)
}

fn report_lines(mut settings: Settings, operations: &[&str]) -> Result<CheckReport, String> {
    let mut text = String::new();
    for (process, operation) in operations.iter().enumerate() {
        let words: Vec<_> = operation.split(' ').collect();
        let start = words[0].parse::<u64>().unwrap() * 1_000_000_000;
        let f = words[1];
        let fields = words.get(4).map(|fields| format!(",{fields}")).unwrap_or_default();
        for (end, kind) in [(0, "invoke"), (1, "ok")] {
            let index = 2 * process + end;
            let time = start + end as u64 * 10_000_000;
            let value = words[2 + end];
            text += &format!(r#"{{"index":{index},"time":{time},"process":{process},"#);
            text += &format!("\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}{fields}}}\n");
        }
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    settings.model = Some(Model::Lease);
    let analysis = analyze(file.path(), &settings).map_err(|error| error.to_string())?;
    Ok(analysis.judgement.checks[0].clone())
}

const TEN_SECONDS: &str = r#"{"ttl":10000000000}"#;

#[test]
fn ttl_of_a_request_counts_if_its_unit_is_certain() {
    let check = |options, first: &str, second: &str| {
        let [a, b] = [format!("0 lock 1 1 {first}"), format!("5 lock 2 2 {second}")];
        check_lines(options, &[&a, &b])
    };
    for ttl in [r#""ttl_ms":4000"#, r#""ttl":"4s""#, r#""ttl-seconds":4.5"#] {
        assert_eq!(check(TEN_SECONDS, ttl, ttl), Ok(Verdict::Valid), "{ttl}");
    }
    assert_eq!(check("{}", r#""ttlMs":6000"#, r#""ttlMs":1"#), Ok(Verdict::Invalid));
    assert_eq!(check(TEN_SECONDS, r#""ttl":4000"#, r#""ttl":10000"#), Ok(Verdict::Valid));
    assert_eq!(check(TEN_SECONDS, r#""ttl":6"#, r#""ttl":10"#), Ok(Verdict::Invalid));
    assert_eq!(check("{}", r#""ttl":6"#, r#""ttl":6"#), Ok(Verdict::Unknown));
    let error = check(TEN_SECONDS, r#""ttl":4"#, r#""ttl":4"#).unwrap_err();
    assert!(error.contains("line 1: `ttl` is 4 without a unit"), "{error}");
}

#[test]
fn renewal_for_a_shorter_time_shortens_the_lease() {
    let check = |renewal| check_lines(TEN_SECONDS, &["0 lock 1 1", renewal, "5 lock 2 2"]);
    assert_eq!(check(r#"1 keepalive 1 1 "ttl_s":2"#), Ok(Verdict::Valid));
    assert_eq!(check("1 keepalive 1 1"), Ok(Verdict::Invalid));
    assert_eq!(check(r#"1 keepalive 1 {"TTL":0}"#), Ok(Verdict::Valid));
}

#[test]
fn false_is_a_refusal() {
    for refusal in ["false", r#"{"acquired":false}"#] {
        let refused = format!("1 lock 2 {refusal}");
        let operations = ["0 lock 1 true", &refused, "2 unlock 1 true", "3 lock 2 true"];
        assert_eq!(check_lines(TEN_SECONDS, &operations), Ok(Verdict::Valid), "{refusal}");
    }
}

#[test]
fn value_names_the_lock_if_a_field_names_the_owner() {
    let check = |lock| {
        let second = format!(r#"1 lock {lock} {lock} "owner":"b""#);
        check_lines(
            TEN_SECONDS,
            &[r#"0 lock 0 0 "owner":"a""#, &second, r#"20 lock 0 0 "owner":"c""#],
        )
    };
    assert_eq!([check(0), check(1)], [Ok(Verdict::Invalid), Ok(Verdict::Valid)]);
}

#[test]
fn release_by_neither_owner_nor_token_is_not_guessed() {
    let text = acquire(1, "a", "1") + &release(1, "lock-7") + &acquire(2, "b", "2");
    let report = evaluate(100, &text);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("line 3: no `acquire` has \"lock-7\""), "{}", report.detail);
}

#[test]
fn name_in_a_map_is_the_lock_only_if_nothing_else_is() {
    let check = |map: &str, fields: &str| {
        let lock =
            |(second, name)| format!("{second} lock {} true{fields}", map.replace('N', name));
        let operations = [(0, "w1"), (1, "w2"), (20, "w1")].map(lock);
        check_lines(TEN_SECONDS, &operations.each_ref().map(String::as_str)).unwrap()
    };
    assert_eq!(check(r#"{"name":"N"}"#, r#" "key":"L""#), Verdict::Invalid);
    assert_eq!(check(r#"{"key":"N"}"#, r#" "lock":"L""#), Verdict::Invalid);
    assert_eq!(check(r#"{"key":"N","resource":"L"}"#, ""), Verdict::Invalid);
    assert_eq!(check(r#"{"key":"L","name":"N"}"#, ""), Verdict::Invalid);
    assert_eq!(check(r#"{"name":"L"}"#, r#" "key":"L""#), Verdict::Invalid);
    assert_eq!(check(r#"{"name":"L"}"#, ""), Verdict::Invalid);
    assert_eq!(check(r#"{"name":"N"}"#, ""), Verdict::Unknown);
}

#[test]
fn key_in_a_response_is_a_handle_of_its_holder() {
    for request in ["null", r#"{"name":"L"}"#] {
        let lock = |process| {
            let response = format!(r#"{{"key":"L/{process}","revision":{process}}}"#);
            done(process, "acquire", request, &response, "")
        };
        assert_eq!(evaluate(100, &(lock(1) + &lock(2))).verdict, Verdict::Invalid, "{request}");
        for handle in [r#"{"key":"L/1"}"#, r#""L/1""#] {
            check_valid(100, &(lock(1) + &done(1, "release", handle, handle, "") + &lock(2)));
        }
    }
}

#[test]
fn token_that_no_response_has_may_be_that_of_a_lost_one() {
    let check = |outcome| {
        let first = acquire(1, "a", "1") + &done(1, "release", "1", "1", "");
        let lost = format!("2 invoke acquire \"b\"; 2 {outcome} acquire \"b\";");
        let renewals = done(3, "renew", "2", "2", "").repeat(2);
        evaluate(10, &(first + &lost + &renewals + &wait(20) + &acquire(4, "c", "3")))
    };
    assert!(check("info").detail.contains("unknown: line 7: no response has this token"));
    assert_eq!(check("fail").verdict, Verdict::Invalid);
}

#[test]
fn process_without_an_owner_may_renew_for_a_lost_acquisition() {
    let anonymous = |process, f| done(process, f, "null", "null", "");
    let lost = anonymous(1, "acquire") + "2 invoke acquire null; 2 info acquire null;";
    let report = evaluate(10, &(lost + &anonymous(1, "release") + &anonymous(3, "renew")));
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("never asked for the lease"), "{}", report.detail);
}

#[test]
fn history_may_begin_while_the_lease_is_held() {
    let held = renew(1, "a").repeat(2);
    let next = acquire(2, "b", "2");
    check_valid(100, &(held.clone() + &release(1, "a") + &next));
    let anonymous = |f| done(1, f, "null", "null", "");
    check_valid(100, &(anonymous("renew").repeat(2) + &anonymous("release") + &next));
    for text in [
        held.clone() + &next,
        held.clone() + &wait(200) + &renew(3, "c"),
        release(1, "a") + &held,
        next + &wait(200) + &held,
    ] {
        assert_eq!(evaluate(100, &text).verdict, Verdict::Invalid, "{text}");
    }
}

#[test]
fn search_ends_at_the_limits_of_the_check() {
    let check = |time, memory_bytes, operations: &[&str]| {
        let mut settings = Settings::default();
        settings.options = TEN_SECONDS.parse().unwrap();
        settings.limits.time = time;
        settings.limits.memory_bytes = memory_bytes;
        report_lines(settings, operations).unwrap()
    };
    let turns: Vec<_> = (0..300).map(|turn| format!("{} lock {turn} true", 20 * turn)).collect();
    let turns: Vec<_> = turns.iter().map(String::as_str).collect();
    let hour = Duration::from_secs(3600);
    assert_eq!(check(hour, 1 << 20, &turns).verdict, Verdict::Valid);
    assert!(check(hour, 1 << 10, &turns).detail.contains("raise --memory-limit"));
    assert!(check(Duration::ZERO, 1 << 20, &turns).detail.contains("raise --time-limit"));
    let overlap = check(Duration::ZERO, 1 << 20, &["0 lock 1 1", "1 lock 2 2"]);
    assert_eq!(overlap.verdict, Verdict::Invalid);
}

#[test]
fn renewal_shows_that_a_value_which_equals_its_token_names_the_lock() {
    let operations = [
        r#"0 lock 1 1 "owner":"a","token":1"#,
        r#"1 lock 2 2 "owner":"b","token":2"#,
        r#"2 keepalive 3 3 "owner":"c","token":9"#,
    ];
    assert_eq!(check_lines(TEN_SECONDS, &operations), Ok(Verdict::Unknown));
}

#[test]
fn violation_that_depends_on_a_possible_refusal_is_unknown() {
    for [first, refusal, second] in [
        ["1", "0", "1"],
        ["0", "1", "0"],
        ["7", "0", "8"],
        ["7", "-1", "8"],
        ["7", "null", "8"],
        ["200", "409", "200"],
        [r#""OK""#, "null", r#""OK""#],
        [r#""granted""#, r#""busy""#, r#""granted""#],
        [r#""mine""#, r#""theirs""#, r#""mine""#],
        [r#"{"token":1}"#, r#"{"token":null}"#, r#"{"token":2}"#],
        [r#"{"token":1}"#, r#"{"error":"held"}"#, r#"{"token":2}"#],
        [r#"{"status":"acquired"}"#, r#"{"status":"denied"}"#, r#"{"status":"acquired"}"#],
    ] {
        let asked = acquire(1, "a", first) + &acquire(2, "b", refusal);
        let report = evaluate(100, &(asked + &release(1, "a") + &acquire(2, "b", second)));
        assert_eq!(report.verdict, Verdict::Unknown, "{refusal}: {report:#?}");
        assert!(report.detail.contains("record a refusal as `false`"), "{}", report.detail);
    }
}

#[test]
fn renewal_and_write_may_be_refused_in_other_words() {
    for (f, argument, [a, b]) in [("renew", "\"a\"", ["true"; 2]), ("write", "41", ["41", "42"])] {
        let turns = acquire(1, "a", a) + &wait(20) + &acquire(2, "b", b);
        let turns = turns + &done(2, "write", "42", "true", "");
        let check = |response| evaluate(10, &(turns.clone() + &done(1, f, argument, response, "")));
        for refusal in ["0", "null", r#""expired""#, r#""rejected""#] {
            assert_eq!(check(refusal).verdict, Verdict::Unknown, "{f} {refusal}");
        }
        assert_eq!([check("1").verdict, check("true").verdict], [Verdict::Invalid; 2]);
    }
}

#[test]
fn violation_stays_whatever_a_possible_refusal_means() {
    let text = acquire(1, "a", "1") + &acquire(2, "b", "0") + &acquire(3, "c", "1");
    for text in [text, acquire(1, "a", "0") + &acquire(2, "b", "1")] {
        assert_eq!(evaluate(100, &text).verdict, Verdict::Invalid, "{text}");
    }
}

#[test]
fn value_with_which_several_processes_acquire_may_be_the_lock() {
    let lock = |process, name| acquire(process, name, "true");
    let both = lock(1, "x") + &lock(2, "x") + &release(1, "x") + &release(2, "x") + &lock(1, "y");
    let apart = lock(1, "x") + &lock(2, "y") + &release(1, "x") + &release(2, "y") + &lock(2, "x");
    for report in [evaluate(100, &both), evaluate(100, &apart)] {
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains("a `lock` and an `owner`"), "{}", report.detail);
    }
}

#[test]
fn nested_number_may_be_a_token() {
    let header = |revision| format!(r#"{{"header":{{"id":"9","revision":"{revision}"}}}}"#);
    let check = |next| {
        let first = acquire(1, "a", &header(41)) + &release(1, "a");
        evaluate(100, &(first + &acquire(2, "b", &header(next)))).verdict
    };
    assert_eq!([check(40), check(42)], [Verdict::Unknown, Verdict::Valid]);
}

#[test]
fn number_and_its_text_are_the_same_owner() {
    let operations = [
        r#"0 lock null true "owner":1"#,
        r#"1 unlock null true "owner":"1""#,
        r#"2 lock null true "owner":2"#,
    ];
    assert_eq!(check_lines(TEN_SECONDS, &operations), Ok(Verdict::Valid));
}

#[test]
fn output_true_is_a_success_where_null_may_be_a_refusal() {
    let check = |output| {
        let line = |client, output| {
            let times = format!(r#""start_ms":{client}0,"end_ms":{client}5"#);
            format!(r#"{{"client":{client},"op":"acquire","output":{output},{times}}}"#)
        };
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), [line(1, "7"), line(2, output)].join("\n")).unwrap();
        let mut settings = Settings::default();
        settings.options = TEN_SECONDS.parse().unwrap();
        settings.model = Some(Model::Lease);
        analyze(file.path(), &settings).unwrap().judgement.checks[0].verdict
    };
    assert_eq!([check("true"), check("null")], [Verdict::Invalid, Verdict::Unknown]);
}
