//! Chooses other links where the switch is unavailable, as in a default Docker container.

use faultline_base::console::err;
use faultline_os::resources;
use faultline_search::runner::default_jobs;
use faultline_spec::capability::Capability;
use faultline_spec::workload::{LinkKind, Workload};
use faultline_spec::yaml::Setting;
use faultline_systems::system_file::file::SystemFile;

use super::doctor::AssumedMissing;

/// Loads a workload again with the most capable links that support it, if this machine lacks the
/// switch. Returns the settings that it then has. If no links do, it stays as it is, and
/// [`refuse`](super::doctor::refuse) says how to enable the switch.
pub(super) fn adapt_links<E>(
    workload: &mut Workload,
    settings: &[Setting],
    assumed: &AssumedMissing,
    load: impl Fn(&[Setting]) -> Result<Workload, E>,
) -> Vec<Setting> {
    // Without enough resources, the probe of the switch would fail even where the switch works.
    // `refuse` reports the shortage.
    if resources::check_limits().is_err() {
        return settings.to_vec();
    }
    let is_default = workload.system.links.is_none() && workload.needs_switch();
    let Some(file) = SystemFile::of(&workload.system) else { return settings.to_vec() };
    if !is_default || assumed.has_switch() {
        return settings.to_vec();
    }
    if let Some(key) = file.key_that_needs_namespaces(&workload.system) {
        err!("faultline: cannot run without namespaces, because the system file has `{key}`");
        return settings.to_vec();
    }

    for (links, settings) in on_other_links(settings) {
        let Ok(adapted) = load(&settings) else { continue };
        // A command could reach a server that already listens on this machine instead of a node.
        // `loopback` checks that itself.
        if links == "proxy"
            && let Some(address) = file.shared_listener(&workload.system)
        {
            err!("faultline: cannot fall back to `links: proxy`, because {address} is in use");
            continue;
        }
        err!(
            "faultline: this machine allows no network namespaces, so {} runs with `links: \
             {links}` (docs/faults.md#without-network-namespaces)",
            adapted.name
        );
        if default_jobs(&adapted).is_some() {
            err!("faultline: its node may listen on 127.0.0.1, so runs are sequential by default");
        }
        *workload = adapted;
        return settings;
    }
    settings.to_vec()
}

/// Lists the links that need no namespaces, the most capable first, each with its settings.
pub(super) fn on_other_links(settings: &[Setting]) -> impl Iterator<Item = (&str, Vec<Setting>)> {
    ["proxy", "loopback"].into_iter().map(move |links| {
        let setting = Setting::parse(&format!("system.links={links}")).expect("it is well-formed");
        (links, [settings, &[setting]].concat())
    })
}

/// Prints advice after a failed run whose nodes shared the host's network. Many servers fail to
/// start when they share its ports, and have no host names.
pub(super) fn explain_shared_network(workload: &Workload, is_start_failure: bool) {
    let system = &workload.system;
    if !system.uses_host_network() {
        return;
    }
    let remedy = if AssumedMissing::default().has_switch() {
        "use `links: switch`"
    } else {
        Capability::Switch.remedy()
    };
    err!(
        "faultline: the nodes shared the network of this machine. If their ports collide, make \
         each listen only on `node.address`, or give each its own network: {remedy}"
    );
    if is_start_failure && !AssumedMissing::default().has_switch() {
        err!(
            "faultline: without namespaces, a node gets only the files that its arguments name. If \
             it misses one, name its files with `{{{{ here }}}}` (docs/system-files.md#the-projects-files)"
        );
    }
    if system.links != Some(LinkKind::Proxy) || !is_start_failure {
        return;
    }
    if system.node_names().len() > 1 {
        err!(
            "faultline: with `links: proxy`, each node sees its peers at different addresses. If \
             all need the same list of members, as in etcd, remove `ports` from the system file"
        );
    }
}
