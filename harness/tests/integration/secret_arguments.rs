//! A declared secret in the arguments of every command.

use std::collections::BTreeSet;
use std::process::Command;

use test_support::scheduler::{self, CLUSTER};
use test_support::{Place, check, expect, text};

use crate::bundle::{path_with_faultline, unpacked};
use crate::secrets::{assert_absent, contents};

/// YAML, JSON, shells, URLs and HTML each escape some of it.
const SECRET: &str = r#"CANARY'a"b <ü>&\c%"#;
const SYSTEM: &str = r#"
with: { password: { secret_env: PW }, token: none, a: 1, greeting: hello }
node: { program: sh, arguments: [-c, 'echo up; sleep 99'] }
ready: { log: up }
leader: none
clients:
  echo: { echo: { command: [echo, "{{ with.greeting }}"], ok: 'true', value: output } }
  register:
    read: { command: [echo, "{{ with.greeting }}"], ok: 'false', value: output }
    write: { command: [echo, "{{ with.greeting }}"], ok: 'true' }
"#;
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\nfaults: none\n\
    clients: { count: 1, rate: 10/s }\nworkload: { kind: echo, keys: 1 }\nduration: 300ms\n";
const RAFT: &str = "system: { kind: raft, nodes: 1 }\nfaults: none\n\
    clients: { count: 1, rate: 10/s }\nworkload: { kind: register, keys: 1 }\nduration: 1s\n";

/// Exit codes and command lines, in which `@` is the secret.
const CASES: [(i32, &str); 22] = [
    (0, "validate w.yaml --set system.with.greeting=@"),
    (2, "validate w.yaml --set clients.rate=@"),
    (2, "validate w.yaml --set @=1"),
    (0, "plan w.yaml --set system.with.greeting=@"),
    (2, "simulate raft.yaml --set system.token=@"),
    (2, "maelstrom test -w echo --bin w.yaml --node-count @"),
    (2, "with system.yaml --prepare-for @ -- true"),
    (4, "with system.yaml --nodes=1 --prepare-for=none -- @"),
    (0, "up system.yaml --set system.with.greeting=@"),
    (0, "down"),
    (4, "run w.yaml --set system.with.greeting=@ --set system.with.a.secret_file=missing"),
    (1, "run w.yaml --set system.with.greeting=-p@ --set system.with.token={CANARY}"),
    (0, "report runs/latest --junit j.xml"),
    (1, "check runs/latest --json"),
    (0, "logs runs/latest"),
    (0, "runs"),
    (1, "replay runs/latest --trust"),
    (0, "bundle runs/latest --tries=0"),
    (0, "shrink runs/latest --trust --time=1s --times=1"),
    (1, "campaign w.yaml --seeds=1..1 --out=c --set system.with.greeting=@"),
    (1, "merge c --out=merged"),
    (1, "search system.yaml --time=2s --set system.with.greeting=@"),
];
/// The commands that [`TEST`] calls.
const REQUESTS: [&str; 4] = ["fault", "heal", "status", "exec"];
/// The commands that store nothing of a system or a workload.
const OTHERS: &str = "diff new audit list explain serve prune doctor cleanup convert verify node \
    certs kv bench-node bench-links schema completions man";

/// It fails with exit code 7 if it gets the secret as its argument.
const TEST: &str = r#"echo "$1"; faultline fault "$1"; faultline fault "kill: { node: $1 }"
faultline heal "$1"; faultline status; faultline exec n1 -- echo "$1"; faultline exec n1 -- "$1"
[ "$1" = "x$PW" ] && exit 7"#;

fn place() -> Place {
    let place = Place::new();
    for (name, text) in [("system.yaml", SYSTEM), ("w.yaml", WORKLOAD), ("raft.yaml", RAFT)] {
        place.file(name, text);
    }
    place
}

fn faultline(place: &Place, line: &str, secret: &str) -> Command {
    let words = Vec::from_iter(line.split(' ').map(|word| word.replace('@', secret)));
    let mut command = place.faultline(&Vec::from_iter(words.iter().map(String::as_str)));
    command.env("PW", secret);
    command
}

fn subcommands(place: &Place) -> BTreeSet<String> {
    let help = check(place, &["--help"], 0, &[]);
    let rows = help.lines().filter_map(|line| line.strip_prefix("  ")?.split_once("  "));
    let names = rows.map(|(name, _)| name).filter(|name| name.starts_with(char::is_lowercase));
    names.filter(|name| *name != "help" && !name.contains(' ')).map(String::from).collect()
}

#[test]
fn every_command_has_a_case_and_masks_an_argument_that_it_refuses() {
    let place = place();
    let of_cases = CASES.iter().filter_map(|(_, line)| line.split(' ').next());
    let covered = of_cases.chain(REQUESTS).chain(OTHERS.split(' ')).map(String::from);
    let all = subcommands(&place);
    assert_eq!(all, covered.collect(), "a new command needs a case");
    for name in all {
        let output = faultline(&place, &format!("{name} --@ w.yaml"), SECRET).output().unwrap();
        assert_absent("CANARY", &expect(&place, &output, 2, &["***"]));
    }
}

#[test]
fn no_command_prints_or_stores_a_secret_in_its_arguments() {
    let place = place();
    for (code, line) in CASES {
        let mut command = faultline(&place, line, SECRET);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", place.path().join("s.md"));
        let output = scheduler::run(&mut command, CLUSTER);
        eprintln!("faultline {line}"); // Shown if the test fails.
        // What these achieve within their time limit depends on the host.
        let has_begun = output.status.code() != Some(2);
        if !(line.contains("--time=") && has_begun) {
            expect(&place, &output, code, &[]);
        }
        // The files of a live cluster come and go, so they are read after `down`.
        let stored = if line.starts_with("up ") { String::new() } else { contents(place.path()) };
        assert_absent("CANARY", &(text(&output) + &stored));
    }
}

#[test]
fn test_with_a_secret_in_its_command_is_repeated_with_another_value() {
    for (secret, mark) in [(SECRET, "CANARY"), ("canary-horse", "canary"), ("Canary7", "Canary")] {
        let place = place();
        place.file("test.sh", TEST);
        let with = "with system.yaml --nodes=1 --prepare-for=none -- sh test.sh x@";
        let output = scheduler::run(&mut faultline(&place, with, secret), CLUSTER);
        let shown = expect(&place, &output, 1, &["x{{ with.password }}", "exit code 7"]);
        assert_absent(mark, &(shown + &contents(place.path())));
        if secret != SECRET {
            continue;
        }
        let mut replay = faultline(&place, "replay runs/latest --trust", "another-value");
        expect(&place, &scheduler::run(&mut replay, CLUSTER), 1, &["exit code 7"]);
        check(&place, &["bundle", "runs/latest", "--tries=0", "-ob.tgz"], 0, &["variable PW"]);
        let elsewhere = Place::new();
        let root = unpacked(&place.path().join("b.tgz"), &elsewhere);
        // A bundle has no files of a test.
        std::fs::write(root.join("test.sh"), TEST).unwrap();
        let mut script = Command::new("sh");
        script.arg(root.join("reproduce.sh")).env("PATH", path_with_faultline()).env("PW", secret);
        expect(&place, &scheduler::run(&mut script, CLUSTER), 1, &["Reproduced"]);
        assert_absent(mark, &contents(&root));
    }
}

#[test]
fn short_secret_is_replaced_also_if_it_is_nested_but_not_in_the_name_of_a_file() {
    let place = place();
    place.file("Canary7.sh", r#"[ "$1" = "$PW" ] && exit 7"#);
    let nested = "db: { password: { secret_env: PW } }";
    place.file("system.yaml", &SYSTEM.replace("password: { secret_env: PW }", nested));
    let with = "with system.yaml --nodes=1 --prepare-for=none -- sh @.sh @";
    let output = scheduler::run(&mut faultline(&place, with, "Canary7"), CLUSTER);
    let shown = expect(&place, &output, 1, &["{{ with.db.password }}", "exit code 7"]);
    assert!(!shown.contains("}}.sh"), "{shown}");
}

#[test]
fn secret_that_is_a_word_of_faultline_changes_no_verdict_and_no_format() {
    for secret in ["invalid", "2026", "violations", "run-complete"] {
        let place = place();
        let run = "run w.yaml --json --seed=2026";
        let output = scheduler::run(&mut faultline(&place, run, secret), CLUSTER);
        let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!((output.status.code(), &result["seed"]), (Some(1), &2026.into()), "{secret}");
        check(&place, &["check", "runs/latest"], 1, &[]);
    }
}
