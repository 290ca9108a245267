//! Maps that leave out a status or a field of their file.

use super::*;

/// Writes operations that follow one another, with the columns `f`, `v` and `columns`.
fn table(columns: &str, rows: &[&str]) -> String {
    let rows = rows.iter().zip(1..).map(|(row, at)| format!("{at}0,{at}5,{row}\n"));
    format!("a,b,f,v,{columns}\n{}", String::from_iter(rows))
}

fn map(rules: &str) -> String {
    format!("{PLAIN}{rules}")
}

fn warnings(history: &str, map: &str) -> String {
    checker::analyze(file(history).path(), &settings(map).unwrap()).unwrap().warnings.join("\n")
}

#[test]
fn status_without_a_rule_is_refused_only_where_it_decides() {
    let history = |read| table("s", &["put,1,good", "put,2,busy", read]);
    let partial = map("info: s == 'late'");
    for read in ["get,1,good", "get,2,good"] {
        check_rejected(&history(read), &partial, "`s` is \"busy\"");
    }
    assert_eq!(verdict(&history("get,9,good"), &partial), Ok(Invalid));
    let warnings = warnings(&history("get,9,good"), &partial);
    assert!(warnings.contains("\"busy\"") && warnings.contains("`info` applies to no record"));
    assert_eq!(verdict(&history("get,2,good"), &map("ok: s in ['good', 'busy']")), Ok(Valid));
}

#[test]
fn successes_and_measurements_need_no_rule() {
    for (rule, [a, b, c, d]) in [
        ("info: s >= 500", ["201", "200", "204", "200"]),
        ("info: s == 'late'", ["stored", "value", "stored", "value"]),
        ("info: s | lower != 'fine'", ["FINE", "Fine", "Fine", "Fine"]),
        ("fail: s == 0", ["5", "5", "6", "6"]),
        ("info: s > 1000", ["15", "17", "3", "40"]),
    ] {
        for (read, expected) in [(2, Valid), (1, Invalid)] {
            let rows = [
                &format!("put,1,{a}"),
                &format!("get,1,{b}"),
                &format!("put,2,{c}"),
                &format!("get,{read},{d}"),
            ];
            assert_eq!(
                verdict(&table("s", &rows.map(String::as_str)), &map(rule)),
                Ok(expected),
                "{rule}"
            );
        }
    }
}

#[test]
fn other_gaps_are_refused_where_they_decide() {
    for (rule, rows, cause) in [
        ("info: s == 0", ["put,1,200", "put,2,403", "get,2,200"], "is 403"),
        ("info: s >= 500", ["put,1,200", "put,2,429", "get,1,200"], "is 429"),
        ("ok: s == 200", ["put,1,200", "put,2,204", "get,1,200"], "means success"),
        ("", ["put,1,true", "put,2,", "get,1,true"], "the ignored `s`"),
        ("", ["put,1,", "put,2,true", "get,1,"], "the ignored `s`"),
    ] {
        check_rejected(&table("s", &rows), &map(rule), cause);
    }
}

#[test]
fn constant_of_another_type_is_named() {
    let history = |code| table("s", &[code, "get,,200"]);
    check_rejected(&history("put,1,503"), &map("info: s == '503'"), "another type");
    assert!(
        warnings(&history("put,1,200"), &map("info: s == '503'")).contains("never has this type")
    );
}

#[test]
fn index_of_a_list_is_compared_with_nothing() {
    let history = table("s", &["put,1,0", "get,1,1"]);
    for rule in
        ["node: \"['a', 'b'][s]\"", "node: \"('a', 'b')[s]\"", "info: \"['a', 'b'][s] == 'c'\""]
    {
        let warnings = warnings(&history, &map(rule));
        assert!(!warnings.contains("never has this type"), "{warnings}");
    }
}

#[test]
fn refused_request_is_not_taken_for_a_mismatch() {
    let history = |status| table("did,s", &["put,1,,ok", status, "get,1,,ok"]);
    let map = map("fail: s == 'busy'\noperations: { cas: { mismatch: not did } }");
    check_rejected(
        &history("cas,\"[1,2]\",,busy"),
        &map,
        "whether a failed request is a `mismatch`",
    );
    assert_eq!(verdict(&history("cas,\"[1,2]\",,ok"), &map), Ok(Invalid));
}

#[test]
fn unused_field_is_refused_where_it_decides_until_it_is_ignored() {
    let history = |read| table("x", &["put,1,a", "put,2,b", read]);
    check_rejected(&history("get,1,a"), PLAIN, "list it under `ignore`");
    assert_eq!(verdict(&history("get,1,a"), &map("ignore: [x]")), Ok(Invalid));
    assert!(warnings(&history("get,2,a"), PLAIN).contains("`ignore: [x]`"));
    assert_eq!(warnings(&history("get,2,a"), &map("ignore: [x]")), "");
}

#[test]
fn first_line_is_a_record_if_a_positional_map_can_read_it() {
    let map =
        "op: record[0]\nargument: record[1]\nresult: record[1]\nstart: record[2]\nend: record[3]";
    let rows = "put,1,0,2\nget,1,3,4\n";
    assert_eq!((verdict(rows, map), warnings(rows, map)), (Ok(Valid), String::new()));
    assert!(warnings(&format!("f,v,a,b\n{rows}"), map).contains("line 1 was taken as the header"));
}
