//! The neighbours that nodes are given in the workload `broadcast`.

use std::collections::BTreeMap;

use faultline_spec::workload::Topology;

/// Returns the neighbours of each node.
pub(super) fn neighbours(topology: Topology, nodes: &[String]) -> BTreeMap<&String, Vec<&String>> {
    let of =
        |node| (0..nodes.len()).filter(move |other| are_near(topology, nodes.len(), node, *other));
    let names = |node| of(node).map(|other| &nodes[other]).collect();
    nodes.iter().enumerate().map(|(node, name)| (name, names(node))).collect()
}

/// Whether two of so many nodes are neighbours. Their numbers begin at 0.
fn are_near(topology: Topology, nodes: usize, one: usize, other: usize) -> bool {
    if one == other {
        return false;
    }
    let low = one.min(other);
    let high = one.max(other);
    let is_child = |children| (high - 1) / children == low;
    match topology {
        Topology::Line => high - low == 1,
        Topology::Grid => {
            let side = (1..).find(|side| side * side >= nodes).expect("there is a square");
            let is_below = high - low == side;
            let is_beside = high - low == 1 && !high.is_multiple_of(side);
            is_below || is_beside
        }
        Topology::Tree => is_child(2),
        Topology::Tree3 => is_child(3),
        Topology::Tree4 => is_child(4),
        Topology::Total => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(topology: Topology, count: usize, expected: &[&str]) {
        let nodes: Vec<_> = (1..=count).map(|number| number.to_string()).collect();
        let neighbours = neighbours(topology, &nodes);
        let description: Vec<String> = nodes
            .iter()
            .map(|node| neighbours[node].iter().map(|name| name.as_str()).collect())
            .collect();
        assert_eq!(description, expected, "{topology:?}");
    }

    #[test]
    fn neighbours_are_those_of_the_shape() {
        check(Topology::Line, 4, &["2", "13", "24", "3"]);
        // 1 2 3
        // 4 5
        check(Topology::Grid, 5, &["24", "135", "2", "15", "24"]);
        check(Topology::Tree, 6, &["23", "145", "16", "2", "2", "3"]);
        check(Topology::Tree4, 6, &["2345", "16", "1", "1", "1", "2"]);
        check(Topology::Total, 3, &["23", "13", "12"]);
        check(Topology::Grid, 1, &[""]);
    }
}
