//! Turns the services of a project into roles and set-up steps.

mod names;
mod order;
mod roles;
mod templates;
mod volumes;

use std::path::PathBuf;

use anyhow::{Result, ensure};
use faultline_spec::workload::{ROLE_NODES_MAX, VOTERS_MAX};

pub(crate) use self::roles::Role;
pub(crate) use self::templates::{Images, TEMPLATES};
use crate::project::Project;
use crate::service::Service;

pub(crate) struct Cluster {
    pub(crate) name: String,
    /// The directory of the Compose file.
    pub(crate) directory: PathBuf,
    /// Each comes after those that it waits for.
    pub(crate) roles: Vec<Role>,
    /// The init containers, in order.
    pub(crate) setup: Vec<Service>,
    /// Whether some nodes hold test templates.
    pub(crate) has_templates: bool,
    /// The top-level keys that were not read.
    pub(crate) ignored: Vec<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) todos: Vec<String>,
}

impl Cluster {
    pub(crate) fn new(project: Project, images: Images<'_>) -> Result<Self> {
        let Project { name, directory, services, ignored, mut warnings, mentions_antithesis } =
            project;
        let mut services = order::sorted(services)?;
        for stopped in services.extract_if(.., |service| service.replicas == 0) {
            warnings.push(format!("left out {}, which has no replicas", stopped.name));
        }
        names::add_aliases(&mut services, &name);
        let with_templates = templates::find(&mut services, mentions_antithesis, images);
        let has_templates = !with_templates.is_empty();
        let (mut setup, mut services) = order::split_setup(services, &with_templates);
        ensure!(!services.is_empty(), "no service keeps running, so there are no nodes");
        if has_templates {
            templates::mark_clients(&mut services, &with_templates);
        }
        volumes::share(&mut services, &mut setup);
        services.iter_mut().chain(&mut setup).for_each(Service::check_storage);
        let mut roles = roles::group(services, &name);
        volumes::rename_owners(&mut roles, &mut setup);
        let nodes: Vec<_> = roles.iter().flat_map(|role| &role.nodes).collect();
        let todos = too_many(nodes.len()).into_iter().chain(names::conflicts(&nodes)).collect();
        Ok(Self { name, directory, roles, setup, has_templates, ignored, warnings, todos })
    }

    /// Returns the nodes and the init containers.
    pub(crate) fn services(&self) -> impl Iterator<Item = &Service> {
        self.roles.iter().flat_map(|role| &role.nodes).chain(&self.setup)
    }
}

fn too_many(nodes: usize) -> Option<String> {
    if nodes <= VOTERS_MAX as usize {
        return None;
    }
    Some(format!(
        "these are {nodes} nodes, but a cluster has at most {ROLE_NODES_MAX}, of which \
         {VOTERS_MAX} vote. Remove nodes, or set `votes: false`"
    ))
}
