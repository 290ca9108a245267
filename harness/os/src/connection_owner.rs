//! Asks the kernel which user has opened a TCP connection to the loopback of the host.
//!
//! It asks for one socket, as `ss` can (`sock_diag(7)`). `/proc/net/tcp` lists all of them, which
//! takes milliseconds, and leaves some out if others close meanwhile.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::{LazyLock, Mutex};

use rustix::io::Errno;
use rustix::net::{AddressFamily, SocketFlags, SocketType, netlink, socket_with};
use rustix::process::geteuid;

/// The layout of the messages, from `linux/netlink.h` and `linux/inet_diag.h`.
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const REQUEST_BYTES: u32 = 72;
const IPPROTO_TCP: u8 = 6;
const TCP_LISTEN: u8 = 10;
const TYPE_AT: usize = 4;
const ERROR_AT: usize = 16;
const STATE_AT: usize = 17;
const USER_AT: usize = 80;
const INODE_AT: usize = 84;

static KERNEL: LazyLock<Result<Mutex<OwnedFd>, Errno>> = LazyLock::new(|| {
    let protocol = Some(netlink::SOCK_DIAG);
    socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol)
        .map(Mutex::new)
});

/// Must be called before this process enters namespaces. From there, it could see neither the
/// sockets of the host nor its users.
pub fn prepare() {
    LazyLock::force(&KERNEL);
}

/// Whether our user has the socket at `client` that is connected to `server`. Root counts too,
/// because it can read everything anyway.
pub fn is_own(client: SocketAddr, server: SocketAddr) -> io::Result<bool> {
    let kernel = KERNEL.as_ref().map_err(|error| *error)?;
    let kernel = kernel.lock().expect("no thread panics while it holds the socket");
    rustix::io::write(&*kernel, &request(client, server))?;
    let mut response = [0; 1024];
    rustix::io::read(&*kernel, &mut response)?;

    if response[TYPE_AT..].first_chunk() != Some(&SOCK_DIAG_BY_FAMILY.to_ne_bytes()) {
        let error =
            Errno::from_raw_os_error((number_at(&response, ERROR_AT) as i32).wrapping_neg());
        return if error == Errno::NOENT { Ok(false) } else { Err(error.into()) };
    }
    // Without such a connection, the kernel describes a listener at that port.
    if response[STATE_AT] == TCP_LISTEN {
        return Ok(false);
    }
    Ok(match number_at(&response, USER_AT) {
        // It also names root for a socket that its process has closed, whoever that was.
        0 => number_at(&response, INODE_AT) != 0,
        user => user == geteuid().as_raw(),
    })
}

fn request(client: SocketAddr, server: SocketAddr) -> Vec<u8> {
    let is_v4 = client.ip().to_canonical().is_ipv4();
    let family = if is_v4 { AddressFamily::INET } else { AddressFamily::INET6 };
    let sequence_and_sender = [0; 8];
    let any_state = [0xff; 4];
    let any_interface = [0; 4];
    let no_cookie = [0xff; 8];
    [
        &REQUEST_BYTES.to_ne_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &NLM_F_REQUEST.to_ne_bytes(),
        &sequence_and_sender,
        &[family.as_raw() as u8, IPPROTO_TCP, 0, 0],
        &any_state,
        &client.port().to_be_bytes(),
        &server.port().to_be_bytes(),
        &padded(client.ip()),
        &padded(server.ip()),
        &any_interface,
        &no_cookie,
    ]
    .concat()
}

fn padded(address: IpAddr) -> [u8; 16] {
    match address.to_canonical() {
        IpAddr::V4(address) => (u128::from(address.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(address) => address.octets(),
    }
}

fn number_at(response: &[u8], at: usize) -> u32 {
    response[at..].first_chunk().map_or(0, |bytes| u32::from_ne_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn only_a_connection_that_exists_is_our_own() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let stream = TcpStream::connect(server).unwrap();
        let client = stream.local_addr().unwrap();
        assert!(is_own(client, server).unwrap());
        assert!(!is_own(client, SocketAddr::new(server.ip(), 1)).unwrap());
        assert!(!is_own(server, SocketAddr::new(server.ip(), 1)).unwrap(), "it only listens");
    }
}
