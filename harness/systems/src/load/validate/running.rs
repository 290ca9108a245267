//! Says which faults nodes cannot have that somebody else started, and which hook would help.

use faultline_spec::workload::{Cut, Direction, Fault, Mode, Partition};
use faultline_spec::yaml::suggest;

use crate::described::file::SystemFile;

/// The faults that a hook of the same name carries out.
const BY_HOOK: [&str; 5] = ["kill", "terminate", "restart", "pause", "partition"];

/// Returns why a fault cannot strike nodes that run already.
pub(super) fn objection(file: &SystemFile, fault: &Fault) -> Option<String> {
    let (name, kind) = (&file.name, fault.kind());
    if let Fault::Hook(hook) = fault {
        let known: Vec<_> = file.hooks.keys().map(String::as_str).collect();
        let message = format!("{name} has no hook `{}`{}", hook.name, suggest(&hook.name, &known));
        return (!file.hooks.contains_key(&hook.name)).then_some(message);
    }
    if !BY_HOOK.contains(&kind) {
        return Some(format!(
            "Faultline cannot inject this fault into nodes that it did not start: define a hook \
             in the system file of {name}, such as `hooks: {{ {kind}: {{ begin: […], end: […], \
             effect: … }} }}`, and inject it with `hook: {{ name: {kind}, node: … }}`"
        ));
    }
    let Some(hook) = file.hooks.get(kind).and_then(|hook| hook.commands()) else {
        return Some(format!(
            "{name} is an existing cluster: define this fault in its system file with `hooks: {{ \
             {kind}: {{ begin: […], end: […] }} }}`"
        ));
    };
    match fault {
        Fault::Restart(restart) if restart.every.is_some() => Some(
            "a hook restarts a node only once: repeat the rule instead (`every` next to \
                 `all_of`)"
                .into(),
        ),
        Fault::Partition(partition) => of_partition(partition, hook.names_others()),
        _ => None,
    }
}

/// Refuses what a command cannot know of a partition.
fn of_partition(partition: &Partition, names_others: bool) -> Option<String> {
    let Partition { mode, flapping, follow, clients, cut, .. } = partition;
    if *mode != Mode::Drop || flapping.is_some() || *follow {
        return Some("`mode`, `flapping` and `follow` need links that Faultline controls".into());
    }
    let isolates = matches!(cut, Cut::Isolate(_)) && partition.direction() == Direction::Both;
    match names_others {
        true if *clients => Some("the hook's command can partition only nodes, not clients".into()),
        false if !isolates => Some(
            "a command that does not use `others` partitions a node from all peers, so it \
             supports only `isolate`"
                .into(),
        ),
        _ => None,
    }
}
