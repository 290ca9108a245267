//! Arguments that choose the programs of the nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use faultline_base::run_directory::RunInfo;
use faultline_os::processes::{OURSELVES, Programs, executable, fingerprint};
use faultline_spec::workload::{Workload, is_node_name};

/// Arguments that name binaries.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct BinaryArguments {
    /// Binary to run on all nodes or, as n2=PATH, on one (docs/node.md); repeatable
    #[arg(long, value_name = "[NODE=]PATH", value_parser = node_binary)]
    node_bin: Vec<(Option<String>, PathBuf)>,
    /// Binary that the `upgrade` fault switches to
    #[arg(long, value_name = "PATH")]
    next_bin: Option<PathBuf>,
}

/// Parses `n2=PATH` or `PATH`. A path that looks like the former can be written `./n2=…`.
fn node_binary(text: &str) -> Result<(Option<String>, PathBuf), String> {
    match text.split_once('=') {
        Some((node, path)) if is_node_name(node) => Ok((Some(node.to_string()), path.into())),
        _ => Ok((None, text.into())),
    }
}

impl BinaryArguments {
    /// Returns the programs, and makes sure that they exist and suffice for the workloads.
    pub(super) fn programs<'a>(
        &self,
        workloads: impl IntoIterator<Item = &'a Workload>,
    ) -> Result<Programs, String> {
        let mut all = PathBuf::from(OURSELVES);
        let mut single = BTreeMap::new();
        for (node, path) in &self.node_bin {
            let path = program("--node-bin", path)?;
            match node {
                Some(node) => {
                    single.insert(node.clone(), path);
                }
                None => all = path,
            }
        }
        let next = self.next_bin.as_deref();
        let next = next.map(|path| program("--next-bin", path)).transpose()?;

        for workload in workloads {
            if workload.needs_next_binary() && next.is_none() {
                let name = &workload.name;
                return Err(format!("{name} upgrades nodes: name the new binary with --next-bin"));
            }
            let names = workload.system.node_names();
            if let Some(unknown) = single.keys().find(|node| !names.contains(node)) {
                return Err(format!("--node-bin {unknown}=…: {} has no such node", workload.name));
            }
        }
        Ok(Programs { all, single, next })
    }

    /// Makes sure that a replay runs no program only because a run directory names it.
    ///
    /// `run.json` is not trusted. So nodes that were this `faultline` (the same file, or the
    /// same bytes elsewhere) are this `faultline` again, and every other program must be named on
    /// the command line. Returns what is worth a note.
    pub(super) fn check_recorded(&self, info: &RunInfo) -> Result<Option<String>, String> {
        if self.next_bin.is_none()
            && let Some(next) = &info.next_binary
        {
            return Err(untrusted_binary_error("--next-bin", next));
        }
        if !self.node_bin.is_empty() {
            return Ok(None);
        }

        let own_hash = fingerprint(Path::new(OURSELVES)).map_err(|error| format!("{error:#}"))?;
        let mut is_other_build = false;
        let single = info.node_binaries.iter().map(|(node, binary)| (format!("{node}="), binary));
        for (node, binary) in [(String::new(), &info.node_binary)].into_iter().chain(single) {
            let is_same = binary.get("sha256") == Some(&own_hash);
            if !is_same && !binary.get("path").is_some_and(|path| is_ourselves(path)) {
                return Err(untrusted_binary_error(&format!("--node-bin {node}"), binary));
            }
            is_other_build |= !is_same;
        }
        let note = "the run used another build of faultline; using this build instead";
        Ok(if is_other_build { Some(note.to_string()) } else { None })
    }

    /// Returns the program of all nodes for the runs of a search, if the command line names one.
    pub(super) fn for_runs(&self) -> Result<Option<PathBuf>, String> {
        match (self.node_bin.as_slice(), &self.next_bin) {
            ([], None) => Ok(None),
            ([(None, _)], None) => Ok(Some(self.programs([])?.all)),
            _ => Err("only a run with the same binary on all nodes can be shrunk".into()),
        }
    }

    /// Returns the arguments as on a command line, each after a space.
    pub(super) fn flags(&self) -> String {
        let mut flags = String::new();
        for (node, path) in &self.node_bin {
            let node = node.as_ref().map_or_else(String::new, |node| format!("{node}="));
            flags += &format!(" --node-bin {node}{}", super::command::quoted(path));
        }
        if let Some(path) = &self.next_bin {
            flags += &format!(" --next-bin {}", super::command::quoted(path));
        }
        flags
    }
}

fn is_ourselves(path: &str) -> bool {
    path == OURSELVES
        || std::fs::canonicalize(OURSELVES).is_ok_and(|ourselves| ourselves == Path::new(path))
}

/// Returns the error for a program that the run directory names, but the command line does not.
fn untrusted_binary_error(flag: &str, binary: &BTreeMap<String, String>) -> String {
    let known = |name: &str| binary.get(name).map_or("unknown", String::as_str);
    let flag = if flag.ends_with('=') { flag.to_string() } else { format!("{} ", flag.trim_end()) };
    format!(
        "run.json: the run used a binary other than this faultline: {} (SHA-256 {}). Binaries \
         named in a run directory are not started automatically; if you trust it, pass {flag}PATH",
        known("path"),
        known("sha256")
    )
}

fn program(flag: &str, path: &Path) -> Result<PathBuf, String> {
    executable(path).map_err(|reason| format!("{flag} {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_binary_applies_to_all_nodes_or_to_one() {
        let both = ["n2=/bin/sh", "/bin/cat", "./n2=x"].map(|text| node_binary(text).unwrap());
        let [one, all, path] = both;
        assert_eq!(one, (Some("n2".into()), "/bin/sh".into()));
        assert_eq!((all, path), ((None, "/bin/cat".into()), (None, "./n2=x".into())));
    }
}
