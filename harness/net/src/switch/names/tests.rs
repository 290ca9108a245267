use hickory_proto::op::{Message, ResponseCode};
use hickory_proto::rr::RecordType::{A, AAAA, PTR, SRV};
use hickory_proto::rr::{Name, RecordType};

use super::client::query;
use super::server::{MESSAGE_BYTES_MAX, respond};
use super::*;

fn names(nodes: u8) -> Names {
    let nodes =
        (1..=nodes).map(|number| (format!("n{number}"), Ipv4Addr::new(10, 77, 0, number).into()));
    Names::new(nodes, [10, 77, 0, 100].into())
}

/// Returns the answers as text, or None if the name does not exist.
fn ask(names: &Names, name: &str, kind: RecordType) -> Option<String> {
    let query = query(Name::from_ascii(name).unwrap(), kind).to_vec().unwrap();
    let response = respond(&query, names).unwrap();
    assert!(response.len() <= MESSAGE_BYTES_MAX);
    let Message { metadata, answers, .. } = Message::from_vec(&response).unwrap();
    assert!(answers.iter().all(|record| record.ttl == 0));
    let answers = Vec::from_iter(answers.iter().map(|record| record.data.to_string()));
    (metadata.response_code == ResponseCode::NoError).then(|| answers.join(" "))
}

#[test]
fn names_resolve_in_any_case_and_addresses_resolve_to_nodes() {
    let names = names(2);
    names.add_alias("n1", "my_db.local".into());
    names.add_alias("n2", "My_DB.local".into());
    assert_eq!(ask(&names, "N2", A).unwrap(), "10.77.0.2");
    assert_eq!(ask(&names, "my_db.local", A).unwrap(), "10.77.0.1 10.77.0.2");
    assert_eq!(ask(&names, "2.0.77.10.in-addr.arpa", PTR).unwrap(), "n2.");
    assert_eq!(ask(&names, "app.localhost", A).unwrap(), "127.0.0.1");
}

#[test]
fn known_name_has_no_other_records_and_an_unknown_one_does_not_exist() {
    let names = names(1);
    assert_eq!(ask(&names, "n1", AAAA).unwrap(), "");
    assert_eq!(ask(&names, "n1", SRV).unwrap(), "");
    assert_eq!(ask(&names, "n1.example", A), None);
    assert_eq!(ask(&names, "9.0.77.10.in-addr.arpa", PTR), None);
    assert_eq!(respond(b"no query", &names), None);
}

#[test]
fn leader_moves_unless_a_node_has_that_alias() {
    let names = names(3);
    assert_eq!(ask(&names, "leader", A), None);
    for (node, address) in [("n2", "10.77.0.2"), ("n1", "10.77.0.1")] {
        names.set_leader(node);
        assert_eq!(ask(&names, "leader", A).unwrap(), address);
    }
    names.add_alias("n3", "leader".into());
    assert_eq!(ask(&names, "leader", A).unwrap(), "10.77.0.3");
}

#[test]
fn withdrawn_node_has_no_names_but_stays_the_leader() {
    let names = names(2);
    ["n1", "n2"].iter().for_each(|node| names.add_alias(node, "db".into()));
    names.set_leader("n1");
    names.withdraw("n1");
    assert_eq!(ask(&names, "n1", A), None);
    assert_eq!(ask(&names, "1.0.77.10.in-addr.arpa", PTR), None);
    assert_eq!(ask(&names, "db", A).unwrap(), "10.77.0.2");
    assert_eq!(ask(&names, "leader", A).unwrap(), "10.77.0.1");
    names.publish("n1");
    assert_eq!(ask(&names, "n1", A).unwrap(), "10.77.0.1");
}

#[test]
fn alias_of_very_many_nodes_fits_into_a_datagram() {
    let names = names(99);
    (1..=99).for_each(|number| names.add_alias(&format!("n{number}"), "db".into()));
    assert!(ask(&names, "db", A).unwrap().starts_with("10.77.0.1 10.77.0.2 "));
}
