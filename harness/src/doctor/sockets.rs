//! Probes for datagrams and sockets.

use std::io::{self, IoSliceMut};
use std::net::{Ipv4Addr, UdpSocket};
use std::time::{Duration, Instant};

use quinn_udp::{EcnCodepoint, RecvMeta, Transmit, UdpSocketState};

/// How long a datagram may take between two sockets of ours.
const ARRIVAL_LIMIT: Duration = Duration::from_secs(1);
const ARRIVAL_POLL: Duration = Duration::from_millis(1);
/// The largest batch that the kernel delivers.
const BATCH_BYTES_MAX: usize = 65_535;
/// The batch size of the probe, below the limit of any kernel.
const BATCH: usize = 10;
/// The datagram size of QUIC.
const DATAGRAM_BYTES: usize = 1_200;
/// How often to look for another port if one was taken meanwhile.
const BIND_TRIES: u32 = 20;
/// Sockets for each pair of nodes: two of the packet relay, two of the message relay.
const SOCKETS_PER_LINK: usize = 4;
/// Other files and sockets of a run.
const OTHER_DESCRIPTORS: usize = 64;

/// A socket with the same options as those of the relays.
struct Port {
    socket: UdpSocket,
    state: UdpSocketState,
}

impl Port {
    fn open() -> io::Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        let state = UdpSocketState::new((&socket).into())?;
        Ok(Self { socket, state })
    }

    fn send(
        &self,
        to: &Self,
        contents: &[u8],
        segment: Option<usize>,
        ecn: Option<EcnCodepoint>,
    ) -> io::Result<()> {
        let transmit = Transmit {
            destination: to.socket.local_addr()?,
            ecn,
            contents,
            segment_size: segment,
            src_ip: None,
        };
        self.state.try_send((&self.socket).into(), &transmit)
    }

    /// Receives `wanted` datagrams. Returns the metadata and the number of datagrams of each batch.
    fn receive(&self, wanted: usize) -> io::Result<Vec<(RecvMeta, usize)>> {
        let deadline = Instant::now() + ARRIVAL_LIMIT;
        let mut batches = Vec::new();
        let mut count = 0;
        let mut buffer = vec![0; BATCH_BYTES_MAX];
        while count < wanted {
            let mut meta = [RecvMeta::default()];
            let slices = &mut [IoSliceMut::new(&mut buffer)];
            match self.state.recv((&self.socket).into(), slices, &mut meta) {
                Ok(_) => {
                    let datagrams = meta[0].len.div_ceil(meta[0].stride.max(1));
                    count += datagrams;
                    batches.push((meta[0], datagrams));
                }
                Err(error)
                    if error.kind() == io::ErrorKind::WouldBlock && Instant::now() < deadline =>
                {
                    std::thread::sleep(ARRIVAL_POLL);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    let seconds = ARRIVAL_LIMIT.as_secs();
                    let reason =
                        format!("{count} of {wanted} datagrams arrived within {seconds} s");
                    return Err(io::Error::new(io::ErrorKind::TimedOut, reason));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(batches)
    }
}

/// Checks that a datagram arrives.
pub(super) fn udp() -> Result<String, String> {
    send_marked(None)?;
    Ok("a datagram arrived".into())
}

/// Checks that datagrams keep their ECN marks.
pub(super) fn ecn() -> Result<String, String> {
    for mark in [EcnCodepoint::Ect0, EcnCodepoint::Ce] {
        let seen = send_marked(Some(mark))?;
        if seen != Some(mark) {
            return Err(format!("a datagram that was marked {mark:?} arrived with {seen:?}"));
        }
    }
    Ok("datagrams arrived with their marks".into())
}

/// Sends a datagram with an ECN mark, and returns the mark that arrives.
fn send_marked(mark: Option<EcnCodepoint>) -> Result<Option<EcnCodepoint>, String> {
    let attempt = || {
        let from = Port::open()?;
        let to = Port::open()?;
        from.send(&to, &[0; DATAGRAM_BYTES], None, mark)?;
        to.receive(1)
    };
    let received = attempt().map_err(|error: io::Error| error.to_string())?;
    Ok(received[0].0.ecn)
}

/// Checks that the kernel refuses datagrams to a port that is connected to itself (ICMP port
/// unreachable), and accepts them again afterwards.
pub(super) fn refusal() -> Result<String, String> {
    let attempt = || {
        let port = bind_by_number()?;
        let address = port.local_addr()?;
        let stranger = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        stranger.connect(address)?;
        for end in [&port, &stranger] {
            end.set_read_timeout(Some(ARRIVAL_LIMIT))?;
        }
        port.connect(address)?;
        stranger.send(&[0])?;
        let refused = stranger.recv(&mut [0]);
        if !refused.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused) {
            return Ok(false);
        }
        rustix::net::connect_unspec(&port)?;
        stranger.send(&[0])?;
        port.recv(&mut [0])?;
        Ok(true)
    };
    if attempt().map_err(|error: io::Error| error.to_string())? {
        Ok("a datagram was refused, and the next one accepted".into())
    } else {
        Err("datagrams sent to a closed port are dropped silently".into())
    }
}

/// Binds a port by number as the packet relay does. A port that the system chose is lost when the
/// socket is disconnected.
fn bind_by_number() -> io::Result<UdpSocket> {
    let mut tries = 0;
    loop {
        let free = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        match UdpSocket::bind(free) {
            Err(_) if tries < BIND_TRIES => tries += 1,
            bound => return bound,
        }
    }
}

/// Checks that datagrams sent as one batch all arrive.
pub(super) fn batches() -> Result<String, String> {
    let attempt = || {
        let from = Port::open()?;
        let to = Port::open()?;
        let most = from.state.max_gso_segments();
        if most < BATCH {
            return Err(io::Error::other(
                "the kernel sends one datagram per call (no UDP_SEGMENT)",
            ));
        }
        from.send(&to, &[0; BATCH * DATAGRAM_BYTES], Some(DATAGRAM_BYTES), None)?;
        Ok((most, to.receive(BATCH)?))
    };
    let (most, batches) = attempt().map_err(|error: io::Error| error.to_string())?;
    let largest = batches.iter().map(|(_, datagrams)| *datagrams).max().unwrap_or(0);
    if largest < 2 {
        return Err(format!(
            "the kernel sends {most} datagrams per call, but receives them one by one (no \
             UDP_GRO)"
        ));
    }
    Ok(format!("sent a batch of {BATCH} (limit {most}), received batches of up to {largest}"))
}

/// Checks that all sockets of a run can be open at once.
pub(super) fn descriptors(nodes: u32) -> Result<String, String> {
    let wanted = SOCKETS_PER_LINK * (nodes as usize).pow(2) + OTHER_DESCRIPTORS;
    // Check the limit first. Running into it would leave no descriptor for other threads.
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    if let Some(limit) = limit.filter(|limit| *limit < wanted as u64) {
        return Err(format!(
            "not all of the {wanted} sockets for {nodes} nodes could be opened: the limit is \
             {limit} open files"
        ));
    }
    let mut open = Vec::with_capacity(wanted);
    while open.len() < wanted {
        match UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)) {
            Ok(socket) => open.push(socket),
            Err(error) => {
                let count = open.len();
                return Err(format!(
                    "{count} of the {wanted} sockets for {nodes} nodes could be opened: {error}"
                ));
            }
        }
    }
    Ok(format!("{wanted} sockets at once, enough for {nodes} nodes"))
}
