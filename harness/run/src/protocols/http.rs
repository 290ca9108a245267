//! Names the requests of HTTP/1. The switch has already found where each of them ends.

use faultline_base::sanitize::secrets::{MASK, masked};
use faultline_net::http::RequestHead;
use faultline_spec::workload::{RequestKind, RequestPurpose};

use super::request::{Protocol, Request, kind};

/// The headers that make a write conditional.
const CONDITIONS: [&str; 2] = ["if-none-match", "if-match"];

/// Names a request of HTTP/1 by its method and path, and by the condition of a conditional write.
pub(super) fn read(request: &[u8]) -> Option<Request> {
    let RequestHead { method, target, header_names } = RequestHead::read(request)?;

    // Mask first, because a secret that is cut or generalised is no longer recognised.
    let target = masked(target);
    let target = target.split(['?', ';']).next()?;
    // A request to a proxy has a whole URL, perhaps with a password.
    let path = if target.starts_with('/') {
        target
    } else {
        target.match_indices('/').nth(2).map_or("", |(start, _)| &target[start..])
    };

    let general = Vec::from_iter(path.split('/').map(generalised)).join("/");
    let plain = kind(&format!("{method} {general}"));

    // A conditional write is a kind of its own, and counts as a commit.
    let condition = CONDITIONS
        .into_iter()
        .find(|condition| header_names.iter().any(|name| name.eq_ignore_ascii_case(condition)));
    let (name, kind) = match condition {
        Some(condition) if plain.purpose != RequestPurpose::Read => {
            let conditional = kind(&format!("{} ({condition})", plain.name));
            let commit = RequestKind { purpose: RequestPurpose::Commit, ..conditional };
            (format!("{method} {path} ({condition})"), commit)
        }
        _ => (format!("{method} {path}"), plain),
    };
    let kinds = vec![RequestKind { is_http: true, ..kind }];
    Some(Request { name, kinds, protocol: Protocol::Http, is_complete: true })
}

/// A part of a path with a digit is a key or a number: `0007.json` is like `*.json`.
fn generalised(part: &str) -> String {
    if part.contains(MASK) {
        return MASK.into();
    }
    if !part.contains(char::is_numeric) {
        return part.into();
    }
    match part.rsplit_once('.') {
        Some((_, ending)) if !ending.contains(char::is_numeric) => format!("*.{ending}"),
        _ => "*".into(),
    }
}
