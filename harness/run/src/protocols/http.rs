//! Names the requests of HTTP/1. The switch has already found where each of them ends.

use faultline_base::sanitize::secrets::{MASK, masked};
use faultline_spec::workload::{RequestKind, RequestPurpose};

use super::request::{Protocol, Request, kind};

/// The headers that make a write conditional.
const CONDITIONS: [&str; 2] = ["if-none-match", "if-match"];

/// Names a request of HTTP/1 by its method and path, and by the condition of a conditional write.
pub(super) fn read(request: &[u8]) -> Option<Request> {
    let lines = request.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let mut head = lines.take_while(|line| !line.is_empty()).map(String::from_utf8_lossy);
    let line = head.next()?;
    let (method_and_target, _version) = line.split_once(" HTTP/1.")?;
    let (method, target) = method_and_target.split_once(' ')?;
    let is_verb = method.bytes().all(|byte| byte.is_ascii_uppercase());
    if !is_verb {
        return None;
    }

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
    let headers =
        head.filter_map(|line| line.split_once(':').map(|(header, _)| header.to_lowercase()));
    let headers: Vec<_> = headers.collect();
    let condition = CONDITIONS.into_iter().find(|it| headers.iter().any(|header| header == it));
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
