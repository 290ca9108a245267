//! Registries that redirect, limit, fail or return false data.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};

use serde_json::json;

use super::assert_error;
use super::images::{Draft, version};
use super::server::{Request, Server, from_layout, response};
use super::user::{User, run};
use crate::digest::Digest;

/// `user:secret`.
pub(super) const CREDENTIALS: &str = "dXNlcjpzZWNyZXQ=";

/// Serves version 1 from the user's layout. `change` gets each request and the proper response.
fn registry(
    user: &User,
    change: impl Fn(&Request, Vec<u8>) -> Vec<u8> + Send + Sync + 'static,
) -> (Server, String) {
    let layout = user.layout();
    layout.set(&Draft::version("1"));
    let server = Server::start(move |request| change(request, from_layout(&layout, request)));
    let reference = format!("{}/db", server.host);
    (server, reference)
}

fn is_for_last_layer(request: &Request) -> bool {
    request.line.contains(Digest::of(&Draft::version("1").layers[1].1).hex())
}

#[test]
fn cached_tag_costs_one_head_request_and_a_cached_digest_none() {
    let user = User::new();
    let (server, reference) = registry(&user, |_, proper| proper);
    let manifest = user.layout().manifest(&Draft::version("1"));
    let pinned = format!("{reference}@{}", manifest["digest"].as_str().unwrap());
    user.pull(&reference).unwrap();
    server.requests();
    for reference in [&reference, &pinned] {
        let image = user.pull(reference).unwrap();
        assert_eq!((&*version(&image.root), &*image.messages), ("1", ""));
    }
    let lines = Vec::from_iter(server.requests().into_iter().map(|request| request.line));
    assert_eq!(lines, ["HEAD /v2/db/manifests/latest"]);
}

#[test]
fn moved_tag_is_noticed_even_if_the_registry_does_not_support_head() {
    let user = User::new();
    let (_, reference) = registry(&user, |request, proper| {
        if request.line.starts_with("HEAD") { response(405, "", b"") } else { proper }
    });
    user.pull(&reference).unwrap();
    user.layout().set(&Draft::version("2"));
    assert_eq!(version(&user.pull(&reference).unwrap().root), "2");
}

#[test]
fn cached_tag_is_used_with_a_warning_only_if_the_registry_is_unavailable() {
    let user = User::new();
    let status = Arc::new(AtomicU16::new(429));
    let current = status.clone();
    let (_, reference) = registry(&user, move |_, proper| match current.load(Ordering::SeqCst) {
        200 => proper,
        status => response(status, "Retry-After: 3600", b""),
    });
    let pull = |reply| {
        status.store(reply, Ordering::SeqCst);
        user.pull(&reference)
    };
    assert_error(pull(429), &["429 Too Many Requests", "try again in 3600 s"]);
    assert!(!pull(200).unwrap().messages.contains("stale"));
    for image in [429, 503].map(|reply| pull(reply).unwrap()) {
        assert!(image.messages.contains("may be stale"), "{image:?}");
    }
    assert_error(pull(404), &["has no latest in the repository db"]);
    assert_error(pull(401), &["access was denied"]);
}

#[test]
fn store_of_blobs_gets_no_credentials_even_if_it_asks() {
    let user = User::new();
    let asks = Arc::new(AtomicBool::new(true));
    let asking = asks.clone();
    let (store, _) = registry(&user, move |_, proper| {
        if asking.load(Ordering::SeqCst) {
            response(401, "WWW-Authenticate: Basic", b"")
        } else {
            proper
        }
    });
    let host = store.host.clone();
    let (server, reference) = registry(&user, move |request, proper| {
        match (&request.authorization, request.line.split_once("/blobs/")) {
            (None, _) => response(401, "WWW-Authenticate: Basic realm=\"r\"", b""),
            (_, Some((_, blob))) => response(307, &format!("Location: http://{host}/{blob}"), b""),
            _ => proper,
        }
    });
    user.configure_docker(&json!({"auths": {&server.host: {"auth": CREDENTIALS}}}));
    assert_error(user.pull(&reference), &["access was denied", &store.host]);
    asks.store(false, Ordering::SeqCst);
    assert_eq!(version(&user.pull(&reference).unwrap().root), "1");
    let authorizations = store.requests().into_iter().map(|request| request.authorization);
    assert_eq!(Vec::from_iter(authorizations), [None, None, None, None]);
}

#[test]
fn identity_token_is_exchanged_again_when_the_access_token_expires() {
    let user = User::new();
    let issued = AtomicU16::new(0);
    let tokens = Server::start(move |_| {
        let token = json!({"access_token": issued.fetch_add(1, Ordering::SeqCst).to_string()});
        response(200, "", token.to_string().as_bytes())
    });
    let challenge =
        format!("WWW-Authenticate: Bearer realm=\"http://{}/t\",service=s", tokens.host);
    let (server, reference) = registry(&user, move |request, proper| {
        let valid = if is_for_last_layer(request) { "Bearer 1" } else { "Bearer 0" };
        let is_valid = request.authorization.as_deref() == Some(valid);
        if is_valid { proper } else { response(401, &challenge, b"") }
    });
    user.configure_docker(&json!({"auths": {&server.host: {"identitytoken": "a&b"}}}));
    assert_eq!(version(&user.pull(&reference).unwrap().root), "1");
    let form = "scope=repository%3Adb%3Apull&service=s&grant_type=refresh_token\
                &refresh_token=a%26b&client_id=faultline";
    assert_eq!(Vec::from_iter(tokens.requests().into_iter().map(|it| it.body)), [form, form]);
}

#[test]
fn broken_download_is_begun_again() {
    let user = User::new();
    let is_first = AtomicBool::new(true);
    let (_, reference) = registry(&user, move |request, mut proper| {
        if is_for_last_layer(request) && is_first.swap(false, Ordering::SeqCst) {
            proper.truncate(proper.len() - 20);
        }
        proper
    });
    let image = user.pull(&reference).unwrap();
    assert!(image.messages.contains("trying again in 1 s: truncated"), "{}", image.messages);
    assert_eq!(version(&image.root), "1");
}

#[test]
fn wrong_bytes_from_a_registry_are_refused() {
    for (old, new, part) in
        [("tar+gzip", "tar+zstd", "its manifest"), ("linux", "Linux", "the blob")]
    {
        let user = User::new();
        let (_, reference) = registry(&user, move |_, proper| {
            String::from_utf8(proper).unwrap().replace(old, new).into()
        });
        assert_error(user.pull(&reference), &[part, "damaged"]);
    }
    let user = User::new();
    let (_, reference) = registry(&user, |request, mut proper| {
        *proper.last_mut().unwrap() ^= u8::from(is_for_last_layer(request));
        proper
    });
    assert_error(user.pull(&reference), &["layer 2 of 2: damaged"]);
    assert_eq!((user.cached("layers").len(), user.cached("unpacked").len()), (1, 0));
}

#[test]
fn manifest_must_have_the_digest_of_the_reference() {
    let user = User::new();
    let layout = user.layout();
    let [one, two] = ["1", "2"].map(|it| layout.manifest(&Draft::version(it))["digest"].clone());
    let [one, two] = [one, two].map(|digest| digest.as_str().unwrap().to_owned());
    let line = format!("GET {two}");
    let other = Request { line, ..Request::default() };
    let (_, reference) = registry(&user, move |_, _| from_layout(&layout, &other));
    assert_error(user.pull(&format!("{reference}@{one}")), &["damaged", &one, &two]);
}

#[test]
fn damaged_layer_in_the_cache_is_pulled_again() {
    let user = User::new();
    let (_, reference) = registry(&user, |_, proper| proper);
    user.pull(&reference).unwrap();
    user.cached("layers").iter().for_each(|layer| fs::write(layer, "damaged").unwrap());
    user.layout().set(&Draft::version("2"));
    assert_eq!(version(&user.pull(&reference).unwrap().root), "2");
}

#[test]
fn endless_redirects_end() {
    let user = User::new();
    let (_, reference) = registry(&user, |_, _| response(302, "Location: again", b""));
    assert_error(user.pull(&reference), &["more than 10 redirects"]);
}

#[test]
fn each_request_is_repeated_after_the_pause_that_the_registry_asks_for() {
    let user = User::new();
    let count = AtomicU16::new(0);
    let (_, reference) =
        registry(&user, move |_, proper| match count.fetch_add(1, Ordering::SeqCst) % 3 {
            0 => response(429, "Retry-After: 0", b""),
            1 => response(503, "Retry-After: 0", b""),
            _ => proper,
        });
    assert_eq!(user.pull(&reference).unwrap().messages.matches("again in 0 s").count(), 10);
    let (_, reference) = registry(&user, |_, _| response(503, "Retry-After: 0", b""));
    assert_error(user.pull(&reference), &["503"]);
}

#[test]
fn pauses_grow_even_if_the_registry_asks_for_none() {
    let user = User::new();
    let count = AtomicU16::new(0);
    let (_, reference) =
        registry(&user, move |_, proper| match count.fetch_add(1, Ordering::SeqCst) {
            0..3 => response(429, "Retry-After: 0", b""),
            _ => proper,
        });
    assert!(user.pull(&reference).unwrap().messages.contains("again in 1 s"));
}

#[test]
fn credentials_come_from_the_environment_then_a_helper_then_the_file() {
    let user = User::new();
    let (server, reference) = registry(&user, |request, proper| {
        let is_known = request.authorization == Some(format!("Basic {CREDENTIALS}"));
        if is_known { proper } else { response(401, "WWW-Authenticate: Basic", b"") }
    });
    let auths = |auth| json!({&server.host: {"auth": auth}});
    let helper = r#"echo '{"Username":"user","Secret":"secret"}'"#;
    user.install("docker-credential-good", helper);
    for stale in ["", "YTpi"] {
        user.configure_docker(&json!({"auths": auths(stale), "credsStore": "good"}));
        user.pull(&reference).unwrap();
    }
    user.configure_docker(&json!({"auths": auths("YTpi")}));
    assert_error(user.pull(&reference), &["access was denied"]);
    let config = json!({"auths": auths(CREDENTIALS)}).to_string();
    run(user.command(&reference).env("DOCKER_AUTH_CONFIG", config)).unwrap();
}
