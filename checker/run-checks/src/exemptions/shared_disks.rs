//! The power loss of a disk that another node shares. A process that survives it gets I/O errors
//! that no real machine would show it, so what follows is unknown.

use checker_base::history::{Event, History};
use checker_base::nemesis::Note;
use checker_base::text::name;

/// Says so if a node, or any node, lost a shared disk between two times.
pub(crate) fn lost_between(
    history: &History,
    node: Option<&str>,
    from: u64,
    to: u64,
) -> Option<String> {
    for loss in Note::SharedDiskLost.lines(history) {
        let overlaps = from <= loss.time && loss.value["since"].as_u64() <= Some(to);
        let is_of_node = node.is_none() || node == loss.node.as_deref();
        if overlaps && is_of_node {
            return describe(loss);
        }
    }
    None
}

/// Says so if a node whose errors can cause an outage lost a shared disk before a time.
pub(super) fn cause_of_outage(history: &History, until: u64) -> Option<String> {
    for loss in Note::SharedDiskLost.lines(history) {
        // A test client that survives starts new commands, which see a working disk.
        let is_surviving_client = loss.value["is_client"] == true && !has_died(history, loss);
        if !is_surviving_client {
            return lost_between(history, loss.node.as_deref(), 0, until);
        }
    }
    None
}

fn has_died(history: &History, loss: &Event) -> bool {
    Note::NodeDied.lines(history).any(|death| death.node == loss.node)
}

fn describe(loss: &Event) -> Option<String> {
    let node = name(loss.node.as_deref()?);
    let owner = name(loss.value["owner"].as_str()?);
    Some(format!("{node} shares the data of {owner}, whose power loss can cause I/O errors there"))
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;

    use super::*;

    #[test]
    fn disk_that_only_a_test_client_shares_or_that_is_lost_later_explains_no_outage() {
        let cause = |value| {
            let loss = nemesis(Note::SharedDiskLost.f(), value);
            cause_of_outage(&of_nemesis(vec![Event { node: Some("n1".into()), ..loss }]), 5)
        };
        assert!(cause(r#"{"owner":"db","since":0,"is_client":false}"#).is_some());
        assert!(cause(r#"{"owner":"db","since":0,"is_client":true}"#).is_none());
        assert!(cause(r#"{"owner":"db","since":6,"is_client":false}"#).is_none(), "it came later");
    }
}
