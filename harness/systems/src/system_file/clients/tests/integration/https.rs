//! HTTPS and basic authentication, against etcd with certificates from OpenSSL.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use test_support::installed;

use super::real_server::{RealServer, free_port};
use super::*;
use crate::system_file::nodes::requester::Requester;

/// The certificate of the server has a name and no address. `stranger` signs its own.
const CERTIFICATES: &str = "
    new='openssl req -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'
    sign='openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -copy_extensions copy'
    $new -x509 -subj /CN=ca -keyout ca.key -out ca.pem
    $new -x509 -subj /CN=stranger -keyout stranger.key -out stranger.pem
    $new -subj /CN=db -addext subjectAltName=DNS:db.test -keyout db.key | $sign -out db.pem
    $new -subj /CN=client -keyout client.key | $sign -out client.pem";

const SERVER: &str = "ca: ca.pem, server_name: db.test";
const CLIENT: &str = "certificate: client.pem, key: client.key";

/// An etcd that demands client certificates. Its API of version 2 has basic authentication.
struct Etcd {
    server: RealServer,
    /// The directory of the system file, with the certificates.
    here: PathBuf,
}

impl Etcd {
    async fn start() -> Option<Self> {
        Self::with(CERTIFICATES).await
    }

    async fn with(certificates: &str) -> Option<Self> {
        if !installed("etcd") || !installed("openssl") {
            return None;
        }
        let port = free_port();
        let directory = tempfile::tempdir().unwrap();
        let here = directory.path().to_path_buf();
        let made = Command::new("sh").args(["-ec", certificates]).current_dir(&here).output();
        assert!(made.as_ref().unwrap().status.success(), "{made:?}");
        let server = RealServer::start(command(&here, port), Ipv4Addr::LOCALHOST, port, directory);
        let etcd = Self { server, here };
        // It listens before it serves.
        assert_eq!(etcd.operate("GET", "keys", "").await, 200);
        Some(etcd)
    }

    fn scope(&self) -> Scope {
        Scope::default().with("here", &self.here).with("with", json!({ "port": self.server.port }))
    }

    /// Returns a client whose requests have these keys.
    fn client(&self, keys: &str) -> Bed {
        let url = "url: 'https://127.0.0.1:{{ with.port }}/v2/keys/{{ key }}'";
        let put = "method: PUT, form: { value: '{{ value }}' }";
        let yaml = format!(
            "read: {{ http: {{ {url}, {keys} }}, ok: status == 200, \
             value: body.node.value | int }}\n\
             write: {{ http: {{ {url}, {keys}, {put} }}, ok: status < 300, fail: status == 401 }}"
        );
        Bed::open(ObjectKind::Register, &serde_yaml::from_str(&yaml).unwrap(), self.scope())
    }

    /// Sends a request as a hook would, and returns the status.
    async fn operate(&self, method: &str, path: &str, keys: &str) -> Value {
        let url = format!("https://127.0.0.1:{}/v2/{path}", self.server.port);
        let tls = format!("tls: {{ verify: false, {CLIENT} }}");
        let request = format!("http: {{ method: {method}, url: '{url}', {tls}, {keys} }}");
        let (launcher, _directory) = Launcher::without_guard();
        let request = serde_yaml::from_str(&request).unwrap();
        let response = Requester::new(launcher).ask(&request, &self.scope(), LONG).await;
        response.unwrap().value("status").unwrap()
    }
}

fn command(here: &Path, port: u16) -> Command {
    let mut command = Command::new("etcd");
    command.current_dir(here).args(["--enable-v2", "--client-cert-auth"]);
    command.args(["--trusted-ca-file=ca.pem", "--cert-file=db.pem", "--key-file=db.key"]);
    command.arg(format!("--listen-client-urls=https://127.0.0.1:{port}"));
    command.arg(format!("--advertise-client-urls=https://127.0.0.1:{port}"));
    command.arg(format!("--listen-peer-urls=http://127.0.0.1:{}", free_port()));
    command
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_handshake_sends_nothing_and_names_its_cause() {
    let Some(etcd) = Etcd::start().await else { return };
    let mut trusted = etcd.client(&format!("tls: {{ {SERVER}, {CLIENT} }}"));
    let mut trusting = etcd.client(&format!("tls: {{ verify: false, {CLIENT} }}"));
    check(&trusting.perform(Action::Write(1), LONG).await, Success, "");
    for (server, client, error) in [
        ("server_name: db.test", CLIENT, "set `tls.ca`"),
        ("ca: stranger.pem, server_name: db.test", CLIENT, "set `tls.ca`"),
        ("ca: ca.pem", CLIENT, "set `tls.server_name`"),
        ("ca: absent.pem", CLIENT, "absent.pem: No such file"),
        ("ca: ca.key", CLIENT, "ca.key: expected certificates"),
        (SERVER, "certificate: db.pem, key: db.pem", "db.pem: expected an unencrypted private key"),
        (SERVER, "certificate: db.pem, key: client.key", "client.key: not the key of"),
        (SERVER, "", "the server wants another `tls.certificate`"),
        (SERVER, "certificate: stranger.pem, key: stranger.key", "wants another `tls.certificate`"),
    ] {
        let mut client = etcd.client(&format!("tls: {{ {server}, {client} }}"));
        let mut outcome = client.perform(Action::Write(2), LONG).await;
        // A reset can overtake the server's alert.
        if outcome.event_type == Info {
            outcome = client.perform(Action::Write(2), LONG).await;
        }
        check(&outcome, Fail, "not sent: ");
        check(&outcome, Fail, error);
    }

    let mut write_while_paused = async || {
        assert_eq!(trusted.perform(read(), LONG).await.value, json!(1));
        etcd.server.pause();
        trusted.perform(Action::Write(3), SHORT).await
    };
    let mut outcome = write_while_paused().await;
    // A client opens a new connection if its last one is not ready again. The second read shows
    // that the write was indeed not sent.
    if outcome.event_type == Fail {
        etcd.server.resume();
        outcome = write_while_paused().await;
    }
    check(&outcome, Info, "timed out");
    check(&trusted.perform(Action::Write(4), SHORT).await, Fail, "not sent: no connection in time");
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_without_a_name_gets_advice_that_works() {
    let certificates =
        CERTIFICATES.replace("subjectAltName=DNS:db.test", "basicConstraints=CA:false");
    let Some(etcd) = Etcd::with(&certificates).await else { return };
    let mut client = etcd.client(&format!("tls: {{ ca: ca.pem, {CLIENT} }}"));
    check(&client.perform(Action::Write(1), LONG).await, Fail, "no alternative name");
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_read_again_only_after_a_failed_handshake() {
    let Some(etcd) = Etcd::start().await else { return };
    let install = |name: &str| std::fs::copy(etcd.here.join(name), etcd.here.join("1.pem"));
    let ca = "ca: \"{{ 1 if key == 'k1' else 'stranger' }}.pem\"";
    let mut client = etcd.client(&format!("tls: {{ {ca}, server_name: db.test, {CLIENT} }}"));
    install("stranger.pem").unwrap();
    check(&client.perform(Action::Write(1), LONG).await, Fail, "UnknownIssuer");
    install("ca.pem").unwrap();
    check(&client.perform(Action::Write(2), LONG).await, Success, "");
    // The open connection does not serve other settings.
    check(&client.perform_on("k2", Action::Write(3), LONG).await, Fail, "UnknownIssuer");
    install("stranger.pem").unwrap();
    client.client.disconnect();
    check(&client.perform(Action::Write(4), LONG).await, Success, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn basic_authentication_needs_the_right_password() {
    let Some(etcd) = Etcd::start().await else { return };
    let root = "json: { user: root, password: 'ö:p?>>' }";
    assert_eq!(etcd.operate("PUT", "auth/users/root", root).await, 201);
    assert_eq!(etcd.operate("PUT", "auth/enable", "").await, 200);
    for (password, event_type) in [("ö:p?>>", Success), ("wrong", Fail)] {
        let auth = format!("auth: {{ user: root, password: '{password}' }}");
        let mut client = etcd.client(&format!("tls: {{ {SERVER}, {CLIENT} }}, {auth}"));
        check(&client.perform(Action::Write(1), LONG).await, event_type, "");
    }
}
