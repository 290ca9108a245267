//! Tests are where one looks for them (`CONTRIBUTING.md`, "Where a test stands").

use std::path::{Path, PathBuf};

use crate::{crates, files, workspace};

/// The most lines of tests in a source file.
const OWN_LINES_MAX: usize = 200;
/// The directory whose entries the table of `docs/ARCHITECTURE.md` names.
const LISTED: &str = "harness/tests";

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
        if !module.starts_with("tests") && !module.starts_with("oracle") {
            return Some(format!("only tests use `{module}`: call it `tests` or `oracle`"));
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
fn table_of_tests_is_true_and_complete() {
    let document = std::fs::read_to_string(workspace().join("docs/ARCHITECTURE.md")).unwrap();
    let (_, section) = document.split_once("\n## Tests\n").expect("the section is there");
    let rows = section.lines().filter(|line| line.starts_with('|'));
    let places: Vec<_> = rows.flat_map(|row| row.split('`').skip(1).step_by(2)).collect();
    let is_listed = |entry: &PathBuf| {
        let name = entry.with_extension("");
        places.iter().any(|place| Path::new(place).with_extension("").starts_with(&name))
    };
    let unlisted: Vec<_> = entries(LISTED).into_iter().filter(|entry| !is_listed(entry)).collect();
    let gone = |place: &&&str| place.contains('/') && !workspace().join(place).exists();
    let gone: Vec<_> = places.iter().filter(gone).collect();
    assert!(
        unlisted.is_empty() && gone.is_empty(),
        "the table of tests in docs/ARCHITECTURE.md lacks {unlisted:?}, and {gone:?} do not exist"
    );
}

/// What a directory has beside its `main.rs`, as paths from the top of the workspace.
fn entries(directory: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(workspace().join(directory)).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name()).filter(|name| name != "main.rs");
    names.map(|name| Path::new(directory).join(name)).collect()
}
