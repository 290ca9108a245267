//! Home-made recorders: a verdict is given only if it does not depend on a guess.

use checker::verdict::Verdict::{Invalid, Unknown, Valid};
use serde_json::{Value, json};

use crate::inputs::{check, check_rejected, edn, table};

const LEASE: [&str; 2] = ["lease", r#"{"ttl":2000000000}"#];

/// Writes operations that follow one another, from their fields with `'` for quotes.
fn json(operations: &[&str]) -> String {
    let line = |(fields, at): (&&str, u64)| format!("{{'start':{at}0,'end':{at}5,{fields}}}\n");
    operations.iter().zip(1..).map(line).collect::<String>().replace('\'', "\"")
}

/// Writes 7 and 5, swaps 7 or 5 for 6 with a response, and reads.
fn swap(old: u64, response: &str, read: u64) -> String {
    let cas = format!("'op':'cas','value':[{old},6],{response}");
    let get = format!("'op':'get','output':{read}");
    json(&["'op':'put','value':7", "'op':'put','value':5", &cas, &get])
}

#[test]
fn possible_refusal_of_a_cas_is_not_taken_for_a_success() {
    for response in [
        "'output':{'swapped':false}",
        "'output':{'ok':true,'applied':false}",
        "'output':{'rows':0}",
        "'output':{'conflict':true}",
        "'not_applied':true",
        "'output':'REJECTED'",
        "'output':-1",
        "'output':409",
        "'output':{'code':6}",
        "'did':false",
        "'code':409",
    ] {
        check_rejected(&swap(7, response, 5), &[], "line 3: the verdict depends on the ignored");
        check_rejected(&swap(5, response, 6), &[], "--draft-map");
        check(&swap(5, response, 7), &[], Invalid);
    }
    check_rejected(&swap(7, "'output':5", 5), &[], "`output`");
}

#[test]
fn harmless_parts_leave_the_verdict() {
    for response in [
        "'output':{'swapped':true,'revision':7}",
        "'output':{'ok':true,'found':false,'value':''}",
        "'output':{'revision':12}",
        "'output':true",
        "'cas_applied':true",
        "'output':'OK','timed_out':false",
    ] {
        check(&swap(5, response, 6), &[], Valid);
        check(&swap(5, response, 5), &[], Invalid);
    }
}

#[test]
fn placeholder_or_wrapper_is_not_taken_for_a_result() {
    for response in
        ["{'value':0,'found':false}", "0,'present':false", "'NOT_FOUND'", "{'data':null}"]
    {
        let history = json(&[&format!("'op':'get','output':{response}"), "'op':'put','value':1"]);
        check_rejected(&history, &[], "line 1: the verdict depends on");
    }
    check(
        &json(&["'op':'put','value':1", "'op':'get','output':{'value':0,'found':false}"]),
        &[],
        Invalid,
    );
}

#[test]
fn status_that_may_hide_a_violation_is_rejected() {
    let history = |last| table("op,value,status", &["put,1,200", "get,1,200", last]);
    for last in ["get,,404", "get,,gone", "get,9,committed", "cas,\"[1,2]\",412"] {
        check_rejected(&history(last), &[], "line 4: the verdict depends on whether");
    }
    for last in ["get,,503", "get,,pending", "cas,\"[3,2]\",412", "put,2,whatever"] {
        check(&history(last), &[], Valid);
    }
    let native = |error| {
        edn(&[
            "0 0 write 1 ok 1",
            &format!("0 0 cas [1,2] fail nil :error {error}"),
            "0 0 read nil ok 1",
        ])
    };
    check_rejected(&native(":CasMismatch"), &[], "CasMismatch");
    check(&native(":rolled-back"), &[], Valid);
}

#[test]
fn values_keys_and_timeouts_in_unknown_columns_are_asked_for() {
    check_rejected(&table("op,data", &["write,1", "read,2"]), &[], "no write has a value");
    check_rejected(&table("op,value,saw", &["write,1,", "read,,1"]), &[], "`saw`");
    check_rejected(&table("op,value,path", &["write,1,a", "write,2,b", "read,1,a"]), &[], "`path`");
    check(&table("op,value,zone", &["write,1,a", "write,2,a", "read,1,b"]), &[], Invalid);
    let lost = table("op,value,acked", &["write,1,true", "write,2,false", "read,1,true"]);
    check_rejected(&lost, &[], "`acked`");
}

#[test]
fn implausible_unit_is_rejected_only_where_it_decides() {
    let history = |first: u64, gap: u64| {
        let row = |owner, start: u64| format!("acquire,{owner},{start},{}\n", start + 10);
        format!("op,value,start,end\n{}{}", row("a", first), row("b", first + gap))
    };
    check_rejected(&history(1_772_359_200_000, 5_000), &LEASE, "may be milliseconds");
    check_rejected(&history(0, 5_000), &LEASE, "may be milliseconds");
    check(&history(1_772_359_200_000, 500), &LEASE, Invalid);
    check(&history(0, 5_000).replace("start", "start_ns"), &LEASE, Invalid);
}

#[test]
fn lease_doubts_a_returned_holder_and_falling_string_tokens() {
    check(&table("op,value,output", &["acquire,a,a", "acquire,b,a"]), &LEASE, Unknown);
    check(&table("op,value,output", &["acquire,a,a", "acquire,b,b"]), &LEASE, Invalid);
    let tokens = |last| table("op,value,output", &["acquire,a,t-09", "release,a,", last]);
    check(&tokens("acquire,b,t-08"), &LEASE, Unknown);
    check(&tokens("acquire,b,t-10"), &LEASE, Valid);
    for (last, verdict) in
        [("acquire,b,3.5", Unknown), ("acquire,b,4", Unknown), ("acquire,b,10.5", Valid)]
    {
        check(&tokens(last).replace("t-09", "4.5"), &LEASE, verdict);
    }
}

#[test]
fn operation_without_an_end_may_take_effect() {
    for end in ["", r#","end":0"#, r#","end":null,"outcome":"lost""#] {
        let open = format!("{{\"op\":\"put\",\"value\":1,\"start\":1{end}}}\n");
        check(&(open + &json(&["'op':'get'", "'op':'get','output':1"])), &[], Valid);
    }
    check_rejected(r#"{"op":"put","value":1,"start":1,"t1":2}"#, &[], "--field end_ms=");
}

#[test]
fn request_may_be_nested_and_a_cas_in_two_fields() {
    let nested = json(&[
        "'request':{'verb':'write','key':'a','value':1}",
        "'request':{'verb':'cas','key':'a','expect':1,'value':2}",
        "'request':{'verb':'write','key':'b','value':3}",
        "'request':{'verb':'read','key':'a'},'response':2",
    ]);
    let readings = check(&nested, &["op=request.verb"], Valid).readings;
    assert_eq!(readings.len(), 3);
    assert!(readings[2].starts_with("line 4: read, key \"a\", result 2, ok"), "{readings:?}");
    check_rejected(
        &"{\"p\":0,\"type\":\"invoke\",\"f\":\"read\"}\n".repeat(2),
        &[],
        "--field client=",
    );
}

#[test]
fn error_of_several_lines_hides_no_operation() {
    let history = "0\t:invoke\t:read\tnil\n0\t:fail\t:read\tnil\t[:down {\n  node: 1\n}]\n\
                   1\t:invoke\t:read\tnil\n1\t:ok\t:read\t7\n";
    check(history, &[], Invalid);
    check_rejected(&history.replace("1\t:invoke", "x\t:invoke"), &[], "line 5");
}

#[test]
fn counter_reads_null_as_zero() {
    check(&table("op,value", &["read,", "add,2", "add,3", "read,5"]), &[], Valid);
    check(&table("op,value", &["add,2", "add,3", "read,"]), &[], Invalid);
}

#[test]
fn field_that_behaves_like_a_status_is_asked_for() {
    let history = |read| {
        table(
            "op,value,x",
            &["put,1,3", "put,1,3", "put,2,8", read, "get,1,3", "get,1,3", "get,1,3"],
        )
    };
    check_rejected(&history("get,1,3"), &[], "`x`, which is 8");
    check(&history("get,1,8"), &[], Invalid);
}

#[test]
fn response_that_contradicts_its_outcome_is_asked_for() {
    check_rejected(&swap(7, "'status':200,'error':'nope'", 5), &[], "despite the error");
    check_rejected(&swap(5, "'output':{'err':'nope'}", 5), &[], "`output.err`");
    let put = "'op':'put','value':1,'output':{'ok':false}";
    check_rejected(&json(&[put, "'op':'get'", "'op':'get','output':1"]), &[], "does not use");
}

#[test]
fn zero_values_of_go_are_not_taken_literally() {
    let put = "'op':'put','value':1,'output':{}";
    let cas = "'op':'cas','value':[2,3],'output':{}";
    check_rejected(&json(&[put, cas]), &[], "whether this cas succeeded");
    let swapped = cas.replace("[2,3]", "[1,4]");
    check(
        &json(&[put, &swapped, &cas.replace("{}", "{'err':'nope'}"), "'op':'get','output':4"]),
        &[],
        Valid,
    );
    check_rejected(&table("op,value", &["read,0", "write,1"]), &[], "--initial");
    check(&table("op,value", &["write,1", "read,0"]), &[], Invalid);
}

#[test]
fn pass_that_ignores_a_key_or_a_contradictory_delete_is_rejected() {
    let read = |group| format!("'input':{{'op':'get','group':{group}}},'output':1");
    let groups = json(&["'input':{'op':'put','group':0,'value':1}", &read(0), &read(1)]);
    check_rejected(&groups, &[], "`group` is the `key`");
    let deletes =
        |second| table("op,value,output", &["put,5,", "del,,1", second, "del,,0", "get,,"]);
    check_rejected(&deletes("del,,1"), &[], "`output` says whether a delete found");
    check(&deletes("del,,0"), &[], Valid);
}

#[test]
fn overlapping_deletes_cannot_both_find_one_value() {
    let history = |second| {
        format!("op,value,hit,start,end\nput,5,,1,2\ndel,,1,3,6\ndel,,{second},4,5\ndel,,0,7,8\n")
    };
    check_rejected(&history(1), &[], "`hit` says whether");
    check(&history(0), &[], Valid);
}

#[test]
fn label_keeps_the_verdict_and_a_possible_key_withholds_it() {
    let stale = ["write,1,a", "write,2,b", "read,1,a"];
    let shared = ["write,1,a", "write,2,b", "read,2,a"];
    for (rows, verdict) in [(stale, Invalid), (shared, Valid)] {
        for label in ["leader_id", "raft_term", "client_zone"] {
            check(&table(&format!("op,value,{label}"), &rows), &[], verdict);
        }
    }
    for key in ["x", "tag", "site", "region_id"] {
        check_rejected(&table(&format!("op,value,{key}"), &stale), &[], "is the `key`");
        let warnings = check(&table(&format!("op,value,{key}"), &shared), &[], Valid).warnings;
        assert!(warnings.concat().contains(&format!("`{key}`")), "{warnings:?}");
    }
    let zones = ["write,1,a", "write,2,b", "read,1,a", "read,2,b"];
    check_rejected(&table("op,value,zone", &zones), &[], "`zone` is the `key`");
    check(&table("op,value,term", &zones), &[], Invalid);
    check(&table("op,value,x", &["write,9,1", "write,10,2", "read,9,1"]), &[], Invalid);
}

#[test]
fn native_failure_is_doubted_only_if_the_key_may_be_absent() {
    let history = |error| {
        let failed = format!("0 0 read nil fail nil :error \"{error}\"");
        edn(&["0 0 write 1 ok 1", &failed, "0 0 read nil ok 1"])
    };
    for error in ["no such host", "Empty reply from server", "relation t does not exist"] {
        check(&history(error), &[], Valid);
    }
    for error in ["not-found", "key x does not exist", "404"] {
        check_rejected(&history(error), &[], "found nothing");
    }
}

#[test]
fn status_about_the_cluster_is_not_taken_for_a_timeout() {
    let history = |put, get| table("op,value,status", &["put,1,ok", put, get]);
    check_rejected(&history("put,2,quorum_acked", "get,1,ok"), &[], "means success");
    check_rejected(&history("put,2,not_leader", "get,2,ok"), &[], "had no effect");
    check(&history("put,2,quorum_timeout", "get,2,ok"), &[], Valid);
}

#[test]
fn end_that_is_renamed_or_unset_is_asked_for() {
    let reads = json(&["'op':'get','seq':2", "'op':'get','output':1"]);
    let history = |end| format!("{{\"op\":\"put\",\"value\":1,\"start\":0,{end}}}\n{reads}");
    check_rejected(&history(r#""acked":4"#), &[], "`acked`");
    check(&history(r#""seq":1"#), &[], Valid);
    check_rejected(&history(r#""end":0"#), &[], "at time 0");
    check(&history(r#""end":0,"ok":true"#), &[], Invalid);
}

#[test]
fn native_events_without_times_are_not_inferred() {
    let event =
        |kind| format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"read\",\"value\":0}}\n");
    let history = event("invoke") + &event("ok");
    assert!(check(&(history.replace("read", "write") + &history), &[], Valid).readings.is_empty());
}

#[test]
fn rare_flag_among_many_fields_is_examined() {
    let labels = (0..70).map(|it| format!("'x{it}':'a'")).collect::<Vec<_>>().join(",");
    let lines = ["'op':'put','value':1,'timed_out':true", "'op':'get'", "'op':'get','output':1"];
    let [put, first, second] = lines.map(|line| format!("{line},{labels}"));
    check_rejected(&json(&[&put, &first, &second]), &[], "`timed_out`");
}

#[test]
fn number_that_may_be_a_refusal_or_an_amount_is_asked_for() {
    check_rejected(&swap(5, "'output':0", 6), &[], "means `mismatch`");
    let lock = |second| table("op,output", &["acquire,1", second]);
    check_rejected(&lock("acquire,0"), &["lock"], "`output`");
    check(&lock("acquire,2"), &["lock"], Invalid);
    check_rejected(&table("op,output", &["acquire,200", "acquire,409"]), &["lock"], "or a status");
    for read in ["read,,5", "read,,1", "read,0,5"] {
        check_rejected(&table("op,by,value", &["incr,5,", read]), &[], "`by` may be the amount");
    }
    check(&table("op,by,value", &["incr,1,", "read,0,1"]), &[], Valid);
    check(&table("op,trace_id,value", &["incr,7,", "read,,1"]), &[], Valid);
}

#[test]
fn unwritten_word_may_mean_no_value() {
    check_rejected(&table("op,value", &["get,(nil)", "put,x", "get,x"]), &[], "nothing wrote");
    check(&table("op,value", &["put,x", "get,x", "get,(nil)"]), &[], Invalid);
}

/// Writes operations that follow one another in every form, from `f value`.
fn in_every_form(operations: &[&str], key: Option<u64>) -> [String; 4] {
    let [mut native, mut objects, mut events] = [const { String::new() }; 3];
    let mut rows = String::from("op,key,value,start,end\n");
    for (operation, at) in operations.iter().zip(1_u64..) {
        let (f, value) = operation.split_once(' ').unwrap();
        let value: Value = value.parse().unwrap();
        let argument = if f == "read" { Value::Null } else { value.clone() };
        let (start, end) = (2 * at, 2 * at + 1);
        for (time, kind, value) in [(start, "invoke", &argument), (end, "ok", &value)] {
            let event = json!({
                "index": time, "time": time, "process": 0, "type": kind, "f": f, "key": key,
                "value": value,
            });
            native += &format!("{event}\n");
            let value = if key.is_some() { json!([key, value]) } else { value.clone() };
            let value = value.to_string().replace(':', " ").replace("null", "nil");
            events += &format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n");
        }
        let object = json!({"op": f, "key": key, "value": value, "start": start, "end": end});
        objects += &format!("{object}\n");
        let cell = value.to_string().replace('"', "\"\"");
        rows += &format!("{f},{},\"{cell}\",{start},{end}\n", json!(key));
    }
    [native, objects, events, rows]
}

#[test]
fn guessed_register_needs_a_read_with_the_type_of_a_write() {
    for operations in [
        &["write 10", "write 11", "read [10,11]"][..],
        &["read null", "write 10", "write 11", "read [10,11]"],
        &["read []", "write 10", "read [10]", "write 11", "read [10,11]"],
        &["write 10", "write 11", r#"read "10,11""#],
        &[r#"read """#, r#"write "a""#, r#"write "b""#, r#"read ["a","b"]"#],
        &["read []", "write [1,2,3]", "write [4,5,6]", "read [[1,2,3],[4,5,6]]"],
        &["write 10", "write 11", r#"read {"10":1,"11":1}"#],
    ] {
        for key in [None, Some(3)] {
            let [native, objects, events, rows] = in_every_form(operations, key);
            let question = "no result has the type of a written value";
            for history in [native, events] {
                check_rejected(&history, &[], question);
                check(&history, &["register"], Invalid);
            }
            // The fields of these are inferred, so the results may have been misread.
            for history in [objects, rows] {
                check_rejected(&history, &[], question);
                check_rejected(&history, &["register"], question);
            }
        }
    }
}

#[test]
fn guessed_register_is_convicted_of_a_stale_or_corrupt_read() {
    for operations in [
        &["write 10", "write 11", "read 10"][..],
        &["write 10", "read 99"],
        &["write 10", "read null"],
        &["write 10", "read null", "read [10]"],
        &["write 10", "read 10", r#"read "x7""#],
        &["write 0", "read 0", "read [0]"],
        &["write [1,2,3]", "read [1]"],
        &["write [1,2,3]", "read []"],
    ] {
        for history in [None, Some(3)].into_iter().flat_map(|key| in_every_form(operations, key)) {
            check(&history, &[], Invalid);
        }
    }
    for history in in_every_form(&["write 10", r#"read "new""#], None) {
        check(&history, &[r#"{"initial":{"all":"new"}}"#], Invalid);
    }
}

#[test]
fn second_part_of_a_key_is_asked_for() {
    let rows = ["put,t,a,1", "put,u,a,2", "get,t,a,1"];
    check_rejected(&table("op,table,key,value", &rows), &[], "`table` is the `key`");
}

#[test]
fn flag_that_only_some_responses_have_may_be_the_refusal() {
    let refused = "'op':'cas','value':[7,8],'output':{'lost':true}";
    let history = json(&["'op':'put','value':1", refused, "'op':'cas','value':[1,2]"]);
    check_rejected(&history, &[], "`output.lost`");
}

#[test]
fn flag_that_may_be_the_refusal_withholds_a_pass() {
    let refused = "'op':'cas','value':[1,2],'output':{'lost':true}";
    let history = json(&[
        "'op':'put','value':1",
        refused,
        "'op':'get','output':2",
        "'op':'cas','value':[2,3]",
    ]);
    let open = "{\"op\":\"put\",\"value\":9,\"start\":37}\n";
    check_rejected(&(history + open), &[], "`output.lost`, which is true");
}

#[test]
fn name_of_a_flag_does_not_say_which_value_is_the_refusal() {
    check_rejected(&swap(7, "'cas_ok':false", 5), &[], "`cas_ok`");
    check(&swap(5, "'cas_ok':true", 6), &[], Valid);
    check(&swap(5, "'cas_failed':false", 6), &[], Valid);
    for (name, yes, no) in
        [("cas_applied", "true", ""), ("cas", "true", "false"), ("lost", "false", "true")]
    {
        let rows = ["put,,1,", &format!("cas,1,2,{yes}"), &format!("cas,7,3,{no}"), "get,,2,"];
        check_rejected(&table(&format!("op,expect,value,{name}"), &rows), &[], "the ignored");
    }
}

#[test]
fn request_without_a_value_may_have_the_key() {
    let put = |it| format!("'input':{{'verb':'put','group':{it},'value':{it}}}");
    for result in [1, 2] {
        let get = format!("'input':{{'verb':'get','group':1}},'output':{result}");
        check_rejected(&json(&[&put(1), &put(2), &get]), &["op=input.verb"], "`group` is the");
    }
}

#[test]
fn constant_or_inverted_response_of_a_delete_is_examined() {
    let history = |name: &str, [put, first, second]: [&str; 3]| {
        let rows = [format!("put,5,{put}"), format!("del,,{first}"), format!("del,,{second}")];
        table(&format!("op,value,{name}"), &rows.each_ref().map(String::as_str))
    };
    check_rejected(&history("output", ["", "1", "1"]), &[], "whether a delete found");
    check_rejected(&history("found", ["", "false", "true"]), &[], "whether a delete found");
    check(&history("found", ["", "true", "false"]), &[], Valid);
    check(&history("not_found", ["", "false", "true"]), &[], Valid);
    check(&history("output", ["true"; 3]), &[], Valid);
}

#[test]
fn key_inside_every_argument_is_asked_for() {
    let put = "'op':'put','input':{'key':'a','value':1}";
    for get in ["{'key':'a'},'output':{'value':1}", "{'key':'b'},'output':{'key':'a','value':1}"] {
        let history = json(&[put, &format!("'op':'get','input':{get}")]);
        check_rejected(&history, &[], "may be the `key`");
    }
    let groups = ["'input':{'op':'put','g':0,'value':1}", "'input':{'op':'get','g':1},'output':1"];
    check_rejected(&json(&groups), &[], "`g` is the `key`");
}

#[test]
fn results_that_never_match_a_write_may_be_encoded() {
    let read = |value: &str, output: &str| {
        json(&[&format!("'op':'put','value':{value}"), &format!("'op':'get','output':{output}")])
    };
    check_rejected(&read("'v1'", "'get_ok:v1'"), &[], "nothing wrote");
    check_rejected(&read("{'value':1}", "{'value':1,'version':7}"), &[], "nothing wrote");
    check_rejected(&read("5", "7,'value':5"), &[], "nothing wrote");
    check(&read("'v1'", "'v10'"), &[], Invalid);
    let rows = |last| ["put,v1", "get,djE=1", "put,v2", "get,djI=1", "put,v3", "get,djM=1", last];
    check_rejected(&table("op,value", &rows("put,v4")), &[], "nothing wrote");
    check(&table("op,value", &rows("get,v3")), &[], Invalid);
}

#[test]
fn false_on_reads_alone_may_mean_that_they_found_nothing() {
    let history = |first| table("op,value,ok", &[first, "put,1,true", "get,1,true", "get,,false"]);
    check_rejected(&history("put,2,true"), &[], "a read found nothing");
    check(&history("get,,true"), &[], Valid);
    check(&history("put,2,false"), &[], Valid);
    check(&history("put,2,true").replace(",ok", ",success"), &[], Valid);
}

#[test]
fn state_that_two_updates_return_withholds_a_pass() {
    let sums = |last| table("op,output", &["incr,1", "incr,2", "incr,3", last]);
    check_rejected(&sums("incr,3"), &[], "is the state before or after");
    check(&sums("incr,4"), &[], Valid);
    check(&table("op,value,output", &["add,5,5", "add,3,3", "add,5,5", "read,,13"]), &[], Valid);
    let swaps = |last| table("op,value,output", &["put,a,", "put,b,a", "put,c,b", last]);
    check_rejected(&swaps("put,d,b"), &[], "is the state before or after");
    check(&swaps("put,d,c"), &[], Valid);
    check(&table("op,output", &["incr,200", "incr,201", "incr,200"]), &[], Valid);
}

#[test]
fn response_that_cannot_be_the_state_withholds_a_pass() {
    let state = "is the state before or after";
    let swaps = |last| table("op,value,output", &["put,a,", "put,b,a", "put,c,b", last, "get,,d"]);
    for wrong in ["put,d,a", "put,d,q", "put,d,"] {
        check_rejected(&swaps(wrong), &[], state);
    }
    let put = |value, old| format!("'op':'put','value':'{value}','output':{{'prev':{old}}}");
    check_rejected(&json(&[&put('a', "null"), &put('b', "'q'")]), &[], "`output.prev`");
    check(&json(&[&put('a', "null"), &put('b', "'a'")]), &[], Valid);
    let echo = |value, old| put(value, old).replace("'prev'", &format!("'value':'{value}','prev'"));
    let echoes = [echo('a', "null"), echo('b', "'a'"), echo('c', "'a'")];
    check_rejected(&json(&echoes.each_ref().map(String::as_str)), &[], "`output.prev`");
    check_rejected(
        &swaps("put,d,a").replace("output", "prev").replace("get,,d", "get,d,"),
        &[],
        state,
    );
    check(&table("op,value,output", &["add,1,1", "add,1,2", "add,2,4", "read,,4"]), &[], Valid);
    let appends = |[a, b, c]: [&str; 3]| {
        let rows = [format!("append,a,{a}"), format!("append,b,{b}"), format!("append,c,{c}")];
        table("op,value,output", &[&rows[0], &rows[1], &rows[2], "get,,abc"])
    };
    check(&appends(["", "a", "ab"]), &[], Valid);
    check(&appends(["a", "ab", "abc"]), &[], Valid);
    check_rejected(&appends(["", "a", "b"]), &[], state);
    check_rejected(&appends(["a", "ab", "ac"]), &[], state);
    check_rejected(&table("op,output", &["incr,1", "incr,3", "incr,2"]), &[], state);
}

#[test]
fn states_are_recognised_from_any_start_as_words_as_lengths_and_from_deletes() {
    let both = |head, rows: &[&str], right, wrong| {
        check(&table(head, &[rows, &[right]].concat()), &[], Valid);
        check_rejected(&table(head, &[rows, &[wrong]].concat()), &[], "is the state before or");
    };
    both("op,output", &["incr,6", "incr,7"], "incr,8", "incr,7");
    both("op,output", &["decr,9", "decr,8"], "decr,7", "decr,8");
    let swaps = table("op,value,output", &["put,a,old", "put,b,a", "put,c,b"]);
    check_rejected(&swaps, &[], "is the state before or");
    both("op,value,output", &["append,a,1", "append,b,2"], "append,cd,4", "append,cd,3");
    both(
        "op,value,output",
        &["put,a,", "del,,a", "put,b,", "del,,b", "put,c,"],
        "del,,c",
        "del,,a",
    );
    let texts = ["1", "2", "2"].map(|sum| format!("'op':'incr','output':'{sum}'"));
    check_rejected(&json(&texts.each_ref().map(String::as_str)), &[], "is the state before or");
}

#[test]
fn text_beside_a_null_reply_may_be_the_result() {
    let get = "'op':'get','output':{'value':'ab','reply':null}";
    let history = json(&["'op':'append','value':'a'", "'op':'append','value':'b'", get]);
    check_rejected(&history, &[], "`output.value` may hold it");
}

#[test]
fn revision_or_length_in_a_response_is_not_taken_for_the_state() {
    check(&table("op,value,output", &["put,1,2", "put,2,3", "put,3,4", "get,,3"]), &[], Valid);
    check(&table("op,value,output", &["append,a,1", "append,b,2", "get,,ab"]), &[], Valid);
    let put =
        |new, old| format!("'op':'put','key':'k','value':'{new}','output':{{'prev_kv':{old}}}");
    let puts = [put('a', "null"), put('b', "{'key':'k','value':'a'}")];
    check(&json(&puts.each_ref().map(String::as_str)), &[], Valid);
    let rows = ["incr,x,11", "incr,y,12", "incr,x,13", "read,x,2"];
    check(&table("op,key,output", &rows), &[], Valid);
}

#[test]
fn false_from_deletes_alone_may_mean_that_they_found_nothing() {
    let history = |rows| table("op,value,output", rows);
    let found = "whether a delete found";
    check_rejected(&history(&["put,5,true", "del,,false", "get,,5"]), &[], found);
    check(&history(&["del,,false", "put,5,true", "del,,true", "get,,"]), &[], Valid);
    check(&history(&["put,4,false", "put,5,true", "del,,false", "get,,5"]), &[], Valid);
}

#[test]
fn field_that_only_one_update_has_may_be_its_error() {
    let history = |field: &str| {
        json(&[
            "'op':'put','value':1",
            &format!("'op':'put','value':2,{field}"),
            "'op':'get','output':1",
        ])
    };
    for field in ["'acked':false", "'code':14", "'nx':true"] {
        check_rejected(&history(field), &[], "line 2: the verdict depends on the ignored");
    }
    for label in ["'retries':2", "'ttl':3600", "'trace_id':7", "'fault':'partition'"] {
        check(&history(label), &[], Invalid);
    }
    check_rejected(&history("'error':'<nil>'"), &[], "means success");
    let rows = ["put,1,ok", "put,2,ok", "put,1,duplicate", "get,1,ok"];
    check_rejected(&table("op,value,result", &rows), &[], "duplicate");
}

#[test]
fn zero_value_or_huge_end_may_stand_for_none() {
    let swap = "'op':'cas','expect':'','value':'y','output':true";
    check_rejected(&json(&[swap, "'op':'get','output':'y'"]), &[], "what this cas expects");
    check(&json(&["'op':'put','value':'x'", swap]), &[], Invalid);
    let zero = |last| {
        json(&["'op':'put','value':1", "'op':'get','output':1", "'op':'put','value':0", last])
    };
    check_rejected(&zero("'op':'get'"), &[], "was omitted");
    check(&zero("'op':'get','output':null"), &[], Invalid);
    let never = format!("op,value,start,end\nput,1,1,2\nget,,3,{}\n", i64::MAX / 2);
    check_rejected(&never, &[], "after years");
}

#[test]
fn identifier_of_an_operation_is_not_its_name() {
    for head in ["op_id,op_type,value", "op_id,op,value"] {
        check(&table(head, &["op-0,put,1", "op-1,get,1"]), &[], Valid);
    }
}

#[test]
fn cas_that_expects_a_zero_value_may_also_be_refused_or_time_out() {
    let swap = |new, rest| format!("'op':'cas','expect':0,'value':{new},{rest}");
    let won = swap(1, "'swapped':true");
    let lost = swap(2, "'swapped':false");
    for first in ["'op':'put','value':1", &won] {
        check_rejected(&json(&[first, &lost, "'op':'get','output':1"]), &[], "`swapped`");
    }
    let open = swap(1, "'status':'timeout'");
    check_rejected(&json(&[&open, "'op':'get','output':1"]), &[], "what this cas expects");
}

#[test]
fn renewal_may_return_a_token_unless_its_numbers_repeat_or_stay_above_all_tokens() {
    let history = |leases: [(u32, u32); 3]| {
        let rows = leases.iter().zip(["a", "b", "c"]).flat_map(|((token, renewed), owner)| {
            [
                format!("acquire,{owner},{token}"),
                format!("renew,{owner},{renewed}"),
                format!("release,{owner},"),
            ]
        });
        table("op,value,output", &Vec::from_iter(Vec::from_iter(rows).iter().map(String::as_str)))
    };
    check_rejected(&history([(10, 11), (12, 15), (14, 16)]), &LEASE, "an earlier renewal");
    check(&history([(10, 11), (12, 13), (14, 15)]), &LEASE, Valid);
    check(&history([(10, 30), (12, 30), (14, 30)]), &LEASE, Valid);
    check(&history([(10, 9000), (12, 9100), (14, 9200)]), &LEASE, Valid);
}
