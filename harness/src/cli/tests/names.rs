//! `docs/names.md`: the names that `faultline list` and `faultline explain` know.

use faultline_results::reference::{Group, WARNINGS, entries};

use super::wrapped;

const INTRODUCTION: &str = "\
# Names of guarantees, faults, checks and models

This page is generated from the code. `faultline list` prints the same names, and
`faultline explain NAME` prints one of them with an example. The keys of each fault are among the
[keys of workloads](workload-keys.md).
";

#[test]
fn committed_page_is_current() {
    let entries = entries();
    let mut page = INTRODUCTION.to_string();
    for title in Group::ALL.map(Group::title).into_iter().chain([WARNINGS]) {
        page += &format!("\n## {title}\n\n");
        for (_, entry) in entries.iter().filter(|(group, _)| *group == title) {
            page += &wrapped(&format!("* **`{}`**: {}", entry.name, entry.text), "  ");
        }
    }
    test_support::assert_current("docs/names.md", &page);
}
