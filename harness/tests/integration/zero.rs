//! A register that returns no value after a write of 0.

use test_support::{Place, check};

const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\nfaults: none\nduration: 2s\n\
    clients: { count: 1, rate: 20/s, timeout: 10s }\n\
    workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }";

/// The register is the file FILE, and the server responds with ZERO for a stored 0.
const SYSTEM: &str = r#"
node: { program: sh, arguments: [-c, 'echo up; sleep 99'] }
ready: { log: up }
leader: none
clients:
  register:
    read:
      command: [sed, 's/^0$/ZERO/; s/.*/{"code":0,"value":&}/', FILE]
      ok: exit == 0
      value: (output | json).value or none
    write: { command: [sh, -c, 'echo {{ value }} >FILE'], ok: exit == 0 }
"#;

#[test]
fn hidden_zero_is_unknown_and_only_a_warning_if_the_client_may_hide_it() {
    for (zero, is_warning) in [("0", true), ("null", false)] {
        let place = Place::new();
        let file = place.file("register", "0\n");
        place.file("w.yaml", WORKLOAD);
        place.file(
            "system.yaml",
            &SYSTEM.replace("ZERO", zero).replace("FILE", file.to_str().unwrap()),
        );
        check(&place, &["run", "w.yaml", "--seed=1"], 3, &["workload.zero"]);
        assert_eq!(place.read("runs/latest/verdict.json").contains("zero-as-missing"), is_warning);
    }
}
