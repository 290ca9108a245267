//! The start order of services, and which of them are init containers.

use std::collections::BTreeSet;

use anyhow::{Result, bail, ensure};

use crate::service::{Condition, Restart, Service};

/// Words in the names of services that run once. `seed` and `bootstrap` often name nodes.
const INIT_WORDS: [&str; 8] = [
    "init",
    "initialize",
    "initializer",
    "setup",
    "migrate",
    "migration",
    "migrations",
    "provision",
];
/// Words in the names of services that write the setup record for test templates, and exit.
const REPORTER_WORDS: [&str; 6] =
    ["health", "healthcheck", "healthchecker", "ready", "readiness", "wait"];

/// Puts each service after those that it depends on, and otherwise keeps their order.
pub(super) fn sorted(mut waiting: Vec<Service>) -> Result<Vec<Service>> {
    let mut unstarted: BTreeSet<_> = waiting.iter().map(|service| service.name.clone()).collect();
    for Service { name, dependencies, .. } in &waiting {
        for (other, dependency) in dependencies {
            ensure!(
                unstarted.contains(other) || !dependency.required,
                "service `{name}` depends on `{other}`, which is not defined or not enabled"
            );
        }
    }

    let mut sorted = Vec::new();
    while !waiting.is_empty() {
        let can_start =
            |it: &Service| unstarted.iter().all(|name| !it.dependencies.contains_key(name));
        let Some(next) = waiting.iter().position(can_start) else {
            bail!("`depends_on` has a cycle among {}", Vec::from_iter(unstarted).join(", "));
        };
        unstarted.remove(&waiting[next].name);
        sorted.push(waiting.remove(next));
    }
    Ok(sorted)
}

/// Separates the init containers, which come first, from the nodes. The services are sorted.
pub(super) fn split_setup(
    mut services: Vec<Service>,
    with_templates: &BTreeSet<String>,
) -> (Vec<Service>, Vec<Service>) {
    let is_awaited = |name: &String| {
        let mut all = services.iter().filter_map(|service| service.dependencies.get(name));
        all.any(|dependency| dependency.condition == Condition::Completed)
    };
    let awaited: Vec<_> = services.iter().map(|it| it.name.clone()).filter(is_awaited).collect();

    // A service is an init container if another waits for its completion. Otherwise its name may
    // suggest that, unless it looks like a server.
    let mut words = INIT_WORDS.to_vec();
    if !with_templates.is_empty() {
        words.extend(REPORTER_WORDS);
    }
    let seems_init =
        |it: &Service| it.is_named(&words) && !with_templates.contains(&it.name) && !it.is_idle();
    let is_guessed_init = |it: &Service| seems_init(it) && !looks_like_server(it);
    let runs_once = |it: &mut Service| awaited.contains(&it.name) || is_guessed_init(it);

    let mut setup: Vec<_> = services.extract_if(.., runs_once).collect();
    for node in services.iter_mut().filter(|it| seems_init(it)) {
        let todo = "by its name this may run once, but the exit of a node is a violation. If so, \
                    move it to `setup`, or end its command with `sleep infinity`";
        node.todos.push(todo.into());
    }
    // Backwards, so that dependencies pass along chains of init containers.
    for step in setup.iter_mut().rev() {
        if !awaited.contains(&step.name) {
            let todo = "a guess from its name: it runs once. If it keeps running, make it a role";
            step.todos.push(todo.into());
        }
        bypass(step, &mut services);
        step.ignored.extend(keys_of_nodes(step));
    }
    (setup, services)
}

/// Returns the keys of an init container that only apply to nodes.
fn keys_of_nodes(step: &Service) -> Vec<String> {
    let network = &step.network;
    let keys = [
        ("hostname", network.hostname.is_some()),
        ("container_name or aliases", !network.aliases.is_empty()),
        ("ipv4_address", !network.addresses.is_empty()),
        ("healthcheck", step.health.is_some()),
        ("stop_signal", step.stop_signal.is_some()),
        ("stop_grace_period", step.stop_grace.is_some()),
        ("restart", step.restart.is_some()),
        ("replicas", step.replicas > 1),
    ];
    keys.iter().filter(|(_, is_set)| *is_set).map(|(key, _)| (*key).into()).collect()
}

fn looks_like_server(service: &Service) -> bool {
    service.restart == Some(Restart::Always)
        || service.health.is_some()
        || !service.network.ports.is_empty()
}

/// Lets the nodes that wait for a step wait for its dependencies instead.
fn bypass(step: &mut Service, nodes: &mut [Service]) {
    let mut waiting = Vec::new();
    for node in nodes {
        if node.dependencies.remove(&step.name).is_some() {
            waiting.push(node.name.clone());
            for (name, dependency) in &step.dependencies {
                node.dependencies.entry(name.clone()).or_insert(*dependency);
            }
        }
    }
    if !waiting.is_empty() {
        step.todos.push(format!(
            "Compose runs this before {}, but `setup` runs when all nodes are ready. If they need \
             it to start, move its command to their `initialize`. If it only sets the owner of \
             volumes, remove it",
            waiting.join(", ")
        ));
    }
}
