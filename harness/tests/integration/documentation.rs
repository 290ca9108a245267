//! The example of the README and every command of the tutorials do what they say.
//!
//! These are the longest tests. Tests start in the order of their names, so the name of this module
//! makes them start early.

use std::path::Path;

use test_support::scheduler::run_cluster;
use test_support::{PATH, Place, can_lose_power, has_namespaces, installed, repository, text};

#[test]
fn example_of_the_readme_fails_unless_redis_syncs_every_write() {
    if !installed("redis-server") || !can_lose_power() {
        return;
    }
    let blocks = blocks("README.md", "console norun=tested-by-integration");
    let commands = Vec::from_iter(blocks[0].lines().filter_map(|line| line.strip_prefix("$ ")));
    let commands = commands.join("\n");
    let output = execute(&format!("{commands} || echo \"exit code $?\""));
    assert!(output.contains("FAIL  durability") && output.contains("exit code 1"), "{output}");
    let output = execute(&commands.replace("--appendonly", "--appendfsync always --appendonly"));
    assert!(output.contains("PASS  every guarantee holds"), "{output}");
}

#[test]
fn tutorial_finds_three_bugs() {
    if !installed("bash") {
        return;
    }
    let output = follow("tutorial.md");
    let violations = [
        "FAIL  linearizable",
        "a violation (linearizable) reproduced in ", // Once is enough: threads run as they like.
        "FAIL  commit-quorum",
        "FAIL  progress",
    ];
    for violation in violations {
        assert!(output.contains(violation), "no `{violation}` in: {output}");
    }
    assert_eq!(output.matches("exit code 1").count(), violations.len(), "{output}");
    // The bug without a fault, the replay without the bug, and two workloads on a correct node.
    assert_eq!(output.matches("PASS  every check holds").count(), 4, "{output}");
}

#[test]
fn own_system_is_tested() {
    if !installed("bash") || !installed("python3") || !has_namespaces() {
        return;
    }
    let output = follow("your-system.md");
    for line in ["exit code 3", "system.yaml works", "FAIL  durability", "PASS  every guarantee"] {
        assert_eq!(output.matches(line).count(), 1, "{line}: {output}");
    }
}

/// Runs the commands of a page in `docs/`, all blocks marked `sh`, and returns what they print. Any
/// command that fails unexpectedly fails the test.
fn follow(page: &str) -> String {
    execute(&blocks(&format!("docs/{page}"), "sh").join("\n"))
}

fn execute(script: &str) -> String {
    // A repetition begins in an empty directory.
    let script = format!("cd \"$(mktemp -dp .)\"\nln -s \"$WORKLOADS\" workloads\n{script}");
    let place = Place::new();
    let binary = Path::new(env!("CARGO_BIN_EXE_faultline")).parent().unwrap();
    let path = format!("{}:{}", binary.display(), *PATH);
    let mut command = std::process::Command::new("bash");
    command.args(["-euc", &script]).env("PATH", path).current_dir(place.path());
    let output = run_cluster(command.env("WORKLOADS", repository("workloads")), |_| false);
    let text = text(&output);
    assert!(output.status.success(), "{text}");
    text
}

/// Returns the code blocks of a page that are in this language.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let page = std::fs::read_to_string(repository(page)).unwrap();
    let start = format!("```{language}\n");
    page.split(&start).skip(1).map(|block| block.split("```").next().unwrap().into()).collect()
}
