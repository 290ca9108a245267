//! The names of images: those of Docker, and the transports of skopeo for local ones.
//!
//! The parser of `oci-spec` lacks IPv6 addresses, and does not say which rule a name breaks.

use std::fmt;
use std::net::Ipv6Addr;
use std::path::PathBuf;

use faultline_base::sanitize;

use crate::digest::Digest;

/// The registry of names without a host.
pub(crate) const DOCKER_HUB: &str = "docker.io";

/// Where an image is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reference {
    Registry(Name),
    /// A file or a directory, and which of its images.
    Local(Format, PathBuf, Option<String>),
    /// A name or an ID that Docker or Podman knows.
    Daemon(String),
}

/// How images are stored locally.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// The output of `docker save`.
    DockerArchive,
    /// A directory in the OCI image layout.
    OciDirectory,
    /// Such a directory as a tar archive.
    OciArchive,
}

/// An image in a registry, with Docker's defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name {
    /// The host, with its port if it has one.
    pub(crate) registry: String,
    pub(crate) repository: String,
    pub(crate) version: Version,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Version {
    Tag(String),
    /// The digest of a manifest or an index.
    Digest(Digest),
}

impl Reference {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let parsed = match text.split_once(':') {
            Some(("docker-archive", rest)) => Self::local(Format::DockerArchive, rest),
            Some(("oci", rest)) => Self::local(Format::OciDirectory, rest),
            Some(("oci-archive", rest)) => Self::local(Format::OciArchive, rest),
            Some(("docker-daemon", id)) if Digest::from_hex(id).is_some() => {
                Ok(Self::Daemon(id.into()))
            }
            Some(("docker-daemon", name)) => Name::parse(name).map(|_| Self::Daemon(name.into())),
            _ => Name::parse(text).map(Self::Registry),
        };
        parsed.map_err(|reason| {
            format!("`{}` is not an image reference: {reason}", sanitize::line(&text))
        })
    }

    fn local(format: Format, text: &str) -> Result<Self, String> {
        let (path, name) = split(text, ':');
        if path.is_empty() || name == Some("") {
            return Err("a path must follow the first colon, and a name the second".into());
        }
        Ok(Self::Local(format, path.into(), name.map(str::to_owned)))
    }
}

impl Name {
    /// Parses `[HOST[:PORT]/]REPOSITORY[:TAG][@DIGEST]`. A digest overrides the tag.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        require(!text.contains("://"), "write the registry without a scheme such as `https://`")?;
        require(Digest::from_hex(text).is_none(), "an image ID needs `docker-daemon:` before it")?;
        let (text, digest) = split(text, '@');
        let (registry, rest) = split_registry(text);
        let (repository, tag) = split(rest, ':');
        require(is_registry(registry), "the registry must be HOST or HOST:PORT")?;
        require(
            repository.len() <= 255 && repository.split('/').all(is_component),
            "a repository has lower-case letters and digits, separated by `/`, `.`, `_` or `-`",
        )?;
        require(tag.is_none_or(is_tag), "a tag has 1 to 128 letters, digits, `_`, `.` or `-`")?;
        let version = match digest {
            Some(digest) => Version::Digest(Digest::parse(digest)?),
            None => Version::Tag(tag.unwrap_or("latest").into()),
        };
        let is_official = registry == DOCKER_HUB && !repository.contains('/');
        let namespace = if is_official { "library/" } else { "" };
        let repository = format!("{namespace}{repository}");
        Ok(Self { registry: registry.into(), repository, version })
    }

    /// Returns whether two texts name one image, as `etcd` and `docker.io/library/etcd:latest` do.
    pub(crate) fn same(one: &str, other: &str) -> bool {
        one == other || Self::parse(one).is_ok_and(|one| Self::parse(other) == Ok(one))
    }

    /// Returns the name of a manifest in the same repository.
    pub(crate) fn at(&self, digest: Digest) -> Self {
        Self { version: Version::Digest(digest), ..self.clone() }
    }
}

impl Version {
    pub(crate) fn as_str(&self) -> &str {
        match self {
            Self::Tag(tag) => tag,
            Self::Digest(digest) => digest.as_str(),
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { registry, repository, version } = self;
        let separator = if matches!(version, Version::Tag(_)) { ':' } else { '@' };
        write!(formatter, "{registry}/{repository}{separator}{}", version.as_str())
    }
}

fn require(holds: bool, rule: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(rule.into()) }
}

fn split(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator).map_or((text, None), |(head, tail)| (head, Some(tail)))
}

/// Splits a name into its registry and the rest. The first part is a host only if it cannot be the
/// name of a user.
fn split_registry(text: &str) -> (&str, &str) {
    let is_host = |part: &str| {
        part == "localhost" || part.contains(['.', ':']) || part.contains(char::is_uppercase)
    };
    match text.split_once('/') {
        Some(("index.docker.io", rest)) => (DOCKER_HUB, rest),
        Some((host, rest)) if is_host(host) => (host, rest),
        _ => (DOCKER_HUB, text),
    }
}

fn is_registry(text: &str) -> bool {
    let is_port = |port: &str| !port.starts_with('+') && port.parse::<u16>().is_ok();
    let host =
        text.rsplit_once(':').filter(|(_, port)| is_port(port)).map_or(text, |(host, _)| host);
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<Ipv6Addr>().is_ok(),
        None => !host.starts_with('-') && host.split('.').all(is_label),
    }
}

/// Whether a text is a valid part of a repository between slashes, such as `a__b.c--d`.
fn is_component(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator = |run: &str| [".", "_", "__"].contains(&run) || run.chars().all(|c| c == '-');
    text.starts_with(is_plain) && text.ends_with(is_plain) && text.split(is_plain).all(is_separator)
}

fn is_tag(text: &str) -> bool {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.len() <= 128
        && text.starts_with(is_word)
        && text.chars().all(|c| is_word(c) || c == '.' || c == '-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_get_the_defaults_of_docker() {
        let full = |text: &str| Name::parse(text).unwrap().to_string();
        assert_eq!(full("etcd"), "docker.io/library/etcd:latest");
        assert_eq!(full("localhost:5000"), "docker.io/library/localhost:5000");
        assert_eq!(full("index.docker.io/etcd:3.6"), "docker.io/library/etcd:3.6");
        assert_eq!(full("a/b__c.d--e:V_1"), "docker.io/a/b__c.d--e:V_1");
        assert_eq!(full("localhost/a"), "localhost/a:latest");
        assert_eq!(full("[::1]:5000/a/b:1"), "[::1]:5000/a/b:1");
        let digest = Digest::of(b"");
        assert_eq!(full(&format!("r.test:1/a:1@{digest}")), format!("r.test:1/a@{digest}"));
    }

    #[test]
    fn local_references_have_a_path_and_may_have_a_name() {
        let local = |format, path: &str, name: Option<&str>| {
            Ok(Reference::Local(format, path.into(), name.map(String::from)))
        };
        let parse = Reference::parse;
        assert_eq!(parse("oci:../a"), local(Format::OciDirectory, "../a", None));
        assert_eq!(parse("oci-archive:/a.tar:1"), local(Format::OciArchive, "/a.tar", Some("1")));
        assert_eq!(parse("docker-archive:a:b:1"), local(Format::DockerArchive, "a", Some("b:1")));
        assert_eq!(parse("docker-daemon:b:1"), Ok(Reference::Daemon("b:1".into())));
    }

    #[test]
    fn malformed_references_are_refused_with_the_rule() {
        for (text, rule) in [
            ("", "a repository has"),
            ("Etcd", "lower-case"),
            ("r.test/a/../b", "a repository has"),
            ("r.test/a?b", "a repository has"),
            ("r.test:x/a", "HOST:PORT"),
            ("../a.tar", "HOST:PORT"),
            ("a:", "a tag has"),
            ("a:-1", "a tag has"),
            ("a@sha256:12", "64 hexadecimal digits"),
            ("https://r.test/a", "without a scheme"),
            ("oci:", "a path must follow"),
            ("docker-archive:a:", "a name the second"),
            ("docker-daemon:--help", "a repository has"),
            (&"a".repeat(64), "needs `docker-daemon:`"),
        ] {
            let error = Reference::parse(text).unwrap_err();
            assert!(error.contains(rule), "{text}: {error}");
        }
    }
}
