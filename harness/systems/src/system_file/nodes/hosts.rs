//! More host names for nodes.

use anyhow::ensure;
use faultline_spec::template::Scope;

use crate::system_file::file::NodeSpec;

/// Returns the host name and the aliases of a node.
pub(crate) fn aliases(spec: &NodeSpec, scope: &Scope) -> anyhow::Result<Vec<String>> {
    let mut names = Vec::new();
    for name in spec.hostname.iter().chain(&spec.aliases) {
        let name = name.render(scope).map_err(anyhow::Error::msg)?;
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        ensure!(is_plain, "invalid host name `{name}`: use letters, digits, `-`, `_` and `.`");
        if !name.is_empty() {
            names.push(name);
        }
    }
    Ok(names)
}
