//! The user's own tests as a workload.

use test_support::{Place, can_lose_power, check, has_namespaces, installed};

/// A node that only hosts commands.
const SYSTEM: &str = "node: { program: sleep, arguments: ['999'] }\nready: { exec: ['true'] }\n\
    leader: none\ncommands: { template: t, on: n1 }\n";
/// Defines `always MESSAGE CONDITION`, which prints a record.
const ALWAYS: &str = r#"always() {
    printf '{"antithesis_assert":{"message":"%s","assert_type":"always","must_hit":true,' "$1"
    printf '"hit":true,"condition":%s,"details":{"sum":99},"location":{"file":"a.py"}}}\n' "$2"
}"#;

fn template(commands: &[(&str, &str)]) -> Place {
    let place = Place::new();
    place.file("system.yaml", SYSTEM);
    std::fs::create_dir(place.path().join("t")).unwrap();
    for (name, script) in commands {
        place.script(&format!("t/{name}"), &format!("#!/bin/sh -e\n{ALWAYS}\n{script}\n"));
    }
    place
}

fn workload(faults: &str) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 1 }}\nworkload: {{ kind: commands }}\n\
         clients: {{ count: 2, rate: 20/s }}\nduration: 2s\nfaults: [{faults}]\n"
    )
}

#[test]
fn template_follows_its_schedule_whatever_it_prints_or_leaves_running() {
    let place = template(&[
        ("first_a", "mkdir running; echo a >table; head -c 9000000 /dev/zero; sleep 999 &"),
        ("first_b", "exec ${0%b}a"),
        (
            "parallel_driver_a",
            "touch running/$$; sleep 0.05; rm running/$$; sed s/^a$/worked/ table",
        ),
        ("serial_driver_a", "rmdir running; sleep 0.05; mkdir running"),
        ("anytime_a", "test ! -e over"),
        ("finally_a", "mkdir over; rmdir running; echo '<all done> worked'"),
        ("helper_a", "exit 1"),
    ]);
    place.run(&workload("").replace("commands", "commands, ok_output: worked"), 0, &[]);
    assert!(place.read("runs/latest/report.html").contains("&lt;all done&gt;"));
}

#[test]
fn runner_that_collects_tests_finds_none_in_the_runs() {
    if !has_namespaces() {
        return;
    }
    let place = Place::new();
    place.file("system.yaml", &SYSTEM.replace("commands: { template: t, on: n1 }\n", ""));
    place.file("a.test", "test \"$(find . -name a.test)\" = ./a.test && echo worked");
    let commands = "commands, drivers: [[sh, a.test]], ok_output: worked";
    // The second run also has the copies of the first beside it.
    for _ in 0..2 {
        place.run(&workload("").replace("commands", commands), 0, &[]);
    }
    assert!(place.path().join("runs/latest/system/a.test").exists());
}

#[test]
fn generated_faults_wait_for_a_runner_that_starts_slowly() {
    if !installed("redis-server") || !has_namespaces() {
        return;
    }
    let place = Place::new();
    place.file("test.sh", "sleep 9; timeout 9 redis-cli -e -h $FAULTLINE_NODES INCR visits");
    let new =
        ["new", "w.yaml", "--system=redis", "--nodes=1", "--kind=commands", "--faults=partition"];
    check(&place, &new, 0, &[]);
    let workload = place.read("w.yaml").replace("pytest, -x, tests", "sh, test.sh");
    place.run(&workload.replace("pytest, tests", "'true'"), 0, &["isolate n1"]);
}

#[test]
fn single_client_takes_turns_at_all_nodes() {
    let place = Place::new();
    let commands = "{ drivers: [[sh, -ec, 'touch {{ node.name }}']]}";
    place.file("system.yaml", &SYSTEM.replace("{ template: t, on: n1 }", commands));
    let workload = workload("").replace("nodes: 1", "nodes: 3").replace("count: 2", "count: 1");
    place.file("w.yaml", &workload);
    place.output_or_unknown(&["run", "w.yaml"]); // Such a driver also succeeds without a cluster.
    assert!(["n1", "n2", "n3"].iter().all(|node| place.path().join(node).exists()));
}

#[test]
fn commands_share_the_faults_of_their_node_and_are_not_blamed_for_them() {
    let place = template(&[
        ("parallel_driver_a", "if mkdir once; then sleep 999; fi; echo a >>file"),
        ("eventually_a", "grep -qx a file"),
        ("finally_a", "exit 1"),
    ]);
    let faults = "{ at: 0s, for: 1s, all_of: [disk: { node: n1, on: write, error: ENOSPC }] }, \
                  { at: 1500ms, for: 100ms, all_of: [kill: { node: n1 }] }";
    place.run(&workload(faults), 0, &["killed with its node", "after an injected disk error"]);
}

#[test]
fn assertion_outlives_truncation_and_its_template_is_bundled() {
    if !can_lose_power() {
        return;
    }
    let check_file = "test -s file || always 'is kept' false >$ANTITHESIS_SDK_LOCAL_OUTPUT
                      always other true >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl";
    let place = template(&[("first_a", "echo a >file"), ("anytime_a", check_file)]);
    let workload = workload("{ at: 500ms, for: 100ms, all_of: [power_loss: { node: n1 }] }");
    place.file("conftest.py", "");
    place.run(&workload, 1, &["Always `is kept` was false", "a.py", r#"{"sum":99}"#]);
    let bundle = ["bundle", "runs/latest", "--tries", "0", "--output", "b.tar.gz"];
    check(&place, &bundle, 0, &["conftest.py: no command names it"]);
    std::fs::remove_dir_all(place.path().join("t")).unwrap();
    let mut tar = std::process::Command::new("tar");
    assert!(tar.args(["xf", "b.tar.gz"]).current_dir(place.path()).status().unwrap().success());
    check(&place, &["validate", "w-1/workload.yaml"], 0, &[]);
}

#[test]
fn new_workload_runs_the_commands_of_its_system_file() {
    let place = template(&[("anytime_a", "true")]);
    check(&place, &["new", "w.yaml", "--system", "system.yaml"], 0, &[]);
    check(&place, &["plan", "w.yaml"], 0, &["4 clients run commands"]);
}

#[test]
fn driver_that_something_else_kills_prevents_a_pass() {
    let place = template(&[("parallel_driver_a", "if mkdir once; then kill -9 $$; fi")]);
    place.run(&workload(""), 3, &["did not come from Faultline"]);
}

#[test]
fn crash_in_the_background_prevents_a_pass() {
    let place = template(&[("anytime_a", "(sh -c 'ulimit -c 0; sleep 0.3; kill -SEGV $$' &)")]);
    place.run(&workload(""), 3, &["a background process of `anytime_a` crashed"]);
}

#[test]
fn suite_that_hides_refused_connections_is_unknown_and_a_missing_program_is_named() {
    let place = Place::new();
    place.file("system.yaml", SYSTEM.split("commands").next().unwrap());
    let with = |driver| workload("").replace("commands", &format!("commands, drivers: [{driver}]"));
    place.run(&with("[no-such-program]"), 4, &["cannot find the executable `no-such-program`"]);
    if installed("bash") {
        let hides = with("[bash, -c, 'echo >/dev/tcp/$FAULTLINE_NODES/1; true']");
        place.run(&(hides + "expect: { recovers_within: 3s }"), 3, &["also succeeds"]);
    }
}

#[test]
fn library_keeps_the_record_of_a_process_without_environment_or_descriptors() {
    if !installed("python3") || !can_lose_power() {
        return;
    }
    let script = r#"python3 -c 'import ctypes, os, resource, sys
os.environ.clear()
library, record = ctypes.CDLL("/usr/lib/libvoidstar.so"), sys.argv[1].encode()
resource.setrlimit(resource.RLIMIT_NOFILE, (0, 0))
library.fuzz_json_data(record, len(record))
os.kill(os.getpid(), 9)' "$(always kept false)""#;
    let place = template(&[("first_a", script), ("anytime_a", "true")]);
    place.run(&workload(""), 1, &["Always `kept` was false"]);
}

#[test]
fn database_that_is_only_partly_on_the_disk_of_its_node_is_unknown() {
    if !can_lose_power() {
        return;
    }
    let script = "for file in $FAULTLINE_SHARED/ledger ../wal table; do
                      echo a >>$file; cat $file
                  done; if [ $(wc -l <../wal) -gt 5 ]; then sync table; fi";
    let place = template(&[("parallel_driver_a", script)]);
    let fault = "{ on: { file: { node: n1, on: fsync } }, for: 100ms, \
                 all_of: [power_loss: { node: n1 }] }";
    place.run(&workload(fault).replace("2s", "6s"), 3, &["/wal, so the power loss missed"]);
}

#[test]
fn driver_that_hides_its_errors_is_unknown_and_its_control_violates_nothing() {
    if !can_lose_power() {
        return;
    }
    let script = "always ran true >>$ANTITHESIS_SDK_LOCAL_OUTPUT
                  touch file; test ! -s file || always wrote false >>$ANTITHESIS_SDK_LOCAL_OUTPUT";
    let place = template(&[("parallel_driver_a", script)]);
    place.run(&workload(""), 3, &["also succeeds while the cluster is down"]);
    assert_eq!(place.read("runs/latest/data/n1/data/file"), "");
}

#[test]
fn files_that_drivers_write_after_the_heal_must_matter_to_a_command() {
    if !can_lose_power() {
        return;
    }
    let run = |driver, last, code, expected: &[&str]| {
        let first = ("first_a", "echo header >table");
        let place = template(&[first, ("parallel_driver_a", driver), ("eventually_a", last)]);
        // Only a run that shows no work waits for this limit.
        let limit = if code == 0 { "" } else { "expect: { recovers_within: 1s }" };
        place.run(&(workload("").replace("2s", "1s") + limit), code, expected);
    };
    let checks = "grep -q header table";
    let works = "grep -q header table; echo a >>table";
    run("date >>log", checks, 3, &["also succeeds while the cluster is down or corrupt"]);
    run("echo a >>table", checks, 0, &[]);
    run(works, "true", 0, &[]);
    run("date >>log", "rm log", 3, &["also succeeds"]);
    let asserts = "! grep -q header table || always kept true >>$ANTITHESIS_SDK_LOCAL_OUTPUT";
    run("! grep -q header table || echo a >>table", asserts, 0, &[]);
    run(checks, checks, 0, &[]);
}

#[test]
fn writes_of_others_are_not_the_work_of_a_driver() {
    let run = |first, driver, expected| {
        let last = ("eventually_a", "grep -q header table");
        template(&[("first_a", first), driver, last]).run(&workload(""), 3, &[expected]);
    };
    run("echo header >table", ("singleton_driver_a", "sleep 3"), "does not fail");
    let beats = "echo header >table; while sleep 0.01; do echo beat >>table; done &";
    run(beats, ("parallel_driver_a", "sleep 0.1; date >>log"), "also succeeds");
}

#[test]
fn what_a_singleton_did_before_the_last_fault_is_no_work() {
    let run = |before, after, keys, code, expected: &[&str]| {
        let waits = r#"touch began; until grep -qs '"heal"' $HISTORY; do sleep 0.1; done"#;
        let place = template(&[("singleton_driver_a", &format!("{before}; {waits}; {after}"))]);
        let node = "sh, arguments: [-c, 'until [ -e began ]; do sleep 0.1; done; echo began; \
                    exec sleep 999'], working_directory: '{{ node.data }}'";
        place.file("system.yaml", &SYSTEM.replace("sleep, arguments: ['999']", node));
        let history = place.path().join("runs/*/history.jsonl");
        let keys = format!("commands, environment: {{ HISTORY: '{}' }}{keys}", history.display());
        let fault =
            "{ on: { log: { pattern: began } }, for: 100ms, all_of: [pause: { node: n1 }] }";
        place.run(&workload(fault).replace("commands", &keys).replace("2s", "3s"), code, expected);
    };
    run("true", "sleep 1; test ! -s began; echo worked", ", ok_output: worked", 0, &[]);
    run("echo worked", "echo no", ", ok_output: worked", 3, &["showed no work"]);
}

/// Runs a driver against a Redis without files. `restart` are more arguments for its second start.
fn run_on_redis(restart: &str, driver: &str, code: i32, expected: &[&str]) {
    let place = Place::new();
    let start = format!(
        "redis-server --protected-mode no --save '' --unixsocket socket \
         $(mkdir started 2>/dev/null || echo {restart})"
    );
    let system = format!(
        "node: {{ program: sh, arguments: [-c, \"exec {start}\"], \
         working_directory: '{{{{ node.data }}}}' }}\nready: {{ tcp: {{ port: 6379 }} }}\n\
         leader: none\ncommands: {{ drivers: [[sh, -c, '{driver}']], on: n1 }}"
    );
    place.file("system.yaml", &system);
    let fault = "{ on: { served: { writes: 8 } }, for: 100ms, all_of: [kill: { node: n1 }] }";
    let limit = if code == 0 { "" } else { "expect: { recovers_within: 2s }" };
    place.run(&(workload(fault).replace("2s", "4s") + limit), code, expected);
}

#[test]
fn responses_show_the_errors_that_a_driver_discards() {
    if !installed("redis-server") || !can_lose_power() {
        return;
    }
    let adds = "redis-cli incr a >/dev/null";
    let full = "--maxmemory 1";
    run_on_redis("", adds, 0, &[]);
    run_on_redis(full, adds, 3, &["`INCR` requests succeeded before", "the code OOM"]);
    run_on_redis("", "redis-cli -s socket incr a >/dev/null", 0, &["only the exit code shows"]);
}

/// Runs `curl` against two HTTP servers, and kills n1. `restart` is what it does when it restarts.
fn run_on_http(restart: &str, keys: &str, code: i32, expected: &[&str]) {
    let place = Place::new();
    let start = format!("if mkdir started; then echo a >page; else {restart}; fi");
    let system = format!(
        "node: {{ program: sh, arguments: [-c, '{start}; exec python3 -m http.server'], \
         working_directory: '{{{{ node.data }}}}' }}\nready: {{ tcp: {{ port: 8000 }} }}\n\
         leader: none\n\
         commands: {{ drivers: [[curl, -fsS, '{{{{ node.address }}}}:8000/page']], {keys} }}"
    );
    place.file("system.yaml", &system);
    let fault = "{ on: { served: { writes: 6 } }, for: 1s, all_of: [kill: { node: n1 }] }";
    place.run(&workload(fault).replace("nodes: 1", "nodes: 2").replace("2s", "4s"), code, expected);
}

#[test]
fn drivers_may_fail_until_each_node_is_back_and_each_must_restart() {
    if installed("python3") && installed("curl") {
        let allowed = "drivers_may_fail: during-incidents";
        run_on_http("true", "", 1, &["× curl: (7)", "Every failure was during an incident"]);
        run_on_http("sleep 2", allowed, 0, &["allowed errors: "]);
        let refuses = "exec python3 -c \"import http.server as h; h.test(port=8000)\"";
        run_on_http(refuses, allowed, 3, &["never succeeded on n1", "501"]);
    }
}

#[test]
fn driver_that_no_fault_has_reached_may_not_fail() {
    if installed("python3") && installed("curl") {
        let allowed = "drivers_may_fail: during-incidents";
        run_on_http("rm page", allowed, 1, &["No fault explains the failure", "404"]);
    }
}

#[test]
fn control_tests_ok_output() {
    let place = template(&[("parallel_driver_a", "echo ok cached")]);
    let workload = workload("{ at: 500ms, for: 100ms, all_of: [kill: { node: n1 }] }");
    place.run(&workload.replace("commands", "commands, ok_output: ^ok"), 3, &["also succeeds"]);
}

#[test]
fn shortened_output_has_no_part_of_a_secret() {
    let place = template(&[("first_a", "printf %s%1990s $KEY .; exit 1"), ("anytime_a", "true")]);
    place.file("key", "Zq81-beginning-Xw73kPend");
    let system = SYSTEM.replace("on: n1", "on: n1, environment: { KEY: '{{ with.key }}' }");
    place.file("system.yaml", &(system + "with: { key: { secret_file: key } }"));
    place.run(&workload(""), 3, &["`first_a` never worked"]);
    assert!(!place.read("runs/latest/history.jsonl").contains("Xw73kPend"));
}

#[test]
fn finally_does_not_run_after_background_processes_were_killed() {
    let driver = "if mkdir once; then sleep 999 & fi; touch file";
    let place = template(&[("parallel_driver_a", driver), ("finally_a", "exit 1")]);
    place.run(&workload(""), 3, &["no `finally_` command may run"]);
}

#[test]
fn driver_that_retries_before_it_hides_an_error_is_unknown() {
    if can_lose_power() {
        let place = template(&[("parallel_driver_a", "touch file; test ! -s file || sleep 4")]);
        place.run(&workload(""), 3, &["also succeeds while the cluster is down"]);
    }
}

#[test]
fn controls_do_not_fail_on_each_others_locks() {
    let locks = "mkdir lock; sleep 0.2; rmdir lock";
    let place = template(&[("serial_driver_a", locks), ("serial_driver_b", locks)]);
    place.file("system.yaml", &SYSTEM.replace(", on: n1", ""));
    place.run(&workload(""), 3, &["also succeeds"]);
}

#[test]
fn file_that_only_first_writes_outside_the_data_is_unknown() {
    if !can_lose_power() {
        return;
    }
    let driver = "cat ../table >>log; if [ $(wc -l <log) -gt 5 ]; then sync log; fi";
    let first = "sleep 0.1; echo a >../table";
    let place = template(&[("first_a", first), ("parallel_driver_a", driver)]);
    let fault = "{ on: { file: { node: n1, on: fsync } }, for: 100ms, \
                 all_of: [power_loss: { node: n1 }] }";
    place.run(&workload(fault).replace("2s", "6s"), 3, &["/table, so the power loss missed"]);
}

#[test]
fn file_that_is_read_only_until_the_power_loss_holds_no_state() {
    if !can_lose_power() {
        return;
    }
    let place = template(&[(
        "parallel_driver_a",
        "echo a >>table; sync table .; grep -qx a table; echo worked",
    )]);
    let node = "sh, arguments: [-c, 'test -e $0 && exec sleep 999; while :; do echo a 1<>$0; done', \
                '{{ here }}/memory'], working_directory: '{{ node.data }}'";
    place.file("system.yaml", &SYSTEM.replace("sleep, arguments: ['999']", node));
    let fault = "{ on: { served: { writes: 5 } }, for: 100ms, all_of: [power_loss: { node: n1 }] }";
    let workload = workload(fault).replace("commands", "commands, ok_output: worked");
    place.run(&workload.replace("2s", "4s"), 0, &[]);
}
