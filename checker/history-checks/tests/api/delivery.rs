//! A message broker: what was published comes, and comes again until a consumer acknowledges it.

use checker::Options;
use checker::analysis::{Settings, analyze};
use checker::history_checks::delivery::Guarantee;
use checker::models::Model;
use checker::report::CheckReport;
use checker::verdict::Verdict;
use serde_json::{Value, json};

use super::support::{
    check_invalid, check_unknown, check_valid, done, history, is_invalid, metric,
};

const MS: u64 = 1_000_000;

fn publish(process: u64, message: &str) -> String {
    done(process, "publish", message, message, "")
}

/// `receive(2, "[1,7]")` gets message 7 as delivery 1.
fn receive(process: u64, delivery: &str) -> String {
    done(process, "receive", "null", delivery, "")
}

fn ack(process: u64, delivery: &str) -> String {
    done(process, "ack", delivery, delivery, "")
}

/// Checks a broker that delivers again within 5 ms, which is five events.
fn evaluate(guarantee: Guarantee, text: &str) -> CheckReport {
    let mut options = Options::default();
    options.delivery = Some(guarantee);
    options.redelivers_within = Some(5 * MS);
    checker::check_with(&history(text), Model::Delivery, &options)
}

#[test]
fn messages_that_come_and_are_acknowledged_are_valid() {
    let text = publish(1, "7") + &publish(1, "8") + &receive(2, "[1,7]") + &ack(2, "1");
    let all = text.clone() + &receive(2, "[2,8]") + &ack(2, "2");
    assert_eq!(metric(&check_valid(Model::Delivery, &all), "acknowledged"), 2);
    // An ack of unknown outcome may have arrived, and a publish of unknown outcome may have not.
    let unknown = text.clone() + &receive(2, "[2,8]") + "2 invoke ack 2; 2 info ack 2;";
    check_valid(Model::Delivery, &unknown);
    let unknown = "3 invoke publish 9; 3 info publish 9;".to_string() + &all + &receive(1, "null");
    check_valid(Model::Delivery, &unknown);
    // Consumers that show no delivery acknowledge the message itself.
    check_valid(Model::Delivery, &(publish(1, "7") + &receive(2, "7") + &ack(2, "7")));
}

#[test]
fn message_that_never_comes_is_lost() {
    let text = publish(1, "7") + &publish(1, "8") + &receive(2, "[1,7]") + &ack(2, "1");
    let lost = text.clone() + &receive(3, "null");
    let culprits = ["1 publish 8 ok", "3 receive -> empty ok"];
    check_invalid(Model::Delivery, &lost, "message 8 is lost", &culprits);
    // A consumer that died may hold it, but not for ever.
    let held = text + "4 invoke receive; 4 info receive;" + &receive(3, "null");
    check_unknown(Model::Delivery, &held, "set `redelivers_within`");
    let early = evaluate(Guarantee::AtLeastOnce, &(held.clone() + &receive(3, "null")));
    assert_eq!(early.verdict, Verdict::Unknown);
    assert!(early.detail.contains("was watched for 0.001 s"), "{}", early.detail);
    let late = held + &receive(3, "null").repeat(3);
    is_invalid(&evaluate(Guarantee::AtLeastOnce, &late), "message 8 is lost", &culprits);
    // At most once is never, too.
    let allowed = evaluate(Guarantee::AtMostOnce, &lost);
    assert_eq!(allowed.verdict, Verdict::Valid, "{allowed:#?}");
    assert!(allowed.detail.contains("1 message never delivered"), "{}", allowed.detail);
}

#[test]
fn message_that_no_consumer_acknowledged_must_come_again() {
    let text = publish(1, "7") + &receive(2, "[1,7]");
    let gone = text.clone() + &receive(3, "null").repeat(4);
    let culprits = ["1 publish 7 ok", "2 receive -> [1,7] ok", "3 receive -> empty ok"];
    let words = "No consumer acknowledged it, and it was not delivered again.";
    is_invalid(&evaluate(Guarantee::AtLeastOnce, &gone), words, &culprits);
    is_invalid(&evaluate(Guarantee::ExactlyOnce, &gone), words, &culprits);
    assert_eq!(evaluate(Guarantee::AtMostOnce, &gone).verdict, Verdict::Valid);
    let refused = text.clone() + "2 invoke ack 1; 2 fail ack 1;" + &receive(3, "null").repeat(4);
    is_invalid(&evaluate(Guarantee::AtLeastOnce, &refused), words, &culprits);
    let back = text + &receive(3, "null").repeat(4) + &receive(3, "[2,7]") + &ack(3, "2");
    let report = evaluate(Guarantee::ExactlyOnce, &back);
    assert_eq!((report.verdict, metric(&report, "redelivered")), (Verdict::Valid, 1));
}

#[test]
fn waiting_begins_when_the_last_fault_has_ended() {
    let text = publish(1, "7") + &receive(2, "[1,7]") + &receive(3, "null").repeat(4);
    let fault = text.clone() + "nemesis f1/end stop-partition {};";
    let report = evaluate(Guarantee::AtLeastOnce, &fault);
    assert!(report.detail.contains("the queue was not found empty after that"), "{report:#?}");
    let watched = evaluate(Guarantee::AtLeastOnce, &(fault + &receive(3, "null").repeat(4)));
    assert_eq!(watched.verdict, Verdict::Invalid, "{watched:#?}");
}

#[test]
fn message_after_its_ack_violates_only_guarantees_stronger_than_at_least_once() {
    let text = publish(1, "7") + &receive(2, "[1,7]") + &ack(2, "1") + &receive(3, "[2,7]");
    let allowed = evaluate(Guarantee::AtLeastOnce, &text);
    assert_eq!(allowed.verdict, Verdict::Valid);
    assert!(allowed.detail.contains("1 message redelivered after the ack"), "{}", allowed.detail);
    let culprits = ["1 publish 7 ok", "2 ack 1 ok", "3 receive -> [2,7] ok"];
    let again = evaluate(Guarantee::ExactlyOnce, &text);
    is_invalid(&again, "message 7 was delivered again after its ack", &culprits);
    let culprits = ["1 publish 7 ok", "2 receive -> [1,7] ok", "3 receive -> [2,7] ok"];
    is_invalid(&evaluate(Guarantee::AtMostOnce, &text), "delivered 2 times", &culprits);
    // The consumer asked before the ack was confirmed.
    let meanwhile = publish(1, "7")
        + &receive(2, "[1,7]")
        + "3 invoke receive;"
        + &ack(2, "1")
        + "3 ok receive [2,7];";
    assert_eq!(evaluate(Guarantee::ExactlyOnce, &meanwhile).verdict, Verdict::Valid);
}

#[test]
fn message_that_was_not_published_is_unexpected() {
    let text = publish(1, "7") + &receive(2, "[1,7]") + &ack(2, "1") + &receive(2, "[2,8]");
    let culprits = ["2 receive -> [2,8] ok"];
    check_invalid(Model::Delivery, &text, "8 was never published", &culprits);
    let failed = "1 invoke publish 7; 1 fail publish 7;".to_string() + &receive(2, "[1,7]");
    let culprits = ["1 publish 7 fail", "2 receive -> [1,7] ok"];
    check_invalid(Model::Delivery, &failed, "failed and had no effect", &culprits);
    let future = receive(2, "[1,7]") + &publish(1, "7") + &ack(2, "1");
    let culprits = ["2 receive -> [1,7] ok", "1 publish 7 ok"];
    check_invalid(Model::Delivery, &future, "published only later", &culprits);
}

#[test]
fn ids_that_each_connection_counts_belong_to_their_process() {
    let text = publish(1, "7") + &publish(1, "8") + &receive(2, "[1,7]") + &receive(3, "[1,8]");
    let one = text + &ack(3, "1") + &receive(4, "null").repeat(4);
    let culprits = ["1 publish 7 ok", "2 receive -> [1,7] ok", "4 receive -> empty ok"];
    let words = "message 7 was not delivered again";
    is_invalid(&evaluate(Guarantee::AtLeastOnce, &one), words, &culprits);
    // A process that only acknowledges may mean either, and not both.
    let either = one.replace("3 invoke ack", "5 invoke ack").replace("3 ok ack", "5 ok ack");
    assert_eq!(evaluate(Guarantee::AtLeastOnce, &either).verdict, Verdict::Invalid);
    assert_eq!(evaluate(Guarantee::AtLeastOnce, &(either + &ack(5, "1"))).verdict, Verdict::Valid);
}

#[test]
fn message_that_may_still_come_is_unknown() {
    check_unknown(Model::Delivery, "", "no message was delivered");
    check_unknown(Model::Delivery, &receive(2, "null"), "no message was delivered");
    let text = publish(1, "7") + &publish(1, "8") + &receive(2, "[1,7]") + &ack(2, "1");
    check_unknown(Model::Delivery, &text, "the queue was not found empty after that");
    let open = text + &receive(3, "null") + "4 invoke receive;" + &receive(3, "null");
    check_unknown(Model::Delivery, &open, "the queue was not found empty after that");
}

#[test]
fn queue_that_was_empty_before_a_delivery_was_not_drained() {
    let text = publish(1, "7") + &publish(1, "8") + &receive(2, "null") + &receive(2, "[1,7]");
    check_unknown(Model::Delivery, &(text + &ack(2, "1")), "not found empty after that");
}

#[test]
fn consumers_may_name_a_delivery_in_other_ways() {
    let got = publish(1, "7") + &receive(2, "[1,7]");
    for named in ["7", "[1,7]"] {
        let report = evaluate(Guarantee::AtLeastOnce, &(got.clone() + &ack(2, named)));
        assert_eq!(report.verdict, Verdict::Valid, "{named}: {report:#?}");
    }
    // Some histories have one value for an operation.
    check_valid(
        Model::Delivery,
        &(publish(1, "7") + &done(2, "receive", "7", "null", "") + &ack(2, "7")),
    );
    // A message may look like a delivery, and a request may say how long to wait.
    let pair = publish(1, "[1,2]") + &receive(2, "[1,2]") + &ack(2, "[1,2]");
    check_valid(Model::Delivery, &(pair + &done(2, "receive", "1000", "null", "")));
}

#[test]
fn broker_that_confirmed_nothing_is_not_checked() {
    let text = "1 invoke publish 7; 1 info publish 7;".to_string() + &receive(2, "[1,7]");
    check_unknown(Model::Delivery, &text, "no message was definitely published");
    let nameless = publish(1, "null") + &receive(2, "[1,7]") + &receive(2, "null");
    check_unknown(Model::Delivery, &nameless, "no message was delivered");
}

/// Checks operations that follow one another, and then a queue that stays empty. Each is
/// `process f value [key]`, and a `+` after `f` adds fields: `ack+multiple`, `nack+requeue=false`.
fn drained(guarantee: &str, text: &str) -> Result<CheckReport, String> {
    let ended = ["", " x", " y"].map(|key| format!(";9 receive null{key}")).concat();
    let mut lines = String::new();
    for (number, operation) in (text.to_string() + &ended).split(';').enumerate() {
        let words: Vec<_> = operation.split_whitespace().collect();
        let mut names = words[1].split('+');
        let value = words[2].parse::<Value>().unwrap();
        let time = number as u64 * MS + if words[0] == "9" { 1000 * MS } else { 0 };
        let process: u64 = words[0].parse().unwrap();
        let mut line = json!({"process": process, "f": names.next(), "key": words.get(3)});
        for field in names {
            let (name, value) = field.split_once('=').unwrap_or((field, "true"));
            line[name] = value.parse().unwrap();
        }
        let argument = if line["f"] == "receive" { Value::Null } else { value.clone() };
        for (step, (event, value)) in (0..).zip([("invoke", argument), ("ok", value)]) {
            (line["type"], line["value"], line["time"]) =
                (event.into(), value, (time + step).into());
            lines += &format!("{line}\n");
        }
    }
    of_lines(guarantee, &lines)
}

fn of_lines(guarantee: &str, lines: &str) -> Result<CheckReport, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), lines).unwrap();
    let mut settings = Settings::default();
    settings.model = Some(Model::Delivery);
    let options = json!({"delivery": guarantee, "redelivers_within": 100 * MS});
    settings.options = options.to_string().parse().unwrap();
    let analysis = analyze(file.path(), &settings).map_err(|error| error.to_string())?;
    Ok(analysis.judgement.checks[0].clone())
}

/// Expects `valid`, or these words in the first violation, in the doubt or in the error.
#[track_caller]
fn expect(guarantee: &str, text: &str, words: &str) {
    let found = match drained(guarantee, text) {
        Ok(report) if report.verdict == Verdict::Valid => "valid".into(),
        Ok(report) => report.violations.first().map_or(report.detail, |it| it.summary.clone()),
        Err(error) => error,
    };
    assert!(found.contains(words), "{text}: {found}");
}

#[test]
fn lists_mean_what_the_rest_of_the_history_shows() {
    let check = |text: &str, words| expect("at-least-once", text, words);
    check("1 publish 1; 1 publish 2; 2 receive [1,2]; 2 ack 1; 2 ack 2", "valid");
    check("1 publish [7,8]; 2 receive [[1,7],[2,8]]; 2 ack [1,2]; 2 receive []", "valid");
    check("1 publish [7,8,9]; 2 receive [7,8,9]; 2 ack 7; 2 ack 9", "8 was not delivered again");
    check("1 publish [7,8]; 2 receive [1,[7,8]]; 2 ack 1", "valid");
    check("1 publish 7; 1 publish 8; 2 receive [1,[7,8]]; 2 ack 1", "valid");
    let open = "1 publish 1; 1 publish 2; 2 receive [1,2]; 2 ack [1,2]";
    check(open, "line 5: the value [1,2] of this receive may be a batch or [tag, message]");
    check(&open.replace("receive", "receive+batch").replace("ack", "ack+batch"), "valid");
    check(&open.replace("receive", "receive+batch=false"), "message 1 is lost");
    check(r#"1 publish 7; 2 receive {"body":7}"#, "line 3: this receive returned a map");
}

#[test]
fn cumulative_reply_covers_what_its_consumer_holds() {
    let check = |text: &str, words| {
        let got = "1 publish 7; 1 publish 8; 1 publish 9; 2 receive [1,7]; 2 receive [2,8];";
        expect("exactly-once", &(got.to_string() + text), words);
    };
    for last in ["3", "0", "null"] {
        check(&format!("2 receive [3,9]; 2 ack+multiple {last}"), "valid");
    }
    check("2 receive [3,9]; 2 ack+multiple 2", "9 was not delivered again");
    check("3 receive [3,9]; 3 ack+multiple 3", "7 was not delivered again");
    check("2 receive [3,9]; 2 nack 2; 2 ack+multiple 3", "8 was not delivered again");
    check("2 nack+multiple 2; 2 receive [3,9]; 2 ack+multiple 3", "7 was not delivered again");
    check("2 receive [3,9]; 2 nack+multiple+requeue=false 3", "valid");
    check("2 ack+multiple 2; 3 receive [1,7]", "7 was delivered again after its ack");
    check("2 receive [3,9]; 4 ack+multiple 3", "acks do not say which deliveries they cover");
    check("2 ack+multiple=2 2", "`multiple` is 2; write true or false");
    let queues = "1 publish 7 x; 1 publish 8 y; 2 receive [1,7] x; 2 receive [2,8] y;";
    expect("exactly-once", &(queues.to_string() + "2 ack+multiple 2 y"), "valid");
}

#[test]
fn each_of_equal_messages_must_come() {
    let first = "1 publish 7; 2 receive [1,7]; 2 ack 1;";
    let again = "2 receive [2,7]; 2 ack 2";
    expect("exactly-once", &format!("{first} 1 publish 7; {again}"), "valid");
    expect("at-least-once", &format!("{first} 1 publish 7"), "message 7 is lost");
    // It came twice before it was published again.
    let early = format!("{first} {again}; 1 publish 7");
    expect("at-least-once", &early, "message 7 is lost");
    expect("at-most-once", &early, "delivered 2 times");
    expect("exactly-once", &early, "delivered again after its ack");
}

#[test]
fn ack_that_fits_no_delivery_settles_at_most_one() {
    let check = |text: &str, words| {
        let got = "1 publish 7; 1 publish 8; 2 receive [1,7]; 3 receive [2,8];";
        expect("at-least-once", &(got.to_string() + text), words);
    };
    check("2 ack null; 3 ack null", "valid");
    check("3 ack null", "7 was not delivered again");
    check("4 ack null", "was not delivered again");
    check("3 ack 2; 2 ack 5", "7 was not delivered again");
    check("3 ack 2; 4 ack null", "the ack in line 11 fits no delivery");
    expect("at-least-once", r#"1 publish 7; 2 receive 7; 2 ack "receipt""#, "valid");
}

#[test]
fn forgotten_deliveries_are_found_among_many_acks_without_tags() {
    for (message, name) in [("N", "null"), ("7", "7")] {
        let mut text = String::new();
        for (step, number) in (0..2).flat_map(|step| (0..2000).map(move |number| (step, number))) {
            let message = message.replace('N', &number.to_string());
            text += &match step {
                0 => publish(1, &message),
                _ if number % 50 == 5 => receive(2, &message),
                _ => receive(2, &message) + &ack(2, name),
            };
        }
        let report = evaluate(Guarantee::AtLeastOnce, &(text + "later;" + &receive(3, "null")));
        assert_eq!(report.verdict, Verdict::Invalid, "{}", report.detail);
    }
}

#[test]
fn reply_may_have_its_flags_in_a_map() {
    let check = |text: &str, words| {
        let got = "1 publish 7; 1 publish 8; 2 receive [1,7]; 2 receive [2,8];";
        expect("exactly-once", &(got.to_string() + text), words);
    };
    check(r#"2 ack {"tag":2,"multiple":true}"#, "valid");
    check(r#"2 ack {"deliveryTag":2,"multiple":false}"#, "7 was not delivered again");
    check(r#"2 nack {"tag":2,"multiple":true,"requeue":false}"#, "valid");
    check(r#"2 ack {"tag":2,"multiple":true}; 3 receive [3,7]"#, "again after its ack");
    for reply in ["ack [2,true]", "nack [2,false]", r#"ack {"n":2,"multiple":true}"#] {
        check(&format!("2 {reply}"), "has flags that cannot be read");
    }
}

#[test]
fn blank_response_is_an_empty_queue_unless_it_was_published() {
    for blank in ["[null,null,null]", "[null,null]", "false", r#""""#, "{}", r#""empty""#] {
        let verdict = |message: &str| {
            let operations = [("publish", message), ("receive", message), ("receive", blank)];
            let lines = operations.map(|(f, value)| {
                let argument = if f == "publish" { value } else { "null" };
                [("invoke", argument), ("ok", value)].map(|(kind, value)| {
                    format!(
                        r#"{{"process":1,"type":"{kind}","f":"{f}","value":{value},"batch":false}}"#
                    )
                })
            });
            of_lines("at-most-once", &lines.concat().join("\n")).unwrap().verdict
        };
        assert_eq!([verdict("7"), verdict(blank)], [Verdict::Valid, Verdict::Invalid], "{blank}");
    }
    // This client returns null from an empty queue.
    expect("at-most-once", "1 publish 7; 2 receive 7; 2 receive false", "unexpected message");
}

#[test]
fn delivery_in_another_form_than_tag_and_message_is_rejected() {
    let check = |got: &str, words| {
        expect("at-least-once", &format!(r#"1 publish "a"; 2 receive {got}; 2 ack 1"#), words);
    };
    for got in [r#"[1,"a",false]"#, r#"["a",1]"#, r#"[[1,"a",false]]"#, r#"[["a",1]]"#] {
        check(got, "which has a message beside other values");
    }
    check(r#"[1,"b"]"#, "unexpected message");
    expect("at-least-once", "1 publish 1; 2 receive [1,9]; 2 ack 1", "unexpected message 9");
}

#[test]
fn ack_that_counts_no_message_has_no_effect() {
    let check = |[first, second]: [u8; 2]| {
        let operations = [
            json!(["publish", "a", true]),
            json!(["receive", null, [1, "a"]]),
            json!(["ack", 1, first]),
            json!(["receive", null, [1, "a"]]),
            json!(["ack", 1, second]),
        ];
        let row = |(time, it): (usize, &Value)| {
            let start = 2 * time;
            let end = 2 * time + 1;
            let row = json!({"client": 1, "op": it[0], "input": it[1], "output": it[2],
                "start_ms": start, "end_ms": end});
            format!("{row}\n")
        };
        of_lines("exactly-once", &operations.iter().enumerate().map(row).collect::<String>())
    };
    assert_eq!(check([0, 1]).unwrap().verdict, Verdict::Valid);
    assert_eq!(check([1, 0]).unwrap().verdict, Verdict::Invalid);
    assert!(check([0, 0]).unwrap_err().contains("every ack returned 0"));
}

#[test]
fn message_that_comes_only_after_the_old_consumers_were_closed_is_stuck() {
    // The old consumers get message 7, and a new one gets message 8.
    let verdict = |[first, second]: [&str; 2], old_consumers: &str| {
        let text = format!(
            r#"nemesis info phase {{"phase":"drive"}}; 5 invoke receive; 5 info receive; {}{}
               nemesis info phase {{"phase":"final-reads"}}; {old_consumers}
               nemesis info consumers-replaced; {}"#,
            publish(1, first) + &publish(1, second),
            receive(2, "[1,7]") + &ack(2, "1"),
            receive(3, "[2,8]") + &ack(3, "2"),
        );
        let report = evaluate(Guarantee::AtLeastOnce, &text);
        let summaries = report.violations.iter().map(|it| it.summary.clone());
        (report.verdict, Vec::from_iter(summaries))
    };
    let empty = receive(2, "null");
    let stuck = vec!["message 8 was stuck with a live consumer".to_string()];
    let long = format!("{empty} later; {empty}");
    assert_eq!(verdict(["8", "7"], &long), (Verdict::Invalid, stuck));
    // One consumer asks first, and is slow to respond.
    let slow = format!("6 invoke receive; {empty} later; 6 ok receive null; {empty}");
    assert_eq!(verdict(["8", "7"], &slow).0, Verdict::Invalid);
    // The last message can be stuck, too.
    assert_eq!(verdict(["7", "8"], &long).0, Verdict::Invalid);

    // The queue was empty for less than the limit, at all or since a receive of unknown outcome.
    assert_eq!(verdict(["8", "7"], &empty.repeat(2)).0, Verdict::Valid);
    let unknown = "4 invoke receive; 4 info receive;";
    assert_eq!(verdict(["8", "7"], &format!("{empty} later; {unknown} {empty}")).0, Verdict::Valid);
}

#[test]
fn message_behind_one_that_the_old_consumers_held_is_not_stuck() {
    // The old consumers get 9, and 7 without an ack. A new one gets 8.
    let verdict = |published: [&str; 3], old_consumers: &str, new_consumers: &str| {
        let text = format!(
            r#"nemesis info phase {{"phase":"drive"}}; {}{}
               nemesis info phase {{"phase":"final-reads"}}; {old_consumers}
               nemesis info consumers-replaced; {new_consumers}{}"#,
            published.map(|message| publish(1, message)).concat(),
            receive(4, "[1,7]") + &receive(2, "[2,9]") + &ack(2, "2"),
            receive(3, "[4,8]") + &ack(3, "4"),
        );
        evaluate(Guarantee::AtLeastOnce, &text).verdict
    };
    let empty = receive(2, "null");
    let long = format!("{empty} later; {empty}");
    let again = receive(3, "[3,7]") + &ack(3, "3");
    // One ordered queue, and one partition of several.
    assert_eq!(verdict(["9", "7", "8"], &long, &again), Verdict::Valid);
    assert_eq!(verdict(["7", "8", "9"], &long, &again), Verdict::Valid);
    // A later message is no reason to wait.
    assert_eq!(verdict(["8", "7", "9"], &long, &again), Verdict::Invalid);

    // After a late ack, the broker has its whole limit again. It may also lose that ack.
    let settled = long.clone() + &ack(4, "1");
    assert_eq!(verdict(["7", "8", "9"], &(settled.clone() + &empty), ""), Verdict::Valid);
    assert_eq!(verdict(["7", "8", "9"], &(settled.clone() + &long), ""), Verdict::Invalid);
    assert_eq!(verdict(["7", "8", "9"], &(settled + &long), &again), Verdict::Valid);
}
