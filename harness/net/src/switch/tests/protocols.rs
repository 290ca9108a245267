//! Multicast, broadcast, IPv6 and other addresses than those of the run; faults on one port.

use std::net::{Ipv6Addr, SocketAddrV6};

use rtnetlink::{AddressMessageBuilder, Handle};

use super::*;

const GROUP: Ipv4Addr = Ipv4Addr::new(239, 1, 2, 3);
const PORT: u16 = 7_001;

/// Opens a socket that receives multicast and broadcast, and names no interface for either.
fn member(switch: &Switch, node: &str) -> UdpSocket {
    let socket = within(switch, node, || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT))).unwrap();
    socket.join_multicast_v4(&GROUP, &Ipv4Addr::UNSPECIFIED).unwrap();
    socket.set_broadcast(true).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    socket
}

/// Gives a node another address, and returns a listener there once the kernel lets it be used.
fn listen_at_new(switch: &Switch, node: &str, address: IpAddr, bits: u8) -> TcpListener {
    let add = async |netlink: &Handle| {
        let new = AddressMessageBuilder::<IpAddr>::new().ifindex(cabling::index("eth0")?);
        netlink
            .address()
            .add(new.address(address, bits).build())
            .execute()
            .await
            .map_err(io::Error::other)
    };
    within(switch, node, || cabling::configure(add)).unwrap();
    let deadline = Instant::now() + PATIENCE;
    loop {
        match within(switch, node, || TcpListener::bind((address, 0))) {
            Ok(listener) => return listener,
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn each_copy_of_multicast_and_broadcast_travels_its_own_link() {
    isolated("protocols::each_copy_of_multicast_and_broadcast_travels_its_own_link", || {
        let switch = Switch::open(&names(3), 1).unwrap();
        let links = [link("n1", "n2")];
        switch.begin("f1", &[(link("n1", "n2"), cut(CutMode::Drop))]);
        switch.refuse(&links).unwrap();
        // The reports of joined groups are no effect of the fault.
        let [n1, n2, n3] = ["n1", "n2", "n3"].map(|node| member(&switch, node));
        let groups = [GROUP, address(255), Ipv4Addr::BROADCAST];
        let fragmented = "x".repeat(2_000);
        for group in groups {
            n1.send_to(fragmented.as_bytes(), (group, PORT)).unwrap();
            assert_eq!([receive(&n1), receive(&n3)], [fragmented.as_str(); 2], "{group}");
        }
        switch.accept(&links).unwrap();
        let tally = &switch.end("f1")[&links[0]];
        assert_eq!((tally.counters.dropped, switch.data_packets(tally)), (6, Some(6)));
        for group in groups {
            n1.send_to(b"after", (group, PORT)).unwrap();
            assert_eq!([&n1, &n2, &n3].map(receive), ["after"; 3], "{group}");
        }
        assert!([&n1, &n2, &n3].into_iter().all(is_silent));
    });
}

#[test]
fn added_addresses_and_ipv6_work_and_obey_faults() {
    isolated("protocols::added_addresses_and_ipv6_work_and_obey_faults", || {
        let lab = Lab::open();
        let mut listeners = vec![listen_at_new(&lab.switch, "n2", address(200).into(), 24)];
        if UdpSocket::bind(SocketAddrV6::new(Ipv6Addr::LOCALHOST, 0, 0, 0)).is_ok() {
            for (node, number) in [("n1", 1), ("n2", 2)] {
                // This saves a second, where `/proc/sys` can be written.
                let setting = "/proc/sys/net/ipv6/conf/eth0/accept_dad";
                let _ = within(&lab.switch, node, || std::fs::write(setting, "0"));
                let address = Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, number);
                let listener = listen_at_new(&lab.switch, node, address.into(), 64);
                listeners.extend((node == "n2").then_some(listener));
            }
        }
        for listener in listeners {
            let to = listener.local_addr().unwrap();
            let port = Some(to.port());
            let duplicate = 0.1;
            lab.impair(Impairment { port, duplicate, ..Impairment::default() });
            let dialed = within(&lab.switch, "n1", || TcpStream::connect_timeout(&to, PATIENCE));
            transfer_between(dialed.unwrap(), listener.accept().unwrap().0, 1_000_000);
            let counters = lab.end().counters;
            assert!(counters.seen >= 1_000_000 / 1_460 && counters.duplicated > 0, "{counters:?}");
        }
    });
}

#[test]
fn fault_on_a_port_affects_both_ends_and_all_fragments_and_nothing_else() {
    let test = "protocols::fault_on_a_port_affects_both_ends_and_all_fragments_and_nothing_else";
    isolated(test, || {
        let lab = Lab::open();
        let [n1, n2] = ["n1", "n2"].map(|node| member(&lab.switch, node));
        let loss = Some(Loss::Independent(1.0));
        lab.impair(Impairment { port: Some(PORT), loss, ..Impairment::default() });
        n1.send_to(b"from the port", lab.n2.local_addr().unwrap()).unwrap();
        lab.n1.send_to(&[0; 2_000], (lab.switch.address("n2"), PORT)).unwrap();
        lab.seen(3);
        let fragmented = "x".repeat(2_000);
        lab.send(&fragmented);
        assert_eq!(receive(&lab.n2), fragmented);
        assert!(is_silent(&n2));
        let counters = lab.end().counters;
        assert_eq!((counters.seen, counters.dropped), (3, 3));
    });
}
