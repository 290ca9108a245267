//! Lost responses. Evidence: a line for each request that was hit, and the kinds of request that
//! the fault has seen. `watch.rs` reads the requests, and records the lines.

mod census;
mod selection;
mod watch;

use anyhow::Context;
use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_base::console::counted;
use faultline_base::random::{Random, stream};
use faultline_base::sanitize;
use faultline_net::{LinkName, Replacement, Turn};
use faultline_spec::plan::links_of_responses;
use faultline_spec::workload::{Instead, Responses};

use self::census::Census;
use self::selection::{SeenNames, Selection};
pub(crate) use self::watch::RequestWatch;
use super::effect::{Effect, link_name};
use super::injection::{Inject, Injected, Injection, InjectionContext};
use super::system::TestedSystem;
use crate::protocols::{Protocol, Request};

/// The most requests, or kinds of them, that the effect names.
const NAMED_MAX: usize = 3;
const NAME_CHARS_MAX: usize = 200;

/// An active fault of responses.
#[derive(Debug)]
struct ActiveFault {
    id: String,
    fault: Responses,
    /// The links from its servers to their clients.
    links: Vec<LinkName>,
    selection: Option<Selection>,
    random: Random,
    census: Census,
    counts: Counts,
}

/// Heals the fault with this id.
struct Healer(String);

#[derive(Debug, Default)]
struct Counts {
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
        let links = links_of_responses(self, &roles.view(&system.layout(), planned.seed))?;
        let action = format!("{} on {}", self.describe(), counted(links.len(), "link"));
        let names: Vec<_> = links.iter().map(link_name).collect();

        system.requests.start(switch)?;
        system.requests.add_fault(ActiveFault {
            id: planned.id.clone(),
            fault: self.clone(),
            links,
            selection: Selection::of(self),
            random: stream(planned.seed, "responses"),
            census: Census::default(),
            counts: Counts::default(),
        });
        Ok(Injection::new(action, FaultLine::default().links(names), Healer(planned.id.clone())))
    }
}

#[async_trait]
impl Injected for Healer {
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let fault = system.requests.remove_fault(&self.0).expect("only its healer removes a fault");
        let counts = &fault.counts;
        let evidence = FaultLine::default().requests(fault.census.kinds());
        let evidence = evidence.detail("matches", counts.matches).detail("lost", counts.hits);
        Effect { effective: counts.hits > 0, healed: true, effect: fault.effect(), evidence }
    }
}

impl ActiveFault {
    /// Counts a request, and decides whether its response is lost.
    fn select(
        &mut self,
        link: &LinkName,
        request: &Request,
        turn: Turn<'_>,
        seen: &SeenNames,
    ) -> Option<Replacement> {
        let Responses { instead, delay, share, nth, .. } = self.fault;
        if !self.links.contains(link) {
            return None;
        }
        self.census.count(link, request);
        let counts = &mut self.counts;
        if self.selection.as_ref().is_some_and(|it| !it.selects(request, turn.request, seen)) {
            counts.has_seen_tls |= request.protocol == Protocol::Tls;
            return None;
        }
        if matches!(instead, Instead::Status(_)) && !turn.response.starts_with(b"HTTP/1.") {
            counts.not_http += 1;
            return None;
        }

        counts.matches += 1;
        let is_due = nth.is_none_or(|nth| nth.contains(counts.matches));
        let is_hit = is_due && self.random.chance(share);
        if !is_hit {
            return None;
        }
        counts.add_hit(sanitize::shortened(&request.name, NAME_CHARS_MAX));
        Some(Replacement { instead, delay })
    }

    fn effect(&self) -> String {
        let Counts { matches, not_http, hits, ref names, named, .. } = self.counts;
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
            self.without_match()
        }
    }

    /// Lists the kinds of request that were seen, so that the user can correct the pattern.
    fn without_match(&self) -> String {
        let kinds = self.census.kinds();
        let seen = kinds.iter().take(NAMED_MAX).map(|(kind, count)| {
            format!("{} ({count})", sanitize::shortened(&kind.name, NAME_CHARS_MAX))
        });
        let advice = if self.counts.has_seen_tls {
            "; TLS hides their names, so turn it off in the client"
        } else {
            ""
        };
        let seen = Vec::from_iter(seen).join(", ");
        if seen.is_empty() {
            return "no whole request got a response".into();
        }
        let more = match kinds.len().saturating_sub(NAMED_MAX) {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        format!("no request matched; there were {seen}{more}{advice}")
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
