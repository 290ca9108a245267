//! The planted bugs are the same everywhere: in the node, in `faultline list`, in the
//! documentation and in `workloads/planted/`.

use std::collections::BTreeSet;

use node::bug::Bug;
use test_support::{Place, repository, text};

fn known() -> BTreeSet<String> {
    Bug::ALL.iter().map(Bug::to_string).collect()
}

#[test]
fn list_names_every_planted_bug() {
    let list = text(&Place::new().output(&["list", "bugs"]));
    let words: BTreeSet<_> =
        list.split(|c: char| !(c.is_ascii_alphanumeric() || c == '-')).collect();
    let missing: Vec<_> = known().into_iter().filter(|name| !words.contains(&**name)).collect();
    assert!(missing.is_empty(), "not listed: {missing:?}");
}

#[test]
fn the_documentation_names_every_planted_bug_and_no_other() {
    let page = std::fs::read_to_string(repository("node/README.md")).unwrap();
    let table = page.split("\n\n").find(|block| block.starts_with("| detected by")).unwrap();
    let names = table.split('`').skip(1).step_by(2);
    assert_eq!(names.map(str::to_string).collect::<BTreeSet<_>>(), known());
}

#[test]
fn every_planted_bug_has_a_workload_of_its_name() {
    let files = std::fs::read_dir(repository("workloads/planted")).unwrap();
    let stems = files.map(|file| file.unwrap().path().file_stem().unwrap().to_owned());
    let named: BTreeSet<_> = stems.map(|stem| stem.into_string().unwrap()).collect();
    assert_eq!(named, known());
}
