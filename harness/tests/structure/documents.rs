//! The documents for contributors match the sources: the layers are those of the manifests, and
//! the files that the guide names exist.

use std::collections::BTreeSet;

use crate::{crates, workspace};

#[test]
fn table_of_layers_has_the_dependencies_of_the_manifests() {
    let document = read("docs/ARCHITECTURE.md");
    for (top, prefix, shared) in [
        (
            "harness",
            "faultline-",
            &["base", "spec", "checker", "checker-base", "checker-timeline"][..],
        ),
        ("checker", "faultline-checker-", &["base"]),
    ] {
        let (_, table) = document.split_once(&format!("| crate in `{top}/` |")).unwrap();
        for path in crates().iter().filter(|path| path.parent() == Some(&workspace().join(top))) {
            let name = path.file_name().unwrap().display();
            let row = table.lines().find(|line| line.starts_with(&format!("| `{name}` |")));
            let uses = row.and_then(|row| row.split('|').nth(3)).unwrap_or_default();
            let manifest = read(&format!("{top}/{name}/Cargo.toml"));
            let lines = manifest.lines().take_while(|line| *line != "[dev-dependencies]");
            let used = lines.filter_map(|line| line.strip_prefix(prefix)?.split('.').next());
            let used = used.filter(|name| !shared.contains(name));
            assert_eq!(code(uses).collect::<BTreeSet<_>>(), used.collect(), "what {name} uses");
        }
    }
}

#[test]
fn files_that_the_documents_name_exist() {
    for document in ["CONTRIBUTING.md", "docs/ARCHITECTURE.md", "docs/decisions.md"] {
        let text = read(document);
        let is_path =
            |name: &&str| ["checker/", "harness/", "node/"].iter().any(|top| name.starts_with(top));
        let missing: Vec<_> =
            code(&text).filter(is_path).filter(|path| !workspace().join(path).exists()).collect();
        assert!(missing.is_empty(), "{document} names files that do not exist: {missing:?}");
    }
}

fn read(file: &str) -> String {
    std::fs::read_to_string(workspace().join(file)).unwrap()
}

/// Returns what stands in backticks.
fn code(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}
