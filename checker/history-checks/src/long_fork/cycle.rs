//! Finds a cycle among the orders in which reads saw the writes of keys.

use std::collections::BTreeMap;

/// How far the search is with a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Visit {
    /// It is at this place of the current path.
    OnPath(usize),
    Done,
}

/// Returns keys of which each is ahead of the next, and the last ahead of the first.
pub(super) fn find(ahead: impl Iterator<Item = (u32, u32)>) -> Option<Vec<u32>> {
    let mut pairs: Vec<_> = ahead.filter(|(first, second)| first != second).collect();
    pairs.sort_unstable();
    let successors = |key: u32| {
        let first = pairs.partition_point(|(of, _)| *of < key);
        pairs[first..].iter().take_while(move |(of, _)| *of == key).map(|(_, next)| *next)
    };
    let mut visits = BTreeMap::new();
    for (root, _) in &pairs {
        if visits.contains_key(root) {
            continue;
        }
        visits.insert(*root, Visit::OnPath(0));
        let mut path = vec![(*root, successors(*root))];
        while let Some((key, rest)) = path.last_mut() {
            match rest.next().map(|next| (next, visits.get(&next).copied())) {
                Some((_, Some(Visit::OnPath(at)))) => {
                    return Some(path[at..].iter().map(|(key, _)| *key).collect());
                }
                Some((_, Some(Visit::Done))) => {}
                Some((next, None)) => {
                    visits.insert(next, Visit::OnPath(path.len()));
                    path.push((next, successors(next)));
                }
                None => {
                    visits.insert(*key, Visit::Done);
                    path.pop();
                }
            }
        }
    }
    None
}
