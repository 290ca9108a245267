//! Tests of the relays with real connections. None depends on the speed of the machine.

use std::time::Duration;

use faultline_spec::workload::Distribution;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use super::super::engine::{CutMode, Delay, Impairment};
use super::*;

const PATIENCE: Duration = Duration::from_secs(20);
const PORT: u16 = 7_101;

/// Two nodes, of which the second listens.
struct Ends {
    streams: StreamRelays,
    listener: TcpListener,
}

fn link(from: &str, to: &str) -> LinkName {
    (from.to_string(), to.to_string())
}

impl Ends {
    async fn open() -> Self {
        let streams = StreamRelays::open(&["n1".into(), "n2".into()], &[PORT], 1).unwrap();
        let listener = TcpListener::bind((streams.address("n2", "n2"), PORT)).await.unwrap();
        Self { streams, listener }
    }

    /// Dials n2 from n1.
    async fn dial(&self) -> TcpStream {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((self.streams.address("n1", "n1"), 0).into()).unwrap();
        socket.connect((self.streams.address("n1", "n2"), PORT).into()).await.unwrap()
    }

    async fn connect(&self) -> (TcpStream, TcpStream) {
        let (dialed, accepted) = tokio::join!(self.dial(), self.listener.accept());
        (dialed, accepted.unwrap().0)
    }

    fn begin(&self, rule: Rule) {
        self.streams.begin("f1", &[(link("n1", "n2"), rule)]);
    }

    fn end(&self) -> Tally {
        self.streams.end("f1").remove(&link("n1", "n2")).unwrap()
    }
}

async fn read(stream: &mut TcpStream) -> u8 {
    tokio::time::timeout(PATIENCE, stream.read_u8()).await.expect("data comes").unwrap()
}

async fn is_reset(stream: &mut TcpStream) -> bool {
    let read = tokio::time::timeout(PATIENCE, stream.read_u8()).await.expect("an end comes");
    read.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionReset)
}

#[tokio::test]
async fn ends_see_each_other_under_the_same_addresses() {
    let ends = Ends::open().await;
    let (mut dialed, mut accepted) = ends.connect().await;
    assert_eq!(accepted.peer_addr().unwrap().ip(), ends.streams.address("n2", "n1"));
    dialed.write_u8(1).await.unwrap();
    assert_eq!(read(&mut accepted).await, 1);
    accepted.write_u8(2).await.unwrap();
    assert_eq!(read(&mut dialed).await, 2);
    dialed.shutdown().await.unwrap();
    assert_eq!(accepted.read(&mut [0]).await.unwrap(), 0);
    // The other direction is still open.
    accepted.write_u8(3).await.unwrap();
    assert_eq!(read(&mut dialed).await, 3);
}

#[tokio::test]
async fn data_waits_while_one_direction_is_cut() {
    let ends = Ends::open().await;
    let (mut dialed, mut accepted) = ends.connect().await;
    ends.begin(Rule::Cut { mode: CutMode::Drop, flapping: None });
    dialed.write_u8(1).await.unwrap();
    accepted.write_u8(2).await.unwrap();
    assert_eq!(read(&mut dialed).await, 2);
    let wire = &ends.streams.wires[&link("n1", "n2")];
    let before = wire.passed();
    while wire.held("f1") == 0 {
        tokio::task::yield_now().await;
    }
    assert_eq!(wire.passed(), before);
    let counters = ends.end().counters;
    assert_eq!((counters.held, counters.released), (1, 1));
    assert_eq!(read(&mut accepted).await, 1);
}

#[tokio::test]
async fn refused_links_reset_open_and_new_connections() {
    let ends = Ends::open().await;
    let (mut dialed, mut accepted) = ends.connect().await;
    let links = [link("n1", "n2")];
    ends.begin(Rule::Cut { mode: CutMode::Drop, flapping: None });
    ends.streams.refuse(&links).unwrap();
    assert!(is_reset(&mut dialed).await && is_reset(&mut accepted).await);
    assert!(is_reset(&mut ends.dial().await).await);
    ends.streams.accept(&links).unwrap();
    assert_eq!(ends.end().counters.dropped, 2);
    ends.connect().await;
}

#[tokio::test]
async fn delayed_data_arrives_late_and_in_order() {
    let ends = Ends::open().await;
    let (mut dialed, mut accepted) = ends.connect().await;
    let delay = Delay {
        base: Duration::from_millis(30),
        jitter: Duration::from_millis(30),
        distribution: Distribution::Uniform,
    };
    ends.begin(Rule::Impair(Impairment { delay: Some(delay), ..Impairment::default() }));
    let begin = Instant::now();
    for number in 0..5 {
        dialed.write_u8(number).await.unwrap();
    }
    for number in 0..5 {
        assert_eq!(read(&mut accepted).await, number);
    }
    assert!(begin.elapsed() >= delay.base);
    assert!(ends.end().counters.delayed >= 1);
}

#[tokio::test]
async fn runs_at_the_same_time_have_their_own_addresses() {
    let first = Ends::open().await;
    let second = Ends::open().await;
    assert_ne!(first.streams.range, second.streams.range);
}

#[tokio::test]
async fn probes_pass_over_every_link_to_nodes_that_listen() {
    let ends = Ends::open().await;
    ends.streams.probe();
    let deadline = Instant::now() + PATIENCE;
    while ends.streams.passed()[&link("n1", "n2")] == 0 {
        assert!(Instant::now() < deadline);
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn connections_to_a_node_without_power_end_when_it_is_back() {
    let ends = Ends::open().await;
    let (mut dialed, mut accepted) = ends.connect().await;
    ends.streams.power_off("n2");
    // The relay has noticed the failure once it has closed this end.
    assert!(is_reset(&mut accepted).await);
    let mut new = ends.dial().await;
    for stream in [&mut dialed, &mut new] {
        assert!(tokio::time::timeout(Duration::from_millis(50), stream.read_u8()).await.is_err());
    }
    ends.streams.power_on("n2");
    assert!(is_reset(&mut dialed).await);
    let (mut dialed, mut accepted) = ends.connect().await;
    dialed.write_u8(1).await.unwrap();
    assert_eq!(read(&mut accepted).await, 1);
}

#[tokio::test]
async fn udp_between_nodes_is_recorded_as_unsupported() {
    let directory = tempfile::tempdir().unwrap();
    let history = directory.path().join("history.jsonl");
    let recorder = Arc::new(Recorder::create(&history).unwrap());
    let streams = Ends::open().await.streams.reporting_to(&recorder);
    let socket = UdpSocket::bind((streams.address("n1", "n1"), 0)).unwrap();
    socket.send_to(b"gossip", (streams.address("n1", "n2"), PORT)).unwrap();
    let recorded = async {
        while recorder.finish().is_none()
            && !std::fs::read_to_string(&history).unwrap().contains("UDP between nodes")
        {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(PATIENCE, recorded).await.unwrap();
}
