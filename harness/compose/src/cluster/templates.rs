//! Recognises a set-up for Antithesis: which services hold test templates, and which are clients.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use faultline_image::{Image, local_path};

use crate::service::Service;

/// Where containers have their templates.
pub(crate) const TEMPLATES: &str = "/opt/antithesis/test/v1";
const DAEMON: &str = "docker-daemon:";
/// Words in the names of clients.
const CLIENT_WORDS: [&str; 6] = ["client", "workload", "driver", "tester", "tests", "runner"];

/// Loads an image by its reference.
pub(crate) type Images<'a> = &'a dyn Fn(&str) -> Result<Image>;

/// Returns the names of the services with templates. Unless they are expected, this looks only into
/// images that are files, so an ordinary conversion needs no registry and no daemon. Each service
/// whose image was loaded gets the reference that worked, and learns whether it has a volume.
pub(super) fn find(
    services: &mut [Service],
    are_expected: bool,
    images: Images<'_>,
) -> BTreeSet<String> {
    let mounting = services.iter().filter(|service| mounts_template(service));
    let mut found = BTreeSet::from_iter(mounting.map(|service| service.name.clone()));

    let mut loaded = BTreeMap::new();
    for service in services.iter_mut() {
        if !are_expected && local_path(&service.image).is_none() {
            continue;
        }
        match loaded.entry(service.image.clone()).or_insert_with_key(|name| load(name, images)) {
            Ok((reference, image)) => {
                let has_template = image.root.join(&TEMPLATES[1..]).symlink_metadata().is_ok();
                if has_template {
                    found.insert(service.name.clone());
                }
                service.has_image_volume = !image.config.volumes.is_empty();
                service.image.clone_from(reference);
            }
            Err(error) if are_expected => service.todos.push(format!(
                "if this image has test templates, build or pull it and convert again: {error:#}"
            )),
            Err(_) => {} // The first run reports it.
        }
    }
    found
}

/// Marks the nodes that only run commands. If all do, the commands are the system under test.
pub(super) fn mark_clients(nodes: &mut [Service], with_templates: &BTreeSet<String>) {
    let holds_commands = |node: &Service| {
        with_templates.contains(&node.name)
            && node.network.ports.is_empty()
            && !is_contacted(node, nodes)
    };
    // The signs of a client, in order of preference. The first that applies to some nodes, but not
    // to all, decides.
    let signs: [&dyn Fn(&Service) -> bool; 3] = [
        &|node| node.is_named(&CLIENT_WORDS),
        &|node| holds_commands(node) && node.is_idle(),
        &holds_commands,
    ];
    let mut guesses = signs.iter().map(|sign| Vec::from_iter(nodes.iter().map(sign)));
    let clients = guesses.find(|guess| guess.contains(&true) && guess.contains(&false));
    for (node, is_client) in nodes.iter_mut().zip(clients.unwrap_or_default()) {
        node.is_client = is_client;
    }
}

/// Loads an image, and returns it with the reference that worked. Prefers the daemon's image, as
/// Compose does: images with templates are rarely published.
fn load(reference: &str, images: Images<'_>) -> Result<(String, Image)> {
    let load = |reference: String| images(&reference).map(|image| (reference, image));
    if local_path(reference).is_some() || reference.starts_with(DAEMON) {
        return load(reference.into());
    }
    load(format!("{DAEMON}{reference}")).or_else(|_| load(reference.into()))
}

/// Whether a mount lies within the directory of templates, or contains it.
fn mounts_template(service: &Service) -> bool {
    service.mounts.iter().any(|(target, source)| match Path::new(TEMPLATES).strip_prefix(target) {
        Ok(rest) => source.join(rest).is_dir(),
        Err(_) => Path::new(target).starts_with(TEMPLATES),
    })
}

/// Whether another node waits for this one, or names it.
fn is_contacted(node: &Service, all: &[Service]) -> bool {
    all.iter().filter(|other| other.name != node.name).any(|other| {
        other.dependencies.contains_key(&node.name)
            || other.texts().any(|text| text.contains(&node.name))
    })
}
