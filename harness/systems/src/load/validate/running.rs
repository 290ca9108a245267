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
            "Faultline cannot do this to nodes that it did not start: write a hook in the file of \
             {name}, such as `hooks: {{ {kind}: {{ begin: […], end: […], effect: … }} }}`, and \
             strike with `hook: {{ name: {kind}, node: … }}`"
        ));
    }
    let Some(hook) = file.hooks.get(kind).and_then(|hook| hook.commands()) else {
        return Some(format!(
            "somebody else started the nodes of {name}: say in its file how to do this, by `hooks: \
             {{ {kind}: {{ begin: […], end: […] }} }}`"
        ));
    };
    match fault {
        Fault::Restart(restart) if restart.every.is_some() => {
            Some("a hook restarts once: repeat the rule instead (`every` beside `all_of`)".into())
        }
        Fault::Partition(partition) => of_partition(partition, hook.names_others()),
        _ => None,
    }
}

/// Refuses what a command cannot know of a partition.
fn of_partition(partition: &Partition, names_others: bool) -> Option<String> {
    let Partition { mode, flapping, follow, clients, cut, .. } = partition;
    if *mode != Mode::Drop || flapping.is_some() || *follow {
        return Some("`mode`, `flapping` and `follow` are for links that Faultline carries".into());
    }
    let isolates = matches!(cut, Cut::Isolate(_)) && partition.direction() == Direction::Both;
    match names_others {
        true if *clients => Some("the command learns of other nodes only, not of clients".into()),
        false if !isolates => Some(
            "a command that does not use `others` cuts a node off from everybody, so it can only \
             `isolate` one"
                .into(),
        ),
        _ => None,
    }
}
