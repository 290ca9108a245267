//! Lost responses. Evidence: a line for each request that was hit, and the kinds of request that
//! the fault has seen.

mod census;

use std::fmt;
use std::sync::{Arc, Mutex};

use anyhow::Context;
use async_trait::async_trait;
use checker::nemesis::{FaultLine, Note};
use faultline_base::console::counted;
use faultline_base::random::{Random, stream};
use faultline_base::recorder::{Line, Recorder};
use faultline_base::sanitize;
use faultline_net::{LinkName, Replacement, Selector, Turn};
use faultline_spec::plan::links_of_responses;
use faultline_spec::workload::{Instead, Responses};
use regex::bytes::Regex;

pub(crate) use self::census::Census;
use super::effect::{Effect, link_name};
use super::injection::{Inject, Injected, Injection, InjectionContext};
use super::system::TestedSystem;

const NO_PANIC: &str = "no thread panics while it counts requests";
/// The most requests, or kinds of them, that the effect names.
const NAMED_MAX: usize = 3;
const NAME_CHARS_MAX: usize = 200;
/// How a record of application data begins in TLS.
const TLS_DATA: [u8; 2] = [23, 3];

/// An active fault of responses.
struct ResponseFault {
    id: String,
    fault: Responses,
    pattern: Option<Regex>,
    recorder: Arc<Recorder>,
    census: Census,
    counts: Mutex<Counts>,
}

struct Counts {
    random: Random,
    /// Requests that matched, and whose response can be replaced.
    matches: u64,
    /// Matches that cannot get the status, because their response is not HTTP.
    not_http: u64,
    /// Whether a request that did not match was encrypted.
    has_seen_tls: bool,
    /// Matches whose response was replaced.
    hits: u64,
    /// The first [`NAMED_MAX`] distinct names of the requests that were hit.
    names: Vec<String>,
    /// Hits that have one of these names.
    named: u64,
}

#[async_trait]
impl Inject for Responses {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let InjectionContext { system, planned, roles } = context;
        let switch = system.network.switch().context("only the switch sees TCP connections")?;
        let links = links_of_responses(self, &roles.view(&system.layout, planned.seed))?;
        let random = stream(planned.seed, "responses");
        let counts = Counts {
            random,
            matches: 0,
            not_http: 0,
            has_seen_tls: false,
            hits: 0,
            names: vec![],
            named: 0,
        };
        let fault = Arc::new(ResponseFault {
            id: planned.id.clone(),
            fault: self.clone(),
            pattern: self.pattern()?,
            recorder: system.recorder.clone(),
            census: Census::default(),
            counts: Mutex::new(counts),
        });
        let begun = switch.intercept_responses(&fault.id, &links, fault.clone());
        begun.context("cannot list the ports on which the servers listen")?;
        let action = format!("{} on {}", self.describe(), counted(links.len() as u64, "link"));
        let names: Vec<_> = links.iter().map(link_name).collect();
        Ok(Injection::new(action, FaultLine::default().links(names), fault))
    }
}

impl Selector for ResponseFault {
    fn select(&self, link: &LinkName, turn: Turn<'_>) -> Option<Replacement> {
        let Responses { instead, delay, share, nth, .. } = self.fault;
        let name = self.census.count(link, turn);
        if self.pattern.as_ref().is_some_and(|pattern| !pattern.is_match(turn.request)) {
            self.counts.lock().expect(NO_PANIC).has_seen_tls |= turn.request.starts_with(&TLS_DATA);
            return None;
        }
        let mut counts = self.counts.lock().expect(NO_PANIC);
        if matches!(instead, Instead::Status(_)) && !turn.response.starts_with(b"HTTP/1.") {
            counts.not_http += 1;
            return None;
        }

        counts.matches += 1;
        let is_due = nth.is_none_or(|nth| nth.contains(counts.matches));
        let is_hit = is_due && counts.random.chance(share);
        if !is_hit {
            return None;
        }
        let name = sanitize::shortened(&name, NAME_CHARS_MAX);
        self.record_hit(link, &name);
        counts.add_hit(name);
        Some(Replacement { instead, delay })
    }
}

#[async_trait]
impl Injected for Arc<ResponseFault> {
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        if let Some(switch) = system.network.switch() {
            switch.end_intercepting(&self.id);
        }
        let counts = self.counts.lock().expect(NO_PANIC);
        let evidence = FaultLine::default().requests(self.census.kinds());
        let evidence = evidence.detail("matches", counts.matches).detail("lost", counts.hits);
        Effect { effective: counts.hits > 0, healed: true, effect: self.effect(&counts), evidence }
    }
}

impl ResponseFault {
    fn record_hit(&self, link: &LinkName, request: &str) {
        let (server, client) = link;
        let Self { id, fault: Responses { instead, .. }, .. } = self;
        let what =
            format!("{id}: {client} got {instead} instead of {server}'s response to {request}");
        let line = FaultLine::default().what(&what).name(request).detail("to", client);
        let line = Line::note(Note::ResponseLost, line.detail("of", id));
        self.recorder.record(Line { node: Some(server.clone()), ..line });
    }

    fn effect(&self, counts: &Counts) -> String {
        let Counts { matches, not_http, hits, ref names, named, .. } = *counts;
        if hits > 0 {
            let mut names = names.clone();
            if hits > named {
                names.push(format!("{} more", hits - named));
            }
            let names = names.join(", ");
            format!("{hits} of {} lost: {names}", counted(matches, "response"))
        } else if matches > 0 {
            format!("none of {} was hit", counted(matches, "matching request"))
        } else if not_http > 0 {
            let requests = counted(not_http, "request");
            format!(
                "{requests} matched, but a status needs HTTP/1 without TLS: use `instead: close`"
            )
        } else {
            self.without_match(counts)
        }
    }

    /// Lists the kinds of request that were seen, so that the user can correct the pattern.
    fn without_match(&self, counts: &Counts) -> String {
        let kinds = self.census.kinds();
        let seen = kinds.iter().take(NAMED_MAX).map(|(kind, count)| {
            format!("{} ({count})", sanitize::shortened(&kind.name, NAME_CHARS_MAX))
        });
        let advice = if counts.has_seen_tls { "; under TLS, no `request` can match" } else { "" };
        let seen = Vec::from_iter(seen).join(", ");
        if seen.is_empty() {
            return "no whole request got a response".into();
        }
        format!("no request matched; there were {seen}{advice}")
    }
}

impl Counts {
    fn add_hit(&mut self, name: String) {
        self.hits += 1;
        if self.names.contains(&name) {
            self.named += 1;
        } else if self.names.len() < NAMED_MAX {
            self.named += 1;
            self.names.push(name);
        }
    }
}

impl fmt::Debug for ResponseFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id)
    }
}
