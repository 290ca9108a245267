//! Chooses the proxy for an HTTPS request by the rules of Go, which Docker follows.

use std::net::IpAddr;

use anyhow::{Context, Result};
use ureq::http::Uri;
use ureq::{Proxy, ProxyProtocol};

/// Reads `HTTPS_PROXY` and `NO_PROXY`. `HTTP_PROXY` and `ALL_PROXY` do not apply.
pub(super) fn for_url(url: &Uri, read: impl Fn(&str) -> Option<String>) -> Result<Option<Proxy>> {
    let variable = |name: &str| {
        [name, &name.to_lowercase()].into_iter().filter_map(&read).find(|value| !value.is_empty())
    };
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']).to_lowercase();
    let port = url.port_u16().unwrap_or(443);
    let exceptions = variable("NO_PROXY").unwrap_or_default().to_lowercase();
    let is_exempt = exceptions.split(',').any(|entry| matches(entry.trim(), &host, port));
    if is_exempt {
        return Ok(None);
    }
    let Some(address) = variable("HTTPS_PROXY") else { return Ok(None) };
    let is_http = |it: &Proxy| matches!(it.protocol(), ProxyProtocol::Http | ProxyProtocol::Https);
    // The address is not quoted, because it may contain a password.
    Proxy::new(&address).ok().filter(is_http).map(Some).context(
        "HTTPS_PROXY must be an http:// or https:// URL; with a SOCKS proxy, pull with Docker and \
         use `docker-daemon:`",
    )
}

/// Whether an entry of `NO_PROXY` covers a server.
fn matches(entry: &str, host: &str, port: u16) -> bool {
    if let Some((network, bits)) = entry.split_once('/') {
        return is_in_network(host, network, bits) == Some(true);
    }
    if entry == "*" {
        return true;
    }

    // The colons of an IPv6 address do not separate a port.
    let is_address = entry.parse::<IpAddr>().is_ok();
    let name_and_port = if is_address { None } else { entry.rsplit_once(':') };
    let name = match name_and_port {
        Some((name, only)) if only.parse() == Ok(port) => name.trim_matches(['[', ']']),
        Some(_) => return false,
        None => entry,
    };
    match (host.parse::<IpAddr>(), name.trim_start_matches('*').strip_prefix('.')) {
        (Ok(address), _) => name.parse() == Ok(address),
        (_, Some(domain)) => host.ends_with(&format!(".{domain}")),
        (_, None) => !name.is_empty() && format!(".{host}").ends_with(&format!(".{name}")),
    }
}

fn is_in_network(host: &str, network: &str, bits: &str) -> Option<bool> {
    let common = match (host.parse().ok()?, network.parse().ok()?) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => return None,
    };
    Some(common >= bits.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxy(host: &str, variables: &[(&str, &str)]) -> Result<Option<String>> {
        let read = |name: &str| Some(variables.iter().find(|it| it.0 == name)?.1.into());
        Ok(for_url(&format!("https://{host}").parse()?, read)?.map(|proxy| proxy.host().into()))
    }

    #[test]
    fn no_proxy_takes_domains_ports_addresses_and_networks() {
        for (list, exempt, other) in [
            ("corp.test", "r.corp.test", "mycorp.test"),
            ("localhost, Corp.test,", "corp.test", "a.test"),
            (".corp.test", "r.corp.test", "corp.test"),
            ("*.corp.test:443", "r.corp.test", "r.corp.test:5000"),
            ("192.0.2.0/25", "192.0.2.127", "192.0.2.128"),
            ("2001:db8::1", "[2001:db8:0::1]:1", "[2001:db8::2]"),
        ] {
            let found = |host| proxy(host, &[("HTTPS_PROXY", "p:1"), ("no_proxy", list)]).unwrap();
            assert_eq!([exempt, other].map(found), [None, Some("p".into())], "{list}");
        }
    }

    #[test]
    fn only_https_proxy_applies() {
        let set = [("HTTP_PROXY", "a"), ("ALL_PROXY", "socks5://b"), ("https_proxy", "http://c")];
        assert_eq!(proxy("r.test", &set[..2]).unwrap(), None);
        assert_eq!(proxy("r.test", &set).unwrap(), Some("c".into()));
        let error = proxy("r.test", &[("HTTPS_PROXY", "socks5://b")]).unwrap_err();
        assert!(error.to_string().contains("SOCKS"));
    }
}
