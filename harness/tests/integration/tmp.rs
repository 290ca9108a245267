//! The `/tmp` of a run.

use std::path::Path;

use test_support::Place;

const WORKLOAD: &str = "system: { file: system.yaml, nodes: 1 }\n\
    clients: { count: 1, rate: 5/s }\nworkload: { kind: echo, keys: 1 }\nduration: 1s\n";

#[test]
fn new_entries_are_private_to_a_run_and_existing_ones_are_shared() {
    let place = Place::new();
    let directory = tempfile::tempdir_in("/tmp").unwrap();
    let file = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    let [directory, file] = [directory.path(), file.path()].map(Path::display);
    let lock = format!("{directory}.lock");
    let system = |tmp: &str| {
        let script = format!("echo a >>{file}; echo b >>{directory}/b; mkdir {lock}; sleep 99");
        let text = format!(
            "node: {{ program: sh, arguments: [-ec, '{script}'] }}\n{tmp}\nleader: none\n\
             ready: {{ command: [test, -d, {lock}] }}\nclients: {{ echo: {{ echo: \
             {{ command: [echo, '{{{{ value }}}}'], ok: exit == 0, value: output }} }} }}\n"
        );
        place.file("system.yaml", &text);
    };
    system("");
    place.run(WORKLOAD, 0, &[]);
    assert!(!Path::new(&lock).exists());
    system("tmp: shared");
    place.run(WORKLOAD, 0, &[]);
    std::fs::remove_dir(lock).unwrap();
    assert_eq!(std::fs::read_to_string(file.to_string()).unwrap(), "a\na\n");
    assert_eq!(std::fs::read_to_string(format!("{directory}/b")).unwrap(), "b\nb\n");
}
