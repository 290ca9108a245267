//! Arguments that choose the programs of the nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use faultline_base::console::err;
use faultline_base::run_directory::RunInfo;
use faultline_os::processes::{OURSELVES, Programs, executable, fingerprint};
use faultline_spec::workload::{Workload, is_node_name};
use faultline_systems::load::Overrides;

use super::stored_run::StoredRun;

/// Arguments that name binaries.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct BinaryArguments {
    /// Binary that replaces the program of all nodes or, as n2=PATH, of one
    /// (docs/ci.md#compare-two-versions); repeatable
    #[arg(long, value_name = "[NODE=]PATH", value_parser = node_binary)]
    node_bin: Vec<(Option<String>, PathBuf)>,
    /// Binary that the `upgrade` fault switches the reference node to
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
    /// Returns the programs, and makes sure that they take effect on the workloads and suffice.
    pub(super) fn programs(
        &self,
        workloads: &[&Workload],
        plants_bug: bool,
    ) -> Result<Programs, String> {
        let programs = self.given()?;
        for workload in workloads {
            Overrides { programs: &programs, plants_bug, is_simulated: false }.check(workload)?;
            if workload.needs_next_binary() && programs.next.is_none() {
                let name = &workload.name;
                return Err(format!("{name} upgrades nodes: name the new binary with --next-bin"));
            }
        }
        if programs.next.is_some() && !workloads.iter().any(|workload| workload.may_upgrade()) {
            return Err("--next-bin has no effect without an `upgrade` fault: add one, or use \
                        --node-bin"
                .into());
        }
        if programs.all.is_some() && workloads.iter().all(|it| self.names_every_node(it)) {
            return Err("--node-bin PATH has no effect, because every node has its own".into());
        }
        Ok(programs)
    }

    /// Returns the programs with which a stored run is started again.
    pub(super) fn for_replay(&self, run: &StoredRun) -> Result<Programs, String> {
        let StoredRun { info, workload, .. } = run;
        let is_reference = workload.system.is_reference();
        if is_reference && !info.plan.simulated {
            self.check_recorded(info, workload)?;
        }
        let mut programs = self.programs(&[workload], false)?;
        // The user trusts the run of any other system, or it would not have been read.
        if !is_reference && programs.all.is_none() {
            add_recorded(&mut programs, info)?;
        }
        check_for(run, programs)
    }

    /// Returns the programs that the bundle of a run names, if nothing is started to make it.
    pub(super) fn for_description(&self, run: &StoredRun) -> Result<Programs, String> {
        let given = self.given()?;
        let is_given = given.replace_any() || given.next.is_some();
        check_for(run, if is_given { given } else { Programs::recorded(&run.info) })
    }

    /// Returns the arguments that apply to a workload as on a command line, each after a space.
    pub(super) fn flags(&self, workload: &Workload) -> String {
        let mut flags = String::new();
        for (node, path) in &self.node_bin {
            if node.is_none() && self.names_every_node(workload) {
                continue;
            }
            let node = node.as_ref().map_or_else(String::new, |node| format!("{node}="));
            flags += &format!(" --node-bin {node}{}", super::command::quoted(path));
        }
        if let Some(path) = &self.next_bin
            && workload.may_upgrade()
        {
            flags += &format!(" --next-bin {}", super::command::quoted(path));
        }
        flags
    }

    /// Whether each node of a workload has a `--node-bin NODE=PATH`.
    fn names_every_node(&self, workload: &Workload) -> bool {
        let named = Vec::from_iter(self.node_bin.iter().filter_map(|(node, _)| node.as_ref()));
        workload.system.node_names().iter().all(|node| named.contains(&node))
    }

    /// Returns the programs of the command line, which must exist.
    fn given(&self) -> Result<Programs, String> {
        let mut programs = Programs::none();
        for (node, path) in &self.node_bin {
            let path = program("--node-bin", path)?;
            let earlier = match node {
                Some(node) => programs.single.insert(node.clone(), path),
                None => programs.all.replace(path),
            };
            if earlier.is_some() {
                return Err("--node-bin names two binaries for the same node: to try both, list \
                            them under `programs` in a campaign file"
                    .into());
            }
        }
        if let Some(path) = &self.next_bin {
            programs.next = Some(program("--next-bin", path)?);
        }
        Ok(programs)
    }

    /// Makes sure that the reference node runs no program only because a run directory names it.
    ///
    /// `run.json` is not trusted. So nodes that were this `faultline` (the same file, or the
    /// same bytes elsewhere) are this `faultline` again, and every other program must be named on
    /// the command line.
    fn check_recorded(&self, info: &RunInfo, workload: &Workload) -> Result<(), String> {
        if self.next_bin.is_none()
            && workload.may_upgrade()
            && let Some(next) = &info.next_binary
        {
            return Err(untrusted_binary_error("--next-bin", next));
        }
        if !self.node_bin.is_empty() {
            return Ok(());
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
        if is_other_build {
            err!("faultline: the run used another build of faultline; using this build instead");
        }
        Ok(())
    }
}

/// Returns the programs if they take effect on a stored run.
fn check_for(run: &StoredRun, programs: Programs) -> Result<Programs, String> {
    let is_simulated = run.info.plan.simulated;
    Overrides { programs: &programs, plants_bug: false, is_simulated }.check(&run.workload)?;
    Ok(programs)
}

/// Gives the nodes that have no program yet those that `--node-bin` named in a run. Fails unless
/// these are still the same.
fn add_recorded(programs: &mut Programs, info: &RunInfo) -> Result<(), String> {
    let mut recorded = Programs::recorded(info);
    for node in info.plan.nodes.iter().filter(|node| !programs.single.contains_key(*node)) {
        let Some(path) = recorded.of(node, false) else { continue };
        let binary = info.node_binaries.get(node).unwrap_or(&info.node_binary);
        if executable(path).is_err() || fingerprint(path).ok().as_ref() != binary.get("sha256") {
            return Err(format!(
                "run.json: {node} ran {}, which has changed or is gone: name a binary with \
                 --node-bin",
                path.display()
            ));
        }
    }
    recorded.single.append(&mut programs.single);
    (programs.all, programs.single) = (recorded.all, recorded.single);
    Ok(())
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
