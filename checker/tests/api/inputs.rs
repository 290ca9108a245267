//! Nothing in the input is dropped or guessed silently.

use checker::analysis::{Analysis, Settings, analyze};
use checker::history::{Format, History, Tuples};
use checker::specification::Call;
use checker::verdict::Verdict::{self, Invalid, Unknown, Valid};
use checker::{Model, Specification, check_object};

/// Checks a text. An argument is `MEANING=NAME`, options as JSON, or a model.
fn analysis(text: &str, arguments: &[&str]) -> Result<Analysis, String> {
    let mut settings = Settings::default();
    for argument in arguments {
        match argument {
            _ if argument.starts_with('{') => settings.options = argument.parse()?,
            _ if argument.contains('=') => settings.fields.add(argument)?,
            _ => settings.model = Some(argument.parse()?),
        }
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    analyze(file.path(), &settings).map_err(|error| error.to_string())
}

#[track_caller]
pub(crate) fn check(text: &str, arguments: &[&str], expected: Verdict) -> Analysis {
    let analysis = analysis(text, arguments).unwrap_or_else(|error| panic!("{error}\n{text}"));
    let result = &analysis.judgement;
    assert_eq!(result.verdict, expected, "{text}\n{:#?}", result.checks);
    analysis
}

#[track_caller]
pub(crate) fn check_rejected(text: &str, arguments: &[&str], expected: &str) {
    let error = analysis(text, arguments).map(|analysis| analysis.judgement).unwrap_err();
    assert!(error.contains(expected), "{error}\nlacks {expected}");
}

/// Writes a table of operations that follow one another, each of its own client.
pub(crate) fn table(head: &str, rows: &[&str]) -> String {
    let row = |(row, number): (&&str, u64)| format!("{},{},{row}\n", 10 * number, 10 * number + 5);
    format!("start_ms,end_ms,{head}\n{}", rows.iter().zip(0..).map(row).collect::<String>())
}

/// Writes operations that follow one another as EDN, from `second process f argument type value`
/// and other fields.
pub(crate) fn edn(operations: &[&str]) -> String {
    let lines = |(operation, number): (&&str, u64)| {
        let words: Vec<_> = operation.splitn(7, ' ').collect();
        let [second, process, f, argument, outcome, value] = words[..6] else { unreachable!() };
        let time = second.parse::<u64>().unwrap() * 1_000_000_000 + 10 * number;
        let common = format!(":process {process} :f :{f} {}", words.get(6).unwrap_or(&""));
        format!(
            "{{:time {time} :type :invoke :value {argument} {common}}}\n\
             {{:time {} :type :{outcome} :value {value} {common}}}\n",
            time + 5
        )
    };
    operations.iter().zip(0..).map(lines).collect()
}

#[test]
fn model_decides_what_an_output_means() {
    let head = "op,input,output";
    check(&table(head, &["add,5,true", "read,,5"]), &[], Valid);
    check(&table(head, &["add,5,true", "add,2,false", "read,,5"]), &["counter"], Valid);
    check(&table(head, &["Insert,5,true", "Insert,5,true", "read,,[5]"]), &[], Invalid);
    check(&table(head, &["insert,5,true", "delete,5,false", "read,,[]"]), &[], Invalid);
    check(&table(head, &["incr,,1", "incr,,2", "get,,2"]), &[], Valid);
    check(&table(head, &["echo,5,5"]), &[], Valid);
    check(&table(head, &["echo,5,7"]), &[], Invalid);
}

#[test]
fn map_is_a_value_if_such_maps_are_written() {
    let line =
        |time: u64, rest: &str| format!("{{\"start\":{time},\"end\":{},{rest}}}\n", time + 1);
    let history = |version: u64| {
        line(1, r#""op":"write","input":{"value":1,"type":"a","version":2}"#)
            + &line(
                3,
                &format!(r#""op":"read","output":{{"value":1,"type":"a","version":{version}}}"#),
            )
    };
    assert_eq!(check(&history(2), &[], Valid).model, Model::Register);
    check(&history(1), &[], Invalid);
    let wrapped = line(1, r#""op":"write","input":1"#)
        + &line(3, r#""op":"read","output":{"value":1,"revision":7}"#);
    assert!(check(&wrapped, &[], Valid).warnings[0].contains("`output`"));
    let refused = line(5, r#""op":"write","input":2,"output":{"value":"","ok":false}"#)
        + &line(7, r#""op":"read","output":1"#);
    check(&(wrapped + &refused), &[], Valid);
}

#[test]
fn wrapper_is_distinguished_from_a_value_and_an_error_from_none() {
    let history = |written: &str, read: &str| {
        format!(
            "{{\"start\":1,\"end\":2,\"op\":\"write\",\"input\":{written}}}\n\
             {{\"start\":3,\"end\":4,\"op\":\"read\",\"output\":{read}}}\n"
        )
    };
    for value in [r#"{"status":"done"}"#, r#"{"ok":true}"#, "{}"] {
        check(&history(value, value), &[], Valid);
    }
    check(&history(r#"{"error":"a"}"#, r#"{"error":"b"}"#), &[], Invalid);
    check(&history("1", r#"{"Value":2,"Err":"OK"}"#), &[], Invalid);
    check(&history("1", r#"{"Value":null,"Err":"ErrNoKey"}"#), &[], Invalid);
    let refused = history("1", r#"{"Value":0,"Err":"connection refused"}"#);
    check(&(refused + "{\"start\":5,\"end\":6,\"op\":\"read\",\"output\":1}\n"), &[], Valid);
    let head = "op,input,output";
    check(
        &table(head, &["write,1,", r#"cas,"[2,3]",mismatch"#, r#"cas,"[2,3]",0"#, "read,,1"]),
        &[],
        Valid,
    );
    check(&table(head, &[r#"dequeue,,"{""value"":0,""ok"":false}""#, "enqueue,1,"]), &[], Valid);
}

#[test]
fn column_holds_results_or_outcomes_or_is_rejected() {
    let head = "op,value,result";
    check(&table(head, &["read,,true", "write,1,true", "read,1,true", "read,,false"]), &[], Valid);
    check(&table(head, &["write,1,true", "write,2,true", "read,1,true"]), &[], Invalid);
    check(&table(head, &["write,true,true", "read,,true"]), &[], Valid);
    check(&table(head, &["write,done,ok", "read,,done"]), &[], Valid);
    check(&table(head, &["write,1,ok", "read,,1", "read,,timeout"]), &[], Valid);
    let numbers = table(head, &["write,1,1", "write,2,1", "read,2,1"]);
    check_rejected(&numbers, &[], "`--field output=result` or `--field outcome=result`");
    check(&numbers, &["outcome=result"], Valid);
    check(&numbers, &["output=result"], Invalid);
}

#[test]
fn read_that_begins_with_a_placeholder_may_find_nothing() {
    check(&table("op,input,output", &["read,0,", "write,1,", "read,0,1"]), &[], Valid);
    check(&edn(&["0 0 read 0 ok nil", "0 0 write 1 ok 1", "0 0 read 0 ok 1"]), &[], Valid);
    check(&edn(&["0 0 write 1 ok 1", "0 0 read 0 ok 1", "0 0 read 1 ok nil"]), &[], Invalid);
}

#[test]
fn calls_and_returns_are_joined_by_their_ids() {
    let porcupine = |read: u64| {
        format!(
            r#"[{{"ClientId":0,"Kind":false,"Id":0,"Value":{{"op":"put","key":"a","value":1}}}},
            {{"ClientId":0,"Kind":false,"Id":1,"Value":{{"op":"put","key":"a","value":2}}}},
            {{"ClientId":0,"Kind":true,"Id":0,"Value":{{}}}},
            {{"ClientId":1,"Kind":false,"Id":2,"Value":{{"op":"get","key":"a"}}}},
            {{"ClientId":1,"Kind":true,"Id":2,"Value":{{"value":{read}}}}}]"#
        )
    };
    check(&porcupine(2), &[], Valid);
    check(&porcupine(3), &[], Invalid);
    check_rejected(&porcupine(2).replacen("\"Id\":2", "\"Id\":3", 1), &[], "return 2 has no call");
    check_rejected(&porcupine(2).replace("\"Id\":1", "\"Id\":0"), &[], "call 0 has not returned");
    let rows = "op_id,event,op,value,time_ms\n1,call,write,1,0\n1,return,,,1\n2,call,write,2,2\n2,return,,,3\n3,call,read,,4\n3,return,,1,5\n";
    check(rows, &[], Invalid);
    let overlapping = r#"{"id":1,"kind":"call","op":"write","value":1,"start_ms":1}
        {"id":1,"kind":"return","end_ms":100}
        {"id":2,"kind":"call","op":"read","start_ms":20}
        {"id":2,"kind":"return","end_ms":30}
        {"id":3,"kind":"call","op":"read","start_ms":200}
        {"id":3,"kind":"return","ret":1,"end_ms":300}"#;
    check(overlapping, &[], Valid);
    check(rows, &[r#"{"staleness_max":2000000}"#], Valid);
}

#[test]
fn cas_may_carry_its_key() {
    let history = |last: &str| {
        edn(&[
            "0 0 write [1,5] ok [1,5]",
            "0 0 write [2,6] ok nil",
            "0 0 cas [1,5,7] ok [1,5,7]",
            last,
        ])
    };
    check(&history("0 1 read [1,nil] ok [1,7]"), &[], Valid);
    check(&history("0 1 read [2,nil] ok [2,7]"), &[], Invalid);
    check(&history("0 1 read [2,nil] ok [2,nil]"), &[], Invalid);
    check(&table("op,key,value", &["write,a,1", r#"cas,a,"[""a"",1,2]""#, "read,a,2"]), &[], Valid);
}

#[test]
fn whole_numbers_may_be_floats() {
    let line = |index: u64, kind: &str, f: &str, value: &str| {
        format!(
            r#"{{"index":{index},"time":{index},"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#
        ) + "\n"
    };
    let counter = line(0, "invoke", "add", "2.0")
        + &line(1, "ok", "add", "2.0")
        + &line(2, "invoke", "read", "null")
        + &line(3, "ok", "read", "2.0");
    check(&counter, &[], Valid);
    check(&counter.replace("\"process\":0", "\"process\":0.0"), &[], Valid);
    check(&table("op,value", &["write,1.0", "cas,\"[1,2]\"", "read,2.0"]), &[], Valid);
}

#[test]
fn completion_may_name_the_value_of_a_write() {
    let swapped = edn(&["0 0 write 5 ok 5", "0 0 read nil ok 5", "0 0 write nil ok 5"]);
    check_rejected(&swapped, &[], "began with null");
    check(&edn(&["0 0 write nil ok 5", "0 0 read nil ok 5"]), &[], Valid);
    check(&edn(&["0 0 write nil ok 5", "0 0 write nil ok 6", "0 0 read nil ok 5"]), &[], Invalid);
    check_rejected(
        &edn(&["0 0 write 5 ok 5", "0 0 write nil ok 1", "0 0 read nil ok nil"]),
        &[],
        "began with null",
    );
    check_rejected(
        &edn(&["0 0 write nil ok 5", "0 0 write nil info nil", "0 1 read nil ok 6"]),
        &[],
        "with which value",
    );
}

#[test]
fn locks_read_refusals_and_tokens() {
    check(&edn(&["0 0 acquire nil ok true", "0 1 acquire nil ok false"]), &[], Valid);
    let tokens =
        |second: &str| edn(&["0 0 acquire nil ok nil :token 7", "0 0 release nil ok nil", second]);
    check(&tokens("0 1 acquire nil ok nil :token 8"), &[], Valid);
    check(&tokens("0 1 acquire nil ok {:token,6}"), &["lock"], Invalid);
    check_rejected(
        &tokens("0 1 acquire nil ok nil :token 6"),
        &[],
        "--model lock or --model mutex",
    );
    check(&tokens("0 1 acquire nil ok 6 :token 8"), &["lock"], Invalid);
    check(&edn(&["0 0 acquire nil ok nil :ttl 30", "0 0 release nil ok nil"]), &[], Valid);
}

#[test]
fn fields_may_have_any_names() {
    let events = "{:pid 0 :kind :invoke :verb :write :v 1 :value 9}\n{:pid 0 :kind :ok :verb :write :v 1}\n\
                  {:pid 1 :kind :invoke :verb :read}\n{:pid 1 :kind :ok :verb :read :v 2}\n";
    let analysis = check(events, &["client=pid", "type=kind", "op=verb", "value=v"], Invalid);
    assert!(analysis.warnings[0].contains("value (replaced)"), "{:?}", analysis.warnings);
    let nested = "{\"req\":{\"verb\":\"write\",\"data\":1},\"t0\":1,\"t1\":2}\n{\"req\":{\"verb\":\"read\"},\"got\":1,\"t0\":3,\"t1\":4}\n";
    let analysis = check(nested, &["op=req.verb", "input=req.data", "start=t0", "end=t1"], Valid);
    assert_eq!(analysis.warnings, [""; 0]);
}

#[test]
fn guess_uses_final_reads_and_options() {
    let counter = |last: &str| edn(&["0 0 add 1 ok 1", "0 1 read nil ok 0", last]);
    let analysis = check(&counter("9 1 read nil ok 1 :final? true"), &[], Valid);
    assert!(analysis.warnings[0].contains("--model counter"), "{:?}", analysis.warnings);
    check(&counter("9 1 read nil ok 0 :final? true"), &[], Invalid);
    check(&counter("9 1 read nil ok 1 :final? true"), &[r#"{"linearizable":true}"#], Invalid);
    check(&counter("9 1 read nil ok 1"), &[], Invalid);
    check(&counter("9 1 read nil ok 1"), &[r#"{"eventual":true}"#], Valid);
    let lock = edn(&["0 0 acquire :a ok :a", "5 1 acquire :b ok :b"]);
    let stale = edn(&["0 0 write 1 ok 1", "0 0 write 2 ok 2", "0 0 read nil ok 1"]);
    check(&stale, &[r#"{"staleness_max":null}"#], Invalid);
    // No read comes late enough to be too old.
    let bound = [r#"{"staleness_max":1000000000}"#];
    check_rejected(&stale, &bound, "--model register or --model bounded-staleness");
    check(&edn(&["0 0 write 1 ok 1", "0 0 read nil ok 1"]), &bound, Valid);
    check(&lock, &[r#"{"ttl":2000000000}"#], Valid);
    check(&lock, &[r#"{"ttl":9000000000}"#], Invalid);
}

#[test]
fn verdict_that_depends_on_the_guess_is_not_given() {
    let set =
        |last: &str| edn(&["0 0 add 1 ok 1", "0 1 read nil ok []", "10 0 read nil ok [1]", last]);
    check_rejected(&set("10 1 read nil ok [1]"), &[], "--model set or --model set-full");
    check(&set("10 1 read nil ok []"), &[], Invalid);
    let lock = |rest: &[&str]| edn(&[&["0 0 acquire :a ok :a"], rest].concat());
    check_rejected(&lock(&["5 1 acquire :b ok :b"]), &[], "--model mutex or --model lease");
    check(&lock(&["0 1 acquire :b ok :b"]), &[], Invalid);
    check(&lock(&["5 1 acquire :b ok :b", "6 0 release :a ok :a"]), &[], Invalid);
    let owners = edn(&["0 0 acquire 2 ok 2", "0 0 release 2 ok 2", "0 1 acquire 1 ok 1"]);
    check_rejected(&owners, &[], "--model lock or --model mutex");
}

#[test]
fn history_without_a_successful_write_proves_nothing() {
    for (write, read, seen) in [
        ("write 0", "read nil ok nil", "read nil ok 0"),
        ("add 2", "read nil ok 0", "read nil ok 2"),
        ("add 2", "read nil ok []", "read nil ok [2]"),
        ("enqueue 2", "dequeue nil ok nil", "dequeue nil ok 2"),
        ("txn [[:w,1,2]]", "txn [[:r,1,nil]] ok [[:r,1,nil]]", "txn [[:r,1,nil]] ok [[:r,1,2]]"),
    ] {
        let history =
            |outcome, read| edn(&[&format!("0 0 {write} {outcome} nil"), &format!("0 1 {read}")]);
        check(&history("fail", read), &[], Unknown);
        check(&history("info", read), &[], Unknown);
        check(&history("info", seen), &[], Valid);
        check(&history("fail", seen), &[], Invalid);
    }
    check(&edn(&["0 0 read nil ok nil"]), &[], Valid);
}

/// A sum that may not fall below zero. `Add` returns the new one.
struct Account;

impl Specification for Account {
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, sum: &i64, call: &Call<'_>) -> Vec<i64> {
        let amount = call.argument.as_i64().unwrap_or_default();
        match call.f {
            "Add" if call.may_return(sum + amount) => vec![sum + amount],
            "Take" if amount <= *sum => vec![sum - amount],
            "Sum" if call.may_return(*sum) => vec![*sum],
            _ => vec![],
        }
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "Sum"
    }
}

#[test]
fn specification_gets_normalized_names_and_results() {
    let verdict = |head, rows: &[&str]| {
        let history =
            History::from_bytes(table(head, rows).as_bytes(), Tuples::Detect, "h".as_ref());
        check_object(&history.unwrap(), &Account).verdict
    };
    let head = "op,input,output";
    assert_eq!(
        verdict(head, &["Add,5,5", "Add,2,7", "Take,9,false", "Take,1,ok", "Sum,,6"]),
        Valid
    );
    assert_eq!(verdict(head, &["Add,5,5", "Add,2,8", "Sum,,7"]), Invalid);
    assert_eq!(verdict(head, &["Add,5,5", "Add,2,timeout", "Sum,,7"]), Valid);
    assert_eq!(verdict(head, &["Add,5,5", r#"Sum,,"{""value"":5}""#]), Valid);
    assert_eq!(verdict(head, &["Add,5,5", r#"Sum,,"{""value"":4}""#]), Invalid);
    assert_eq!(verdict(head, &["Add,5,5", "Add,2,failed", "Sum,,5"]), Valid);
    assert_eq!(verdict(head, &["Add,5,5", "Sum,,open"]), Unknown);
    assert_eq!(verdict("op,value,result", &["Take,0,true", "Sum,0,true"]), Valid);
    assert_eq!(verdict("op,value,result", &["Take,0,true", "Sum,1,true"]), Invalid);
}

#[test]
fn conversion_keeps_the_verdict_of_a_table_with_outcomes() {
    for [ok, timeout] in [["ok", "timeout"], ["true", "false"]] {
        for (last, expected) in [(2, Valid), (1, Invalid)] {
            let rows = [
                format!("read,,{ok}"),
                format!("write,1,{ok}"),
                format!("write,2,{ok}"),
                format!("read,,{timeout}"),
                format!("read,{last},{ok},a remark"),
            ];
            let text = table("op,value,result", &rows.each_ref().map(String::as_str));
            assert!(check(&text, &[], expected).warnings[0].contains("cells without a name"));
            let history = History::from_bytes(text.as_bytes(), Tuples::Detect, "h".as_ref());
            let mut written = Vec::new();
            history.unwrap().write(Format::Json, &mut written).unwrap();
            check(&String::from_utf8(written).unwrap(), &[], expected);
        }
    }
}

#[test]
fn conversion_keeps_fields_and_outputs() {
    let text = table("op,input,output,owner", &["add,5,7,a"]);
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, "h".as_ref()).unwrap();
    for (format, expected) in [
        (Format::Json, r#""owner":"a","recorded_output":7"#),
        (Format::Edn, r#":owner "a", :recorded_output 7"#),
    ] {
        let mut written = Vec::new();
        history.write(format, &mut written).unwrap();
        let written = String::from_utf8(written).unwrap();
        assert!(written.contains(expected), "{written}");
    }
}
