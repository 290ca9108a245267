//! What it means that a key is not converted. Only a key that is known to be harmless is no TODO.

/// Keys that do not change how a service behaves, with the reason. `*` is any name.
const HARMLESS: [(&str, &str); 7] = [
    ("ports expose", "clients connect to `node.address`, or through `--publish`"),
    ("networks", "all nodes share one network"),
    ("logging attach", "output goes to the run's logs"),
    ("version", "obsolete"),
    ("init", "Faultline reaps orphans"),
    (
        "labels label_file annotations develop pull_policy depends_on.restart deploy.labels \
         deploy.placement deploy.update_config deploy.rollback_config volumes.z volumes.Z \
         volumes.cached volumes.delegated volumes.consistency volumes.bind volumes.*.name \
         volumes.*.labels volumes.*.driver configs.*.name secrets.*.name",
        "only for Docker",
    ),
    ("stop_signal stop_grace_period", "the step ends by itself"),
];

/// What happens without other keys.
const CONSEQUENCES: [(&str, &str); 10] = [
    ("deploy.restart_policy.*", "a node restarts a second after each exit, without a limit"),
    (
        "mem_limit mem_reservation memswap_limit cpus cpuset cpu_shares cpu_quota pids_limit \
         shm_size ulimits deploy.resources",
        "nodes have the limits of your shell, and may size themselves for the whole host",
    ),
    (
        "privileged cap_add devices gpus",
        "nodes have no privileges or devices of the host, so calls that need them fail",
    ),
    ("read_only cap_drop security_opt", "calls that it forbids will succeed"),
    ("sysctls", "the kernel's defaults apply"),
    (
        "dns dns_search dns_opt domainname extra_hosts external_links",
        "only the names and `aliases` of nodes resolve",
    ),
    ("tty stdin_open", "standard input is empty, so a program that waits for it exits"),
    ("tmpfs volumes.tmpfs", "the directory has the default size and permissions"),
    ("platform", "the image for the host's architecture runs"),
    ("post_start pre_stop", "these commands do not run"),
];

/// Returns a harmless key with its reason.
pub(super) fn note(key: &str) -> Option<String> {
    lookup(&HARMLESS, key).map(|reason| format!("`{key}` ({reason})"))
}

/// Returns the TODO for a key that may change behaviour.
pub(super) fn todo(key: &str) -> Option<String> {
    let consequence = lookup(&CONSEQUENCES, key).unwrap_or("containers run as if it were not set");
    let has_no_note = note(key).is_none();
    has_no_note.then(|| format!("ignored `{key}`: {consequence}"))
}

pub(super) fn warning(key: &str) -> String {
    todo(key).unwrap_or_else(|| format!("ignored {}", note(key).unwrap_or_default()))
}

/// A key may be followed by a colon and its value.
fn lookup(table: &[(&str, &'static str)], key: &str) -> Option<&'static str> {
    let key = key.split(':').next()?;
    let matches = |pattern: &str| match pattern.split_once('*') {
        Some((start, end)) => key.starts_with(start) && key.ends_with(end),
        None => key == pattern,
    };
    table.iter().find(|(patterns, _)| patterns.split(' ').any(matches)).map(|(_, text)| *text)
}
