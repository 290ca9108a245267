//! The keys `node` and `ready` of a role.

use std::path::{Path, PathBuf};

use faultline_spec::workload::duration_words;

use super::template::Addresses;
use super::text::Text;
use crate::Purpose;
use crate::service::{Restart, Service, Shared};

/// The nodes of a role, or one init container.
pub(super) struct Nodes<'a> {
    /// Not empty, and alike but for their texts.
    pub(super) all: &'a [Service],
    pub(super) addresses: &'a Addresses,
    pub(super) paths: &'a Paths,
}

/// The directories between which paths stay relative, so that they can be moved together.
pub(super) struct Paths {
    pub(super) compose: PathBuf,
    pub(super) output: PathBuf,
}

impl Nodes<'_> {
    /// Writes the keys that an init container has too.
    pub(super) fn write_container(&self, text: &mut Text) {
        let first = &self.all[0];
        text.field("image", &self.name(|_| first.image.clone()));
        if let Some(program) = &first.program {
            text.field("program", &self.name(|_| program.clone()));
        }
        text.list("arguments", &self.values(|node| &node.arguments));
        let variable = |name: &String| (name.clone(), self.value(|node| &node.environment[name]));
        text.mapping("environment", &Vec::from_iter(first.environment.keys().map(variable)));
        if let Some(user) = &first.user {
            text.field("user", user);
        }
        if let Some(directory) = &first.working_directory {
            text.field("working_directory", &self.name(|_| directory.clone()));
        }
        self.write_mounts(text);
        text.list("data", &first.data);
        text.list("tmpfs", &Vec::from_iter(first.tmpfs.iter().cloned()));
    }

    /// Writes the keys that only a node has.
    pub(super) fn write_node(&self, text: &mut Text) {
        let Service { data, network, stop_signal, stop_grace, .. } = &self.all[0];
        if !self.all[0].has_data() && !self.all[0].is_client {
            let todo = "no volume says where the data is. Unless the image does, name it here";
            text.todo(todo, "data: /var/lib/db");
        } else if !data.is_empty() {
            text.comment("`data` replaces the image's volumes. Disk faults miss state elsewhere.");
        }
        if network.hostname.is_some() {
            let hostname = |node: &Service| node.network.hostname.clone().unwrap_or_default();
            text.field("hostname", &self.name(hostname));
        }
        let alias = |index: usize| self.name(|node| node.network.aliases[index].clone());
        text.list("aliases", &Vec::from_iter((0..network.aliases.len()).map(alias)));
        let signal = stop_signal.map(|signal| format!("signal: {signal}"));
        let grace = stop_grace.map(|grace| format!("grace: {}", duration_words(grace)));
        let stop = Vec::from_iter(signal.into_iter().chain(grace));
        if !stop.is_empty() {
            text.line(&format!("stop: {{ {} }}", stop.join(", ")));
        }
        match self.all[0].restart {
            Some(Restart::OnFailure) => text.line("restart: on-failure"),
            Some(Restart::Always) => text.line("restart: always"),
            None => {}
        }
    }

    pub(super) fn write_ready(&self, text: &mut Text, has_setup_record: bool, purpose: Purpose) {
        match (&self.all[0].health, self.port()) {
            (Some(health), _) => text.nested("ready:", |text| {
                let words = self.values(|node| node.health.as_ref().map_or(&[], |it| &it.command));
                text.list("exec", &words);
                text.field("delay", &duration_words(health.delay));
                text.field("within", &duration_words(health.within));
                if let Some(timeout) = health.timeout {
                    text.field("timeout", &duration_words(timeout));
                }
            }),
            (None, Some(port)) => {
                text.todo("a guess, as there is no health check: ready when this port is open", "");
                text.line(&format!("ready: {{ tcp: {{ port: {port} }} }}"));
            }
            (None, None) if has_setup_record => {
                text.line("ready: { command: ['true'] }   # commands wait for the setup record")
            }
            (None, None) if purpose == Purpose::Run => {
                text.line("ready: { command: ['true'] }   # once it has started, as in Compose")
            }
            (None, None) => text.todo(
                "say when a node is ready; there is neither a health check nor a common port",
                "ready: { tcp: { port: 8000 } }",
            ),
        }
    }

    /// Returns the first port that all nodes declare.
    pub(super) fn port(&self) -> Option<u16> {
        let is_common = |port: &u16| self.all.iter().all(|node| node.network.ports.contains(port));
        self.all[0].network.ports.iter().copied().find(is_common)
    }

    /// Writes `files`, `mounts` and `shared`. Each inline file is mounted from the node's files.
    fn write_mounts(&self, text: &mut Text) {
        let first = &self.all[0];
        let mut files = Vec::new();
        let mut mounts = Vec::new();
        for target in first.mounts.keys() {
            mounts.push((target.clone(), self.name(|node| self.paths.show(&node.mounts[target]))));
        }
        for (number, target) in (1..).zip(first.files.keys()) {
            let name = target.rsplit('/').next().unwrap_or_default();
            let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "-");
            mounts.push((target.clone(), format!("{{{{ node.files }}}}/{number}-{name}")));
            files.push((format!("{number}-{name}"), self.value(|node| &node.files[target])));
        }
        text.mapping("files", &files);
        text.mapping("mounts", &mounts);
        let shared = first.shared.keys().map(|target| {
            let source = self.name(|node| match &node.shared[target] {
                Shared::Named(name) => name.clone(),
                Shared::Data { owner, path } => format!("{owner}:{path}"),
            });
            (target.clone(), source)
        });
        text.mapping("shared", &Vec::from_iter(shared));
    }

    /// Returns a template for each item of a list, which is equally long for all nodes.
    fn values(&self, of: impl Fn(&Service) -> &[String]) -> Vec<String> {
        (0..of(&self.all[0]).len()).map(|index| self.value(|node| &of(node)[index])).collect()
    }

    /// Returns the template for a value, in which fixed addresses become those of the run.
    fn value(&self, of: impl Fn(&Service) -> &String) -> String {
        let texts = self.all.iter().map(|node| (node.name.as_str(), of(node).as_str()));
        self.addresses.template(&Vec::from_iter(texts))
    }

    /// Returns the template for a name or a path.
    fn name(&self, of: impl Fn(&Service) -> String) -> String {
        let texts: Vec<_> = self.all.iter().map(of).collect();
        let texts = self.all.iter().zip(&texts).map(|(node, text)| (&*node.name, text.as_str()));
        Addresses::default().template(&Vec::from_iter(texts))
    }
}

impl Paths {
    /// Formats a path for the system file: relative to the output directory if it is near, and
    /// otherwise absolute.
    pub(super) fn show(&self, path: &Path) -> String {
        let is_near = path.starts_with(&self.compose) || path.starts_with(&self.output);
        // The closest common ancestor is `ups` levels above the output directory.
        let mut ancestors = self.output.ancestors().enumerate();
        let found = ancestors.find_map(|(ups, base)| Some((ups, path.strip_prefix(base).ok()?)));
        // Within one home or project, a relative path also works in a bundle.
        let depth = self.output.components().count();
        let home_depth = Path::new("/home").iter().count();
        match found.filter(|(ups, _)| is_near || depth - ups > home_depth) {
            Some((0, rest)) => format!("./{}", rest.display()),
            Some((ups, rest)) => format!("{}{}", "../".repeat(ups), rest.display()),
            None => path.display().to_string(),
        }
    }
}
