//! Tries every order of the requests against what lock services guarantee.
//!
//! A lease lasts at least its time to live, and perhaps longer. While it lasts no other owner gets
//! it, and once it is lost no renewal brings it back. Each new lease has a greater token. The
//! storage accepts no token below one that it has accepted.
//!
//! A client stops relying on its lease when it asks for the release, even if that fails (as in
//! Jepsen's lock tests), or when a request is refused.

use serde_json::Value;

/// An operation, whichever way it was recorded.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) f: String,
    pub(super) lock: Value,
    pub(super) owner: Value,
    pub(super) token: Option<u64>,
    pub(super) promised_until: u64,
    pub(super) start: u64,
    /// Nothing if its outcome is unknown.
    pub(super) end: Option<u64>,
    pub(super) is_ok: bool,
    pub(super) is_refused: bool,
}

pub(super) fn is_valid(requests: &[Request]) -> bool {
    let mut locks: Vec<_> = requests.iter().map(|request| &request.lock).collect();
    locks.sort_by_key(|lock| lock.to_string());
    locks.dedup();
    let has_no_effect = |it: &Request| match it.f.as_str() {
        "release" => false,
        "renew" => !it.is_ok && !it.is_refused,
        _ => !it.is_ok && it.end.is_some(),
    };
    locks.into_iter().all(|lock| {
        let own = requests.iter().filter(|it| it.lock == *lock && !has_no_effect(it));
        let own: Vec<_> = own.collect();
        // The history may begin while a lease is held.
        let renewers = own.iter().filter(|it| it.f == "renew").map(|it| Some(&it.owner));
        renewers
            .chain([None])
            .any(|holder| has_order(&own, Service { holder, ..Service::default() }))
    })
}

#[derive(Clone, Copy, Default)]
struct Service<'a> {
    now: u64,
    holder: Option<&'a Value>,
    token: Option<u64>,
    until: u64,
    greatest_granted: Option<u64>,
    greatest_written: Option<u64>,
}

fn has_order<'a>(left: &[&'a Request], service: Service<'a>) -> bool {
    let Some(deadline) = left.iter().filter_map(|request| request.end).min() else { return true };
    (0..left.len()).any(|next| {
        let after = execute(left[next], service).filter(|after| after.now <= deadline);
        after.is_some_and(|after| has_order(&[&left[..next], &left[next + 1..]].concat(), after))
    })
}

/// Executes a request as early as possible.
fn execute<'a>(request: &'a Request, mut service: Service<'a>) -> Option<Service<'a>> {
    service.now = service.now.max(request.start);
    let is_holder = service.holder == Some(&request.owner);
    let is_current = is_holder && request.token.is_none_or(|token| service.token == Some(token));
    let promise = if request.is_ok { request.promised_until } else { 0 };
    match request.f.as_str() {
        "write" if request.token < service.greatest_written => return None,
        "write" => service.greatest_written = request.token,
        "acquire" | "renew" if is_current && !request.is_refused => {
            service.until = service.until.max(promise);
        }
        "acquire" => {
            if request.token.is_some() && request.token <= service.greatest_granted {
                return None;
            }
            if !is_holder {
                service.now = service.now.max(service.until);
            }
            service.holder = Some(&request.owner);
service.token = request.token;
            service.until = service.until.max(promise);
            service.greatest_granted = service.greatest_granted.max(request.token);
        }
        "renew" if request.is_ok => return None,
        _ if !is_current => {}
        _ if request.is_ok || request.is_refused => (service.holder, service.until) = (None, 0),
        _ => service.until = 0,
    }
    Some(service)
}
