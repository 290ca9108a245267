//! A flag or a key takes effect, or is refused. `flags.txt` says which, for each kind of system.
//!
//! Every program here exits at once, so no cluster forms.

use test_support::{Place, check, text};

const TABLE: &str = include_str!("flags.txt");

/// The commands that start clusters.
const COMMANDS: &str =
    "audit bundle campaign doctor maelstrom replay run search shrink simulate up with";

/// The flags that no system sees: they choose seeds, limits and output, or give a permission.
const OF_THE_HARNESS: &str = "\
    --allow-known --allow-slow-host --compress --fail-fast --full --help --hold --json --junit \
    --keep-passwords --label --memory-limit --no-compress --no-shrink --out --output --owner \
    --publish-to-all --quiet --repeat --report-failures-only --resume --retries --save --seed \
    --seeds --shard --short --stop-after --summary --time --time-limit --timeout --times --tries \
    --trust --until-failure --violation";

/// Flags of one command that apply to every system that it takes.
const OF_ONE_COMMAND: [(&str, &str); 3] = [
    ("simulate", "--jobs"),
    ("shrink", "--jobs"),
    (
        "maelstrom",
        "--availability --concurrency --latency --nemesis --node --node-count --nodes-file --rate \
         --workload",
    ),
];

/// What all system files have.
const COMMON: &str = "
ready: { tcp: { port: 1 } }
leader: none
clients:
  register:
    read: { http: { url: 'http://{{ node.address }}:1/' }, ok: status == 200, value: text | int }
    write: { http: { method: PUT, url: 'http://{{ node.address }}:1/' }, ok: status == 200 }
";

/// A kind of system, in the order of the table's cells.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Raft,
    File,
    BuiltIn,
    Roles,
    Image,
    Existing,
    Maelstrom,
}

impl Kind {
    /// Returns its name on a command line.
    fn name(self) -> &'static str {
        match self {
            Self::Raft => "raft",
            Self::BuiltIn => "etcd",
            Self::Maelstrom => "maelstrom",
            Self::File | Self::Roles | Self::Image | Self::Existing => "system.yaml",
        }
    }

    /// Returns the keys of its system file that say where the nodes come from.
    fn nodes(self) -> &'static str {
        match self {
            Self::Raft | Self::BuiltIn | Self::Maelstrom => "",
            Self::File => {
                "with: { unread: 1, program: ./own }\nversions: { 3.5.1: { program: ./other }, same: { unread: 2 } }\n\
                 node: { program: '{{ with.program }}', ports: [1] }"
            }
            Self::Roles => {
                "with: { unread: 1 }\nroles:\n\
                 \x20 store: { names: [n1], node: { program: ./own, ports: [1] } }\n\
                 \x20 proxy: { names: [n2], node: { program: ./other, ports: [1] },\
                 \x20 after: [store] }"
            }
            Self::Image => "with: { unread: 1 }\nnode: { image: 'oci:absent' }",
            Self::Existing => "with: { unread: 1 }\nnodes: [{ name: n1, address: 127.0.0.1 }]",
        }
    }

    fn workload(self) -> String {
        let system = match self {
            Self::Raft | Self::File | Self::BuiltIn | Self::Image => {
                let key = if self.nodes().is_empty() { "kind" } else { "file" };
                format!("{{ {key}: {}, nodes: 1 }}", self.name())
            }
            Self::Roles | Self::Existing => self.name().into(),
            Self::Maelstrom => "{ kind: maelstrom, program: ./own, names: [n1] }".into(),
        };
        format!(
            "system: {system}\nclients: {{ count: 1, rate: 50/s }}\nduration: 1s\nfaults: none\n\
             workload: {{ kind: register, keys: 1, mix: {{ read: 1, write: 1 }} }}\n"
        )
    }

    /// Writes all files that the table names.
    fn place(self) -> Place {
        let place = Place::new();
        std::fs::create_dir(place.path().join("bin")).unwrap();
        for program in ["own", "other", "bin/etcd"] {
            place.script(program, "#!/bin/sh\nexit 1\n");
        }
        place.script("stub", &format!("#!/bin/sh\ntouch {}/ran\nexit 1\n", place.path().display()));
        place.file("system.yaml", &format!("{}{COMMON}", self.nodes()));
        place.file("WORKLOAD", &self.workload());
        let matrix = "workloads: [WORKLOAD]\nseeds: 1..1\nset: [[clients.count=2]]\n";
        place.file("CAMPAIGN", &format!("{matrix}programs: [stub]\n"));
        let audit = "generic: [WORKLOAD]\nexpect: [linearizable]\n";
        place.file("AUDIT", &format!("{audit}program: own\nbugs: {{ a: {{ program: stub }} }}\n"));
        place.file("PLANTED", &format!("{audit}bugs: {{ double-vote: {{}} }}\n"));
        place
    }
}

/// Returns each command of the table with its cells.
fn rows() -> Vec<(&'static str, Vec<&'static str>)> {
    let lines = Vec::from_iter(TABLE.lines().filter(|it| !it.is_empty() && !it.starts_with('#')));
    lines.chunks(2).map(|row| (row[0], row[1].trim().split(" | ").collect())).collect()
}

fn has_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|it| it == word)
}

/// Whether the `run.json` of some run has a text.
fn is_stored(place: &Place, wanted: &str) -> bool {
    let files = glob::glob(place.path().join("runs/*/run.json").to_str().unwrap()).unwrap();
    files.flatten().any(|file| std::fs::read_to_string(file).is_ok_and(|it| it.contains(wanted)))
}

/// Stores the runs that a command names.
fn store_runs(place: &Place, kind: Kind, command: &str) {
    if has_word(command, "RUN") {
        let broken: &[&str] = if matches!(kind, Kind::Raft) { &["--node-bin=own"] } else { &[] };
        check(place, &[&["run", "WORKLOAD", "--out=stored"], broken].concat(), 4, &[]);
        std::os::unix::fs::symlink("stored/latest", place.path().join("RUN")).unwrap();
        // A cluster that did not start has none.
        place.file("RUN/schedule.jsonl", "");
    }
    if has_word(command, "simulated") {
        let workload = test_support::repository("workloads/planted/double-vote.yaml");
        check(place, &["simulate", &workload, "--plant=double-vote", "--seed=1"], 1, &[]);
        std::os::unix::fs::symlink("runs/latest", place.path().join("simulated")).unwrap();
    }
}

fn assert_column(kind: Kind) {
    let mut wrong = Vec::new();
    for (command, cells) in rows() {
        let cell = if let [all] = cells[..] { all } else { cells[kind as usize] };
        if cell == "-" {
            continue;
        }
        let place = kind.place();
        store_runs(&place, kind, command);
        let command = command.replace("SYSTEM", kind.name());
        let output = place.faultline(&Vec::from_iter(command.split(' '))).output().unwrap();
        let holds = match cell.strip_prefix("has ") {
            Some(wanted) => is_stored(&place, wanted),
            None if cell == "runs" => place.path().join("ran").exists(),
            None => output.status.code() == Some(2) && text(&output).contains(cell),
        };
        if !holds {
            wrong.push(format!(
                "{command}: not `{cell}`, but {}: {}",
                output.status,
                text(&output)
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_flag_of_a_command_that_starts_clusters_has_a_row() {
    let place = Place::new();
    for command in COMMANDS.split(' ') {
        let mut known = OF_THE_HARNESS.to_string();
        for (row, _) in rows().iter().filter(|(row, _)| row.split(' ').next() == Some(command)) {
            known += &format!(" {row}");
        }
        for (_, flags) in OF_ONE_COMMAND.iter().filter(|(name, _)| *name == command) {
            known += &format!(" {flags}");
        }
        // The help has each flag at the start of a line, after its short form.
        let help = check(&place, &[command, "--help"], 0, &["\n      --"]);
        for line in help.lines().filter(|line| line.get(6..8) == Some("--")) {
            let flag = line[6..].split([' ', '[']).next().unwrap();
            assert!(has_word(&known, flag), "flags.txt has no row for `{command} {flag}`");
        }
    }
}

#[test]
fn flags_take_effect_on_the_reference_node_or_are_refused() {
    assert_column(Kind::Raft);
}

#[test]
fn flags_take_effect_on_a_system_file_or_are_refused() {
    assert_column(Kind::File);
}

#[test]
fn flags_take_effect_on_a_built_in_system_or_are_refused() {
    assert_column(Kind::BuiltIn);
}

#[test]
fn flags_take_effect_on_roles_or_are_refused() {
    assert_column(Kind::Roles);
}

#[test]
fn flags_take_effect_on_an_image_or_are_refused() {
    assert_column(Kind::Image);
}

#[test]
fn flags_take_effect_on_an_existing_cluster_or_are_refused() {
    assert_column(Kind::Existing);
}

#[test]
fn flags_take_effect_on_a_maelstrom_program_or_are_refused() {
    assert_column(Kind::Maelstrom);
}

#[test]
fn next_version_is_accepted_if_a_guarantee_of_the_gate_upgrades() {
    let place = Kind::File.place();
    let gate = "system: { file: system.yaml, nodes: 3, next: 3.5.1 }\n\
                workload: { kind: register, mix: { read: 1, write: 1 } }\n\
                guarantees: [survives-crash, survives-upgrade]\n";
    place.file("w.yaml", gate);
    check(&place, &["validate", "w.yaml"], 0, &[]);
    // It goes as far as to start a node, which exits.
    check(&place, &["doctor", "w.yaml"], 4, &["its program ended"]);
    place.file("w.yaml", &format!("{gate}only: [survives-crash]\n"));
    check(&place, &["validate", "w.yaml"], 0, &[]);
    place.file("w.yaml", &gate.replace(", survives-upgrade", ""));
    check(&place, &["validate", "w.yaml"], 2, &["`next` has no effect"]);
}

#[test]
fn new_writes_no_workload_that_run_would_refuse() {
    let place = Kind::Roles.place();
    let new = ["new", "w.yaml", "--system=system.yaml", "--nodes=5"];
    check(&place, &new, 2, &["`nodes` has no effect"]);
    assert!(!place.path().join("w.yaml").exists());
}

#[test]
fn stored_workload_may_have_keys_without_effect() {
    let place = Kind::Roles.place();
    let workload = Kind::Roles.workload().replace("system.yaml", "{ file: system.yaml, nodes: 5 }");
    place.file("w.yaml", &workload);
    check(&place, &["validate", "w.yaml"], 2, &["w.yaml:1:30: `nodes` has no effect"]);
    place.file("run.json", "");
    check(&place, &["validate", "w.yaml"], 0, &[]);
}
