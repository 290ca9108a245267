//! Volumes that several containers use.

use std::collections::BTreeMap;
use std::path::Path;

use super::Role;
use crate::service::{Service, Shared};

/// The containers that use a volume.
#[derive(Default)]
struct Users {
    count: u32,
    /// An entry for each server that may write to it.
    servers: Vec<Shared>,
}

/// Decides where each shared volume lives. A volume with one server stays its `data`, so that disk
/// faults act on it, and the others refer to that. Any other becomes a directory of the run.
pub(super) fn share(nodes: &mut [Service], setup: &mut [Service]) {
    let all = users(nodes, setup);
    for (number, (source, users)) in all.iter().enumerate() {
        let place = match &users.servers[..] {
            [only] => only.clone(),
            _ if source.contains('/') => Shared::Named(format!("volume.{number}")),
            _ => Shared::Named(source.clone()),
        };
        let is_nested = Path::new(source)
            .ancestors()
            .skip(1)
            .any(|it| all.contains_key(&*it.to_string_lossy()));
        for service in nodes.iter_mut().chain(&mut *setup) {
            for path in paths_of(service, source) {
                if is_nested {
                    let todo = "lies within another volume in Compose, but is separate here";
                    service.todos.push(format!("{path} {todo}. To connect them, use `shared`"));
                }
                if users.count > 1 {
                    refer(service, path, &place);
                }
            }
        }
    }
}

/// Updates the owners of volumes whose nodes could not keep the name of their service.
pub(super) fn rename_owners(roles: &mut [Role], setup: &mut [Service]) {
    let nodes = || roles.iter().flat_map(|role| &role.nodes);
    let aliases = nodes().flat_map(|node| node.names().map(move |name| (name, node)));
    // Real names come last, so that they override an equal alias.
    let names = aliases.chain(nodes().map(|node| (&node.name, node)));
    let names = BTreeMap::from_iter(names.map(|(name, node)| (name.clone(), node.name.clone())));
    let services = roles.iter_mut().flat_map(|role| &mut role.nodes).chain(setup);
    for shared in services.flat_map(|service| service.shared.values_mut()) {
        if let Shared::Data { owner, .. } = shared {
            *owner = names[owner].clone();
        }
    }
}

/// Returns the users of each volume, by its name or host path.
fn users(nodes: &[Service], setup: &[Service]) -> BTreeMap<String, Users> {
    let sources = nodes.iter().chain(setup).flat_map(|service| service.volumes.values());
    let users_of = |source: &String| {
        let mut users = Users::default();
        for (index, service) in nodes.iter().chain(setup).enumerate() {
            for path in paths_of(service, source) {
                users.count += service.replicas;
                let writes = service.data.contains(&path) && !service.read_only.contains(&path);
                if writes && index < nodes.len() && !service.is_client {
                    let data = Shared::Data { owner: service.name.clone(), path };
                    users.servers.extend(vec![data; service.replicas as usize]);
                }
            }
        }
        users
    };
    sources.map(|source| (source.clone(), users_of(source))).collect()
}

/// Returns where a service sees a volume. A read-only bind of it was read as a mount.
fn paths_of(service: &Service, source: &str) -> Vec<String> {
    let volumes = service.volumes.iter().filter(|(_, it)| *it == source).map(|(path, _)| path);
    let mounts = service.mounts.iter().filter(|(_, it)| *it == Path::new(source));
    let own = Vec::from_iter(volumes.cloned());
    if own.is_empty() { mounts.map(|(path, _)| path.clone()).collect() } else { own }
}

/// Makes `path` of a service refer to the shared volume at `place`, unless the service owns it.
fn refer(service: &mut Service, path: String, place: &Shared) {
    if *place == (Shared::Data { owner: service.name.clone(), path: path.clone() }) {
        return;
    }
    if matches!(place, Shared::Named(_)) && !service.is_client {
        service.todos.push(format!(
            "{path} is shared, so disk faults and `wipe` miss it. If each node keeps only its own \
             state there, move it to `data`"
        ));
    }
    service.data.retain(|own| *own != path);
    let was_mount = service.mounts.remove(&path).is_some();
    if was_mount {
        service.read_only.insert(path.clone());
    }
    service.shared.insert(path, place.clone());
}
