//! Logs with offsets: what was sent is polled once, in order, and nothing is left out.

use std::path::Path;

use checker::Options;
use checker::analysis::{Settings, analyze};
use checker::history::{History, Tuples};
use checker::models::Model;
use checker::report::CheckReport;
use checker::verdict::Verdict;

use super::support::{
    check_invalid, check_unknown, check_valid, done, evaluate, history, is_invalid, metric,
};

fn send(process: u64, value: u64, offset: u64) -> String {
    done(process, "send", &value.to_string(), &format!("[{offset},{value}]"), "k")
}

/// A poll from an offset, or from where the consumer is (`null`).
fn poll(process: u64, from: &str, entries: &str) -> String {
    done(process, "poll", from, entries, "k")
}

fn invalid(text: &str, words: &str, culprits: &[&str]) {
    check_invalid(Model::Stream, text, words, culprits);
}

/// Three entries, whose offsets have gaps.
fn sent() -> String {
    send(1, 10, 3) + &send(1, 11, 5) + &send(2, 12, 9)
}

#[test]
fn log_that_is_read_in_order_is_valid_whatever_gaps_it_has() {
    let text = sent() + &poll(3, "0", "[[3,10],[5,11]]") + &poll(3, "6", "[[9,12]]");
    let report = check_valid(Model::Stream, &text);
    assert_eq!([metric(&report, "polled"), metric(&report, "acknowledged")], [3, 3]);
    // Without an offset a consumer goes on where it was, and several read the same.
    let text = sent() + &poll(3, "null", "[[3,10]]") + &poll(4, "null", "[[3,10],[5,11]]");
    check_valid(Model::Stream, &(text + &poll(3, "null", "[[5,11],[9,12]]")));
    let unknown = "1 invoke send 10 k; 1 info send 10 k;".to_string() + &poll(3, "0", "[[3,10]]");
    check_valid(Model::Stream, &unknown);
    let ids = r#"[["7-1",10],["7-10",11],["8-0",12]]"#;
    let text = "1 invoke send 11 k; 1 ok send [\"7-10\",11] k;".to_string()
        + "1 invoke send 12 k; 1 ok send [\"8-0\",12] k; 2 invoke send 10 k; 2 info send 10 k;";
    check_valid(Model::Stream, &(text + &poll(3, "null", ids)));
}

#[test]
fn acknowledged_entry_is_lost_if_a_consumer_got_past_it() {
    let text = send(1, 10, 3) + &send(1, 11, 5) + &poll(3, "0", "[[5,11]]");
    let culprits = ["1 send [3,10] ok", "3 poll -> [[5,11]] ok"];
    invalid(&text, "lost write: 10 at offset 3", &culprits);
    // Its offset was given to another entry.
    let text = send(1, 10, 3) + &send(1, 11, 3) + &poll(3, "0", "[[3,11]]");
    let report = evaluate(Model::Stream, &text);
    assert_eq!([metric(&report, "lost"), metric(&report, "inconsistent_offsets")], [1, 1]);
}

#[test]
fn tail_that_was_polled_before_it_vanished_counts_as_lost() {
    let tail = send(1, 10, 3) + &send(1, 11, 4) + &send(1, 12, 5) + &send(1, 13, 6);
    let read = tail + &poll(2, "0", "[[3,10],[4,11],[5,12],[6,13]]");
    let truncated = send(1, 14, 4) + &poll(3, "0", "[[3,10],[4,14]]") + &poll(3, "5", "[]");
    let report = evaluate(Model::Stream, &(read + &truncated));
    assert_eq!([metric(&report, "lost"), metric(&report, "lost_acknowledged")], [0, 3]);
    assert!(
        report.detail.contains("5 acknowledged of 5 sent, 3 of them lost"),
        "{}",
        report.detail
    );
}

#[test]
fn entry_that_no_consumer_looked_for_is_unknown() {
    let both = || send(1, 10, 3) + &send(1, 11, 5);
    let end = both() + &poll(3, "0", "[[3,10]]");
    let report = evaluate(Model::Stream, &end);
    assert_eq!((report.verdict, metric(&report, "unseen")), (Verdict::Unknown, 1));
    check_unknown(Model::Stream, &end, "1 entry acknowledged and never polled, and no consumer");
    let looked = "went to the end of the log after that";
    check_unknown(Model::Stream, &(end + &poll(3, "4", "[]")), looked);
    // A consumer that began behind it says nothing about it.
    check_unknown(Model::Stream, &(both() + &poll(3, "4", "[[5,11]]")), "no consumer");
    check_unknown(Model::Stream, &(both() + &poll(3, "null", "[[5,11]]")), "no consumer");
    check_unknown(Model::Stream, "", "no entry was polled");
    check_unknown(Model::Stream, &both(), "no entry was polled");
    let strange = both() + &poll(3, "0", "[[3,10],[5,11]]") + &poll(3, "6", "[7]");
    check_unknown(Model::Stream, &strange, "the poll in line 7 returned something other");
}

#[test]
fn offset_and_value_belong_together() {
    let text = send(1, 10, 3) + &send(2, 11, 4) + &poll(3, "0", "[[3,10],[4,11]]");
    let culprits = ["1 send [3,10] ok", "4 poll -> [[3,11]] ok"];
    let other = send(5, 11, 8) + &poll(4, "3", "[[3,11]]");
    let report = evaluate(Model::Stream, &(text + &other));
    assert_eq!(metric(&report, "inconsistent_offsets"), 1);
    let found = report.violations.iter().find(|found| found.summary.contains("inconsistent"));
    let found = CheckReport::invalid(&report.name, "", found.into_iter().cloned().collect());
    is_invalid(&found, "inconsistent offset: 10 and 11 at offset 3", &culprits);
    let text = send(1, 10, 3) + &poll(3, "0", "[[3,10],[4,10]]");
    let culprits = ["1 send [3,10] ok", "3 poll -> [[3,10],[4,10]] ok"];
    invalid(&text, "duplicate: 10 at offsets 3 and 4", &culprits);
    let twice = send(1, 10, 3) + &send(1, 10, 4) + &poll(3, "0", "[[3,10],[4,10]]");
    check_valid(Model::Stream, &twice);
}

#[test]
fn consumer_neither_goes_back_nor_skips_what_others_got() {
    let read = || sent() + &poll(4, "0", "[[3,10],[5,11],[9,12]]");
    let culprits = ["1 send [5,11] ok", "3 poll -> [[3,10]] ok", "3 poll -> [[9,12]] ok"];
    let text = read() + &poll(3, "null", "[[3,10]]") + &poll(3, "null", "[[9,12]]");
    invalid(&text, "poll skip: offset 5", &culprits);
    let culprits = ["1 send [5,11] ok", "3 poll -> [[9,12]] ok"];
    // It resumes at an offset, perhaps on another node.
    invalid(&(read() + &poll(3, "4", "[[9,12]]")), "poll skip: offset 5", &culprits);
    let culprits = ["3 poll -> [[3,10]] ok"];
    let back = "back to offset 3 process 3 on n3 (line 9) polled offset 3";
    invalid(&(read() + &poll(3, "4", "[[3,10]]")), back, &culprits);
    let text = read() + &poll(3, "null", "[[3,10]]") + &poll(3, "null", "[[3,10]]");
    invalid(&text, "It had got offset 3 before", &[culprits[0]; 2]);
    // It is unknown where a consumer is after a poll that failed.
    let failed = "3 invoke poll null k; 3 fail poll null k;";
    let text = read() + &poll(3, "null", "[[3,10]]") + failed + &poll(3, "null", "[[9,12]]");
    check_valid(Model::Stream, &text);
}

#[test]
fn entry_that_no_producer_can_have_sent_is_named() {
    let got = || poll(3, "0", "[[3,10]]");
    let failed = "1 invoke send 10 k; 1 fail send 10 k;".to_string();
    let culprits = ["1 send 10 fail", "3 poll -> [[3,10]] ok"];
    invalid(&(failed + &got()), "aborted read: 10 at offset 3", &culprits);
    let culprits = ["3 poll -> [[3,10]] ok", "1 send [3,10] ok"];
    let later = got() + &send(1, 10, 3);
    invalid(&later, "read before it was sent: 10 at offset 3", &culprits);
    let text = send(1, 11, 5) + &poll(3, "0", "[[3,10],[5,11]]");
    invalid(&text, "never sent: 10 at offset 3", &["3 poll -> [[3,10],[5,11]] ok"]);
    // Only consumers were recorded.
    check_valid(Model::Stream, &got());
}

#[test]
fn offsets_of_a_producer_grow() {
    let read = |process| poll(process, "0", "[[3,11],[5,10]]");
    let culprits = ["1 send [5,10] ok", "1 send [3,11] ok"];
    let text = send(1, 10, 5) + &send(1, 11, 3) + &read(4);
    invalid(&text, "nonmonotonic send: offset 3 after 5", &culprits);
    // Two producers need a log that respects real time.
    let text = send(1, 10, 5) + &send(2, 11, 3) + &read(4);
    check_valid(Model::Stream, &text);
    let culprits = ["1 send [5,10] ok", "2 send [3,11] ok"];
    is_invalid(&linearizable(&text), "nonmonotonic send: offset 3 after 5", &culprits);
}

fn linearizable(text: &str) -> CheckReport {
    let mut options = Options::default();
    options.linearizable = true;
    checker::check_with(&history(text), Model::Stream, &options)
}

#[test]
fn linearizable_poll_returns_what_was_acknowledged_before() {
    let text = send(1, 10, 3) + &poll(3, "0", "[]") + &poll(3, "0", "[[3,10]]");
    check_valid(Model::Stream, &text);
    let culprits = ["1 send [3,10] ok", "3 poll -> [] ok"];
    is_invalid(&linearizable(&text), "stale poll: nothing at offset 3", &culprits);
    let text = send(1, 10, 3) + &poll(3, "0", "[[3,10]]") + &poll(3, "4", "[]");
    assert_eq!(linearizable(&text).verdict, Verdict::Valid);
}

/// Checks a file as the command line does. The error says why it was rejected.
fn of_file(text: &str, options: &str) -> Result<CheckReport, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    let mut settings = Settings::default();
    settings.model = Some(Model::Stream);
    settings.options = options.parse().unwrap();
    let analysis = analyze(file.path(), &settings).map_err(|error| error.to_string())?;
    Ok(analysis.judgement.checks[0].clone())
}

/// Writes events `process type f value` in EDN. Other fields may follow the value.
fn edn(events: &[&str]) -> String {
    let event = |(index, event): (usize, &&str)| {
        let [process, kind, f, value] = event.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{event}")
        };
        format!(
            "{{:index {index}, :time {index}, :process {process}, :type :{kind}, :f :{f}, \
             :value {value}}}\n"
        )
    };
    events.iter().enumerate().map(event).collect()
}

/// Checks a history of Jepsen's workload for Kafka.
fn of_jepsen(events: &[&str]) -> CheckReport {
    let text = edn(events);
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, Path::new("it")).unwrap();
    assert_eq!(Model::guess(&history), Model::Stream);
    checker::check(&history, Model::Stream)
}

fn summaries(report: &CheckReport) -> Vec<&str> {
    report.violations.iter().map(|violation| violation.summary.as_str()).collect()
}

/// Transaction 0 sends to two logs. A consumer is assigned both and polls.
const KAFKA: [&str; 7] = [
    "0 invoke send [[:send 0 1] [:send 0 2] [:send 5 3]]",
    "0 ok send [[:send 0 [0 1]] [:send 0 [1 2]] [:send 5 [0 3]]]",
    "1 invoke assign [0 5]",
    "1 ok assign [0 5]",
    "1 invoke poll [[:poll]]",
    "1 ok poll [[:poll {0 [[0 1] [1 2]], 5 [[0 3]]}]]",
    "2 invoke txn [[:poll] [:send 0 4]]",
];

#[test]
fn histories_of_jepsen_are_read() {
    let more = [
        "2 ok txn [[:poll {}] [:send 0 [3 4]]]",
        "1 invoke debug-topic-partitions [0 5]",
        "1 ok debug-topic-partitions {0 {:leader 1}}",
        "1 invoke poll [[:poll]]",
        "1 ok poll [[:poll {0 [[3 4]]}]]",
        "1 invoke crash nil",
        "1 info crash nil",
    ];
    let report = of_jepsen(&[&KAFKA[..], &more].concat());
    assert_eq!(report.verdict, Verdict::Valid, "{report:#?}");
    assert_eq!([metric(&report, "acknowledged"), metric(&report, "polled")], [4, 4]);
}

#[test]
fn entries_of_an_aborted_transaction_may_not_be_polled() {
    let more = [
        "2 fail txn [[:poll] [:send 0 4]]",
        "1 invoke poll [[:poll]]",
        "1 ok poll [[:poll {0 [[2 4]]}]]",
    ];
    let report = of_jepsen(&[&KAFKA[..], &more].concat());
    assert_eq!(report.verdict, Verdict::Invalid);
    let [found] = &report.violations[..] else { panic!("{report:#?}") };
    assert_eq!(found.summary, "key 0: aborted read: 4 at offset 2");
    assert_eq!(found.key.as_deref(), Some("0"));
}

#[test]
fn consumer_may_jump_if_it_lost_its_assignment_and_whenever_it_is_subscribed() {
    let polls = |between: &[&str]| {
        let first = ["2 info txn [[:poll] [:send 0 4]]", "3 invoke poll [[:poll]]"];
        let got = ["3 ok poll [[:poll {0 [[0 1]]}]]"];
        let last = ["3 invoke poll [[:poll]]", "3 ok poll [[:poll {0 [[2 4]]}]]"];
        of_jepsen(&[&KAFKA[..], &first, &got, between, &last].concat())
    };
    assert_eq!(metric(&polls(&[]), "skipped"), 1);
    assert_eq!(metric(&polls(&["3 invoke assign [0 5]", "3 ok assign [0 5]"]), "skipped"), 1);
    for call in ["assign [5]", "crash nil", "subscribe [0]"] {
        let [begin, end] = ["invoke", "ok"].map(|kind| format!("3 {kind} {call}"));
        assert_eq!(polls(&[&begin, &end]).verdict, Verdict::Valid);
    }
    let subscribed = ["3 invoke subscribe [0]", "3 ok subscribe [0]"];
    let again = ["3 invoke poll [[:poll]]", "3 ok poll [[:poll {0 [[0 1]]}]]"];
    assert_eq!(polls(&[subscribed, again].concat()).verdict, Verdict::Valid);
    // Within one response nothing is tolerated.
    let within = ["3 invoke poll [[:poll]]", "3 ok poll [[:poll {0 [[0 1] [2 4]]}]]"];
    assert_eq!(metric(&polls(&[subscribed, within].concat()), "skipped"), 1);
}

#[test]
fn change_feed_has_null_for_what_was_deleted() {
    let text = send(1, 10, 3) + &poll(3, "0", "[[3,10],[4,null],[5,null]]");
    check_valid(Model::Stream, &text);
}

#[test]
fn committed_offset_skips_no_entry_that_was_not_committed() {
    let commit = |offset: &str| done(3, "commit", offset, offset, "k");
    let committed = |response: &str| done(4, "committed", "null", response, "k");
    let text = sent() + &poll(3, "0", "[[3,10],[5,11],[9,12]]") + &committed("null") + &commit("5");
    // A lower offset only lets consumers get entries again.
    check_valid(Model::Stream, &(text.clone() + &committed("5") + &commit("9") + &committed("5")));
    let open = text.clone() + "5 invoke commit 9 k;" + &committed("9");
    check_valid(Model::Stream, &open);
    // Programs say 0 if nothing was committed, and consumers begin at the beginning.
    check_valid(Model::Stream, &(committed("0") + &text));
    // Or they name the next entry, as Kafka does.
    check_valid(Model::Stream, &(committed("3") + &text + &committed("6") + &committed("9")));
    let culprits = ["2 send [9,12] ok", "3 commit 5 ok", "4 committed -> 10 ok"];
    invalid(&(text.clone() + &committed("10")), "and nobody had committed 9", &culprits);
    let culprits = ["4 committed -> 10 ok", "1 send [3,10] ok"];
    invalid(&(committed("10") + &text), "and nobody had committed 3", &culprits);
}

/// Consumer 9 reads logs 1 and 2 from their beginning, and gets these entries.
fn then_polled(events: &[&str], entries: &str) -> CheckReport {
    let seek =
        ["invoke", "ok"].map(|kind| format!("9 {kind} assign [1 2] :seek-to-beginning? true"));
    let poll = format!("9 ok poll [[:poll {entries}]]");
    of_jepsen(&[events, &[&seek[0], &seek[1], "9 invoke poll [[:poll]]", &poll]].concat())
}

#[test]
fn consumer_that_sought_to_the_beginning_gets_the_first_entry() {
    let sent =
        ["0 invoke send [[:send 1 1] [:send 1 2]]", "0 ok send [[:send 1 [0 1]] [:send 1 [1 2]]]"];
    let report = then_polled(&sent, "{1 [[1 2]]}");
    assert_eq!(summaries(&report), ["key 1: lost write: 1 at offset 0"]);
    // With keys, each log has a seek of its own.
    let seek = |key| {
        ["invoke", "ok"].map(|it| format!("1 {it} assign nil :key {key} :seek-to-beginning? true"))
    };
    let [a, b] = seek(1);
    let [c, d] = seek(2);
    let polled = [&a, &b, &c, &d, "1 invoke poll nil :key 1", "1 ok poll [[1 2]] :key 1"];
    assert_eq!(of_file(&edn(&[&sent[..], &polled].concat()), "{}").unwrap().violations.len(), 1);
}

#[test]
fn transaction_of_unknown_outcome_has_all_of_its_entries_or_none() {
    let events = [
        "0 invoke txn [[:send 1 10] [:send 2 20]]",
        "0 info txn [[:send 1 [0 10]] [:send 2 [0 20]]]",
        "1 invoke send [[:send 2 21]]",
        "1 ok send [[:send 2 [1 21]]]",
    ];
    assert_eq!(then_polled(&events, "{2 [[1 21]]}").verdict, Verdict::Valid);
    let torn = then_polled(&events, "{1 [[0 10]], 2 [[1 21]]}");
    assert_eq!(summaries(&torn), ["key 2: lost write: 20 at offset 0"]);
    assert!(torn.violations[0].explanation[1].contains("(key 1: 10 at offset 0)"), "{torn:#?}");
    // Without offsets, the other entry may be behind all that was polled.
    let events = [events[0], "0 info txn [[:send 1 10] [:send 2 20]]"];
    assert_eq!(then_polled(&events, "{1 [[0 10]]}").verdict, Verdict::Unknown);
}

#[test]
fn sends_of_a_transaction_keep_their_order_and_may_interleave_with_others() {
    let sends = "txn [[:send 1 10] [:send 1 11]]";
    let [begin, end] = ["invoke", "info"].map(|kind| format!("0 {kind} {sends}"));
    let events = [&begin, &end, "1 invoke send [[:send 1 12]]", "1 ok send [[:send 1 [1 12]]]"];
    assert_eq!(then_polled(&events, "{1 [[0 10] [1 12] [2 11]]}").verdict, Verdict::Valid);
    let swapped = then_polled(&events, "{1 [[0 11] [1 12] [2 10]]}");
    assert_eq!(summaries(&swapped), ["key 1: nonmonotonic send: offset 0 after 2"]);
    let holed = then_polled(&events, "{1 [[1 12] [2 11]]}");
    assert_eq!(summaries(&holed), ["key 1: lost write: 10 at an unknown offset"]);
}

#[test]
fn transaction_commits_after_all_that_it_polled() {
    let begin = ["0 invoke txn [[:send 1 10] [:poll]]", "1 invoke txn [[:send 2 20] [:poll]]"];
    let own = of_jepsen(&[begin[0], "0 ok txn [[:send 1 [0 10]] [:poll {1 [[0 10]]}]]"]);
    assert_eq!(summaries(&own), ["key 1: precommitted read: 10 at offset 0"]);
    let first = "0 ok txn [[:send 1 [0 10]] [:poll {2 [[0 20]]}]]";
    let second = "1 ok txn [[:send 2 [0 20]] [:poll {1 [[0 10]]}]]";
    let labels = |report: CheckReport| {
        let [cycle] = &report.violations[..] else { panic!("{report:#?}") };
        cycle.cycle.iter().map(|edge| edge.label.clone()).collect::<Vec<_>>()
    };
    assert_eq!(labels(of_jepsen(&[begin[0], begin[1], first, second])), ["wr 1", "wr 2"]);
    // The first was polled before the one that it depends on began.
    let polled = ["2 invoke poll [[:poll]]", "2 ok poll [[:poll {1 [[0 10]]}]]"];
    let sent = ["1 invoke send [[:send 2 20]]", "1 ok send [[:send 2 [0 20]]]"];
    let report = of_jepsen(&[&begin[..1], &polled, &sent, &[first]].concat());
    assert_eq!(labels(report), ["wr 2", "wr 1", "rt"]);
}

#[test]
fn polls_of_one_transaction_continue_unless_its_log_was_rebalanced() {
    let skipped = |fields: &str| {
        let polls = format!("3 ok txn [[:poll {{0 [[0 1]]}}] [:poll {{0 [[2 4]]}}]] {fields}");
        let subscribe = ["3 invoke subscribe [0]", "3 ok subscribe [0]"];
        let more = ["3 invoke txn [[:poll] [:poll]]", &polls];
        metric(&of_jepsen(&[&KAFKA[..], &subscribe, &more].concat()), "skipped")
    };
    assert_eq!(skipped(""), 1);
    assert_eq!(skipped(":rebalance-log [{:type :revoked, :keys [5]}]"), 1);
    assert_eq!(skipped(":rebalance-log [{:type :revoked, :keys (5 0)}]"), 0);
}

#[test]
fn watch_gets_all_events_of_a_revision_and_only_overlapping_writes_share_one() {
    let check = |writes: &[&str], f: &str, events: &str| {
        let watch = [format!("2 invoke {f} 5"), format!("2 ok {f} {events}")];
        of_file(&edn(&[writes, &[&watch[0], &watch[1]]].concat()), "{}").unwrap()
    };
    let writes = ["0 invoke put 1", "1 invoke delete nil", "0 ok put [5 1]", "1 ok delete [5 nil]"];
    assert_eq!(check(&writes, "watch", "[[5 1] [5 nil]]").verdict, Verdict::Valid);
    assert_eq!(metric(&check(&writes, "watch", "[[5 1]]"), "lost"), 1);
    assert_eq!(metric(&check(&writes, "watch", "[[5 1] [5 1] [5 nil]]"), "nonmonotonic_polls"), 1);
    assert_eq!(metric(&check(&writes, "poll", "[[5 1] [5 nil]]"), "inconsistent_offsets"), 1);
    let one_by_one = [writes[0], writes[2], writes[1], writes[3]];
    assert_eq!(metric(&check(&one_by_one, "watch", "[[5 1] [5 nil]]"), "inconsistent_offsets"), 1);
}

#[test]
fn entry_that_was_polled_long_ago_and_never_again_is_unknown() {
    let read = send(1, 10, 3) + &poll(3, "0", "[[3,10]]");
    check_valid(Model::Stream, &(read.clone() + &poll(4, "0", "[]")));
    let gone = read + "later;" + &poll(4, "0", "[]");
    check_unknown(Model::Stream, &gone, "the log has lost it, or a replica lags");
    check_valid(Model::Stream, &(gone + &poll(4, "0", "[[3,10]]")));
    let events =
        ["3 invoke poll 0", "3 ok poll [[3 10]]", "4 invoke poll 0", "4 ok poll [] :final? true"];
    assert_eq!(of_file(&edn(&events), "{}").unwrap().verdict, Verdict::Unknown);
}

#[test]
fn options_permit_duplicates_and_gaps() {
    let verdict = |entries: &str, options: &str| {
        let sent = ["0 invoke send 7", "0 ok send [1 7]", "0 invoke send 8", "0 ok send [2 8]"];
        let polled = ["1 invoke poll 0", &format!("1 ok poll {entries}")];
        of_file(&edn(&[&sent[..], &polled].concat()), options).unwrap().verdict
    };
    let retries = r#"{"delivery":"at-least-once"}"#;
    let compacted = r#"{"compacted":true}"#;
    for (entries, permitted, other) in
        [("[[0 7] [1 7] [2 8]]", retries, compacted), ("[[2 8]]", compacted, retries)]
    {
        let verdicts = [permitted, other, "{}"].map(|options| verdict(entries, options));
        assert_eq!(verdicts, [Verdict::Valid, Verdict::Invalid, Verdict::Invalid], "{entries}");
    }
    assert_eq!(verdict("[[1 7]]", compacted), Verdict::Unknown);
}

#[test]
fn offset_that_cannot_be_read_is_an_error() {
    for (events, words) in [
        (["0 invoke send 7", "0 ok send [1.5 7]"], "line 1: this send got the offset 1.5"),
        (["0 invoke poll {:offset 3}", "0 ok poll []"], "line 1: this poll begins at"),
        (["0 invoke txn [[:w 1 2]]", "0 ok txn [[:w 1 2]]"], "is not a transaction on a stream"),
    ] {
        let error = of_file(&edn(&events), "{}").unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn output_of_a_send_on_one_line_may_have_its_offset() {
    let verdict = |output: &str| {
        let send = format!(
            r#"{{"client":0,"op":"send","input":"x","output":{output},"start":0,"end":1}}"#
        );
        let poll = r#"{"client":1,"op":"poll","input":0,"output":[[3,"x"]],"start":2,"end":3}"#;
        of_file(&format!("{send}\n{poll}\n"), "{}").unwrap().verdict
    };
    for output in ["#", r##""#""##, r#"[#,"x"]"#, r#"{"Offset":#}"#, r#"{"header":{"revision":#}}"#]
    {
        let verdicts = ["3", "4"].map(|offset| verdict(&output.replace('#', offset)));
        assert_eq!(verdicts, [Verdict::Valid, Verdict::Invalid], "{output}");
    }
    for output in ["true", "null", r#""x""#, r#"{"partition":4}"#] {
        assert_eq!(verdict(output), Verdict::Valid, "{output}");
    }
}

/// Checks operations on one line each, `process f input output [field=value]`, one after another.
/// Returns `valid`, the first violation, the doubt or the error.
fn of_rows(text: &str, options: &str) -> String {
    let row = |(start, row): (usize, &str)| {
        let words: Vec<_> = row.split_whitespace().collect();
        let [client, op, input, output] = words[..4] else { panic!("{row}") };
        let field = words.get(4).and_then(|field| field.split_once('='));
        let field = field.map_or(String::new(), |(name, value)| format!(r#","{name}":{value}"#));
        let times = format!(r#""start_ms":{start}1,"end_ms":{start}5"#).replace(":0", ":");
        format!(
            r#"{{"client":{client},"op":"{op}","input":{input},"output":{output},{times}{field}}}"#
        )
    };
    let rows: Vec<_> = text.split(';').enumerate().map(row).collect();
    match of_file(&rows.join("\n"), options) {
        Ok(report) if report.verdict == Verdict::Valid => "valid".into(),
        Ok(report) => report.violations.first().map_or(report.detail, |it| it.summary.clone()),
        Err(error) => error,
    }
}

#[track_caller]
fn expect(text: &str, words: &str) {
    let found = of_rows(text, r#"{"linearizable":true}"#);
    assert!(found.contains(words), "{text}: {found}");
}

#[test]
fn poll_that_returns_null_is_empty() {
    for from in ["null", "0"] {
        expect(&format!("0 send 7 0; 1 poll {from} null; 1 poll {from} [[0,7]]"), "stale poll");
        expect(&format!("1 poll {from} null; 0 send 7 0; 1 poll {from} [[0,7]]"), "valid");
    }
    expect("0 send 7 0; 1 poll 0 null", "no entry was polled");
}

#[test]
fn offsets_may_be_ids_or_fields() {
    expect(r#"0 send 7 {"id":"1-0"}; 1 poll null [["1-0",7]]"#, "valid");
    expect(r#"0 send 7 {"id":"1-0"}; 1 poll null [["2-0",7]]"#, "duplicate");
    expect(r#"0 send 7 {"id":1}; 1 poll null [[1,7]]"#, "valid");
    expect(r#"0 send 7 {"id":1}; 1 poll null [[2,7]]"#, "line 1: the ID that this send returned");
    expect("0 send 7 null offset=1; 1 poll null [[1,7]]", "valid");
    expect("0 send 7 null offset=1; 1 poll null [[2,7]]", "duplicate");
    let once = "0 send 7 0; 1 poll null [[0,7]] offset=0";
    expect(once, "valid");
    expect(&format!("{once}; 1 poll null [[0,7]] offset=0"), "line 2: a field of this poll");
    expect(r#"0 send {"seq":5} {"seq":5}; 1 poll 0 [[0,{"seq":5}]]"#, "valid");
    expect("0 send 7 -1; 0 send 8 -1; 1 poll 0 [[0,7],[1,8]]", "valid");
}

#[test]
fn duplicate_adds_no_entry_and_acknowledges_an_earlier_one() {
    let again = r#"0 send 8 2; 0 send 7 {"seq":1,"duplicate":true}"#;
    for first in ["1", "false"] {
        let sent = format!("0 send 7 {first}; {again}");
        expect(&format!("{sent}; 1 poll 0 [[1,7],[2,8]]"), "valid");
        expect(&format!("{sent}; 1 poll 0 [[2,8]]"), "lost write: 7");
        expect(&format!("{sent}; 1 poll 0 [[1,7],[2,8],[3,7]]"), "duplicate");
    }
    expect(r#"0 send 7 {"seq":1,"duplicate":true}; 1 poll 0 [[1,7]]"#, "valid");
    expect(r#"0 send 7 1; 0 send 8 {"seq":1,"duplicate":true}; 1 poll 0 [[1,7]]"#, "valid");
}

#[test]
fn delete_that_found_nothing_adds_no_entry() {
    let text = r#"0 put 7 5; 0 delete null {"deleted":#,"revision":5}; 1 watch 5 [[5,7]]"#;
    expect(&text.replace('#', "0"), "valid");
    expect(&text.replace('#', r#""0""#), "valid");
    expect(&text.replace('#', "2"), "line 2: this operation deleted 2 keys");
}

#[test]
fn partitions_batches_and_envelopes_are_rejected() {
    let returned = r#"0 send 7 {"partition":0,"offset":0}; 0 send 8 {"partition":#,"offset":1}"#;
    let fields = "0 send 7 0 partition=0; 0 send 8 1 partition=#";
    for sent in [returned, fields] {
        let text = format!("{sent}; 1 poll 0 [[0,7],[1,8]]");
        expect(&text.replace('#', "0"), "valid");
        expect(&text.replace('#', "1"), "line 2: this operation has the partition 1");
    }
    expect("0 send [7,8,9] 0; 1 poll 0 [[0,7],[1,8],[2,9]]", "line 1: no poll returned [7,8,9]");
    expect(r#"0 send 7 0; 1 poll 0 [[0,{"value":7}]]"#, "line 2: no send has");
    expect("0 send [7,8] 0; 0 send 7 1; 1 poll 0 [[1,7]]", "lost write");
}

#[test]
fn exactly_once_forbids_two_commits_of_one_entry_in_a_group() {
    let verdict = |join: &str, group: &str, outcome: &str, options: &str| {
        let events = [
            "0 invoke send [[:send 1 7]]",
            "0 ok send [[:send 1 [0 7]]]",
            "1 invoke txn [[:poll]]",
            "1 ok txn [[:poll {1 [[0 7]]}]]",
            &format!("2 invoke {join} {group}"),
            &format!("2 ok {join} {group}"),
            "2 invoke txn [[:poll]]",
            &format!("2 {outcome} txn [[:poll {{1 [[0 7]]}}]]"),
        ];
        of_file(&edn(&events), options).unwrap().verdict
    };
    let once = r#"{"delivery":"exactly-once"}"#;
    assert_eq!(verdict("subscribe [1]", "", "ok", once), Verdict::Invalid);
    assert_eq!(verdict("subscribe [1]", "", "ok", "{}"), Verdict::Valid);
    assert_eq!(verdict("subscribe [1]", "", "fail", once), Verdict::Valid);
    assert_eq!(verdict("subscribe [1]", "", "info", once), Verdict::Valid);
    assert_eq!(verdict("subscribe [1]", ":group 2", "ok", once), Verdict::Valid);
    assert_eq!(verdict("crash nil", "", "ok", once), Verdict::Invalid);
    assert_eq!(verdict("debug-topic-partitions [1]", "", "ok", once), Verdict::Invalid);
    assert_eq!(verdict("assign [1]", "", "ok", once), Verdict::Valid);
}

#[test]
fn exactly_once_forbids_a_group_to_skip_an_entry() {
    let verdict = |between: [&str; 2], options: &str| {
        let events = [
            "0 invoke send [[:send 1 7] [:send 1 8] [:send 1 9]]",
            "0 ok send [[:send 1 [0 7]] [:send 1 [1 8]] [:send 1 [2 9]]]",
            "1 invoke subscribe [1]",
            "1 ok subscribe [1]",
            "2 invoke subscribe [1]",
            "2 ok subscribe [1]",
            "1 invoke txn [[:poll]]",
            "1 ok txn [[:poll {1 [[0 7]]}]]",
            between[0],
            between[1],
            "1 invoke txn [[:poll]]",
            "1 ok txn [[:poll {1 [[2 9]]}]]",
            "3 invoke assign [1]",
            "3 ok assign [1]",
            "3 invoke poll [[:poll]]",
            "3 ok poll [[:poll {1 [[0 7] [1 8] [2 9]]}]]",
        ];
        of_file(&edn(&events), options).unwrap().verdict
    };
    let once = r#"{"delivery":"exactly-once"}"#;
    let txn = "2 invoke txn [[:poll]]";
    for (between, expected) in [
        ([txn, "2 ok txn [[:poll {}]]"], Verdict::Invalid),
        ([txn, "2 fail txn [[:poll {1 [[1 8]]}]]"], Verdict::Invalid),
        ([txn, "2 ok txn [[:poll {1 [[1 8]]}]]"], Verdict::Valid),
        (["4 invoke poll [[:poll]]", "4 ok poll [[:poll {1 [[1 8]]}]]"], Verdict::Valid),
        ([txn, "2 info txn [[:poll]]"], Verdict::Valid),
        (["4 invoke poll 0, :key 1", "4 info poll 0, :key 1"], Verdict::Invalid),
        (["2 invoke poll [[:poll]]", "2 ok poll [[:poll {1 [[1 8]]}]]"], Verdict::Valid),
    ] {
        assert_eq!(verdict(between, once), expected, "{between:?}");
        assert_eq!(verdict(between, "{}"), Verdict::Valid, "{between:?}");
    }
}

#[test]
fn reader_that_chooses_its_start_does_not_hide_what_a_group_skipped() {
    for start in ["0", r#""earliest""#] {
        let events = [
            "0 invoke send [[:send 1 7] [:send 1 8] [:send 1 9]]",
            "0 ok send [[:send 1 [0 7]] [:send 1 [1 8]] [:send 1 [2 9]]]",
            "1 invoke subscribe [1]",
            "1 ok subscribe [1]",
            "1 invoke txn [[:poll]]",
            "1 ok txn [[:poll {1 [[0 7]]}]]",
            "1 invoke txn [[:poll]]",
            "1 ok txn [[:poll {1 [[2 9]]}]]",
            &format!("2 invoke poll {start}, :key 1"),
            "2 ok poll [[0 7]], :key 1",
            "2 invoke poll nil, :key 1",
            "2 ok poll [[1 8] [2 9]], :key 1",
        ];
        let check = |events| of_file(&edn(events), r#"{"delivery":"exactly-once"}"#).unwrap();
        let report = check(&events[..]);
        assert!(report.detail.contains("never consumed"), "{start}: {}", report.detail);
        let commit = ["2 invoke txn [[:poll]]", "2 ok txn [[:poll {1 [[1 8]]}]]"];
        let with_commit = [&events[..10], &commit].concat();
        assert_eq!(check(&with_commit).verdict, Verdict::Valid, "{start}");
    }
}

#[test]
fn subscriber_may_be_rebalanced_after_a_debug_operation() {
    let subscribe = ["1 invoke subscribe [0 5]", "1 ok subscribe [0 5]"];
    let debug = ["1 invoke debug-topic-partitions [0]", "1 ok debug-topic-partitions [0]"];
    let events = [&KAFKA[..2], &subscribe, &debug, &KAFKA[4..6], &KAFKA[4..6]].concat();
    assert_eq!(of_jepsen(&events).verdict, Verdict::Valid);
}
