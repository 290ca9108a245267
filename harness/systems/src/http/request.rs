//! HTTP requests as system files write them.

use std::collections::BTreeMap;

use faultline_spec::template::{JsonTemplate, Template};
use hyper::Method;
use schemars::JsonSchema;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

/// The methods of RFC 9110 and RFC 5789.
const STANDARD_METHODS: [&str; 9] =
    ["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"];

/// A request by HTTP/1.1, with at most one of the three kinds of body.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpRequest {
    /// The method; default GET. Standard methods are sent in upper case.
    #[serde(default, deserialize_with = "method")]
    #[schemars(with = "String")]
    pub method: Method,
    /// The address, with `http` or `https`.
    pub url: Template,
    /// The headers by name. One with an empty value is left out.
    #[serde(default)]
    pub headers: BTreeMap<String, Template>,
    /// The body, as JSON. A string that is exactly one expression keeps the type of its value.
    pub json: Option<JsonTemplate>,
    /// The body, as the fields of a form.
    pub form: Option<BTreeMap<String, Template>>,
    /// The body, as plain text.
    pub text: Option<Template>,
    pub tls: Option<TlsSpec>,
    /// Basic authentication. The default is a percent-encoded `user:password@` in the URL.
    pub auth: Option<BasicAuth>,
}

/// The settings for TLS. Files are in PEM format, and relative to the system file. A failed
/// handshake makes an operation *fail*, and the client then reads the files again.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TlsSpec {
    /// The certificate authorities to trust. Default: those of the host.
    pub ca: Option<Template>,
    /// The client's certificate, followed by any intermediate ones.
    pub certificate: Option<Template>,
    /// The unencrypted private key of `certificate`.
    pub key: Option<Template>,
    /// A subject alternative name of the server's certificate. Default: the host that is contacted.
    pub server_name: Option<Template>,
    /// `false` accepts any certificate of the server. Default: `true`.
    pub verify: Option<bool>,
}

/// Basic authentication.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BasicAuth {
    /// The name of the user.
    pub user: Template,
    /// The password; default empty.
    pub password: Option<Template>,
}

impl HttpRequest {
    /// Whether any of its templates depends on a name.
    pub fn uses(&self, name: &str) -> bool {
        let Self { method: _, url, headers, json, form, text, tls, auth } = self;
        let mut templates = vec![url];
        templates.extend(headers.values());
        templates.extend(form.iter().flat_map(BTreeMap::values));
        templates.extend(text);
        if let Some(TlsSpec { ca, certificate, key, server_name, verify: _ }) = tls {
            templates.extend([ca, certificate, key, server_name].into_iter().flatten());
        }
        if let Some(BasicAuth { user, password }) = auth {
            templates.push(user);
            templates.extend(password);
        }

        templates.iter().any(|template| template.uses(name))
            || json.as_ref().is_some_and(|json| json.uses(name))
    }

    /// Refuses keys that contradict each other.
    pub fn validate(&self) -> Result<(), &'static str> {
        let bodies = [self.json.is_some(), self.form.is_some(), self.text.is_some()];
        if bodies.into_iter().filter(|is_there| *is_there).count() > 1 {
            return Err("a request has one body: json, form or text");
        }
        let is_authorization = |name: &String| name.eq_ignore_ascii_case("authorization");
        if self.auth.is_some() && self.headers.keys().any(is_authorization) {
            return Err("use either `auth` or the header Authorization");
        }
        self.tls.iter().try_for_each(TlsSpec::validate)
    }
}

impl TlsSpec {
    /// Refuses keys that contradict each other.
    pub fn validate(&self) -> Result<(), &'static str> {
        if self.certificate.is_some() != self.key.is_some() {
            return Err("in `tls`, `certificate` and `key` need each other");
        }
        if self.ca.is_some() && self.verify == Some(false) {
            return Err("in `tls`, use either `ca` or `verify: false`");
        }
        Ok(())
    }
}

fn method<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Method, D::Error> {
    let name = String::deserialize(deserializer)?;
    // Methods are case-sensitive, and servers know the standard ones only in upper case.
    let standard = STANDARD_METHODS.into_iter().find(|known| known.eq_ignore_ascii_case(&name));
    let name = standard.unwrap_or(&name);
    Method::from_bytes(name.as_bytes()).map_err(|_| D::Error::custom("not an HTTP method"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_standard_methods_are_sent_in_upper_case() {
        for (written, sent) in
            [("put", "PUT"), ("Post", "POST"), ("GET", "GET"), ("Purge", "Purge")]
        {
            assert_eq!(method(json!(written)).unwrap(), sent);
        }
    }
}
