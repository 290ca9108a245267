//! Says how the survivors of a power failure differ between the model and ext4.

use std::path::Path;

use crate::machines::Tree;

/// How the model differs from ext4, from harmless to wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Difference {
    None,
    /// A file of ext4 ends with more zeros: it has kept a new size, and lost the data.
    ZerosAtTheEnd,
    /// The model has a name or a byte that ext4 lost.
    KeepsMore,
    /// The model lost a name or a byte that ext4 has.
    Loses,
}

/// Compares what survived. `seen` is what the program saw, step by step.
pub(crate) fn difference(model: &Tree, ext4: &Tree, seen: &[Tree]) -> Difference {
    let of_file = |path: &Path| match (model.get(path), ext4.get(path)) {
        (ours, theirs) if ours == theirs => Difference::None,
        // Zeros that the program wrote there later must not pass for these.
        (Some(ours), Some(theirs)) if is_lost_append(ours, theirs, path, seen) => {
            Difference::ZerosAtTheEnd
        }
        _ if loses(path, model, ext4, seen) => Difference::Loses,
        (Some(ours), Some(theirs)) if ends_with_more_zeros(theirs, ours) => {
            Difference::ZerosAtTheEnd
        }
        _ => Difference::KeepsMore,
    };
    model.keys().chain(ext4.keys()).map(|path| of_file(path)).max().unwrap_or(Difference::None)
}

/// Describes files by their runs of equal bytes: `a: 255x100 3x20`.
pub(crate) fn describe(tree: &Tree) -> String {
    let run = |run: &[u8]| format!(" {}x{}", run[0], run.len());
    let runs = |bytes: &[u8]| bytes.chunk_by(u8::eq).map(run).collect::<String>();
    let files = tree.iter().map(|(path, bytes)| format!("{}:{}", path.display(), runs(bytes)));
    files.collect::<Vec<_>>().join(", ")
}

/// Whether ext4 only has more zeros in the last block, and the program never saw such a file.
fn is_lost_append(ours: &[u8], theirs: &[u8], path: &Path, seen: &[Tree]) -> bool {
    ends_with_more_zeros(theirs, ours)
        && theirs.len() <= ours.len().next_multiple_of(4096)
        && !seen.iter().any(|tree| tree.get(path).is_some_and(|file| file == theirs))
}

fn ends_with_more_zeros(longer: &[u8], shorter: &[u8]) -> bool {
    longer.strip_prefix(shorter).is_some_and(|rest| rest.iter().all(|byte| *byte == 0))
}

/// Whether the model has an older state than ext4 of a name, or of any byte of its file.
fn loses(path: &Path, model: &Tree, ext4: &Tree, seen: &[Tree]) -> bool {
    let ours = model.get(path);
    let theirs = ext4.get(path);
    let seen: Vec<_> = seen.iter().map(|tree| tree.get(path)).collect();
    let byte = |file: Option<&Vec<u8>>, at| file.and_then(|bytes| bytes.get(at).copied());
    let size = ours.into_iter().chain(theirs).map(Vec::len).max().unwrap_or(0);
    is_older(ours.is_some(), theirs.is_some(), seen.iter().map(Option::is_some))
        || (0..size).any(|at| {
            is_older(byte(ours, at), byte(theirs, at), seen.iter().map(|file| byte(*file, at)))
        })
}

/// Whether the program saw one value, and the other one never afterwards.
fn is_older<T: PartialEq>(old: T, new: T, seen: impl Iterator<Item = T>) -> bool {
    let mut since_new = seen.skip_while(|value| *value != new).peekable();
    old != new && since_new.peek().is_some() && since_new.all(|value| value != old)
}
