//! Finds the paths in the words of a command.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use faultline_base::bounded_file::read_text;

/// Stands for the root while a text is split, because its path may contain any separator.
const ROOT: &str = "\0";
const SCRIPT_MIB_MAX: u64 = 1;
/// A path may contain blanks, or stand in a list or a script. So a word is split in three ways.
const SEPARATORS: [&[char]; 3] = [&['\n'], &LIST, &SCRIPT];
const LIST: [char; 6] = ['\n', '=', ':', ',', '\'', '"'];
const SCRIPT: [char; 10] = ['\n', '=', ':', ',', '\'', '"', ' ', ';', '<', '>'];

/// Returns what exists of the relative paths in some words. A word of a script such as `make build`
/// names a directory only by chance, so it counts only if it names a file.
pub(super) fn relative_to(directory: &Path, words: &[String]) -> BTreeSet<PathBuf> {
    let mut paths = BTreeSet::new();
    for word in words {
        paths.extend(found(directory, word, &LIST).filter(|path| path.is_dir()));
        for separators in SEPARATORS {
            paths.extend(found(directory, word, separators).filter(|path| path.is_file()));
        }
    }
    paths
}

/// Returns a program with a relative path, and the files that it names if it is a script.
pub(super) fn by_program(directory: &Path, program: &Path) -> BTreeSet<PathBuf> {
    let script = script(&directory.join(program)).unwrap_or_default();
    let mut paths = relative_to(directory, &[program.to_string_lossy().into(), script]);
    paths.retain(|path| path.is_file());
    paths
}

/// Returns a script in a directory, and what it may name from there, as in `"$DIR/conf"`. None if
/// the program is no script.
pub(super) fn by_script(directory: &Path, program: &Path) -> Option<BTreeSet<PathBuf>> {
    let text = script(program)?;
    let mut paths = BTreeSet::from([directory.join(program.file_name()?)]);
    for word in text.split(SCRIPT).map(|word| word.trim_end_matches('*')) {
        let ends = word.match_indices('/').map(|(at, _)| &word[at..]).chain([word]);
        paths.extend(ends.map(|end| normalized(&directory.join(end.trim_start_matches('/')))));
    }
    paths.retain(|path| path.exists() && !directory.starts_with(path));
    Some(paths)
}

fn script(program: &Path) -> Option<String> {
    read_text(program, SCRIPT_MIB_MAX).ok().filter(|text| text.starts_with("#!"))
}

fn found(directory: &Path, word: &str, separators: &[char]) -> impl Iterator<Item = PathBuf> {
    let names = word.split(separators).filter(|name| !name.starts_with('/'));
    names.map(|name| normalized(&directory.join(name)))
}

/// Returns the paths on the host that some texts name below a root.
pub(super) fn below(root: &Path, texts: &[String]) -> BTreeSet<PathBuf> {
    let root = root.to_string_lossy();
    let mut paths = BTreeSet::new();
    for text in texts.iter().filter(|text| text.contains(&*root)) {
        let text = text.replace(&*root, ROOT);
        let names = text.split(ROOT).skip(1).flat_map(first_pieces);
        paths.extend(names.map(|name| normalized(&Path::new("/").join(name))));
    }
    // What lies directly in `/`, and does not exist, is only a part of a path.
    paths.retain(|path| path.ancestors().any(|it| it.exists() && it != "/"));
    paths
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
