use serde_json::json;

use super::*;

fn scope() -> Scope {
    let nodes = json!([{ "name": "n1", "number": 1 }, { "name": "n2", "number": 2 }]);
    Scope::default().with("nodes", nodes).with("value", 5).with("key", "k1")
}

fn evaluate(source: &str, scope: &Scope) -> Result<Value, String> {
    Expression::parse(source)?.evaluate(scope)
}

#[test]
fn template_fills_in_values_as_json_writes_them() {
    let render = |text: &str| Template::parse(text).unwrap().render(&scope()).unwrap();
    assert_eq!(render("plain"), "plain");
    assert_eq!(render("get {{ key }}\n"), "get k1\n");
    assert_eq!(render("/{{ key }}?v={{ value }}"), "/k1?v=5");
    assert_eq!(render("{{ true }} {{ [none, 'a'] }}"), r#"true [null,"a"]"#);
    let peers =
        "{% for n in nodes %}{{ n.name }}=http://x{% if not loop.last %},{% endif %}{% endfor %}";
    assert_eq!(render(peers), "n1=http://x,n2=http://x");
    assert_eq!(render("{{ '<a&b/c>' }}"), "<a&b/c>");
}

#[test]
fn errors_are_reported_when_the_file_is_read() {
    let wrong = |yaml: &str| serde_yaml::from_str::<Template>(yaml).unwrap_err().to_string();
    assert!(wrong("'{{ key'").contains("the template `{{ key`: "), "{}", wrong("'{{ key'"));
    let misspelt = "there is no name `nod` for `{{ nod.name }}`; did you mean `node`?";
    assert!(wrong("'{{ nod.name }}'").starts_with(misspelt));
    let filter = "there is no filter `bsae64` for `{{ key | bsae64 }}`";
    assert_eq!(wrong("'{{ key | bsae64 }}'"), filter);
    assert!(Expression::parse("body.a|itn").unwrap_err().contains("no filter `itn`"));
    assert!(Template::parse("a|b {{ 'a|b' ~ key|base64 }} c|d").is_ok());
    assert!(Expression::parse("status ==").unwrap_err().contains("the expression `status ==`"));
    assert!(Expression::parse("staus == 200").unwrap_err().contains("did you mean `status`"));
}

#[test]
fn if_without_else_renders_as_nothing() {
    let render = |text: &str| Template::parse(text).unwrap().render(&scope());
    let peers = "{% for n in nodes %}{{ n.name }}{{ ',' if not loop.last }}{% endfor %}";
    assert_eq!(render(peers).unwrap(), "n1,n2");
    let json = |text: &str| JsonTemplate::parse(text.into()).unwrap().render(&scope());
    assert_eq!(json("{{ key if value > 9 }}"), Ok(json!("")));
    assert_eq!(json("{{ value if key }}"), Ok(json!(5)));

    for wrong in ["{{ old }}", "{{ old if key }}", "{{ nodes[0].port if key }}", "{{ nodes[5] }}"] {
        assert!(render(wrong).is_err() && json(wrong).is_err(), "{wrong}");
    }
    assert!(evaluate("key if value > 9", &scope()).unwrap_err().ends_with("needs an `else`"));
}

#[test]
fn unknown_name_is_reported_with_the_known_ones() {
    let nowhere = Expression::parse("json.leading").unwrap_err();
    assert!(nowhere.contains("status, body, text") && !nowhere.contains("super"), "{nowhere}");
    let elsewhere = evaluate("status", &scope()).unwrap_err();
    assert!(elsewhere.ends_with("no name `status` here; expected one of key, nodes, value"));
}

#[test]
fn missing_fields_are_errors_unless_they_are_tested_for() {
    let scope = scope().with("body", json!({ "kvs": [{ "value": "NQ==" }] }));
    let value = "body.kvs[0].value | unbase64 | int if body.kvs else none";
    assert_eq!(evaluate(value, &scope), Ok(json!(5)));
    assert_eq!(evaluate(value, &scope.clone().with("body", json!({}))), Ok(Value::Null));
    let missing = evaluate("body.vaule", &scope).unwrap_err();
    assert!(missing.ends_with("`body` has no field `vaule`; expected one of kvs"), "{missing}");
    assert!(evaluate("status", &scope).is_err(), "no answer has come yet");
    assert!(!Expression::parse("body.a.b == 1").unwrap().holds(&scope));
}

#[test]
fn filters_never_change_a_value_silently() {
    let scope = scope();
    assert_eq!(evaluate("'a b' | base64 | unbase64", &scope), Ok(json!("a b")));
    assert_eq!(evaluate("value | base64", &scope), Ok(json!("NQ==")));
    assert_eq!(evaluate("' -7\n' | int", &scope), Ok(json!(-7)));
    assert_eq!(evaluate("'0x1a0' | hex", &scope), Ok(json!(416)));
    assert_eq!(evaluate("'[1, {\"a\": null}]' | json", &scope), Ok(json!([1, { "a": null }])));
    for wrong in ["'5x' | int", "5.5 | int", "none | int", "true | int", "'!' | unbase64"] {
        assert!(evaluate(wrong, &scope).is_err(), "{wrong}");
    }
    assert_eq!(evaluate("'a&b c' | urlencode", &scope), Ok(json!("a%26b%20c")));
}

#[test]
fn none_is_never_written_into_a_text() {
    let scope = scope().with("old", Value::Null);
    let render = |text: &str| Template::parse(text).unwrap().render(&scope);
    for wrong in ["{{ old }}", "{{ old | base64 }}", "x{{ none }}"] {
        assert!(render(wrong).unwrap_err().contains("can be none here"), "{wrong}");
    }
    assert_eq!(render("{{ old if old is not none else '*' }}").unwrap(), "*");
    let json = JsonTemplate::parse(json!({ "old": "{{ old }}" })).unwrap();
    assert_eq!(json.render(&scope), Ok(json!({ "old": null })));
}

#[test]
fn endless_template_runs_out_of_fuel() {
    let endless = "{% for a in range(9999) %}{% for b in range(9999) %}x{% endfor %}{% endfor %}";
    let error = Template::parse(endless).unwrap().render(&scope()).unwrap_err();
    assert!(error.ends_with("it takes too long"), "{error}");
}

#[test]
fn text_that_is_one_expression_keeps_its_type() {
    let yaml = "{ value: '{{ value }}', text: '{{ value | string }}', both: '{{ key }}{{ value }}', n: [1, true], '{{ key }}': {} }";
    let template: JsonTemplate = serde_yaml::from_str(yaml).unwrap();
    let expected = json!({ "value": 5, "text": "5", "both": "k15", "n": [1, true], "k1": {} });
    assert_eq!(template.render(&scope()), Ok(expected));
}

/// Templates and expressions in which a part is repeated so many times.
fn chains(count: usize) -> ([String; 9], [String; 5]) {
    let chain = |first: &str, part: &str, last: &str| [first, &part.repeat(count), last].concat();
    let sum = chain("value", "+1", "");
    let templates = [
        chain("{% if false %}", "{% elif false %}", "{% endif %}"),
        format!("{{{{ '}}}}' ~ ({sum}) }}}}"),
        format!("{{# {{{{ ' #}}{{{{ {sum} }}}}"),
        format!("{{% raw %}}{{{{ '{{% endraw %}}{{{{ {sum} }}}}"),
        format!("{{% set x = {{'a': {{}}}} and {sum} %}}"),
    ];
    let expressions = [
        format!("[1, {{'a': {sum}}}]"),
        sum,
        chain("", "not ", "value"),
        chain("", "-", "value"),
        chain("value", "|abs", ""),
        chain("key", "[0]", ""),
        chain("value", " or key", ""),
        chain("", "1 if key else ", "2"),
        chain("value", " is defined", ""),
    ];
    (expressions, templates)
}

#[test]
fn chain_that_is_too_long_is_an_error_and_no_stack_overflow() {
    // The lengths on both sides of the limits, in a thread with the default stack of 2 MiB.
    for count in [100, 199, 499, 660, 990, 1_990, 50_000] {
        let (expressions, templates) = chains(count);
        let evaluated = expressions.iter().map(|source| evaluate(source, &scope()).map(drop));
        let render = |source: &String| Template::parse(source)?.render(&scope()).map(drop);
        for outcome in evaluated.chain(templates.iter().map(render)) {
            match outcome {
                Ok(()) => assert!(count < 50_000),
                Err(error) => assert!(count > 199 && error.contains("too long"), "{error}"),
            }
        }
    }
    let nested = ["(".repeat(900), "1".into(), ")".repeat(900)].concat();
    assert!(Expression::parse(&nested).is_err());
    let wide = format!("[{}] | length", "1 + 1, ".repeat(5_000));
    assert_eq!(evaluate(&wide, &scope()), Ok(json!(5_000)));
}

fn of_data(source: &str) -> Result<Value, String> {
    let state = json!({ "1": "a", "in": [1, false], "b": 2.0 });
    let names = to_item(&json!({ "state": state }));
    Ok(to_json(&Expression::parse_of_data(source, &["state"])?.value(&names)?).unwrap())
}

#[test]
fn expressions_of_objects_compare_as_json() {
    for source in [
        "true != 1 and not false == 0 and 1 == 1.0 and 1 + 1 == 2 and '1' != 1",
        "true not in state.in and 0 not in state.in and false in state.in and 1.0 in state.in",
        "[[true], {'a': 0}] != [[1], {'a': 0}] and {'a': false} != {'a': 0} and [1] != [1, 1]",
        "(1 if true == 1 else 2) == 2 and [1 == true, 'a==b' != 'in'] == [false, true]",
        "1 is not in([true]) and state.b is not none and 'b' in 'abc' and 0 < 1 < 2",
        "state.in | select('eq', 0) | list == [] and state.in | reject('in', [true]) | length == 2",
        "[1, true, 1.0, 'a', 'A', 'a'] | unique == [1, true, 'a', 'A']",
        "[[1, 'a'], [true, 'b'], [1, 'c']] | unique(attribute='0') | length == 2",
        "['a', 'B'] | sort == ['B', 'a'] and ['a', 'B'] | sort(reverse=true) == ['a', 'B']",
        "['a', 'B'] | min == 'B' and ['a', 'B'] | max == 'a'",
        "{'a': 1, 'B': 2} | dictsort == [['B', 2], ['a', 1]]",
        "[['a'], ['A']] | groupby('0') | length == 2",
        "['B', 'a'] | sort(case_sensitive=false) == ['a', 'B']",
    ] {
        assert_eq!(of_data(source), Ok(json!(true)), "{source}");
    }
    for wrong in ["state.missing == 1", "1 in state.missing", "1 in 5"] {
        assert!(of_data(wrong).is_err(), "{wrong}");
    }
    let huge = "[[0] * 99999] * 99999";
    assert!(of_data(&format!("{huge} == {huge}")).is_err());
}

#[test]
fn keys_are_added_and_removed_and_a_number_finds_its_key() {
    for (source, expected) in [
        ("[1 in state, state[1], 2 in state]", json!([true, "a", false])),
        ("state | without(1) | without('in') | without('x')", json!({ "b": 2 })),
        ("state | without('in') | with(1, none)", json!({ "1": null, "b": 2 })),
        ("dict(state, **{1: 'z'})[1]", json!("z")),
        ("dict(state | items | selectattr('0', 'eq', 'b'), c=3)", json!({ "b": 2, "c": 3 })),
    ] {
        assert_eq!(of_data(source), Ok(expected), "{source}");
    }
    assert!(of_data("[1] | without(1)").unwrap_err().contains("a mapping is needed"));
}
