//! Marked secrets from every source, and a search for them in every output.

use std::io::Read;
use std::path::Path;
use std::process::{Command, Output};

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::read::{DeflateDecoder, GzDecoder};
use test_support::scheduler::{self, CLUSTER};
use test_support::{Place, check, expect, has_namespaces, installed};

use crate::bundle::{path_with_faultline, reproduce, unpacked};

const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\n\
    clients: { count: 1, rate: 5/s }\nworkload: { kind: echo, keys: 1 }\nduration: 1s\n";

/// The node logs its secrets, which is the violation. Clients get one as an error.
const SYSTEM: &str = r#"
with:
  a: { secret_env: FROM_SHELL }
  b: { secret_env: FROM_FILE, env_file: db.env }
  c: { secret_file: c.txt }
  token: none
  password: LITERAL-value
node:
  program: sh
  arguments: [-ec, 'ls "$1"; cat "$0"; sleep 99', "{{ node.files }}/all", "{{ here }}/client.p12"]
  files:
    all: |
      {% for name, it in with | items -%}
      leak {{ it }} {{ it | tojson }} {{ it | urlencode }} {{ it | base64 }} {{ it | length }}
      {% endfor %}
ready: { log: leak }
logs: { convict: [leak] }
leader: none
clients: { echo: { echo: { command: [echo, "{{ with.token }}"], ok: 'false', value: output } } }
"#;

const SET: &str = "--set=system.with.token=CANARY/set";

/// Returns the names and contents of all files, with what is compressed in them.
pub(crate) fn contents(path: &Path) -> String {
    if path.is_dir() {
        return path.read_dir().unwrap().map(|entry| contents(&entry.unwrap().path())).collect();
    }
    let bytes = std::fs::read(path).unwrap();
    let mut inner = Vec::new();
    let text = String::from_utf8_lossy(&bytes);
    if let Some((_, rest)) = text.split_once(r#"id="recording">"#) {
        let payload = BASE64_STANDARD.decode(rest.split_once('<').unwrap().0).unwrap();
        DeflateDecoder::new(&payload[..]).read_to_end(&mut inner).unwrap();
    } else if bytes.starts_with(b"\x1f\x8b") {
        GzDecoder::new(&bytes[..]).read_to_end(&mut inner).unwrap();
    }
    format!("{}\n{text}{}", path.display(), String::from_utf8_lossy(&inner))
}

#[track_caller]
pub(crate) fn assert_absent(mark: &str, text: &str) {
    let encoded = BASE64_STANDARD.encode(&mark[..6]);
    assert_eq!(text.lines().find(|line| line.contains(mark) || line.contains(&encoded)), None);
}

fn with_shell_secret(command: &mut Command) -> Output {
    scheduler::run(command.env("FROM_SHELL", "CANARY \"shell\" <ü>"), CLUSTER)
}

fn place() -> Place {
    let place = Place::new();
    // No operation ever succeeds, so waiting for one would only take time.
    place.file("w.yaml", &format!("{WORKLOAD}expect: {{ stall_limit: 2s }}\n"));
    place.file("system.yaml", SYSTEM);
    place.file("db.env", "OTHER=CANARY-other\r\nFROM_FILE='CANARY$env'\r\n");
    place.file("c.txt", "CANARY\\file\n");
    place.file("client.p12", "\0CANARY-key");
    place
}

#[test]
fn run_and_bundle_have_no_secret_and_the_receiver_is_asked_for_each() {
    let place = place();
    check(&place, &["run", "w.yaml"], 4, &["the secret FROM_SHELL: set this environment variable"]);
    let run = with_shell_secret(&mut place.faultline(&["run", "w.yaml", SET]));
    assert_absent("CANARY", &expect(&place, &run, 1, &["FAULTLINE_SECRET_TOKEN"]));
    assert!(place.read("runs/latest/logs/n1.1.log").contains(" 18\n"), "the node got the value");
    assert_absent("CANARY", &contents(&place.path().join("runs")));
    assert_absent("LITERAL", &contents(&place.path().join("runs/latest/report.html")));

    let listed = ["variable FROM_FILE", "system/client.p12", "variable PASSWORD_1"];
    check(&place, &["bundle", "runs/latest"], 0, &listed);
    let bundle = ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries=1", "-o", "b.tgz"];
    let bundled = with_shell_secret(&mut place.faultline(&bundle));
    assert_absent("CANARY", &expect(&place, &bundled, 0, &["runs in an empty directory"]));

    let elsewhere = Place::new();
    let mut replay = place.faultline(&["replay", "runs/latest", "--trust"]);
    let without_key = with_shell_secret(replay.env("XDG_STATE_HOME", elsewhere.path()));
    expect(&place, &without_key, 4, &["export FAULTLINE_SECRET_TOKEN=VALUE"]);
    let root = unpacked(&place.path().join("b.tgz"), &elsewhere);
    assert_absent("CANARY", &contents(&root));
    assert_absent("LITERAL", &contents(&root));
    let (code, printed) = reproduce(&root, &path_with_faultline());
    for name in ["FROM_SHELL", "FROM_FILE", "SECRET_TOKEN", "system/c.txt", "system/client.p12"] {
        assert!(code == Some(4) && printed.contains(name), "{name}: {printed}");
    }
}

#[test]
fn password_of_a_campaign_reaches_its_runs_and_none_of_its_files() {
    let place = place();
    let campaign = ["campaign", "w.yaml", "--seeds=1..1", "--out=out", SET];
    let output = with_shell_secret(&mut place.faultline(&campaign));
    assert_absent("CANARY", &expect(&place, &output, 1, &[]));
    assert_absent("CANARY", &contents(&place.path().join("out")));

    let set = SET.trim_start_matches("--set=");
    place.file("c.yaml", &format!("workloads: [w.yaml]\nseeds: 1..1\nset: [[{set}]]\n"));
    let output = with_shell_secret(&mut place.faultline(&["campaign", "c.yaml", "--out=listed"]));
    assert_absent("CANARY", &expect(&place, &output, 1, &[]));
    assert_absent("CANARY", &contents(&place.path().join("listed")));
}

#[test]
fn bundle_keeps_two_values_of_one_variable_apart() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    place.file("a.env", "KEY=CANARY-first");
    place.file("b.env", "KEY=CANARY-second");
    let system = r#"
with: { a: { secret_env: KEY, env_file: a.env }, b: { secret_env: KEY, env_file: b.env } }
node: { program: sh, arguments: [-ec, 'test {{ with.a }} != {{ with.b }}; echo up; sleep 99'] }
ready: { log: up }
leader: none
clients: { echo: { echo: { command: [echo, wrong], ok: 'true', value: output } } }
"#;
    place.file("system.yaml", system);
    check(&place, &["run", "w.yaml"], 1, &[]);
    let bundle = ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries=1"];
    check(&place, &bundle, 0, &["system/b.env", "runs in an empty directory"]);
}

#[test]
fn any_setting_becomes_a_secret_of_its_type_and_no_long_part_of_it_is_shown() {
    let place = Place::new();
    place.file(
        "system.yaml",
        "with: { first_token: 1 }\nleader: none\nready: { log: at 5001 }\n\
        node: { program: sh, arguments: [-c, 'echo at {{ with.first_token + 1 }}; sleep 99'] }",
    );
    place.file(
        "w.yaml",
        "system: { file: system.yaml, nodes: 1 }\nfaults: none\nduration: 1s\n\
        clients: { count: 1, rate: 2/s }\n\
        workload: { kind: commands, drivers: [[echo, done]], eventually: [[sh, last.sh]] }",
    );
    place.file("last.sh", "printf '%.14s... of %s' $PGPASSWORD ${#PGPASSWORD}; exit 1");
    let password = "--set=workload.environment.PGPASSWORD=CANARY0123456789abc";
    let run = ["run", "w.yaml", password, "--set=system.with.first_token=5000"];
    for command in [&run[..], &["replay", "runs/latest", "--trust"]] {
        assert_absent("CANARY", &check(&place, command, 1, &[]));
        assert!(place.read("runs/latest/history.jsonl").contains("***... of 19"));
    }
    let bundle =
        ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries=1", "--keep-passwords"];
    check(&place, &bundle, 0, &["runs in an empty directory"]);
    assert_absent("CANARY", &contents(place.path()));
}

#[test]
fn bundle_asks_for_the_passwords_of_its_files_and_runs_with_them() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    let system = r#"
node:
  program: sh
  arguments: [-ec, 'test $(printf %s "$A$B" | wc -c) = 27; . "$0"; echo up $C_TOKEN; sleep 99', "{{ here }}/a.sh"]
  environment: { A: 'CANARY&\1', B: "db://app:CANARY2@h" }
ready: { log: up }
leader: none
clients: { echo: { echo: { command: [echo, wrong], ok: 'true', value: output } } }
"#;
    place.file("system.yaml", system);
    place
        .file("a.sh", "C_TOKEN=CANARY-of-a-script\nDB_PASSWORD=CANARY\ntest ${#DB_PASSWORD} = 6\n");
    check(&place, &["run", "w.yaml"], 1, &[]);
    let bundle = |flag: &str, expected: &[&str]| {
        let mut command = place.faultline(&[
            "bundle",
            "runs/latest",
            "--no-shrink",
            "--tries=1",
            "-ob.tgz",
            flag,
        ]);
        expect(
            &place,
            &scheduler::run(command.env("ADMIN_PASSWORD", r"CANARY&\1"), CLUSTER),
            0,
            expected,
        );
        let elsewhere = Place::new();
        contents(&unpacked(&place.path().join("b.tgz"), &elsewhere))
    };
    let expected = [
        "variable ADMIN_PASSWORD",
        "variable URL_PASSWORD_1",
        "variable PASSWORD_2",
        "runs in an empty directory",
    ];
    assert_absent("CANARY", &bundle("--trust", &expected));
    assert!(bundle("--keep-passwords", &["looks like a secret"]).contains("app:CANARY2@"));
}

#[test]
fn new_stores_no_password_of_its_command() {
    let place = Place::new();
    let new = ["new", "--client=redis", "--", "redis-server", "--requirepass", "CANARY pass"];
    let output = place.faultline(&new).env("DB_PASSWORD", "CANARY pass").output().unwrap();
    assert_absent("CANARY", &expect(&place, &output, 0, &["the secret DB_PASSWORD"]));
    assert_absent("CANARY", &contents(place.path()));
    if installed("redis-server") && has_namespaces() {
        let mut doctor = place.faultline(&["doctor", "system.yaml"]);
        expect(&place, &doctor.env("DB_PASSWORD", "CANARY pass").output().unwrap(), 0, &["works"]);
    }
}
