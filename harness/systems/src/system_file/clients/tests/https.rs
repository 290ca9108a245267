//! Mistakes in the settings of TLS and authentication.

use super::*;
use crate::system_file::file::request::try_request;

#[tokio::test(flavor = "multi_thread")]
async fn server_without_tls_gets_no_request() {
    let (port, _) = server(&[Reply::Respond(400, "")]).await;
    let mut client = Bed::new(&HTTP.replace("http://", "https://"), port);
    check(&client.perform(Action::Write(1), LONG).await, Fail, "does the server speak TLS");
}

#[test]
fn settings_that_would_have_no_effect_are_errors() {
    for (keys, expected) in [
        ("url: 'http://a', tls: {}", "`tls` needs a URL that begins with https://"),
        ("url: 'https://a', tls: { key: a.key }", "`certificate` and `key` need each other"),
        ("url: 'https://a', tls: { ca: a.pem, verify: false }", "either `ca` or `verify: false`"),
        ("url: 'https://a', tls: { server_name: 'a b' }", "`a b` is not a host name"),
        ("url: 'http://a', auth: { user: 'a:b' }", "cannot contain a colon"),
        ("url: 'http://a', auth: { user: a }, headers: { authorization: b }", "either `auth` or"),
    ] {
        let request = serde_yaml::from_str(&format!("http: {{ {keys} }}"));
        let tried = request
            .map_err(|error| error.to_string())
            .and_then(|request| try_request(&request, &Scope::default()));
        assert!(tried.as_ref().is_err_and(|error| error.contains(expected)), "{keys}: {tried:?}");
    }
}
