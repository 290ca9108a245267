//! The rules on dependencies that Cargo does not enforce: those between the modules of a crate.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::{TEST_MODULES, crates, files, is_test_code};

/// The modules of `checker/base` whose `mod.rs` lists their layers, from the top down.
const READERS: [&str; 2] = ["history/read", "import"];

/// For each module, the others beside it that it uses.
type Graph = BTreeMap<String, BTreeSet<String>>;

#[test]
fn modules_of_a_crate_have_no_cycles() {
    for source in crates().iter().map(|path| path.join("src")) {
        let cyclic = in_cycles(graph(&source, "crate::"));
        assert!(cyclic.is_empty(), "{} has a cycle among {cyclic:?}", source.display());
    }
}

#[test]
fn parts_of_the_search_have_no_cycles() {
    let source = crate::workspace().join("harness/search/src/search");
    assert_eq!(in_cycles(graph(&source, "crate::search::")), [""; 0]);
}

/// Everything else sees systems through the traits of `faultline_systems`.
#[test]
fn few_modules_know_the_reference_node() {
    let harness = crate::workspace().join("harness");
    let allowed = ["systems/src/raft", "run/src/simulation", "bench", "src/cli/node", "src/cli/kv"];
    let sources = crates().into_iter().filter(|path| path.starts_with(&harness));
    for file in sources.flat_map(|path| files(&path.join("src"), &["rs"])) {
        let name = file.strip_prefix(&harness).unwrap().with_extension("");
        let is_allowed =
            name.ends_with("cli/certs") || allowed.iter().any(|place| name.starts_with(place));
        let text = code(&std::fs::read_to_string(&file).unwrap());
        let mut paths = text.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
        let knows = paths.any(|path| path.starts_with("node::")) && !text.contains("mod node;");
        assert!(is_allowed || !knows, "{} names the crate `node`", name.display());
    }
}

#[test]
fn cycle_through_different_files_of_two_modules_is_found() {
    let source = tempfile::tempdir().unwrap();
    let cyclic_with = |file: &str, text: &str| {
        let path = source.path().join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
        in_cycles(graph(source.path(), "crate::"))
    };
    assert_eq!(cyclic_with("a/one.rs", "use crate::{b, c::Item};"), [""; 0]);
    assert_eq!(cyclic_with("b.rs", "// crate::a\nfn f() { crate::c::g() }"), [""; 0]);
    assert_eq!(cyclic_with("c/tests.rs", "use crate::a;"), [""; 0]);
    assert_eq!(cyclic_with("c/mod.rs", "use super::a::Two;"), ["a", "b", "c"]);
}

#[test]
fn readers_of_histories_are_in_layers() {
    for top in READERS {
        let problems = problems_with_readers(&crate::workspace().join("checker/base/src"), top);
        assert!(problems.is_empty(), "see checker/base/src/{top}/mod.rs: {problems:#?}");
    }
}

#[test]
fn import_that_breaks_the_layers_of_readers_is_found() {
    let check = |file: &str, text: &str, expected: &str| {
        let source = tempfile::tempdir().unwrap();
        let layered = [
            ("mod.rs", "pub use read::{Error, Options};"),
            ("read/mod.rs", "//! * [`high`] reads.\n//! * [`low`] parses."),
            ("read/high/a.rs", "use crate::history::read::low::b::B;"),
            ("read/low/b.rs", "use super::c::C;"),
            ("read/low/c.rs", ""),
        ];
        for (file, text) in layered.into_iter().chain([(file, text)]) {
            let path = source.path().join("history").join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let found = problems_with_readers(source.path(), "history/read").concat();
        assert_eq!(found.is_empty(), expected.is_empty(), "{text}: {found}");
        assert!(found.contains(expected), "{text}: {found}");
    };
    check("read/low/c.rs", "use crate::history::{Event, History};", "");
    check("read/low/c.rs", "fn f() { super::super::high::a::g() }", "higher layer");
    check("read/low/c.rs", "use crate::history::{x::{Y, Z},\n read::high::a};", "higher layer");
    check("read/low/c.rs", "use super::b::{self, B};", "cycle");
    check("read/low/c.rs", "use super::Item;", "parent");
    check("read/low/c.rs", "use super::*;", "parent");
    check("read/low/c.rs", "use crate::history::read::Options;", "parent");
    check("read/low/c.rs", "use crate::history::{Event as E, Options};", "re-export");
    check("read/low/c.rs", "use crate::Options;", "re-export");
    check("read/new.rs", "", "no listed layer");
}

/// Lists what breaks the layers of a module, and the cycles within each of its directories.
fn problems_with_readers(source: &Path, top: &str) -> Vec<String> {
    let readers = Readers::read(source, top);
    let mut problems = Vec::new();
    let mut directories = BTreeMap::<PathBuf, Graph>::new();
    for (module, imports) in &readers.imports {
        if readers.depth(module).is_none() {
            problems.push(format!("{} is in no listed layer", module.display()));
        }
        for import in imports {
            if let Some(reason) = readers.problem(module, import) {
                problems.push(format!("{} uses {}, {reason}", module.display(), import.display()));
            } else if let Some((directory, user, used)) = fork(module, import) {
                directories.entry(directory).or_default().entry(user).or_default().insert(used);
            }
        }
    }
    for (directory, graph) in directories {
        let cyclic = in_cycles(graph);
        if !cyclic.is_empty() {
            problems.push(format!("{} has a cycle among {cyclic:?}", directory.display()));
        }
    }
    problems
}

/// The modules below one of [`READERS`].
struct Readers {
    /// Their parent. Paths of Rust are written like those of files: `crate/import`.
    top: PathBuf,
    /// The layers, from the top down.
    layers: Vec<PathBuf>,
    /// The paths that each module names, outside of comments and tests.
    imports: BTreeMap<PathBuf, Vec<PathBuf>>,
    /// The paths under which the module above `top` re-exports their items.
    reexports: Vec<PathBuf>,
}

impl Readers {
    fn read(source: &Path, top: &str) -> Self {
        let directory = source.join(top);
        let top = Path::new("crate").join(top);
        let text = |file: &Path| std::fs::read_to_string(file).unwrap();
        let list = text(&directory.join("mod.rs"));
        let names =
            list.lines().filter_map(|line| line.strip_prefix("//! * [`")?.split('`').next());
        let layers = names.map(|name| top.join(name)).collect();

        let above = if directory.parent() == Some(source) { "lib.rs" } else { "mod.rs" };
        let exported = paths(&code(&text(&directory.with_file_name(above))));
        let exported = exported.iter().filter(|path| path.iter().any(|name| top.ends_with(name)));
        let reexports =
            exported.map(|path| top.with_file_name(path.file_name().unwrap())).collect();

        let mut imports = BTreeMap::new();
        for file in files(&directory, &["rs"]) {
            let name = Path::new("crate").join(file.strip_prefix(source).unwrap());
            let module: PathBuf =
                name.with_extension("").iter().filter(|it| *it != "mod").collect();
            let is_test = is_test_code(&module);
            if !is_test && module != top {
                let named = paths(&code(&text(&file)));
                let used = named.iter().filter_map(|path| absolute(path, &module)).collect();
                imports.insert(module, used);
            }
        }
        Self { top, layers, imports, reexports }
    }

    /// Says why a module must not name a path.
    fn problem(&self, module: &Path, import: &Path) -> Option<&'static str> {
        // Whatever `lib.rs` has beside its modules is a re-export too.
        let is_type_of_root = import.iter().nth(1)?.to_str()?.starts_with(char::is_uppercase);
        if is_type_of_root || self.reexports.iter().any(|path| import.starts_with(path)) {
            return Some("a re-export");
        }
        if !import.starts_with(&self.top) {
            return None;
        }
        // A parent uses its children, so an import from it closes a cycle.
        let owner = import.ancestors().find(|path| self.imports.contains_key(*path));
        if owner.is_none_or(|owner| module != owner && module.starts_with(owner)) {
            return Some("an item of a parent");
        }
        (self.depth(import)? < self.depth(module)?).then_some("in a higher layer")
    }

    /// Returns the number of layers above a path.
    fn depth(&self, path: &Path) -> Option<usize> {
        self.layers.iter().position(|layer| path.starts_with(layer))
    }
}

/// Returns the module in which two paths part, and the next name of each.
fn fork(a: &Path, b: &Path) -> Option<(PathBuf, String, String)> {
    let (shared, (of_a, of_b)) = a.iter().zip(b).enumerate().find(|(_, (a, b))| a != b)?;
    Some((a.iter().take(shared).collect(), of_a.to_str()?.into(), of_b.to_str()?.into()))
}

/// Resolves a path that begins with `crate` or `super`.
fn absolute(path: &Path, module: &Path) -> Option<PathBuf> {
    match path.iter().take_while(|name| *name == "super").count() {
        0 => path.starts_with("crate").then(|| path.into()),
        up => Some(module.ancestors().nth(up)?.iter().chain(path.iter().skip(up)).collect()),
    }
}

/// Lists the paths in some code: `a/b` and `a/c/d` for `a::{b, c::d}`.
fn paths(code: &str) -> Vec<PathBuf> {
    let is_delimiter = |c: char| !c.is_alphanumeric() && !"_:*".contains(c);
    let mut found = Vec::new();
    let mut prefixes = Vec::<&str>::new();
    for piece in code.split_inclusive(is_delimiter) {
        let word = piece.trim_end_matches(is_delimiter);
        let path = prefixes.concat() + word;
        if piece.ends_with("::{") {
            prefixes.push(word);
        } else if !word.is_empty() && path.contains("::") {
            found.push(path.split("::").collect());
        }
        if piece.ends_with('}') {
            prefixes.pop();
        }
    }
    found
}

/// Reads the paths into other modules, outside of comments and tests. `root` is the path of
/// `source` in Rust.
fn graph(source: &Path, root: &str) -> Graph {
    let mut graph = Graph::new();
    for file in files(source, &["rs"]) {
        let relative = file.strip_prefix(source).unwrap().with_extension("");
        let names = relative.iter().map(|name| name.to_str().unwrap());
        let path: Vec<_> = names.filter(|name| *name != "mod").collect();
        if path.is_empty() || path == ["lib"] || path == ["main"] {
            continue;
        }
        let used = graph.entry(path[0].into()).or_default();
        if !path.iter().any(|name| TEST_MODULES.contains(name)) {
            let code = code(&std::fs::read_to_string(&file).unwrap());
            for root in [root.into(), "super::".repeat(path.len())] {
                used.extend(code.split(&root).skip(1).flat_map(first_names));
            }
            used.remove(path[0]);
        }
    }
    graph
}

fn code(text: &str) -> String {
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    lines.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n")
}

/// Returns `a` for `a::b`, and both `a` and `b` for `{a, b}`.
fn first_names(path: &str) -> Vec<String> {
    let paths = match path.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap().split(',').collect(),
        None => vec![path],
    };
    let name = |path: &str| {
        path.trim_start().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
    };
    paths.into_iter().map(name).collect()
}

/// Returns the modules that are in a cycle or use one: those left when leaves are removed.
fn in_cycles(mut graph: Graph) -> Vec<String> {
    loop {
        let modules: BTreeSet<_> = graph.keys().cloned().collect();
        graph.retain(|_, used| !used.is_disjoint(&modules));
        if graph.len() == modules.len() {
            return graph.into_keys().collect();
        }
    }
}
