//! More names for nodes in the `/etc/hosts` of a run.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use faultline_base::bounded_file::read_text;
use faultline_spec::template::Scope;

use crate::system_file::file::NodeSpec;

const LEADER: &str = "leader";
/// The length of the longest IPv4 address.
const ADDRESS_WIDTH: usize = 15;
const HOSTS_MIB_MAX: u64 = 1;

/// The host name `leader`.
#[derive(Debug)]
pub struct LeaderName {
    hosts: PathBuf,
    /// The copies of that file, which nodes with an image have.
    copies: Vec<PathBuf>,
    /// By node.
    addresses: BTreeMap<String, String>,
}

impl LeaderName {
    /// Returns None if there is no such file, or if a node has this name as an alias.
    pub(crate) fn new(
        hosts: PathBuf,
        copies: Vec<PathBuf>,
        addresses: BTreeMap<String, String>,
    ) -> Option<Self> {
        let text = read_text(&hosts, HOSTS_MIB_MAX).ok()?;
        let is_taken = text.split_whitespace().any(|name| name.eq_ignore_ascii_case(LEADER));
        if is_taken { None } else { Some(Self { hosts, copies, addresses }) }
    }

    /// Lets the name resolve to the address of a node.
    pub fn point_to(&self, node: &str) -> io::Result<()> {
        let address = &self.addresses[node];
        write_leader(&self.hosts, address)?;
        for copy in &self.copies {
            // A node that has not started has no copy, and one that has may do anything with it.
            let _ = write_leader(copy, address);
        }
        Ok(())
    }
}

/// Overwrites the line in place, at the same length. The file is a mount point, so it cannot be
/// replaced, and a resolver may be reading it.
fn write_leader(hosts: &Path, address: &str) -> io::Result<()> {
    let line = format!("{address:<ADDRESS_WIDTH$} {LEADER}\n");
    let text = read_text(hosts, HOSTS_MIB_MAX)?;
    let mut offset = 0;
    for old in text.split_inclusive('\n') {
        if old == line {
            return Ok(());
        }
        if old.get(ADDRESS_WIDTH..) == line.get(ADDRESS_WIDTH..) {
            break;
        }
        offset += old.len();
    }
    File::options().write(true).open(hosts)?.write_all_at(line.as_bytes(), offset as u64)
}

/// Adds the host name and the aliases of a node.
pub(crate) fn add_names(hosts: &Path, spec: &NodeSpec, scope: &Scope) -> anyhow::Result<()> {
    let node = scope.value("node").unwrap_or_default();
    let address = node["address"].as_str().unwrap_or_default();
    let mut names = Vec::new();
    for name in spec.hostname.iter().chain(&spec.aliases) {
        let name = name.render(scope).map_err(anyhow::Error::msg)?;
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        ensure!(is_plain, "invalid host name `{name}`: use letters, digits, `-`, `_` and `.`");
        if !name.is_empty() && node["name"] != *name && !names.contains(&name) {
            names.push(name);
        }
    }
    if names.is_empty() {
        return Ok(());
    }
    let file = File::options().append(true).open(hosts);
    file.and_then(|mut file| writeln!(file, "{address}\t{}", names.join(" ")))
        .with_context(|| format!("cannot write {}", hosts.display()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn leader_name(directory: &Path, hosts: &str) -> Option<LeaderName> {
        fs::write(directory.join("hosts"), hosts).unwrap();
        let addresses = [("n1", "10.77.0.1"), ("n12", "10.77.0.12")];
        let addresses = addresses.map(|(node, address)| (node.into(), address.into()));
        let copies = vec![directory.join("missing"), directory.join("copy")];
        LeaderName::new(directory.join("hosts"), copies, addresses.into())
    }

    #[test]
    fn name_moves_in_every_file_and_leaves_other_lines_alone() {
        let place = tempfile::tempdir().unwrap();
        let read = |file| fs::read_to_string(place.path().join(file)).unwrap();
        let name = leader_name(place.path(), "10.77.0.1\tn1\n").unwrap();
        name.point_to("n12").unwrap();
        fs::write(place.path().join("copy"), read("hosts") + "10.0.0.9 own\n").unwrap();

        name.point_to("n1").unwrap();
        assert_eq!(read("hosts"), "10.77.0.1\tn1\n10.77.0.1       leader\n");
        assert_eq!(read("copy"), read("hosts") + "10.0.0.9 own\n");
    }

    #[test]
    fn alias_of_a_node_keeps_the_name() {
        let place = tempfile::tempdir().unwrap();
        assert!(leader_name(place.path(), "10.77.0.1\tn1\n10.77.0.1\tdb leader\n").is_none());
        assert!(leader_name(place.path(), "10.77.0.1\tleader-1\n").is_some());
    }
}
