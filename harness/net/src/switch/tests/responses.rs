//! Lost responses, between sockets of the real kernel.

use std::sync::Mutex;

use faultline_spec::workload::Instead;

use super::*;

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const INJECTED: &str =
    "HTTP/1.1 500 Injected by Faultline\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
const PUT: &str = "PUT /commit HTTP/1.1\r\nContent-Length: 1\r\n\r\nx";
const GET: &str = "GET /a HTTP/1.1\r\n\r\n";

/// Selects the requests with `commit` in them, and keeps all that it has seen.
#[derive(Debug)]
struct Commits(Replacement, Mutex<Vec<Vec<u8>>>);

impl Selector for Commits {
    fn select(&self, _: Connection<'_>, turn: Turn<'_>) -> Option<Replacement> {
        self.1.lock().unwrap().push(turn.request.into());
        turn.request.windows(6).any(|it| it == b"commit").then_some(self.0)
    }
}

/// A connection from n1 to n2, which was open before the fault began.
struct Pair {
    lab: Lab,
    client: TcpStream,
    server: TcpStream,
    selector: Arc<Commits>,
    _listener: TcpListener,
}

impl Pair {
    fn open(instead: Instead) -> Self {
        Self::with_delay(instead, Duration::ZERO)
    }

    fn with_delay(instead: Instead, delay: Duration) -> Self {
        let lab = Lab::open();
        let listener = within(&lab.switch, "n2", || TcpListener::bind("0.0.0.0:80")).unwrap();
        let client =
            within(&lab.switch, "n1", || TcpStream::connect((lab.switch.address("n2"), 80)));
        let client = client.unwrap();
        let server = listener.accept().unwrap().0;
        for stream in [&client, &server] {
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
            stream.set_nodelay(true).unwrap();
        }
        let selector = Arc::new(Commits(Replacement { instead, delay }, Mutex::default()));
        lab.switch.intercept_responses(selector.clone()).unwrap();
        Self { lab, client, server, selector, _listener: listener }
    }

    fn request(&self, data: impl AsRef<[u8]>) {
        pass(&self.client, &self.server, data.as_ref());
    }

    fn response(&self, data: impl AsRef<[u8]>) {
        pass(&self.server, &self.client, data.as_ref());
    }

    /// Lets the server respond, and returns all that the client gets until the close.
    fn last_response(&self, data: &str) -> String {
        (&self.server).write_all(data.as_bytes()).unwrap();
        io::read_to_string(&self.client).unwrap()
    }

    fn seen(&self) -> Vec<String> {
        let seen = self.selector.1.lock().unwrap();
        seen.iter().map(|request| String::from_utf8_lossy(request).into()).collect()
    }
}

/// Sends data, and asserts that all of it arrives.
fn pass(mut from: &TcpStream, mut to: &TcpStream, data: &[u8]) {
    std::thread::scope(|scope| {
        scope.spawn(move || from.write_all(data).unwrap());
        let mut received = vec![0; data.len()];
        to.read_exact(&mut received).unwrap();
        assert!(received == data, "{}", String::from_utf8_lossy(&received[..data.len().min(99)]));
    });
}

#[test]
fn client_gets_a_status_a_close_or_a_reset_and_the_server_a_close() {
    isolated("responses::client_gets_a_status_a_close_or_a_reset_and_the_server_a_close", || {
        for instead in [Instead::Status(500), Instead::Close, Instead::Reset] {
            let mut pair = Pair::open(instead);
            pair.request(GET);
            pair.response(OK);
            pair.request(PUT);
            pair.server.write_all(OK.as_bytes()).unwrap();
            let received = io::read_to_string(&pair.client).map_err(|error| error.kind());
            match instead {
                Instead::Status(_) => assert_eq!(received.unwrap(), INJECTED),
                Instead::Close => assert_eq!(received.unwrap(), ""),
                Instead::Reset => assert_eq!(received, Err(io::ErrorKind::ConnectionReset)),
            }
            assert_eq!(io::read_to_string(&pair.server).unwrap(), "");
            assert_eq!(pair.seen(), [GET, PUT]);
        }
    });
}

#[test]
fn replacement_comes_after_its_delay() {
    isolated("responses::replacement_comes_after_its_delay", || {
        let delay = Duration::from_millis(300);
        let mut pair = Pair::with_delay(Instead::Close, delay);
        pair.request("commit");
        let begin = Instant::now();
        pair.server.write_all(b"done").unwrap();
        wait_until(|| pair.seen().len() == 1);
        assert_eq!(io::read_to_string(&pair.client).unwrap(), "");
        assert!(begin.elapsed() >= delay);
    });
}

fn wait_until(condition: impl Fn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !condition() {
        assert!(Instant::now() < deadline);
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn large_body_follows_100_continue_and_arrives_whole() {
    isolated("responses::large_body_follows_100_continue_and_arrives_whole", || {
        let body = "GET / HTTP/1.1\r\n\r\n".repeat(500_000);
        let chunks = format!("{:x};a=b\r\n{body}\r\n1\r\nx\r\n0\r\nSum: 1\r\n\r\n", body.len());
        let length = format!("content-length: {}", body.len());
        for (header, body) in [(&*length, &body), ("Transfer-Encoding: chunked", &chunks)] {
            let pair = Pair::open(Instead::Status(500));
            pair.request("PUT /comm");
            pair.request(format!("it HTTP/1.1\r\nExpect: 100-continue\r\n{header}\r\n\r\n"));
            pair.response("HTTP/1.1 100 Continue\r\n\r\n");
            pair.request(body);
            assert_eq!((pair.last_response(OK), pair.seen().len()), (INJECTED.into(), 1));
        }
    });
}

#[test]
fn response_before_the_end_of_its_request_passes() {
    isolated("responses::response_before_the_end_of_its_request_passes", || {
        let pair = Pair::open(Instead::Status(500));
        pair.request("PUT /commit HTTP/1.1\r\nContent-Length: 4\r\n\r\nab");
        pair.response("HTTP/1.1 412 No\r\nContent-Length: 0\r\n\r\n");
        pair.request(format!("cd{GET}"));
        pair.response(OK);
        assert_eq!(pair.seen(), [GET]);
    });
}

#[test]
fn earlier_responses_of_a_pipeline_pass() {
    isolated("responses::earlier_responses_of_a_pipeline_pass", || {
        let pair = Pair::open(Instead::Status(500));
        pair.request(format!("HEAD /a HTTP/1.1\r\n\r\n{GET}{PUT}{GET}"));
        let head = "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n";
        let chunked = format!(
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1000\r\n{}\r\n0\r\n\r\n",
            "x".repeat(0x1000)
        );
        let received = pair.last_response(&format!("{head}{chunked}{OK}{OK}"));
        assert_eq!(received, format!("{head}{chunked}{INJECTED}"));
    });
}

#[test]
fn other_protocol_finishes_its_pipeline_while_responses_are_discarded() {
    isolated(
        "responses::other_protocol_finishes_its_pipeline_while_responses_are_discarded",
        || {
            let mut pair = Pair::with_delay(Instead::Close, PATIENCE);
            pair.response("greeting");
            pair.request("commit 1");
            // More than any buffer holds, so the server needs acknowledgements to go on.
            pair.server.write_all(&vec![0; 20_000_000]).unwrap();
            pair.request(vec![1; 8_000_000]);
            assert!(hears_nothing(&mut pair.client));
        },
    );
}

#[test]
fn pipeline_arrives_whole_although_its_acknowledgements_are_slow() {
    isolated("responses::pipeline_arrives_whole_although_its_acknowledgements_are_slow", || {
        let pair = Pair::open(Instead::Close);
        let base = Duration::from_millis(50);
        let jitter = Duration::ZERO;
        let delay = Some(Delay { base, jitter, distribution: Distribution::Uniform });
        let slow = Rule::Impair(Impairment { delay, ..Impairment::default() });
        pair.lab.switch.begin("f1", &[(link("n2", "n1"), slow)]);
        let pipeline = "commit".repeat(30_000);
        std::thread::scope(|scope| {
            scope.spawn(|| (&pair.client).write_all(pipeline.as_bytes()).unwrap());
            let echoed = io::copy(&mut &pair.server, &mut &pair.server).unwrap();
            assert_eq!(echoed, pipeline.len() as u64);
        });
        assert_eq!(io::read_to_string(&pair.client).unwrap(), "");
    });
}

#[test]
fn large_request_is_seen_whole_even_if_it_begins_like_http_or_tls() {
    isolated("responses::large_request_is_seen_whole_even_if_it_begins_like_http_or_tls", || {
        let pair = Pair::open(Instead::Close);
        let postgres = "Q\0\0\0\x20SELECT 'GET / HTTP/1.1\r\n";
        let mysql = "\x14\x03\x01\0\x03SELECT";
        let requests = [postgres, mysql].map(|start| start.to_string() + &"x".repeat(3 << 20));
        for request in &requests {
            pair.request(request);
            pair.response("ok");
        }
        assert!(pair.seen() == requests);
    });
}

#[test]
fn handshake_of_tls_is_no_request() {
    isolated("responses::handshake_of_tls_is_no_request", || {
        let pair = Pair::open(Instead::Close);
        let record = |kind: u8, text: &str| [&[kind, 3, 3, 0, 6], text.as_bytes()].concat();
        pair.request(record(22, "commit"));
        pair.response(record(22, "hello!"));
        pair.request([record(20, "cipher"), record(23, "commit")].concat());
        pair.response(record(23, "ticket"));
        pair.request(record(23, "commit"));
        assert_eq!((pair.last_response("secret"), pair.seen().len()), (String::new(), 1));
    });
}

#[test]
fn retransmitted_requests_count_once_and_a_dropped_replacement_is_sent_again() {
    let name =
        "responses::retransmitted_requests_count_once_and_a_dropped_replacement_is_sent_again";
    isolated(name, || {
        let mut pair = Pair::open(Instead::Status(500));
        // The server has the request, but the client gets no acknowledgement, and sends it again.
        let mute =
            |pair: &Pair| pair.lab.switch.begin("f1", &[(link("n2", "n1"), cut(CutMode::Drop))]);
        let resent = |pair: &Pair| {
            let sent = pair.lab.switch.fabric.passed((0, 1));
            wait_until(|| pair.lab.switch.fabric.passed((0, 1)) > sent);
            pair.lab.switch.end("f1");
        };
        mute(&pair);
        pair.request(GET);
        pair.server.write_all(OK.as_bytes()).unwrap();
        resent(&pair);
        pair.client.read_exact(&mut [0; OK.len()]).unwrap();
        mute(&pair);
        pair.request(PUT);
        pair.server.write_all(OK.as_bytes()).unwrap();
        assert_eq!(io::read_to_string(&pair.server).unwrap(), "");
        pair.lab.switch.end("f1");
        assert_eq!(io::read_to_string(&pair.client).unwrap(), INJECTED);
        assert_eq!(pair.seen(), [GET, PUT]);
    });
}
