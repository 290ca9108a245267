//! Runs that start from a prepared cluster.

use test_support::{Place, check};

use crate::systems::toy;

/// Notes in the file `log` what happens, and leaves files whose kind a copy must keep.
const KEYS: &str = r#"  initialize:
    - [sh, -c, 'cd {{ node.data }}; touch a; chmod 400 a; ln a b; ln -s gone c']
    - [sh, -c, 'cd {{ here }}; echo initialize {{ node.name }} >>log']
  working_directory: "{{ here }}"
  environment: { PREPARED: "{{ node.prepared }}", DATA: "{{ node.data }}" }
prepare: true
setup: [command: [sh, -c, 'echo setup {{ with.server }} >>log']]
"#;

const PROLOGUE: &str =
    "import os\nos.system('echo $PREPARED $(cd $DATA; stat -c%a:%h a b; readlink c) >>log')\n";

fn prepared_toy() -> Option<Place> {
    let place = toy()?;
    place.file(
        "system.yaml",
        &place.read("system.yaml").replace("ready:", &format!("{KEYS}ready:")),
    );
    for server in ["server.py", "other.py"] {
        place.file(server, &format!("{PROLOGUE}{}", place.read("mended.py")));
    }
    Some(place)
}

fn count(place: &Place, line: &str) -> usize {
    place.read("log").lines().filter(|it| *it == line).count()
}

#[test]
fn parallel_runs_of_a_campaign_share_a_cluster_for_each_setting() {
    let Some(place) = prepared_toy() else { return };
    let sets = "set: [[], [system.with.server=other.py], [clients.rate=50/s]]";
    place.file("all.yaml", &format!("workloads: [toy.yaml]\nseeds: 1..2\n{sets}\n"));
    place.file("toy.yaml", &place.read("toy.yaml").replace("2s", "1s"));
    check(&place, &["campaign", "all.yaml", "--jobs", "2"], 0, &[]);
    assert_eq!([count(&place, "setup server.py"), count(&place, "setup other.py")], [1, 1]);
    assert_eq!(count(&place, "initialize n2"), 2);
    assert_eq!(count(&place, "false 400:2 400:2 gone"), 2 * 3);
    assert!(count(&place, "true 400:2 400:2 gone") >= 6 * 3, "{}", place.read("log"));
    assert_eq!(place.path().join("campaign/trials").read_dir().unwrap().count(), 0);
}

#[test]
fn single_run_and_its_replay_form_their_own_cluster() {
    let Some(place) = prepared_toy() else { return };
    check(&place, &["run", "toy.yaml"], 0, &[]);
    check(&place, &["replay", "runs/latest", "--trust"], 0, &[]);
    assert!(place.history().contains(r#""f":"prepared""#));
    assert_eq!(count(&place, "true 400:2 400:2 gone"), 3 * count(&place, "setup server.py"));
    assert!(count(&place, "setup server.py") >= 2);
}

#[test]
fn cluster_that_cannot_be_prepared_fails_the_run() {
    let Some(place) = prepared_toy() else { return };
    let system = place.read("system.yaml");
    place.file("system.yaml", &system.replace("prepare:", "  stop: { grace: 1s }\nprepare:"));
    let deaf = "import signal\nsignal.signal(signal.SIGTERM, signal.SIG_IGN)\n";
    place.file("server.py", &format!("{deaf}{}", place.read("server.py")));
    check(&place, &["run", "toy.yaml"], 4, &["cannot prepare the cluster: n3 did not shut down"]);
}

#[test]
fn forbidden_line_while_the_cluster_forms_is_not_lost() {
    let Some(place) = prepared_toy() else { return };
    place.file("system.yaml", &(place.read("system.yaml") + "logs: { convict: [^false$] }\n"));
    let print = "import os\nprint(os.environ['PREPARED'], flush=True)\n";
    place.file("server.py", &format!("{print}{}", place.read("server.py")));
    check(&place, &["run", "toy.yaml"], 4, &["a node logged what `logs` forbids"]);
}

#[test]
fn what_a_copy_would_break_is_an_error_of_the_file() {
    let Some(place) = prepared_toy() else { return };
    let system = place.read("system.yaml");
    for (new, words) in [
        (
            "  initial_files: { a: '{{ node.data }}' }\nprepare: true",
            "cannot use paths such as `node.data`",
        ),
        ("prepare: with.sever", "did you mean `server`?"),
        ("prepare: with.server", "must be true or false"),
    ] {
        place.file("system.yaml", &system.replace("prepare: true", new));
        check(&place, &["validate", "system.yaml"], 2, &[words]);
    }
}
