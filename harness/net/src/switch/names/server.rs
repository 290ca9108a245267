//! Answers DNS queries over UDP, in one network namespace.

use std::io;
use std::net::{IpAddr, UdpSocket};
use std::sync::Arc;
use std::thread::JoinHandle;

use hickory_proto::op::{Message, MessageType, Metadata, OpCode, ResponseCode};
use hickory_proto::rr::rdata::PTR;
use hickory_proto::rr::{Name, RData, Record};
use netns::Namespace;
use rustix::net::sockopt::{set_socket_reuseaddr, set_socket_reuseport};
use rustix::net::{AddressFamily, Shutdown, SocketFlags, SocketType, recvfrom, socket_with};
use rustix::net::{RecvFlags, SendFlags, sendto, shutdown};

use super::{NAME_SERVER, Names};

/// The largest message that every resolver accepts (RFC 1035, section 2.3.4).
pub(super) const MESSAGE_BYTES_MAX: usize = 512;
/// So many addresses fit into it beside a long name. More would need TCP.
const ANSWERS_MAX: usize = 24;
/// A resolver that honours it asks for each connection, so a stale address is its client's fault.
const TTL_SECONDS: u32 = 0;

/// A server. It stops when this is dropped.
#[derive(Debug)]
pub(crate) struct NameServer {
    socket: Arc<UdpSocket>,
    thread: Option<JoinHandle<()>>,
}

impl NameServer {
    pub(crate) fn start(namespace: &Namespace, names: &Arc<Names>) -> io::Result<Self> {
        let socket = Arc::new(namespace.within(bind)?);
        let shared = socket.clone();
        let names = names.clone();
        let thread = std::thread::Builder::new().name("names".into());
        Ok(Self { socket, thread: Some(thread.spawn(move || serve(&shared, &names))?) })
    }
}

impl Drop for NameServer {
    fn drop(&mut self) {
        // It reports that the socket has no peer, but still wakes the thread.
        let _ = shutdown(&self.socket, Shutdown::Read);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn bind() -> io::Result<UdpSocket> {
    let socket = socket_with(AddressFamily::INET, SocketType::DGRAM, SocketFlags::CLOEXEC, None)?;
    // A node that serves DNS itself can then bind 0.0.0.0:53, if it sets either option too.
    set_socket_reuseaddr(&socket, true)?;
    set_socket_reuseport(&socket, true)?;
    rustix::net::bind(&socket, &NAME_SERVER)?;
    Ok(socket.into())
}

/// Responds until the socket is shut down, which reads as a datagram without a sender.
fn serve(socket: &UdpSocket, names: &Names) {
    let mut query = [0; MESSAGE_BYTES_MAX];
    loop {
        let received = recvfrom(socket, &mut query, RecvFlags::empty());
        let Ok((length, _, sender)) = received else { continue };
        let Some(sender) = sender else { return };
        if let Some(response) = respond(&query[..length], names) {
            let _ = sendto(socket, &response, SendFlags::DONTWAIT, &sender);
        }
    }
}

/// Returns None for anything but a query with one question.
pub(super) fn respond(query: &[u8], names: &Names) -> Option<Vec<u8>> {
    let Message { metadata, queries, .. } = Message::from_vec(query).ok()?;
    let is_query = metadata.message_type == MessageType::Query && metadata.op_code == OpCode::Query;
    let ([question], true) = (&queries[..], is_query) else { return None };

    let mut response = Message::response(metadata.id, metadata.op_code);
    response.metadata = Metadata::response_from_request(&metadata);
    // Without these, resolvers take an empty answer for a referral to another server.
    response.metadata.authoritative = true;
    response.metadata.recursion_available = true;

    let records = records(&question.name, names);
    if records.is_empty() {
        response.metadata.response_code = ResponseCode::NXDomain;
    }
    let asked = records.into_iter().filter(|data| data.record_type() == question.query_type);
    for data in asked.take(ANSWERS_MAX) {
        response.add_answer(Record::from_rdata(question.name.clone(), TTL_SECONDS, data));
    }
    response.add_query(question.clone()).to_vec().ok()
}

/// Returns the records of a name, of any type.
fn records(name: &Name, names: &Names) -> Vec<RData> {
    if let Ok(IpAddr::V4(address)) = name.parse_arpa_name().map(|network| network.addr()) {
        let node = names.name(address).and_then(|node| Name::from_ascii(node + ".").ok());
        return Vec::from_iter(node.map(PTR).map(RData::PTR));
    }
    let addresses = names.addresses(name.to_ascii().trim_end_matches('.'));
    addresses.into_iter().map(RData::from).collect()
}
