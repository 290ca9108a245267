//! Tests of the tap.

use super::*;

fn send(from: &mut TcpStream, to: &mut TcpStream, parts: &[&str]) {
    for part in parts {
        from.write_all(part.as_bytes()).unwrap();
        to.read_exact(&mut vec![0; part.len()]).unwrap();
    }
}

fn sample_of_a_conversation() -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut tap = Tap::default();
    tap.listen().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let mut server = listener.accept().unwrap().0;
    send(&mut server, &mut client, &["greeting"]);
    for (request, response) in [("put", "ok"), ("get", "value")] {
        send(&mut client, &mut server, &[request, "more"]);
        send(&mut server, &mut client, &[response, "more"]);
    }
    let exchanges = [tap.sample(), tap.sample()].concat();
    assert!(exchanges.iter().all(|it| it.client == client.local_addr().unwrap().port()));
    exchanges.into_iter().map(|it| (it.request, it.response)).collect()
}

#[test]
fn tap_pairs_the_beginnings_of_requests_and_responses() {
    isolated("tap::tap_pairs_the_beginnings_of_requests_and_responses", || {
        let expected = [("putmore", "okmore"), ("getmore", "valuemore")];
        assert_eq!(sample_of_a_conversation(), expected.map(|(a, b)| (a.into(), b.into())));
    });
}

#[test]
fn tap_does_not_read_the_network_of_the_machine() {
    assert_eq!(sample_of_a_conversation(), []);
}
