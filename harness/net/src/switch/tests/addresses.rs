//! Nodes that get a new address.

use super::*;

#[test]
fn old_address_is_dead_and_faults_follow_the_node_to_its_new_one() {
    isolated("addresses::old_address_is_dead_and_faults_follow_the_node_to_its_new_one", || {
        let mut lab = Lab::open();
        lab.send("known");
        assert_eq!(receive(&lab.n2), "known");
        let old = lab.n2.local_addr().unwrap();

        let new = lab.switch.change_address("n2").unwrap();
        assert_eq!(new, Ipv4Addr::new(10, 77, 0, 101));
        lab.n2 = within(&lab.switch, "n2", || UdpSocket::bind(("0.0.0.0", old.port()))).unwrap();
        lab.n2.set_read_timeout(Some(PATIENCE)).unwrap();
        let send = |text: &str| lab.n1.send_to(text.as_bytes(), (new, old.port())).unwrap();
        lab.n1.send_to(b"to the old address", old).unwrap();
        send("to the new address");
        assert_eq!(receive(&lab.n2), "to the new address");

        lab.begin(Rule::Cut { mode: CutMode::Drop, flapping: None });
        send("cut");
        lab.seen(1);
        lab.end();
        send("healed");
        assert_eq!(receive(&lab.n2), "healed");
    });
}
