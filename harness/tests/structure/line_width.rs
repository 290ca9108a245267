//! Comments and documents wrap at 100 columns.

use std::fmt::Write as _;

use crate::{files, workspace};

const COLUMNS_MAX: usize = 100;

#[test]
fn comments_and_documents_fit_in_100_columns() {
    let mut report = String::new();
    for path in files(&workspace(), &["rs", "md", "toml", "yaml", "yml"]) {
        let text = std::fs::read_to_string(&path).unwrap();
        let marker = match path.extension().unwrap().to_str().unwrap() {
            "md" => "",
            "rs" => "//",
            _ => "#",
        };
        for line in long_lines(&text, marker) {
            let path = path.strip_prefix(workspace()).unwrap().display();
            writeln!(report, "  {path}:{line}").unwrap();
        }
    }
    assert!(report.is_empty(), "wrap these lines at {COLUMNS_MAX} columns:\n{report}");
}

#[test]
fn tables_code_and_links_may_be_longer() {
    let long = "word ".repeat(21);
    let link = "x".repeat(101);
    let check = |text: &str, marker, expected: &[usize]| {
        assert_eq!(
            long_lines(&text.replace("LONG", &long).replace("LINK", &link), marker),
            expected,
            "{text}"
        );
    };
    check("LONG\nshort\n- LONG", "", &[1, 3]);
    check("| LONG |\n```\nLONG\n```\n    LONG\n<https://LINK>\n`LONG`\nLONG", "", &[8]);
    check("/// LONG\n    //! LONG\nlet text = \"LONG\";\n// LINK", "//", &[1, 2]);
    check("/// ```text\n/// LONG\n/// ```\n/// LONG", "//", &[4]);
}

/// The numbers of the lines of prose that are too long. Prose in code are the lines that begin with
/// the `marker` of a comment.
fn long_lines(text: &str, marker: &str) -> Vec<usize> {
    let mut in_code_block = false;
    let mut found = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let Some(comment) = line.trim_start().strip_prefix(marker) else {
            in_code_block = false;
            continue;
        };
        let prose = if marker.is_empty() { line } else { comment.trim_start_matches(['/', '!']) };
        let fence = prose.trim_start().starts_with("```");
        in_code_block ^= fence;
        let is_prose = !fence && !in_code_block && !is_table_or_code(prose);
        if is_prose && line.chars().count() > COLUMNS_MAX && can_be_wrapped(prose) {
            found.push(number);
        }
    }
    found
}

/// A row of a table, or a line of code by its indentation.
fn is_table_or_code(prose: &str) -> bool {
    prose.trim_start().starts_with('|') || prose.starts_with("    ")
}

/// Whether a line may be broken before the limit: at a space that is not inside of `code`.
fn can_be_wrapped(prose: &str) -> bool {
    let mut in_code = false;
    prose.trim_start().trim_start_matches("- ").chars().take(COLUMNS_MAX).any(|character| {
        in_code ^= character == '`';
        character == ' ' && !in_code
    })
}
