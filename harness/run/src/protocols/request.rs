//! A request in words, and the kinds that it belongs to.

use faultline_spec::workload::{RequestKind, RequestPurpose};

/// The statement that ends a transaction in SQL.
pub(super) const COMMIT: &str = "COMMIT";
/// The name of a request that prepares a statement, and executes none.
pub(super) const PREPARE: &str = "PREPARE";
/// The name of a request that executes a statement whose text is not known.
pub(super) const EXECUTE: &str = "EXECUTE";
/// The name of the requests that open a session of PostgreSQL.
pub(crate) const LOGIN: &str = "login";
/// How a record of application data begins in TLS.
const TLS_DATA: [u8; 2] = [23, 3];

pub(crate) struct Request {
    /// `PUT /orders/7`, `MULTI INCR EXEC` or `an unreadable request`.
    pub(crate) name: String,
    /// A pipeline has several.
    pub(crate) kinds: Vec<RequestKind>,
    pub(crate) protocol: Protocol,
    /// Whether all of it was understood. Otherwise it may have further kinds.
    pub(crate) is_complete: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http,
    Redis,
    Postgres,
    MySql,
    Kafka,
    ZooKeeper,
    Tls,
    Unknown,
}

impl Request {
    /// Whether a report may call it by this name: its own, or that of one of its kinds.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.name == name || self.kinds.iter().any(|kind| kind.name == name)
    }

    /// Whether one of its commands, or its method of HTTP, is this word in any case.
    pub(crate) fn has_verb(&self, word: &str) -> bool {
        let mut verbs = self.kinds.iter().filter_map(|it| it.pattern.as_ref()?.split(' ').next());
        verbs.any(|verb| verb.eq_ignore_ascii_case(word))
    }

    pub(crate) fn is_read(&self) -> bool {
        let only_reads = self.kinds.iter().all(|kind| kind.purpose == RequestPurpose::Read);
        self.is_complete && !self.kinds.is_empty() && only_reads
    }

    pub(super) fn unreadable(bytes: &[u8]) -> Self {
        let (protocol, name, kinds) = if bytes.starts_with(&TLS_DATA) {
            (Protocol::Tls, "an encrypted request", RequestKind::ENCRYPTED)
        } else {
            (Protocol::Unknown, "an unreadable request", "unreadable requests")
        };
        let kind = RequestKind { pattern: None, ..kind(kinds) };
        Self { name: name.into(), kinds: vec![kind], protocol, is_complete: false }
    }

    /// The data in which no command ends yet, but after which the server has sent something.
    pub(super) fn unfinished(protocol: Protocol) -> Self {
        Self { name: "part of a request".into(), kinds: Vec::new(), protocol, is_complete: false }
    }
}

/// Creates a kind of request, whose verb determines its purpose. The purpose only decides what a
/// search tries first, so an unknown verb counts as a write.
pub(super) fn kind(name: &str) -> RequestKind {
    let purpose = match name.split(' ').next() {
        Some(COMMIT | "EXEC") => RequestPurpose::Commit,
        Some("GET" | "HEAD" | "SELECT" | "BEGIN" | PREPARE | LOGIN) => RequestPurpose::Read,
        _ => RequestPurpose::Write,
    };
    let pattern = Some(name.into());
    RequestKind { name: name.into(), pattern, purpose, is_http: false, of_clients: false }
}
