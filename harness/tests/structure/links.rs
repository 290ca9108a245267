//! Links between documents lead to files and headings that exist.

use std::path::{Path, PathBuf};

use crate::{files, workspace};

#[test]
fn links_of_documents_lead_somewhere() {
    let documents = files(&workspace(), &["md"]);
    let broken: Vec<_> = documents.iter().flat_map(|path| broken_links(path)).collect();
    let broken = broken.join("\n");
    assert!(broken.is_empty(), "these links lead nowhere:\n{broken}");
}

#[test]
fn site_has_every_page_and_needs_nothing_else() {
    let directory = workspace().join("docs");
    let summary = std::fs::read_to_string(directory.join("SUMMARY.md")).unwrap();
    // A README in a subdirectory describes the files beside it, and is no page of the site.
    for page in files(&directory, &["md"]).iter().filter(|page| !page.ends_with("README.md")) {
        let name = page.file_name().unwrap().to_str().unwrap();
        let listed = name == "SUMMARY.md" || summary.contains(&format!("({name})"));
        assert!(listed, "docs/SUMMARY.md lacks {name}");
        let outside = prose(&std::fs::read_to_string(page).unwrap()).contains("](../");
        assert!(!outside, "docs/{name} links to a file outside of docs/, which the site lacks");
    }
}

#[test]
fn missing_files_and_headings_are_found() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    };
    write("other.md", "# A title\n\n## `kill`, pause: why?\n");
    let good = "[a](other.md) [b](other.md#kill-pause-why) [c](#here) [d](https://x.y/z#q)\n\
                # Here\n`[e](none.md)`\n```\n[f](none.md)\n```\n";
    assert_eq!(broken_links(&write("good.md", good)), [""; 0]);
    let bad = write("bad.md", "[a](none.md) [b](other.md#kill) [c](#here)\n");
    let broken = broken_links(&bad);
    assert_eq!(broken.len(), 3, "{broken:?}");
    assert!(broken[1].ends_with("bad.md: other.md#kill"), "{broken:?}");
}

/// The links of a document to files or headings that do not exist.
fn broken_links(document: &Path) -> Vec<String> {
    let text = prose(&std::fs::read_to_string(document).unwrap());
    let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let broken = links.filter(|link| !link.contains("://") && !leads_somewhere(document, link));
    broken.map(|link| format!("  {}: {link}", document.display())).collect()
}

fn leads_somewhere(document: &Path, link: &str) -> bool {
    let (path, heading) = link.split_once('#').unwrap_or((link, ""));
    let target: PathBuf = match path {
        "" => document.to_owned(),
        path => document.parent().unwrap().join(path),
    };
    target.exists()
        && (heading.is_empty() || headings(&target).iter().any(|anchor| anchor == heading))
}

/// The anchors of all headings of a document, as GitHub and mdBook make them.
fn headings(document: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(document).unwrap();
    let titles = text.lines().filter(|line| line.starts_with('#'));
    let anchor = |title: &str| -> String {
        let title = title.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect()
    };
    titles.map(anchor).collect()
}

/// The text without code.
fn prose(text: &str) -> String {
    let outside_of_blocks: String = text.split("\n```").step_by(2).collect();
    outside_of_blocks.split('`').step_by(2).collect()
}
