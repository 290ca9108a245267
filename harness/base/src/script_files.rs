//! Finds the files beside a script that it imports, so that a copy of the script still runs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::bounded_file::read_text;

/// Larger files are no scripts.
const MIB_MAX: u64 = 1;
/// The search ends after so many files.
const FILES_MAX: usize = 200;
/// The most words of one import that are looked at.
const WORDS_MAX: usize = 50;
/// Words that begin an import in Python, JavaScript, Ruby and the shell.
const IMPORTS: [&str; 5] = ["import", "from", "require", "require_relative", "source"];

/// Returns a script and what it imports from its directory, directly or not.
pub fn with_imports(script: &Path) -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    let mut pending = vec![script.to_path_buf()];
    while found.len() < FILES_MAX {
        let Some(file) = pending.pop() else { break };
        if !found.contains(&file) {
            pending.extend(imports(&file, script));
            found.insert(file);
        }
    }
    found
}

/// Returns the program that a script looks for on the PATH: `node` in `#!/usr/bin/env node`.
pub fn interpreter(script: &Path) -> Option<String> {
    let text = read_text(script, MIB_MAX).ok()?;
    let words = text.lines().next()?.strip_prefix("#!/usr/bin/env ")?.split_whitespace();
    words.map(String::from).find(|word| !word.starts_with('-') && !word.contains('='))
}

/// Returns the files that the imports of a file can mean: beside it, or beside the main script.
fn imports(file: &Path, script: &Path) -> Vec<PathBuf> {
    let text = read_text(file, MIB_MAX).unwrap_or_default();
    let extensions = match file.extension().and_then(|extension| extension.to_str()) {
        Some(extension) => vec![extension],
        None => vec!["py", "js", "rb"],
    };

    // The languages are not parsed. Every word of an import is tried as a module name, and only the
    // files that exist are kept.
    let mut names = BTreeSet::new();
    let is_import = |words: &Vec<&str>| words.iter().any(|word| IMPORTS.contains(word));
    for words in statements(&text).iter().map(|line| words(line)).filter(is_import) {
        for (word, extension) in words.iter().flat_map(|w| extensions.iter().map(move |e| (w, e))) {
            let module = word.replace('.', "/");
            names.extend([format!("{module}.{extension}"), format!("{module}/__init__.py")]);
            // `from lib import log`
            names.extend(words.iter().map(|name| format!("{module}/{name}.{extension}")));
            // `require('./config.json')`
            if word.contains('.') {
                names.insert(word.to_string());
            }
        }
    }

    let directories: BTreeSet<_> = [file, script].into_iter().filter_map(Path::parent).collect();
    let paths = directories.iter().flat_map(|dir| names.iter().map(|name| dir.join(name)));
    paths.filter(|path| path.is_file()).collect()
}

/// Returns the lines of a script. A list of imports in parentheses is one line.
fn statements(text: &str) -> Vec<String> {
    let mut statements: Vec<String> = Vec::new();
    for line in text.lines() {
        match statements.last_mut() {
            Some(last) if last.contains("import (") && !last.contains(')') => *last += line,
            _ => statements.push(line.into()),
        }
    }
    statements
}

/// Returns the words of a line that can be paths below a directory.
fn words(line: &str) -> Vec<&str> {
    let words = line.split(|c: char| !c.is_alphanumeric() && !"_-./".contains(c));
    let words = words.filter(|word| !word.contains("..")).map(|w| w.trim_start_matches(['.', '/']));
    words.filter(|word| !word.is_empty()).take(WORDS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_followed_and_other_files_are_not() {
        let dir = tempfile::tempdir().unwrap();
        let files = [
            (
                "main.py",
                "import json\nfrom node import Node\nfrom lib import (\n    log,\n)\nother = 1\n",
            ),
            ("node.py", "import main\n"),
            ("lib/log.py", "from . import entry\n"),
            ("lib/entry.py", ""),
            ("other.py", ""),
            ("main.js", "const node = require('./node');\nimport x from '../main.js';\n"),
            ("node.js", ""),
        ];
        std::fs::create_dir(dir.path().join("lib")).unwrap();
        files.iter().for_each(|(name, text)| std::fs::write(dir.path().join(name), text).unwrap());
        let paths = |names: &[&str]| names.iter().map(|name| dir.path().join(name)).collect();
        let found = |script| with_imports(&dir.path().join(script));
        assert_eq!(found("main.py"), paths(&["main.py", "node.py", "lib/log.py", "lib/entry.py"]));
        assert_eq!(found("main.js"), paths(&["main.js", "node.js"]));
    }
}
