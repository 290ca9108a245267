//! Tests of the tap.

use super::*;

fn send(from: &mut TcpStream, to: &mut TcpStream, parts: &[&str]) {
    for part in parts {
        from.write_all(part.as_bytes()).unwrap();
        to.read_exact(&mut vec![0; part.len()]).unwrap();
    }
}

#[test]
fn tap_shows_each_byte_of_a_connection_once() {
    isolated("tap::tap_shows_each_byte_of_a_connection_once", || {
        let tap = Tap::open().unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut server = listener.accept().unwrap().0;
        send(&mut server, &mut client, &["greeting"]);
        send(&mut client, &mut server, &["put", "more"]);
        drop(server);
        assert_eq!(client.read(&mut [0]).unwrap(), 0);

        let mut streams = Streams::new(Ipv4Addr::LOCALHOST);
        let mut events = Vec::new();
        tap.read(|packet| {
            streams.add(packet, &mut |_, event| match event {
                StreamEvent::Opened { .. } => {}
                StreamEvent::Data(side, data) => {
                    events.push(format!("{side:?} {}", data.escape_ascii()));
                }
                other => events.push(format!("{other:?}")),
            });
        });
        let expected = "Accepted, Server greeting, Client put, Client more, Finished(Server)";
        assert_eq!(events.join(", "), expected);
    });
}

#[test]
fn tap_does_not_read_the_network_of_the_machine() {
    assert!(Tap::open().is_err());
}
