//! Tests are where one looks for them (`harness/tests/README.md`).

use std::collections::BTreeSet;

use crate::{TEST_MODULES, crates, files, workspace};

/// The most lines of tests in a source file.
const OWN_LINES_MAX: usize = 200;

#[test]
fn tests_end_their_source_file_or_have_one_of_their_own() {
    let sources = crates().into_iter().flat_map(|path| files(&path.join("src"), &["rs"]));
    let problems: Vec<_> = sources
        .filter_map(|file| Some((problem(&std::fs::read_to_string(&file).unwrap())?, file)))
        .collect();
    assert!(problems.is_empty(), "{problems:#?}");
}

/// Says what is wrong with the place of the tests of a source file.
fn problem(text: &str) -> Option<String> {
    text.split("\n#[cfg(test)]\n").skip(1).find_map(|rest| {
        let (_, module) = rest.lines().next()?.split_once("mod ")?;
        if !TEST_MODULES.iter().any(|name| module.starts_with(name)) {
            return Some(format!(
                "only tests use `{module}`: call it `tests`, `oracle` or `integration`"
            ));
        }
        let (own, after) = rest.split_once("\n}\n").filter(|_| module.ends_with('{'))?;
        match own.lines().count() {
            _ if !after.is_empty() => Some("something follows the tests".into()),
            lines if lines > OWN_LINES_MAX => {
                Some(format!("{lines} lines of tests need a file of their own, `tests.rs`"))
            }
            _ => None,
        }
    })
}

#[test]
fn misplaced_tests_are_found() {
    let check = |text: &str, expected: &str| {
        let found = problem(&format!("fn f() {{}}\n\n#[cfg(test)]\n{text}")).unwrap_or_default();
        assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{found}");
    };
    check("mod tests {\n    fn g() {}\n}\n", "");
    check("mod oracle;\n#[cfg(test)]\npub(crate) mod tests;\n\nfn g() {}\n", "");
    check("mod simulated;\n", "call it `tests`");
    check("mod tests {\n    fn g() {}\n}\n\nfn h() {}\n", "follows");
    check(&format!("mod tests {{\n{}}}\n", "    fn g() {}\n".repeat(OWN_LINES_MAX)), "own");
}

#[test]
fn readme_of_the_tests_lists_their_directories() {
    let directory = workspace().join("harness/tests");
    let readme = std::fs::read_to_string(directory.join("README.md")).unwrap();
    let rows = readme.lines().filter_map(|line| line.strip_prefix("| `")?.split_once("/` |"));
    let listed: BTreeSet<_> = rows.map(|(name, _)| directory.join(name)).collect();
    let entries = std::fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path());
    assert_eq!(listed, entries.filter(|path| path.is_dir()).collect());
}
