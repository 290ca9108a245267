//! `faultline serve`, asked over HTTP.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::process::{Child, Stdio};

use test_support::{Place, check, text};

const WORKLOAD: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                        workload: { kind: register, keys: 1 }\nduration: 20s\nfaults: none\n";

struct Server {
    child: Child,
    address: String,
}

impl Server {
    /// Starts a server on a free port.
    fn start(place: &Place, token: Option<&str>) -> Self {
        let mut command = place.faultline(&["serve", "runs", "--listen", "127.0.0.1:0"]);
        command.env_remove("FAULTLINE_TOKEN");
        command.envs(token.map(|token| ("FAULTLINE_TOKEN", token)));
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let (_, address) = line.trim_end().trim_end_matches('/').split_once("http://").unwrap();
        Self { address: address.into(), child }
    }

    /// Returns the status and the text of a response.
    fn get(&self, path: &str) -> (u16, String) {
        self.ask(path, &format!("Host: {}", self.address))
    }

    fn ask(&self, path: &str, header: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        write!(stream, "GET {path} HTTP/1.1\r\n{header}\r\nConnection: close\r\n\r\n").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let status = response.split(' ').nth(1).unwrap().parse().unwrap();
        (status, response)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn runs_are_listed_shown_and_compared_while_one_goes_on() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    check(&place, &["run", "w.yaml", "--duration", "1s", "--repeat", "2"], 0, &["PASS"]);
    let mut going_on = place.start(&["run", "w.yaml"]);
    let is_driven = |history: String| history.contains("\"drive\"") && !history.contains("\"end\"");
    place.wait_until("the third run goes on", || is_driven(place.history()));
    let server = Server::start(&place, None);
    let (status, list) = server.get("/");
    assert_eq!(status, 200, "{list}");
    let links: Vec<_> =
        list.split("href=\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
    assert_eq!(links.len(), 3, "{list}");
    let (_, running) = server.get(&format!("/{}", links[0]));
    assert!(running.contains("<h1>RUNNING <span>w</span></h1>"), "{running}");
    let (_, report) = server.get(&format!("/{}", links[1]));
    assert!(report.contains("<h1>PASS <span>w</span></h1>"), "{report}");
    let (status, log) = server.get(&format!("/{}logs/n1.1.log", links[1]));
    assert_eq!(status, 200, "{log}");

    let reads = "workload=\"w\",operation=\"read\",outcome=\"ok\"} ";
    let has_reads = || server.get("/metrics").1.matches(reads).count() == 3;
    place.wait_until("all runs have figures", has_reads);
    let (_, metrics) = server.get("/metrics");
    let running = metrics.lines().filter(|line| line.ends_with("result=\"running\"} 1")).count();
    assert_eq!(running, 1, "{metrics}");

    let count = |path: &str| server.get(path).1.matches("href=").count();
    assert_eq!(
        [count("/?result=pass&search=+W-+"), count("/?result=running"), count("/?search=x")],
        [2, 1, 0]
    );
    let names = links.iter().map(|link| link.trim_matches('/').trim_start_matches("runs/"));
    let names: Vec<_> = names.collect();
    let (_, compared) = server.get(&format!("/compare?run={}&run={}", names[1], names[2]));
    assert!(compared.contains("write, p99") && compared.contains("slowest recovery"), "{compared}");
    let (_, choice) = server.get(&format!("/compare?run={}&run={}", names[0], names[1]));
    assert!(choice.contains("Choose two different runs with a verdict"), "{choice}");
    let listed = text(&place.output(&["runs"]));
    assert_eq!(["RUNNING", "PASS"].map(|word| listed.matches(word).count()), [1, 2], "{listed}");
    going_on.kill().unwrap();
    going_on.wait().unwrap();
}

#[test]
fn campaign_is_shown_with_the_run_directory_of_its_failure() {
    let place = Place::new();
    place.file("w.yaml", WORKLOAD);
    // No system goes without a success for less than a millisecond.
    let never = "expect={ gap_max: 1ms }";
    let campaign = ["campaign", "w.yaml", "--seeds", "1..1", "--set", never, "--out", "runs/c"];
    check(&place, &[&campaign[..], &["--set", "duration=1s"]].concat(), 1, &["availability"]);
    let server = Server::start(&place, None);
    let link = |page: &str, end: &str| {
        let links = page.split("href=\"").skip(1).map(|rest| rest.split('"').next().unwrap());
        let mut links = links.filter(|link| link.ends_with(end));
        links.next().unwrap_or_else(|| panic!("no link to {end}: {page}")).to_string()
    };
    let list = server.get("/").1;
    let campaign = format!("/{}", link(&list, "c/").trim_start_matches('/'));
    let (status, page) = server.get(&campaign);
    assert!(status == 200 && page.contains("availability"), "{page}");
    let run = campaign.clone() + &link(&page, "report.html");
    let (status, report) = server.get(&run);
    assert!(status == 200 && report.contains("<h1>FAIL <span>w</span></h1>"), "{report}");
    let log = run.replace("report.html", "logs/n1.1.log");
    assert_eq!(server.get(&log).0, 200);
    assert_eq!(server.get(&run.replace("trials/", "trials/%2E%2E/")).0, 404);

    let written = place.path().join("runs/c/report.html");
    std::fs::remove_file(&written).unwrap();
    assert!(server.get(&campaign).1.contains("<code>faultline report runs/c</code>"));
    check(&place, &["report", "runs/c"], 0, &["runs/c/report.html"]);
    assert!(std::fs::read_to_string(written).unwrap().contains("availability"));
}

#[test]
fn strangers_and_hostile_run_directories_get_nothing() {
    let place = Place::new();
    place.file("secret", "the secret");
    let run = place.path().join("runs/<b>-1");
    std::fs::create_dir_all(run.join("logs")).unwrap();
    let info = r#"{"format":1,"faultline":"","commit":null,"workload":"<b>","seed":1,"command":"",
        "started":"2026-01-01T00:00:00Z","host":{},"nodes":[],"node_binary":{},"planted":null,
        "judge":{"model":"register","checks":[]}}"#;
    for (name, text) in [("run.json", info), ("workload.yaml", ""), ("history.jsonl", "")] {
        std::fs::write(run.join(name), text).unwrap();
    }
    std::fs::write(run.join("report.html"), "<script>steal()</script>").unwrap();
    let server = Server::start(&place, None);
    let (_, list) = server.get("/");
    assert!(list.contains("&lt;b&gt;-1") && !list.contains("<b>-1"), "{list}");
    for path in ["/runs/%3Cb%3E-1/", "/runs/%3Cb%3E-1/report.html"] {
        let (status, page) = server.get(path);
        assert!(status == 200 && !page.contains("steal()"), "{page}");
    }
    for path in [
        "/runs/../secret",
        "/runs/%2E%2E/",
        "/runs/%2E%2E%2Fruns%2F%3Cb%3E-1/",
        "/runs/%3Cb%3E-1/logs/%2E%2E%2F%2E%2E%2F%2E%2E%2Fsecret",
        "/runs/%3Cb%3E-1/%2E%2E/%3Cb%3E-1",
    ] {
        assert_eq!(server.get(path).0, 404, "{path}");
    }
    symlink(place.path().join("secret"), run.join("logs/n1.1.log")).unwrap();
    let (status, refusal) = server.get("/runs/%3Cb%3E-1/logs/n1.1.log");
    assert!(status == 500 && refusal.contains("is a symbolic link"), "{refusal}");
    assert_eq!(server.ask("/", "Host: evil.example").0, 403);

    let guarded = Server::start(&place, Some("open sesame"));
    assert_eq!(guarded.get("/").0, 401);
    assert_eq!(guarded.ask("/", "Host: x\r\nAuthorization: Bearer open sesame").0, 200);
    let others = ["serve", "runs", "--listen", "0.0.0.0:0"];
    check(&place, &others, 2, &["other machines", "FAULTLINE_TOKEN"]);
    check(&place, &["serve", "nowhere"], 2, &["is not a directory"]);
}
