//! `faultline bundle`: one file that repeats a violation elsewhere, and reveals nothing about the
//! machine on which it was made.

use std::path::{Path, PathBuf};
use std::process::Command;

use test_support::{Place, check, installed, text};

use crate::systems::toy;

const WORKLOAD: &str = "\
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 300/s }
workload: { kind: register, keys: 2 }
duration: 6s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
";

/// Unpacks a bundle into a directory of its own, and returns the directory within.
pub(crate) fn unpacked(bundle: &Path, place: &Place) -> PathBuf {
    let status = Command::new("tar").arg("xzf").arg(bundle).current_dir(place.path()).status();
    assert!(status.unwrap().success());
    let mut entries = std::fs::read_dir(place.path()).unwrap();
    entries.next().unwrap().unwrap().path()
}

/// Runs the script of a bundle where `faultline` is on the PATH, or is not.
pub(crate) fn reproduce(directory: &Path, path: &str) -> (Option<i32>, String) {
    let mut script = Command::new("sh");
    script.arg("reproduce.sh").current_dir(directory).env("PATH", path);
    let output = script.output().unwrap();
    (output.status.code(), text(&output))
}

pub(crate) fn path_with_faultline() -> String {
    let directory = Path::new(env!("CARGO_BIN_EXE_faultline")).parent().unwrap();
    format!("{}:/usr/bin:/bin", directory.display())
}

/// Returns all texts of a bundle, with their names.
fn texts(directory: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(texts(&path))
        } else {
            found.push((path.clone(), std::fs::read_to_string(path).unwrap()))
        }
    }
    found
}

#[test]
fn a_bundle_repeats_the_violation_in_an_empty_directory() {
    let place = Place::new();
    place.simulate_violation("small.yaml", WORKLOAD);
    let output = place.output(&["bundle", "runs/latest", "--tries", "4", "--time", "5s", "--json"]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(result["came_back"].as_u64().unwrap() >= 1, "{result}");
    assert_eq!(result["runs"], 4, "{result}");

    let elsewhere = Place::new();
    let directory = unpacked(&place.path().join(result["bundle"].as_str().unwrap()), &elsewhere);
    let report = std::fs::read_to_string(directory.join("bug-report.md")).unwrap();
    let rate = format!("it reproduced in {} of 4 runs", result["came_back"]);
    assert!(report.contains(&rate) && report.contains("## Expected behaviour"), "{report}");
    let (code, printed) = reproduce(&directory, &path_with_faultline());
    assert_eq!(code, Some(1), "{printed}");
    assert!(printed.contains("Reproduced in run 1"), "{printed}");
    let (code, printed) = reproduce(&directory, "/usr/bin:/bin");
    assert_eq!(code, Some(4), "{printed}");
    assert!(printed.contains("there is no program `faultline` on the PATH"), "{printed}");
    let run_files = directory.join("recording");
    check(&elsewhere, &["check", run_files.to_str().unwrap()], 1, &["linearizable"]);
}

#[test]
fn a_bundle_reveals_nothing_about_the_machine_and_lists_what_it_replaced() {
    let place = Place::new();
    place.simulate_violation("small.yaml", WORKLOAD);
    let run = std::fs::canonicalize(place.path().join("runs/latest")).unwrap();
    let secret = "hunter2-hunter2";
    let home = "/home/carol/cluster/n1.conf";
    let log = format!("read {home} with {secret} from 192.168.7.9, see {}\n", run.display());
    std::fs::write(run.join("logs/n1.1.log"), &log).unwrap();
    let bundle = |name: &str| {
        let arguments = ["bundle", "runs/latest", "--tries", "0", "--output", name];
        let output = place.faultline(&arguments).env("DB_PASSWORD", secret).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", text(&output));
        text(&output)
    };
    let printed = bundle("one.tar.gz");
    for listed in ["the value of DB_PASSWORD", "192.168.7.9", "/home/carol/cluster/…"] {
        assert!(printed.contains(listed), "{listed}: {printed}");
    }
    assert!(!printed.contains(secret), "{printed}");
    bundle("two.tar.gz");
    let [one, two] = ["one.tar.gz", "two.tar.gz"].map(|name| place.path().join(name));
    assert!(std::fs::read(&one).unwrap() == std::fs::read(two).unwrap(), "the same bytes");

    let elsewhere = Place::new();
    let directory = unpacked(&one, &elsewhere);
    let place = place.path().display().to_string();
    for (name, text) in texts(&directory) {
        for foreign in [secret, "carol", "192.168.7.9", &place] {
            assert!(!text.contains(foreign), "{foreign} in {}", name.display());
        }
    }
    let log = std::fs::read_to_string(directory.join("recording/logs/n1.1.log")).unwrap();
    assert_eq!(log, "read elsewhere/n1.conf with removed from address-1, see recording\n");
}

/// A system file whose every program leaves a trace.
const SYSTEM: &str = "\
name: trap
node: { program: touch, version: [STARTED], arguments: [STARTED] }
ready: { tcp: { port: 1 } }
leader: { log: leader }
clients: { register: { stdio: { program: sh, arguments: [\"{{ here }}/bridge.sh\"] } } }
";

/// Makes a run directory of the reference node look like one of a system that another user defined.
fn with_system_file(place: &Place) -> PathBuf {
    let run = std::fs::canonicalize(place.path().join("runs/latest")).unwrap();
    let edit = |name: &str, from: &str, to: &str| {
        let text = std::fs::read_to_string(run.join(name)).unwrap();
        assert!(text.contains(from), "{text}");
        std::fs::write(run.join(name), text.replacen(from, to, 1)).unwrap();
    };
    edit(
        "run.json",
        "\"planted\": \"ack-before-commit\"",
        "\"planted\": null, \"folder\": \"/etc\"",
    );
    edit("workload.yaml", "kind: raft", "file: /etc/hostname");
    std::fs::write(run.join("system.yaml"), SYSTEM).unwrap();
    std::fs::create_dir(run.join("system")).unwrap();
    std::fs::write(run.join("system/bridge.sh"), "touch STARTED\n").unwrap();
    run
}

#[test]
fn a_run_directory_alone_starts_no_program_and_reads_no_other_file() {
    let place = Place::new();
    place.simulate_violation("small.yaml", WORKLOAD);
    let run = with_system_file(&place);
    check(&place, &["bundle", "runs/latest", "-o", "b.tar.gz"], 0, &["add --trust"]);
    assert!(!place.path().join("STARTED").exists());
    let elsewhere = Place::new();
    let directory = unpacked(&place.path().join("b.tar.gz"), &elsewhere);
    assert_eq!(std::fs::read_to_string(directory.join("system/system.yaml")).unwrap(), SYSTEM);
    assert!(directory.join("system/bridge.sh").exists());
    let workload = std::fs::read_to_string(directory.join("workload.yaml")).unwrap();
    assert!(workload.contains("file: system/system.yaml"), "{workload}");

    std::fs::remove_file(run.join("system/bridge.sh")).unwrap();
    std::os::unix::fs::symlink("/etc/hostname", run.join("system/bridge.sh")).unwrap();
    check(
        &place,
        &["bundle", "runs/latest"],
        2,
        &["bridge.sh is a symbolic link, which a run never creates"],
    );
}

#[test]
fn the_files_of_a_run_are_found_from_any_directory_even_if_the_system_file_is_gone() {
    let Some(place) = toy() else { return };
    let run = ["run", "toy.yaml", "--seed", "1", "--set", "clients.rate=300/s", "--quiet"];
    check(&place, &run, 1, &["toy"]);
    let run = std::fs::canonicalize(place.path().join("runs/latest")).unwrap();
    let run = run.to_str().unwrap();
    let elsewhere = Place::new();
    let shrink = ["shrink", run, "--times", "2", "--time", "1s"];
    check(&elsewhere, &shrink, 2, &["add --trust"]);
    let shrink = [&shrink[..], &["--trust"]].concat();
    check(&elsewhere, &shrink, 1, &["shrink: tried ", "reproduced in "]);

    for name in ["system.yaml", "server.py"] {
        std::fs::remove_file(place.path().join(name)).unwrap();
    }
    let arguments = ["bundle", run, "--trust", "--no-shrink", "--tries", "2", "-o", "toy.tar.gz"];
    check(&elsewhere, &arguments, 0, &["reproduced   "]);
    let empty = Place::new();
    let directory = unpacked(&elsewhere.path().join("toy.tar.gz"), &empty);
    let (code, printed) = reproduce(&directory, &path_with_faultline());
    assert_eq!(code, Some(1), "{printed}");
}

/// Bundles the latest run, and repeats it where the files of the run are gone. Returns the report.
fn repeats_elsewhere(place: Place) -> String {
    let bundles = Place::new();
    let empty = Place::new();
    let bundle = bundles.path().join("b.tar.gz");
    let arguments = ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries", "2", "-o"];
    check(&place, &[&arguments[..], &[bundle.to_str().unwrap()]].concat(), 0, &["reproduced   "]);
    drop(place);
    let directory = unpacked(&bundle, &empty);
    let (code, printed) = reproduce(&directory, &path_with_faultline());
    assert_eq!(code, Some(1), "{printed}");
    std::fs::read_to_string(directory.join("bug-report.md")).unwrap()
}

#[test]
fn bundle_has_a_file_with_a_space_in_its_name_and_reports_the_settings() {
    let Some(place) = toy() else { return };
    std::fs::rename(place.path().join("server.py"), place.path().join("my server.py")).unwrap();
    let system = place.read("system.yaml");
    place.file("system.yaml", &system.replace("server: server.py", "server: my server.py"));
    check(&place, &["run", "toy.yaml", "--seed", "1", "--set", "clients.rate=300/s"], 1, &[]);
    let report = repeats_elsewhere(place);
    assert!(report.contains("server: \"my server.py\""), "{report}");
    assert!(report.contains("In the whole run: ") && !report.contains("root"), "{report}");
}

#[test]
fn private_key_is_in_no_run_or_bundle_and_a_replay_uses_the_original() {
    let Some(place) = toy() else { return };
    place.file("tls.pem", "-----BEGIN EC PRIVATE KEY-----\nhush\n-----END EC PRIVATE KEY-----\n");
    let needs_key = "\nnode:\n  initialize: [[test, -s, '{{ here }}/tls.pem']]\n";
    place.file("system.yaml", &place.read("system.yaml").replace("\nnode:\n", needs_key));
    check(&place, &["run", "toy.yaml", "--seed", "1", "--set", "clients.rate=300/s"], 1, &[]);
    let copies = place.path().join("runs/latest/system");
    assert!(copies.join("server.py").exists() && !copies.join("tls.pem").exists());

    let bundle = ["bundle", "runs/latest", "--trust", "--no-shrink", "--tries", "1", "-o", "b.tgz"];
    let printed = text(&place.output(&bundle));
    assert!(printed.contains("tls.pem: it contains a private key"), "{printed}");
    let empty = Place::new();
    let files = texts(&unpacked(&place.path().join("b.tgz"), &empty));
    assert!(files.iter().all(|(_, text)| !text.contains("hush")));

    // The replay now starts from the copies.
    place.file("system.yaml", &(place.read("system.yaml") + "# changed\n"));
    check(&place, &["replay", "runs/latest", "--trust"], 1, &[]);
}

#[test]
fn bundle_has_the_program_for_maelstrom_and_what_it_imports() {
    if !installed("python3") {
        return;
    }
    let program = "#!/usr/bin/env python3\nimport json, sys\nfrom reply import reply\n\
                   for line in sys.stdin:\n    print(json.dumps(reply(json.loads(line))), flush=True)\n";
    let reply = "def reply(request):\n    body = request['body']\n    \
                 body = {'type': body['type'] + '_ok', 'in_reply_to': body['msg_id']}\n    \
                 body.update({'echo': 'wrong'} if body['type'] == 'echo_ok' else {})\n    \
                 return {'src': request['dest'], 'dest': request['src'], 'body': body}\n";
    for command in [&["./wrong echo.py"][..], &["python3", "--", "wrong echo.py"]] {
        let place = Place::new();
        place.script("wrong echo.py", program);
        place.file("reply.py", reply);
        let echo = ["maelstrom", "-w", "echo", "--node-count", "1", "--time-limit", "1", "--bin"];
        check(&place, &[&echo[..], command].concat(), 1, &[]);
        check(&place, &["bundle", "runs/latest"], 0, &["copied only with --trust"]);
        assert!(repeats_elsewhere(place).contains("`faultline`, `python3`"));
    }
}

#[test]
fn a_run_without_a_violation_has_no_bundle() {
    let place = Place::new();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples");
    let pass = samples.join("run-v1/pass");
    check(&place, &["bundle", pass.to_str().unwrap()], 2, &["the run has no violation"]);
    let mut runs = vec![samples.join("run-v1/violation")];
    for release in test_support::RELEASES {
        test_support::unpack_release(release, place.path());
        runs.push(place.path().join(release).join("violation"));
    }
    for run in runs.iter().filter(|run| run.exists()) {
        let arguments = ["bundle", run.to_str().unwrap(), "--tries", "0", "-o", "old.tar.gz"];
        check(&place, &arguments, 0, &["old.tar.gz"]);
    }
}
