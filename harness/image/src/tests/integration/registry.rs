//! Pulls from `docker-registry` on loopback what skopeo has pushed.

use std::fs::{self, File};
use std::process::{Child, Command};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use oci_spec::image::Arch;
use serde_json::{Value, json};
use test_support::installed;

use crate::tests::assert_error;
use crate::tests::images::{Draft, version};
use crate::tests::mock_registry::CREDENTIALS;
use crate::tests::server::{Server, response};
use crate::tests::user::{User, run, tool};

/// The password `secret`, hashed by bcrypt.
const HTPASSWD: &str = "user:$2b$04$up85VB7rNl1euElU6m5Mque39uiQBhGBsECq4mnTEc1qutYtSLefK";
/// Makes an authority, and with it a certificate for both servers and clients.
const CERTIFY: &str = "
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.crt
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=host \
        -CA ca.crt -CAkey ca.key -keyout host.key -out host.cert -addext basicConstraints=CA:FALSE \
        -addext subjectAltName=IP:127.0.0.1,DNS:registry.test";

struct Registry {
    process: Child,
    host: String,
}

impl Registry {
    /// `http` and `auth` are sections of its configuration.
    fn start(user: &User, mut http: Value, auth: Option<Value>) -> Self {
        http["addr"] = "127.0.0.1:0".into();
        let mut config = json!({"version": "0.1", "storage": {"inmemory": {}}, "http": http});
        auth.into_iter().for_each(|auth| config["auth"] = auth);
        user.write("registry.yml", config.to_string());
        let log = File::create(user.path("registry.log")).unwrap();
        let mut command = Command::new("docker-registry");
        command.args(["serve", "registry.yml"]).current_dir(user.home());
        let process = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        let mut registry = Self { process, host: String::new() };
        let log = || fs::read_to_string(user.path("registry.log")).unwrap();
        for _ in 0..3000 {
            if let Some((_, rest)) = log().split_once("listening on ") {
                registry.host = rest.split(['"', ',']).next().unwrap().into();
                return registry;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        panic!("the registry did not start: {}", log());
    }

    /// Pushes the user's layout, and returns the reference.
    fn push(&self, user: &User, options: &str) -> String {
        let reference = format!("{}/team/db:1", self.host);
        let copy =
            "skopeo --insecure-policy copy --all --dest-tls-verify=false --digestfile digest";
        tool(user.home(), &format!("{copy} {options} oci:layout docker://{reference}"));
        reference
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns a user whose layout has version 1, if the tools are installed.
fn user() -> Option<User> {
    let user = User::new();
    user.layout().set(&Draft::version("1"));
    ["docker-registry", "skopeo", "openssl"].into_iter().all(installed).then_some(user)
}

#[test]
fn tag_follows_the_registry_and_a_digest_does_not() {
    let Some(user) = user() else { return };
    let registry = Registry::start(&user, json!({}), None);
    let reference = registry.push(&user, "");
    let first = user.pull(&reference).unwrap();
    let digest = fs::read_to_string(user.path("digest")).unwrap();
    let pinned = format!("{}/team/db@{digest}", registry.host);
    assert_eq!(first.digest, Draft::version("1").digest());
    assert_eq!(first.messages.matches("pulling").count(), 2);

    user.layout().set(&Draft::version("2"));
    registry.push(&user, "--format v2s2");
    let second = user.pull(&reference).unwrap();
    assert_eq!(version(&second.root), "2");
    assert_eq!(second.messages.matches("pulling").count(), 1, "the base layer is cached");
    assert_eq!(version(&User::new().pull(&pinned).unwrap().root), "1");
    assert_error(user.pull(&format!("{reference}0")), &["has no 10", "manifest unknown"]);

    drop(registry);
    let offline = user.pull(&reference).unwrap();
    assert_eq!(version(&offline.root), "2");
    assert!(offline.messages.contains("may be stale"), "{}", offline.messages);
    assert_error(User::new().pull(&reference), &["cannot reach"]);
}

#[test]
fn both_formats_of_index_give_the_image_for_this_host() {
    let Some(user) = user() else { return };
    let layout = user.layout();
    let registry = Registry::start(&user, json!({}), None);
    let ours = Draft::version("ours");
    let other = Draft::version("other");
    let host = format!("linux/{}", Arch::default());
    layout.tag(&[("latest", layout.index(&[("linux/mips", &other), (&host, &ours)]))]);
    for format in ["oci", "v2s2"] {
        let reference = registry.push(&user, &format!("--format {format}"));
        assert_eq!(version(&User::new().pull(&reference).unwrap().root), "ours");
    }
}

#[test]
fn password_comes_from_the_configuration_of_docker_or_its_helper() {
    let Some(user) = user() else { return };
    user.write("htpasswd", HTPASSWD);
    let auth = json!({"htpasswd": {"realm": "test", "path": "htpasswd"}});
    let registry = Registry::start(&user, json!({}), Some(auth));
    let reference = registry.push(&user, "--dest-creds user:secret");
    let host = &registry.host;
    assert_error(user.pull(&reference), &["access was denied", &format!("docker login {host}")]);
    user.configure_docker(&json!({"auths": {host: {"auth": STANDARD.encode("user:wrong")}}}));
    assert_error(user.pull(&reference), &["401", "stored credentials were used"]);

    tool(
        user.home(),
        &format!(
            "skopeo login --tls-verify=false --authfile other/config.json -u user -p secret {host}"
        ),
    );
    assert_eq!(
        version(&run(user.command(&reference).env("DOCKER_CONFIG", "other")).unwrap().root),
        "1"
    );

    user.configure_docker(&json!({"credHelpers": {host: "test"}}));
    user.install("docker-credential-test", "cat >/dev/null; echo locked; exit 1");
    assert_error(user.pull(&reference), &["docker-credential-test failed: locked"]);
    let response = json!({"Username": "user", "Secret": "secret"});
    user.install("docker-credential-test", &format!("grep -q {host} && echo '{response}'"));
    assert_eq!(user.pull(&reference).unwrap().messages, "");
}

#[test]
fn token_is_fetched_with_the_stored_password() {
    let Some(user) = user() else { return };
    tool(user.home(), CERTIFY);
    let token = json!({"token": signed_token(&user)}).to_string();
    let tokens = Server::start(move |request| match &request.authorization {
        Some(header) if header.ends_with(CREDENTIALS) => response(200, "", token.as_bytes()),
        _ => response(401, "", b""),
    });
    let realm = format!("http://{}/token", tokens.host);
    let auth = json!({"realm": realm, "service": "s", "issuer": "i", "rootcertbundle": "ca.crt"});
    let registry = Registry::start(&user, json!({}), Some(json!({"token": auth})));
    let reference = registry.push(&user, "--dest-creds user:secret");
    assert_error(user.pull(&reference), &["access was denied", "docker login"]);
    tokens.requests();
    user.configure_docker(&json!({"auths": {&registry.host: {"auth": CREDENTIALS}}}));
    assert_eq!(version(&user.pull(&reference).unwrap().root), "1");
    let lines = Vec::from_iter(tokens.requests().into_iter().map(|request| request.line));
    assert_eq!(lines, ["GET /token?scope=repository%3Ateam%2Fdb%3Apull&service=s"]);
}

fn signed_token(user: &User) -> String {
    let certificate = tool(user.home(), "grep -v CERTIFICATE ca.crt").replace('\n', "");
    let header = json!({"typ": "JWT", "alg": "RS256", "x5c": [certificate]});
    let access = json!([{"type": "repository", "name": "team/db", "actions": ["pull", "push"]}]);
    let claims = json!({"iss": "i", "aud": "s", "exp": 1_u64 << 33, "access": access});
    let text = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    tool(user.home(), &format!("printf {text} | openssl dgst -sha256 -sign ca.key -out signature"));
    format!("{text}.{}", URL_SAFE_NO_PAD.encode(fs::read(user.path("signature")).unwrap()))
}

#[test]
fn https_needs_a_known_authority_and_goes_through_the_proxy_unless_on_loopback() {
    let Some(user) = user() else { return };
    tool(user.home(), CERTIFY);
    let tls = json!({"certificate": "host.cert", "key": "host.key"});
    let registry = Registry::start(&user, json!({"tls": tls}), None);
    let reference = registry.push(&user, "");
    let proxy = Server::proxy_to(registry.host.clone());
    assert_error(user.pull(&reference), &["UnknownIssuer", "certs.d"]);
    let pull = |reference| {
        let proxy = format!("http://{}", proxy.host);
        run(user.command(reference).env("SSL_CERT_FILE", "ca.crt").env("HTTPS_PROXY", proxy))
    };
    assert_eq!(version(&pull(&reference).unwrap().root), "1");
    assert!(proxy.requests().is_empty());
    assert_eq!(version(&pull("registry.test/team/db:1").unwrap().root), "1");
    assert_eq!(proxy.requests()[0].line, "CONNECT registry.test:443");
    assert_error(pull("other.test/team/db:1"), &["not valid for name"]);
}

#[test]
fn registry_that_is_not_on_loopback_must_speak_tls() {
    let Some(user) = user() else { return };
    let registry = Registry::start(&user, json!({}), None);
    let proxy = Server::proxy_to(registry.host.clone());
    let mut command = user.command("registry.test/team/db:1");
    let result = run(command.env("HTTPS_PROXY", format!("http://{}", proxy.host)));
    assert_error(result, &["only servers on loopback may lack HTTPS"]);
}

#[test]
fn authority_and_client_certificate_come_from_certs_d() {
    let Some(user) = user() else { return };
    tool(user.home(), &format!("{CERTIFY}; mkdir certs; cp ca.crt host.* certs"));
    let tls = json!({"certificate": "host.cert", "key": "host.key", "clientcas": ["ca.crt"]});
    let registry = Registry::start(&user, json!({"tls": tls}), None);
    let reference = registry.push(&user, "--dest-cert-dir certs");
    let certs = format!(".docker/certs.d/{}", registry.host);
    tool(user.home(), &format!("mkdir -p {certs}; cp ca.crt {certs}"));
    assert_error(user.pull(&reference), &["cannot reach"]);
    tool(user.home(), &format!("cp host.cert {certs}; cp ca.key {certs}/host.key"));
    assert_error(user.pull(&reference), &["cannot use", "host.cert"]);
    tool(user.home(), &format!("cp host.key {certs}"));
    assert_eq!(version(&user.pull(&reference).unwrap().root), "1");
}
