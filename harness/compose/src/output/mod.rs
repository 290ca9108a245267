//! Writes the system file, and the warnings that repeat its comments.

mod ignored;
mod node;
mod template;
mod text;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use self::node::{Nodes, Paths};
use self::template::Addresses;
use self::text::{Text, scalar};
use crate::cluster::{Cluster, Role, TEMPLATES};
use crate::service::Service;
use crate::variables::secrets::{Secrets, identifier};
use crate::{Conversion, Purpose};

/// Writes the system file for a cluster. `variables` has the warnings about variables, and `file`
/// will be the system file.
pub(crate) fn write(
    cluster: &Cluster,
    variables: &[String],
    secrets: &Secrets,
    file: &Path,
    purpose: Purpose,
) -> Conversion {
    let output = Path::new(".").join(file.parent().unwrap_or(file));
    let output = output.canonicalize().unwrap_or(output);
    let paths = Paths { compose: cluster.directory.clone(), output };
    let writer = Writer { cluster, addresses: Addresses::of(&cluster.roles), paths, purpose };
    let mut warnings = [&cluster.warnings, variables].concat();

    let mut text = Text::default();
    writer.write_head(&mut text, &warnings);
    writer.write_secrets(&mut text, secrets);
    text.nested("roles:", |text| {
        cluster.roles.iter().for_each(|role| writer.write_role(text, role))
    });
    if !cluster.setup.is_empty() {
        text.line("");
        text.nested("setup:", |text| {
            cluster.setup.iter().for_each(|it| writer.write_step(text, it))
        });
    }
    writer.write_open_questions(&mut text);

    warnings.extend(writer.warnings());
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let workload = cluster.has_templates.then(|| workload::write(cluster, &name));
    Conversion { text: text.text, workload, warnings, todos: text.todos }
}

struct Writer<'a> {
    cluster: &'a Cluster,
    addresses: Addresses,
    paths: Paths,
    purpose: Purpose,
}

impl Writer<'_> {
    fn write_head(&self, text: &mut Text, warnings: &[String]) {
        text.comment("Converted from a Compose file. docs/images.md#start-from-a-compose-file explains what is left to do.");
        warnings.iter().for_each(|warning| text.comment(&format!("Note: {warning}.")));
        write_ignored(text, &self.cluster.ignored);
        self.todos().iter().for_each(|todo| text.todo(todo, ""));
        if !self.cluster.name.is_empty() {
            text.field("name", &self.cluster.name);
        }
        text.line("");
    }

    fn write_secrets(&self, text: &mut Text, secrets: &Secrets) {
        let mut entries = BTreeMap::new();
        let path = |path: &Path| scalar(&self.paths.show(path));
        for (key, source) in secrets.used_in(self.cluster.services().flat_map(Service::texts)) {
            let mut entry = format!("secret_env: {}", scalar(&source.variable));
            if let Some(file) = source.env_file {
                entry += &format!(", env_file: {}", path(&file));
            }
            entries.insert(key, entry);
        }

        let files = BTreeMap::from_iter(self.cluster.services().flat_map(|it| &it.secret_files));
        for (name, file) in files {
            let mut key = identifier(name);
            while entries.contains_key(&key) {
                key.push('_');
            }
            entries.insert(key, format!("secret_file: {}", path(file)));
        }

        if !entries.is_empty() {
            text.nested("with:   # secrets, which each run reads anew", |text| {
                for (key, entry) in &entries {
                    text.line(&format!("{}: {{ {entry} }}", scalar(key)));
                }
            });
            text.line("");
        }
    }

    fn write_role(&self, text: &mut Text, role: &Role) {
        let nodes = self.nodes(&role.nodes);
        text.nested(&format!("{}:", scalar(&role.name)), |text| {
            write_remarks(text, &role.nodes);
            text.list("names", &Vec::from_iter(role.nodes.iter().map(|node| node.name.clone())));
            self.write_duties(text, role);
            self.write_after(text, role);
            text.nested("node:", |text| {
                nodes.write_container(text);
                nodes.write_node(text);
                if role.in_order {
                    text.line("start: in-order");
                }
            });
            nodes.write_ready(text, self.cluster.has_templates, self.purpose);
        });
    }

    /// Writes whether a role votes and serves, or a TODO if the user must decide that.
    fn write_duties(&self, text: &mut Text, role: &Role) {
        if role.nodes[0].is_client {
            text.comment(
                "A guess: these only run test commands, so the workload's faults spare them.",
            );
            text.line("votes: false");
            text.line("serves: false");
        } else if self.cluster.roles.iter().filter(|it| !it.nodes[0].is_client).count() > 1 {
            let todo = "keep the lines that apply, or remove the role if it is not under test. \
                        Only the nodes of one replicated group may vote";
            let example = "votes: false    # does not count for majorities\n\
                           serves: false   # clients do not connect to it";
            text.todo(todo, example);
        }
    }

    fn write_after(&self, text: &mut Text, role: &Role) {
        if role.waits_longer {
            let todo = "Compose waits only until the roles in `after` have started. Remove those \
                        that need this role to become ready";
            text.todo(todo, "");
        }
        let after = role.after.iter().map(|index| self.cluster.roles[*index].name.clone());
        text.list("after", &Vec::from_iter(after));
    }

    fn write_step(&self, text: &mut Text, step: &Service) {
        let step = std::slice::from_ref(step);
        text.comment(&format!("The service {}.", step[0].name));
        write_remarks(text, step);
        text.item("run", |text| self.nodes(step).write_container(text));
    }

    fn write_open_questions(&self, text: &mut Text) {
        let port = self.cluster.roles.iter().find_map(|role| self.nodes(&role.nodes).port());
        text.line("");
        text.line("tmp: per-node   # a power loss empties /tmp");
        text.todo(
            "say how to find the leader, so that faults can target it, or write `leader: none`",
            r"leader: { log: 'became leader at term (\d+)' }",
        );
        text.line("");
        if self.cluster.has_templates {
            return text.nested("commands:", |text| {
                text.field("template", TEMPLATES);
                text.line("await_setup: 3m   # remove this if nothing writes the setup record");
            });
        }
        text.todo(
            "say how clients read and write. docs/system-files.md#clients also has commands, adapters, \
             and built-in clients for Redis, PostgreSQL and MySQL",
            &include_str!("clients.yaml").replace("PORT", &port.unwrap_or(8000).to_string()),
        );
    }

    /// Returns the TODOs about the whole file.
    fn todos(&self) -> Vec<String> {
        let mut todos = self.cluster.todos.clone();

        let mut nodes = self.cluster.roles.iter().flat_map(|role| &role.nodes);
        if nodes.any(|node| !node.network.addresses.is_empty()) {
            let todo = "each node gets one new address. Its fixed ones (`ipv4_address`) are \
                        replaced in this file, but not in images, mounted files or subnets: use \
                        node names there";
            todos.push(todo.into());
        }

        let may_switch = |it: &Service| it.user.is_none() && it.program.is_none();
        // A run gives this advice itself, if a node does not start.
        if self.purpose == Purpose::Edit && self.cluster.services().any(may_switch) {
            let todo = "a container has one user, so an entrypoint fails if it switches from root \
                        to another, as in the official images of PostgreSQL, MySQL, Redis and \
                        MongoDB. Set `user` to that user";
            todos.push(todo.into());
        }
        todos
    }

    /// Returns each remark once, with the roles and steps that it concerns.
    fn warnings(&self) -> Vec<String> {
        let warning = |key: &String| match self.purpose {
            Purpose::Edit => Some(ignored::warning(key)),
            Purpose::Run => ignored::todo(key),
        };
        let roles = self.cluster.roles.iter();
        let nodes = roles.flat_map(|role| role.nodes.iter().map(|node| (&role.name, node)));
        let mut concerned = BTreeMap::<String, BTreeSet<&str>>::new();
        for (name, service) in nodes.chain(self.cluster.setup.iter().map(|it| (&it.name, it))) {
            let ignored = service.ignored.iter().filter_map(warning);
            for remark in ignored.chain(service.todos.iter().chain(&service.notes).cloned()) {
                concerned.entry(remark).or_default().insert(name);
            }
        }
        let ignored = self.cluster.ignored.iter().filter_map(warning);
        let remarks = concerned
            .into_iter()
            .map(|(remark, names)| format!("{}: {remark}", Vec::from_iter(names).join(", ")));
        ignored.chain(self.todos()).chain(remarks).collect()
    }

    fn nodes<'a>(&'a self, all: &'a [Service]) -> Nodes<'a> {
        Nodes { all, addresses: &self.addresses, paths: &self.paths }
    }
}

/// Writes the ignored keys, notes and TODOs of some services, each once.
fn write_remarks(text: &mut Text, services: &[Service]) {
    let distinct =
        |of: fn(&Service) -> &[String]| BTreeSet::from_iter(services.iter().flat_map(of));
    write_ignored(text, distinct(|service| &service.ignored));
    for note in distinct(|service| &service.notes) {
        text.comment(&format!("Note: {note}."));
    }
    distinct(|service| &service.todos).into_iter().for_each(|todo| text.todo(todo, ""));
}

fn write_ignored<'a>(text: &mut Text, keys: impl IntoIterator<Item = &'a String>) {
    let keys = Vec::from_iter(keys);
    let notes = Vec::from_iter(keys.iter().filter_map(|key| ignored::note(key)));
    if !notes.is_empty() {
        text.comment(&format!("Ignored: {}.", notes.join(", ")));
    }
    keys.iter().filter_map(|key| ignored::todo(key)).for_each(|todo| text.todo(&todo, ""));
}
