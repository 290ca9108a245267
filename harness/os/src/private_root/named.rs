//! Finds the paths in the words of a command.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

/// Stands for the root while a text is split, because its path may contain any separator.
const ROOT: &str = "\0";

/// Returns what exists of the relative paths in some words.
pub(super) fn relative_to(directory: &Path, words: &[String]) -> BTreeSet<PathBuf> {
    let names = words.iter().flat_map(|word| pieces(word)).filter(|it| !it.starts_with('/'));
    names.map(|name| normalized(&directory.join(name))).filter(|path| path.exists()).collect()
}

/// Returns the paths on the host that some texts name below a root, if their directories exist.
pub(super) fn below(root: &Path, texts: &[String]) -> BTreeSet<PathBuf> {
    let root = root.to_string_lossy();
    let mut paths = BTreeSet::new();
    for text in texts.iter().filter(|text| text.contains(&*root)) {
        let text = text.replace(&*root, ROOT);
        let names = text.split(ROOT).skip(1).flat_map(first_pieces);
        paths.extend(names.map(|name| normalized(&Path::new("/").join(name))));
    }
    paths.retain(|path| path.exists() || path.parent().is_some_and(|it| it.is_dir() && it != "/"));
    paths
}

/// A path may contain blanks, or stand in a list or a script. So a word is split in three ways.
const SEPARATORS: [&[char]; 3] = [
    &['\n'],
    &['\n', '=', ':', ',', '\'', '"'],
    &['\n', '=', ':', ',', '\'', '"', ' ', ';', '<', '>'],
];

fn pieces(word: &str) -> impl Iterator<Item = &str> {
    SEPARATORS.into_iter().flat_map(|separators| word.split(separators))
}

fn first_pieces(text: &str) -> impl Iterator<Item = &str> {
    SEPARATORS.into_iter().filter_map(|separators| text.split(separators).next())
}

/// Removes each `..` with the name before it, so that a copy stays within the root.
fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            component => normal.push(component),
        }
    }
    normal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_found_in_flags_lists_and_scripts() {
        let place = tempfile::tempdir().unwrap();
        let project = place.path().join("project");
        std::fs::create_dir(&project).unwrap();
        let files = ["project/my conf", "project/a.jar", "project/b.jar", "project/run", "up.py"];
        let files = BTreeSet::from(files.map(|name| place.path().join(name)));
        files.iter().for_each(|file| std::fs::write(file, "").unwrap());
        let found =
            |paths: BTreeSet<PathBuf>| paths.into_iter().filter(|it| it.is_file()).collect();

        let words = ["--conf=@my conf", "@a.jar:@b.jar", "sh @run; python3 @../up.py", "@absent"];
        let relative = words.map(|word| word.replace('@', ""));
        assert_eq!(files, found(relative_to(&project, &relative)));
        let in_root =
            words.map(|word| word.replace('@', &format!("/a=b/root{}/", project.display())));
        assert_eq!(files, found(below(Path::new("/a=b/root"), &in_root)));
    }
}
