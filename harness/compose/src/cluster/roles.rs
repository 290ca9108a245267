//! Groups services that are replicas of each other into roles.

use std::collections::BTreeSet;

use faultline_spec::workload::Target;

use crate::service::{Condition, Service};

#[derive(Debug, Default)]
pub(crate) struct Role {
    pub(crate) name: String,
    /// One service for each node, under the node's name. They differ only in texts.
    pub(crate) nodes: Vec<Service>,
    /// The indexes of the roles that must be ready first.
    pub(crate) after: BTreeSet<usize>,
    /// Whether each node waits until the one before it is ready.
    pub(crate) in_order: bool,
    /// Whether Compose would only wait for the start of a role in `after`.
    pub(crate) waits_longer: bool,
}

/// Groups services into roles. The services are sorted by their dependencies.
pub(super) fn group(services: Vec<Service>, project: &str) -> Vec<Role> {
    let mut roles: Vec<Role> = Vec::new();
    for service in services {
        let needed = (0..roles.len()).filter(|index| roles[*index].is_needed_by(&service));
        let needed: BTreeSet<_> = needed.collect();
        let found = (0..roles.len()).find(|index| {
            let others = needed.iter().copied().filter(|other| other != index).collect();
            roles[*index].admits(&service, &others)
        });
        match found {
            Some(index) => roles[index].add(service),
            None => {
                let waits_longer = needed.iter().any(|role| !roles[*role].is_awaited_by(&service));
                let nodes = vec![service];
                roles.push(Role { nodes, after: needed, waits_longer, ..Role::default() });
            }
        }
    }
    name_all(&mut roles, project);
    roles
}

impl Role {
    fn add(&mut self, mut service: Service) {
        self.in_order = self.is_awaited_by(&service);
        if self.is_needed_by(&service) && !self.in_order {
            service.notes.push("these nodes start together, despite `depends_on`".into());
        }
        if service.image != self.nodes[0].image {
            service
                .notes
                .push("these services have the same `build`, so they share one image".into());
        }
        self.nodes.push(service);
    }

    /// Whether a service can join without waiting for more or less than in Compose. `after` has
    /// the other roles that it depends on.
    fn admits(&self, service: &Service, after: &BTreeSet<usize>) -> bool {
        // A service that awaits a node of the role can only extend a chain in which each node
        // awaits the one before it.
        let keeps_order = if self.is_awaited_by(service) {
            let follows = self.nodes.last().is_some_and(|last| awaits(service, last));
            let can_be_ordered = self.in_order || self.nodes.len() == 1;
            follows && can_be_ordered && after.is_subset(&self.after)
        } else {
            !self.in_order && *after == self.after
        };
        keeps_order && are_replicas(&self.nodes[0], service)
    }

    fn is_needed_by(&self, service: &Service) -> bool {
        self.nodes.iter().any(|node| service.dependencies.contains_key(&node.name))
    }

    fn is_awaited_by(&self, service: &Service) -> bool {
        self.nodes.iter().any(|node| awaits(service, node))
    }

    /// Returns the name that the services suggest.
    fn natural_name(&self) -> String {
        let first = &self.nodes[0];
        let common = stem(&first.name);
        let is_plain =
            |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        if self.nodes.len() == 1 {
            first.name.clone()
        } else if let Some(set) = replica_set(first).filter(|set| is_plain(set)) {
            set.into()
        } else if self.nodes.iter().all(|node| stem(&node.name) == common) {
            common
        } else {
            // The name of the image: `etcd` for `quay.io/coreos/etcd:v3`.
            let path = first.image.trim_start_matches("docker-daemon:").rsplit('/').next();
            path.and_then(|name| name.split([':', '@']).next()).unwrap_or_default().into()
        }
    }
}

/// Whether a service waits until another one is healthy.
fn awaits(service: &Service, other: &Service) -> bool {
    service.dependencies.get(&other.name).is_some_and(|it| it.condition == Condition::Healthy)
}

/// Whether two services can be nodes of one role. One image can run a server or its proxy, so their
/// values may differ only if their names are alike.
fn are_replicas(a: &Service, b: &Service) -> bool {
    let is_built_or_same = a.build.is_some() || a.image == b.image;
    let same_image = a.build == b.build && is_built_or_same;
    let is_same_kind = same_image && shape(a) == shape(b) && subcommand(a) == subcommand(b);

    let same_values = a.texts().eq(b.texts()) && a.mounts == b.mounts;
    let are_alike = stem(&a.name) == stem(&b.name) || same_values;
    let are_single = a.replicas == 1 && b.replicas == 1;
    are_single && is_same_kind && are_alike
}

/// Returns the leading words of the command, such as `cockroach start`.
fn subcommand(service: &Service) -> Vec<&String> {
    let is_word = |word: &&String| {
        !word.starts_with('-') && word.chars().all(|c| c.is_ascii_alphabetic() || "/-".contains(c))
    };
    service.arguments.iter().take_while(is_word).collect()
}

/// Returns what the nodes of a role must have in common, because no template can express it.
fn shape(service: &Service) -> impl PartialEq {
    let empty = |words: &[String]| Vec::from_iter(words.iter().map(String::is_empty));
    let Service { program, user, working_directory, data, network, .. } = service;
    (
        (program, user, working_directory, data),
        empty(&service.arguments),
        Vec::from_iter(service.environment.keys()),
        Vec::from_iter(service.mounts.keys()),
        Vec::from_iter(service.files.keys()),
        service
            .health
            .as_ref()
            .map(|health| (empty(&health.command), health.delay, health.within, health.timeout)),
        (&service.tmpfs, Vec::from_iter(service.shared.keys())),
        (service.is_client, service.is_exempt, replica_set(service)),
        (service.stop_signal, service.stop_grace, service.restart),
        (network.hostname.is_some(), network.aliases.len()),
    )
}

/// Returns the replicated group that the command names, in MongoDB's way.
fn replica_set(service: &Service) -> Option<&str> {
    let words = service.arguments.iter().flat_map(|argument| argument.split([' ', '=']));
    words.skip_while(|word| *word != "--replSet").nth(1)
}

/// Returns `db` for `db1`, `db-02` and `db_c`.
fn stem(name: &str) -> String {
    let name = name.replace(|c: char| c.is_ascii_digit(), "");
    let mut words: Vec<_> = name.split(['-', '_', '.']).filter(|word| !word.is_empty()).collect();
    if words.len() > 1 {
        words.pop_if(|last| last.len() == 1);
    }
    words.join("-")
}

/// Names all nodes and roles so that each name is one fault target.
fn name_all(roles: &mut [Role], project: &str) {
    let names: Vec<_> = roles.iter().map(Role::natural_name).collect();
    let services = roles.iter().flat_map(|role| &role.nodes);
    let mut taken: BTreeSet<_> = services.map(|service| service.name.clone()).collect();
    for role in roles.iter_mut() {
        let services = std::mem::take(&mut role.nodes).into_iter();
        role.nodes = services.flat_map(|service| nodes_of(service, project, &mut taken)).collect();
    }

    // A role with several nodes needs a name that no node has.
    let nodes = roles.iter().flat_map(|role| &role.nodes);
    let mut taken: BTreeSet<_> = nodes.map(|node| node.name.clone()).collect();
    for (role, name) in roles.iter_mut().zip(names) {
        role.name = match &role.nodes[..] {
            [only] => only.name.clone(),
            _ => reserve_name(&name, "nodes", &mut taken),
        };
    }
}

/// Returns the nodes of a service. If they cannot have its name, it becomes their alias.
fn nodes_of(service: Service, project: &str, taken: &mut BTreeSet<String>) -> Vec<Service> {
    let Service { name, replicas, .. } = &service;
    let mut renamed = |wanted: &str| {
        let mut node = Service { name: reserve_name(wanted, "node", taken), ..service.clone() };
        node.add_alias(name.clone());
        node
    };
    if *replicas > 1 {
        let replica = |number| {
            let mut node = renamed(&format!("{name}-{number}"));
            node.add_alias(format!("{project}-{name}-{number}"));
            node
        };
        return (1..=*replicas).map(replica).collect();
    }
    if is_usable(name) {
        return vec![service];
    }
    let mut node = renamed(name);
    node.notes.push(format!("a node cannot be called `{name}`, so that is its alias"));
    vec![node]
}

fn is_usable(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && !Target::is_role(name)
        && name != "localhost"
}

/// Takes a name, with a suffix if it is taken or reserved.
fn reserve_name(wanted: &str, suffix: &str, taken: &mut BTreeSet<String>) -> String {
    let mut name = wanted.trim_start_matches(['-', '_', '.']).to_string();
    while !is_usable(&name) || taken.contains(&name) {
        name = if name.is_empty() { suffix.into() } else { format!("{name}-{suffix}") };
    }
    taken.insert(name.clone());
    name
}
