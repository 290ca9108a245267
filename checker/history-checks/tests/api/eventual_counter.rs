//! Eventually consistent counters: what each node returns in the end.

use checker::Options;
use checker::models::Model;
use checker::verdict::Verdict;

use super::support::{check_invalid, check_unknown, check_valid, done, evaluate, history, read};

fn add(process: u64, amount: i64) -> String {
    done(process, "add", &amount.to_string(), &amount.to_string(), "")
}

/// An addition of unknown outcome.
fn lost(process: u64, amount: i64) -> String {
    format!("{process} invoke add {amount}; {process} info add {amount};")
}

#[test]
fn reads_may_be_old_until_the_end() {
    let text = add(1, 3) + &read(2, "0") + &add(1, -1) + &read(2, "3") + &read(1, "2");
    check_valid(Model::EventualCounter, &(text.clone() + &read(2, "2")));
    check_unknown(Model::EventualCounter, &text, "may have caught up later");
    check_invalid(
        Model::EventualCounter,
        &(text + "later;" + &read(2, "3")),
        "n2 read 3 in the end, and the sum is exactly 2",
        &["2 read -> 3 ok"],
    );
}

#[test]
fn uncertain_additions_count_everywhere_or_nowhere() {
    let text = add(1, 3) + &lost(5, 4) + &lost(6, -2) + "later;";
    for sum in ["1", "3", "5", "7"] {
        check_valid(Model::EventualCounter, &(text.clone() + &read(1, sum) + &read(2, sum)));
    }
    let uncertain = ["5 add 4 info", "6 add -2 info"];
    check_invalid(
        Model::EventualCounter,
        &(text.clone() + &read(1, "3") + &read(2, "4")),
        "n2 read 4 in the end, and the sum is 1 or 3 or 5 or 7",
        &[&uncertain[..], &["2 read -> 4 ok"]].concat(),
    );
    check_invalid(
        Model::EventualCounter,
        &(text + &read(1, "3") + &read(2, "7")),
        "nodes disagree in the end: n1 read 3, and n2 read 7",
        &[&uncertain[..], &["1 read -> 3 ok", "2 read -> 7 ok"]].concat(),
    );
}

#[test]
fn in_a_run_only_reads_after_the_heal_are_the_last() {
    let phase = |name: &str| format!("nemesis info phase {{\"phase\":\"{name}\"}};");
    let run = phase("drive") + &add(1, 3) + &read(2, "0");
    let ended = run.clone() + &phase("final-reads") + &read(1, "3");
    check_valid(Model::EventualCounter, &ended);
    let verdict = |text: &str| evaluate(Model::EventualCounter, text).verdict;
    assert_eq!(verdict(&(ended.clone() + &read(2, "0"))), Verdict::Unknown);
    assert_eq!(verdict(&(ended + "later;" + &read(2, "0"))), Verdict::Invalid);
    check_unknown(Model::EventualCounter, &run, "nothing was read after the last change");
}

#[test]
fn node_that_still_learns_proves_no_loss() {
    let text = add(1, 9) + "later;" + &read(2, "3") + "later;";
    let still_learning = text.clone() + &read(2, "6");
    check_unknown(Model::EventualCounter, &still_learning, "may have caught up later");
    let stuck = still_learning + "later;" + &read(2, "6");
    assert_eq!(evaluate(Model::EventualCounter, &stuck).verdict, Verdict::Invalid);
}

#[test]
fn slow_host_exempts_a_node_that_is_behind() {
    let verdict = |woke_late: u64| {
        let spread = format!(r#"{{"p50_ns":0,"p99_ns":0,"max_ns":{woke_late}}}"#);
        let noise = format!(
            r#"nemesis info host-noise {{"from":0,"to":8000000000,"phase":"final-reads","scheduling":{spread},"fsync":{spread}}};"#
        );
        let text = add(1, 3) + "later;" + &noise + &read(2, "0");
        let mut options = Options::default();
        options.slow_host = Some(125_000_000);
        checker::check_with(&history(&text), Model::EventualCounter, &options).verdict
    };
    assert_eq!([verdict(1), verdict(7_200_000_000)], [Verdict::Invalid, Verdict::Unknown]);
}

#[test]
fn without_a_last_read_nothing_is_proved() {
    check_unknown(Model::EventualCounter, "", "no counter was used");
    check_unknown(Model::EventualCounter, &read(1, "0"), "nothing was added");
    let early = read(1, "0") + &add(1, 3);
    check_unknown(Model::EventualCounter, &early, "nothing was read after the last change");
    let failed = add(1, 3) + &read(1, "3") + "2 invoke read; 2 info read;";
    check_unknown(Model::EventualCounter, &failed, "the last read of n2 failed");
    let odd = add(1, 3) + &done(2, "add", "\"x\"", "\"x\"", "") + &read(1, "3");
    check_unknown(Model::EventualCounter, &odd, "the value in line 3 is not an integer");
}
