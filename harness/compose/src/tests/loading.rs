//! Variables, merging, and malformed files.

use serde_json::json;

use super::{attempt, converted, service};

#[test]
fn variables_are_substituted_in_all_forms() {
    for (written, expected) in [
        ("$SET/${SET}x", "s/sx"),
        ("${EMPTY:-d} ${EMPTY-d} ${NONE-d} ${SET:-d}", "d  d s"),
        ("${EMPTY:+r} ${EMPTY+r} ${NONE+r} ${SET:+r}", " r  r"),
        ("${SET:?no}${EMPTY?no}", "s"),
        ("${NONE:-${NONE:-$SET}-{a}}b", "s-{a}b"),
        ("${SET:-${NONE:?unused}}", "s"),
        ("$$SET $$$SET $ 5$ $1", "$SET $s $ 5$ $1"),
        ("$DOLLAR", "$SET"),
    ] {
        let variables = [("SET", "s"), ("EMPTY", ""), ("DOLLAR", "$SET")];
        let result = attempt(&service(&format!("command: ['{written}']")), &[], &variables);
        assert_eq!(result.unwrap().node("a")["arguments"], json!([expected]), "{written}");
    }
}

#[test]
fn sources_of_variables_are_named_without_their_values() {
    let compose = service("environment: [A=$TOKEN, B=$FILED, C=$NONE, 'D=${X:-x}', PASSED, LOST]");
    let variables = [("TOKEN", "hunter2"), ("PASSED", "p"), ("UNUSED", "u")];
    let result = attempt(&compose, &[(".env", "TOKEN=no\nFILED=f")], &variables).unwrap();
    let expected = json!({ "A": "<TOKEN>", "B": "f", "C": "", "D": "x", "PASSED": "p" });
    assert_eq!(result.node("a")["environment"], expected);
    result.assert_contains("your environment (check them for secrets): PASSED");
    result.assert_contains("env files (check them for secrets): FILED");
    result.assert_contains("empty or left out: LOST, NONE");
    assert!(!result.conversion.warnings.concat().contains("hunter2"));
}

#[test]
fn env_files_are_read_in_order_below_the_environment() {
    let first =
        "# comment\nexport A = 1 # one\nB='$A\\n'\nC=\"$A\\n\\$A\nx\"\nD: a#b\nE=1\nF=1\nG=1";
    let compose = service(
        "environment: { F: own, G: null }, env_file: [1.env, 2.env, \
         { path: raw.env, format: raw }, { path: absent.env, required: false }]",
    );
    let files = [("1.env", first), ("2.env", "E=${A}2"), ("raw.env", "R=\"$A\" # r")];
    let expected = json!({
        "A": "1", "B": "$A\\n", "C": "1\n$A\nx", "D": "a#b", "E": "12", "F": "own",
        "R": "\"$A\" # r",
    });
    assert_eq!(attempt(&compose, &files, &[]).unwrap().node("a")["environment"], expected);
}

#[test]
fn unquoted_scalars_are_read_as_compose_reads_them() {
    let keys = "environment: { A: 1.10, B: '1.10', C: 010, D: '010', E: True, F: no, G: 1_000 }";
    let expected = json!({
        "A": "1.1", "B": "1.10", "C": "8", "D": "010", "E": "true", "F": "no", "G": "1000",
    });
    assert_eq!(converted(&service(keys)).node("a")["environment"], expected);
}

#[test]
fn own_keys_override_merge_keys_and_earlier_ones_override_later_ones() {
    let result = converted(
        "x-1: &one { user: one, image: one }\nx-2: &two { user: two, working_dir: /two }\n\
         services: { a: { image: own, <<: [*one, *two] } }",
    );
    let expected = json!({ "image": "own", "user": "one", "working_directory": "/two" });
    assert_eq!(result.node("a"), expected);
    assert_eq!(result.conversion.warnings, [""; 0]);
}

#[test]
fn extends_merges_by_key_and_resolves_paths_where_they_stand() {
    let common = "services:\n  root: { image: i, user: u, environment: [A=1, B=1, C=1] }\n  \
                  base: { extends: root, command: [x], volumes: ['./c:/c:ro', './d:/d:ro'] }";
    let compose = "services:\n  a:\n    extends: { file: lib/common.yaml, service: base }\n    \
                   user: !reset null\n    command: [y]\n    volumes: ['./d:/d:ro']\n    \
                   environment: { B: 2, C: !reset null }\n  \
                   b: { extends: a, environment: !override [Z=1] }";
    let result = attempt(compose, &[("lib/common.yaml", common)], &[]).unwrap();
    let expected = json!({
        "image": "i", "arguments": ["y"], "environment": { "A": "1", "B": "2" },
        "mounts": { "/c": "./lib/c", "/d": "./d" },
    });
    assert_eq!(result.node("a"), expected);
    assert_eq!(result.node("b")["environment"], json!({ "Z": "1" }));
}

#[test]
fn included_files_have_their_own_directory_and_variables() {
    let files = [
        ("db/compose.yaml", "services: { a: { image: 'i:$TAG-$OUTER', volumes: ['./c:/c:ro'] } }"),
        ("db/.env", "TAG=1\nOUTER=inner"),
        ("more.yaml", "services: { a: { user: u } }"),
        (".env", "OUTER=outer"),
    ];
    let result = attempt("include: [path: [db/compose.yaml, more.yaml]]", &files, &[]).unwrap();
    let expected = json!({ "image": "i:1-outer", "user": "u", "mounts": { "/c": "./db/c" } });
    assert_eq!(result.node("a"), expected);
}

#[test]
fn services_of_other_profiles_and_override_files_are_named() {
    let compose = "services: { a: { image: i }, b: { image: j, profiles: [debug] } }";
    let result = attempt(compose, &[("compose.override.yaml", "")], &[]).unwrap();
    assert_eq!(result.roles(), json!({ "a": ["a"] }));
    result.assert_contains("left out b; COMPOSE_PROFILES selects among the profiles debug");
    result.assert_contains("compose.override.yaml was not read");
    let result = attempt(compose, &[], &[("COMPOSE_PROFILES", "x,debug")]).unwrap();
    assert_eq!(result.roles(), json!({ "a": ["a"], "b": ["b"] }));
}

#[test]
fn byte_order_marks_and_windows_line_ends_change_nothing() {
    let compose = "services:\n  a:\n    image: $I\n    env_file: .env\n    command:\n      \
                   - |\n        \
                   one\n        two\n";
    let env = "I=i\nQ=\"a\nb\"\n";
    let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let clean = attempt(compose, &[(".env", env)], &[]).unwrap();
    let other = attempt(&windows(compose), &[(".env", &windows(env))], &[]).unwrap();
    assert_eq!(clean.conversion, other.conversion);
    assert_eq!(clean.node("a")["arguments"], json!(["one\ntwo\n"]));
}

#[test]
fn malformed_files_are_reported_with_the_cause() {
    let whole = [
        ("", "the file is empty"),
        ("- a", "expected a mapping"),
        ("services: {}", "there are no `services`"),
        ("services:\n  a: [\n", "line 2"),
        ("services: { a: 1 }", "service `a`: expected a mapping"),
        ("services: { a: {} }", "`image` is missing"),
        ("services: { a b: { image: i } }", "a name may have"),
        ("services: { a: { image: i, profiles: [p] } }", "no service is enabled"),
        ("include: [compose.yaml]", "the file includes itself"),
        ("include: [none.yaml]", "none.yaml: cannot read it"),
        ("include: [{ path: x, envfile: y }]", "unknown key `include.envfile`"),
    ];
    let keys = [
        ("image: j", "duplicate key `image`"),
        ("user: !foo x", "unknown tag `!foo`"),
        ("<<: 1", "`<<` needs a mapping"),
        ("user: '${A'", "`services.a.user`: `${` has no `}`"),
        ("user: '${A!}'", "not a valid substitution"),
        ("user: '${A:?set it}'", "the variable A is required: set it"),
        ("user: [u]", "`user` must be a string"),
        ("extends: a", "forms a cycle"),
        ("extends: b", "no service `b`"),
        ("depends_on: [a]", "cycle among a"),
        ("depends_on: [b]", "depends on `b`, which is not defined"),
        ("command: a 'b", "`command`: the closing ' is missing"),
        ("environment: { A: [1] }", "`environment.A` must be a string"),
        ("env_file: bad.env", "bad.env: line 2: the quote is not closed"),
        ("volumes: [':/a']", "a part is empty"),
        ("secrets: [s]", "`secrets.s` is not defined"),
        ("healthcheck: { test: [curl] }", "`healthcheck.test` must be"),
        ("stop_grace_period: soon", "must be a duration"),
        ("ports: [http]", "`http` is not a port"),
        ("scale: 1000", "more than 100 replicas"),
        ("scale: 0", "there are no nodes"),
    ];
    let keys = keys.map(|(keys, cause)| (service(keys), cause));
    for (compose, cause) in whole.map(|(text, cause)| (text.into(), cause)).into_iter().chain(keys)
    {
        let error = attempt(&compose, &[("bad.env", "A=1\nB='x")], &[]).err().unwrap_or_default();
        assert!(error.contains(cause) && error.contains("compose.yaml"), "{compose}: {error}");
    }
}

#[test]
fn small_files_that_expand_without_end_are_refused() {
    let error = |compose: &str, files| attempt(compose, files, &[]).err().unwrap_or_default();
    let long = "x".repeat(100_000);
    let aliases = format!("x-a: &a {long}\nx-b: [{}]", "*a,".repeat(1_000));
    let doubling = format!("A={long}\n{}", "A=$A$A\n".repeat(40));
    let including = |level: u32| format!("#{long}\ninclude: [{0}.yaml, {0}.yaml]", level + 1);
    let levels = Vec::from_iter((1..20).map(|level| (format!("{level}.yaml"), including(level))));
    let mut files = Vec::from_iter(levels.iter().map(|(name, text)| (&**name, &**text)));
    files.push(("20.yaml", "services: {}"));
    let env = [(".env", doubling.as_str())];
    for error in [error(&aliases, &[]), error("a: b", &env), error(&including(0), &files)] {
        assert!(error.contains("expand to more than 32 MiB"), "{error}");
    }
    let chain = (1..200).map(|level| format!("x-{level}: &a{level} [*a{}]\n", level - 1));
    for deep in ["- ".repeat(100_000), format!("x-0: &a0 x\n{}", String::from_iter(chain))] {
        assert!(error(&deep, &[]).contains("nested more than 128 deep"));
    }
    assert!(error(&"[ #]\n ".repeat(100_000), &[]).contains("recursion limit exceeded"));
    assert!(error("x-a: &a [*a]", &[]).contains("within its own anchor"));
    let names = Vec::from_iter((0..200).map(|number| format!("a{number}"))).join(",");
    for keys in
        [format!("networks: {{ n: {{ aliases: [{names}] }} }}"), format!("links: [{names}]")]
    {
        assert!(error(&service(&keys), &[]).contains("more than 100"), "{keys}");
    }
    let nested = service(&format!("user: '{}{}'", "${A:-".repeat(100), "}".repeat(100)));
    assert!(error(&nested, &[]).contains("more than 32 nested"));
}

#[test]
fn alias_means_the_latest_anchor_of_its_name() {
    let anchors = "x-1: [&a one, &b [*a], &a two, &c three] # &a\nx-2: |\n  &a text\n";
    let keys = "entrypoint: *b, command: [*a, *c, 'x &a *a', y *a, &a four, &d five, *a]";
    let node = converted(&(anchors.to_string() + &service(keys))).node("a");
    assert_eq!(node["program"], "one");
    assert_eq!(
        node["arguments"],
        json!(["two", "three", "x &a *a", "y *a", "four", "five", "four"])
    );
}

#[test]
fn brackets_and_quotes_may_continue_at_any_indentation() {
    for (command, last) in [
        ("[\n      a,\n      b\n    ]", "b"),
        ("[\n    'a',\n    'b',\n    ]", "b"),
        ("[a,\n  b\n]", "b"),
        ("[a, 'b\n    c']", "b c"),
        ("\"a\n    b\"", "b"),
        ("[a,\tb]\t# c", "b"),
    ] {
        let compose = format!("services:\n  a:\n    image: i\n    command: {command}\n");
        assert_eq!(converted(&compose).node("a")["arguments"], json!(["a", last]), "{command}");
    }
}

#[test]
fn rare_syntax_is_read_as_compose_reads_it() {
    let keys = "x-tool: [!Ref a], stop_grace_period: .5s, env_file: [1.env, 2.env, 1.env]";
    let files = [("1.env", "A=1\nB=\"\\0101 \\101\""), ("2.env", "A=2")];
    let node = attempt(&service(keys), &files, &[]).unwrap().node("a");
    assert_eq!(node["environment"], json!({ "A": "2", "B": "A \\101" }));
    assert_eq!(node["stop"]["grace"], "500ms");
}
