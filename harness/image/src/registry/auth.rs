//! Responds to the challenges of registries, with the credentials that Docker has stored.

use std::cell::OnceCell;
use std::collections::HashMap;

use anyhow::{Context, Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use docker_credential::DockerCredential;
use serde_json::Value;
use ureq::http::{Method, Request, Uri};

use super::credentials;
use super::http::{Client, Reply, origin};
use crate::reference::{DOCKER_HUB, Name};

/// The key under which `docker login` stores the credentials of Docker Hub.
const DOCKER_HUB_KEY: &str = "https://index.docker.io/v1/";

pub(super) struct Login<'a> {
    name: &'a Name,
    /// The credentials, or why there are none. Looked up late, because a helper may ask the user.
    credential: OnceCell<Result<DockerCredential, String>>,
}

/// The parameters of a `WWW-Authenticate` header.
type Parameters = HashMap<String, String>;

impl<'a> Login<'a> {
    pub(super) fn new(name: &'a Name) -> Self {
        Self { name, credential: OnceCell::new() }
    }

    /// Returns the `Authorization` header that a refusal asks for, if there can be one.
    pub(super) fn response(&self, client: &Client, refusal: &Reply) -> Result<Option<String>> {
        // A server to which the registry has redirected can only get an anonymous token.
        let is_registry = refusal.origin == client.origin();
        let credential = if is_registry { self.credential().as_ref().ok() } else { None };
        let challenge = |scheme| {
            refusal.headers("www-authenticate").find_map(|header| parameters(header, scheme))
        };
        match challenge("bearer") {
            Some(challenge) => self.token(client, &challenge, credential).map(Some),
            None if challenge("basic").is_some() => Ok(credential.and_then(basic)),
            None => Ok(None),
        }
    }

    /// Explains that access was denied.
    pub(super) fn denied(&self, error: &anyhow::Error) -> anyhow::Error {
        let credential = match self.credential.get() {
            None => "no credentials were asked for",
            Some(Ok(_)) => "Docker's stored credentials were used",
            Some(Err(reason)) => reason,
        };
        anyhow!(
            "access was denied, or the repository does not exist: {error}; {credential}; \
             check the name, or run `docker login {}`",
            self.name.registry
        )
    }

    fn credential(&self) -> &Result<DockerCredential, String> {
        let registry = self.name.registry.as_str();
        let key = if registry == DOCKER_HUB { DOCKER_HUB_KEY } else { registry };
        self.credential.get_or_init(|| credentials::find(key))
    }

    /// Fetches the token that a Bearer challenge asks for, and returns the `Authorization` header.
    fn token(
        &self,
        client: &Client,
        challenge: &Parameters,
        credential: Option<&DockerCredential>,
    ) -> Result<String> {
        let realm = challenge.get("realm").context("the registry names no server for tokens")?;
        let pull = format!("repository:{}:pull", self.name.repository);
        let mut fields = vec![("scope", challenge.get("scope").unwrap_or(&pull).as_str())];
        fields.extend(challenge.get("service").map(|service| ("service", service.as_str())));
        let reply = request_token(client, realm, fields, credential)?;
        match reply.status() {
            200 => {}
            400 | 401 | 403 => return Err(self.denied(&reply.into_error())),
            _ => return Err(reply.into_error()),
        }
        let body: Value = serde_json::from_slice(&reply.into_document()?).unwrap_or_default();
        let mut tokens = ["token", "access_token"].into_iter().filter_map(|key| body[key].as_str());
        let token = tokens.find(|token| !token.is_empty());
        Ok(format!("Bearer {}", token.context("the registry's server for tokens sent none")?))
    }
}

/// Requests a token from `realm`: by an OAuth 2 form for an identity token, otherwise by GET.
fn request_token<'a>(
    client: &Client,
    realm: &str,
    mut fields: Vec<(&'a str, &'a str)>,
    credential: Option<&'a DockerCredential>,
) -> Result<Reply> {
    const MALFORMED: &str = "the address of the registry's server for tokens is malformed";
    if let Some(DockerCredential::IdentityToken(token)) = credential {
        fields.extend([("grant_type", "refresh_token"), ("refresh_token", token)]);
        fields.push(("client_id", "faultline"));
        let request =
            Request::post(realm).header("content-type", "application/x-www-form-urlencoded");
        return client.send(request.body(encoded(&fields)).context(MALFORMED)?);
    }
    let separator = if realm.contains('?') { '&' } else { '?' };
    let url: Uri = format!("{realm}{separator}{}", encoded(&fields)).parse().context(MALFORMED)?;
    let authorization = credential.and_then(basic).map(|header| (origin(&url), header));
    client.follow(&Method::GET, url, "application/json", &authorization.into_iter().collect())
}

fn basic(credential: &DockerCredential) -> Option<String> {
    let DockerCredential::UsernamePassword(user, password) = credential else { return None };
    Some(format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))))
}

/// Parses `Scheme key="value",key=value`, if it has this scheme.
fn parameters(header: &str, scheme: &str) -> Option<Parameters> {
    let (found, mut rest) = header.split_once(' ').unwrap_or((header, ""));
    let mut parameters = Parameters::new();
    while let Some((key, after)) = rest.split_once('=') {
        let value;
        (value, rest) = match after.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => after.split_once(',').unwrap_or((after, "")),
        };
        parameters.insert(key.trim_matches([',', ' ']).to_ascii_lowercase(), value.into());
    }
    found.eq_ignore_ascii_case(scheme).then_some(parameters)
}

/// Encodes a query or a form.
fn encoded(fields: &[(&str, &str)]) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    let field = |(key, value): &(&str, &str)| {
        format!("{key}={}", value.bytes().map(escape).collect::<String>())
    };
    fields.iter().map(field).collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_parameters_may_contain_separators() {
        let header =
            r#"BEARER realm="https://a.test/?b=c", Service=d,scope="repository:e:pull,push""#;
        let found = parameters(header, "bearer").unwrap();
        assert_eq!(found["realm"], "https://a.test/?b=c");
        assert_eq!(found["service"], "d");
        assert_eq!(found["scope"], "repository:e:pull,push");
        assert_eq!(parameters(header, "basic"), None);
    }
}
