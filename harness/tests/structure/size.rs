//! Ceilings on the lines of code, each of which costs users build time. Comments, examples and
//! tests are free. A commit that raises a ceiling says why. `--nocapture` prints the sizes.

use std::collections::BTreeMap;
use std::path::Path;

use crate::{KERNEL_CRATES, crates, files, workspace};

/// Lines of Rust in each crate's `src/`, without comments, blank lines and tests.
const LINES_MAX: &[(&str, usize)] = &[
    ("checker", 62_400),
    ("harness", 7_600),
    ("harness/base", 2_000),
    ("harness/bench", 1_700),
    ("harness/compose", 3_200),
    ("harness/http", 700),
    ("harness/image", 2_300),
    ("harness/lossyfs", 3_000),
    ("harness/net", 6_900),
    ("harness/netns", 200),
    ("harness/os", 4_900),
    ("harness/results", 7_600),
    ("harness/run", 16_600),
    ("harness/search", 10_700),
    ("harness/seccomp", 300),
    ("harness/spec", 9_400),
    ("harness/systems", 15_500),
    ("harness/template", 1_400),
    ("harness/vdso", 1_800),
    ("node", 8_100),
];

#[test]
fn no_crate_has_more_lines_than_its_ceiling() {
    let ceilings = BTreeMap::from_iter(LINES_MAX.iter().copied());
    let kernel = KERNEL_CRATES.map(|name| workspace().join("harness").join(name));
    let mut too_large = Vec::new();
    for path in crates().into_iter().chain(kernel) {
        let name = path.strip_prefix(workspace()).unwrap().to_str().unwrap();
        let (lines, ceiling) = (product_lines(&path.join("src")), ceilings.get(name).unwrap_or(&0));
        println!("{name}: {lines} lines of code");
        if lines > *ceiling {
            too_large.push(format!("{name} has {lines} lines, more than {ceiling}"));
        }
    }
    assert!(too_large.is_empty(), "remove code, or raise the ceiling: {too_large:#?}");
}

#[test]
fn comments_blank_lines_and_tests_are_not_counted() {
    assert_eq!(code_lines("//! A.\n\n/// B.\nfn f() {\n    // C.\n}\nmod tests {\n}\n"), 2);
}

/// Relies on `tests_in_place`: tests end their file, or are in a module `tests` or `oracle`.
fn product_lines(sources: &Path) -> usize {
    let is_test = |file: &Path| {
        let module = file.strip_prefix(sources).unwrap().with_extension("");
        module.iter().any(|name| name == "tests" || name == "oracle")
    };
    let product = files(sources, &["rs"]).into_iter().filter(|file| !is_test(file));
    product.map(|file| code_lines(&std::fs::read_to_string(file).unwrap())).sum()
}

fn code_lines(text: &str) -> usize {
    let lines = text.lines().take_while(|line| !line.ends_with("mod tests {")).map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with("//")).count()
}
