//! Breaks TCP connections.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DELAY_MAX, Errors, FaultSpec, Harm};
use crate::capability::Capability;
use crate::workload::Target;
use crate::workload::units::{self, bytes_words, duration_words};

/// A fault of TCP connections, and the connections that it affects. Set exactly one effect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Connections {
    /// Resets the connections that are open when the fault begins, each when `from` next sends on
    /// it. New ones work.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
    /// Resets one end of the open connections. The other end is not notified while the fault lasts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub half_open: bool,
    /// With `reset` or `half_open`: does not wait for a packet, so idle connections break too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub at_once: bool,
    /// How long it takes until the other end learns that a connection was closed.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub slow_close: Duration,
    /// Resets each connection once it has carried this much data, such as `64kB`. Both directions
    /// count, from the start of the fault.
    #[serde(with = "units::SomeBytesText", skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// One end of the connections; with `half_open` the end that is reset. Default `all`. With
    /// `from: clients`, the node never gets the next request. With `from: n1, to: clients`, it
    /// applies the request, and the response is lost.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub from: Target,
    /// The other end; default `all`.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub to: Target,
}

impl Connections {
    /// Counts the effects that are set. A valid fault has exactly one.
    fn effect_count(&self) -> usize {
        let closes_slowly = !self.slow_close.is_zero();
        let effects = [self.reset, self.half_open, closes_slowly, self.limit.is_some()];
        effects.into_iter().filter(|is_set| *is_set).count()
    }

    /// Describes the fault in words: `connections reset after 64kB`.
    pub fn describe(&self) -> String {
        let when = if self.at_once { " at once" } else { "" };
        match self.limit {
            Some(limit) => format!("connections reset after {}", bytes_words(limit)),
            None if self.half_open => format!("connections half open{when}"),
            None if self.reset => format!("connections reset{when}"),
            None => format!("connections closed {} late", duration_words(self.slow_close)),
        }
    }
}

impl FaultSpec for Connections {
    const NEEDS: &'static [Capability] = &[Capability::Switch];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("from", &self.from), ("to", &self.to)]
    }

    fn harm(&self) -> Harm<'_> {
        Harm::LinksImpaired { from: &self.from, to: &self.to }
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let message = "expected exactly one of `reset`, `half_open`, `slow_close` and `limit`";
        errors.require(self.effect_count() == 1, &[], message);
        let resets = self.reset || self.half_open;
        errors.require(resets || !self.at_once, &["at_once"], "needs `reset` or `half_open`");
        let among_clients = self.from == Target::Clients && self.to == Target::Clients;
        errors.require(!among_clients, &[], "there is no traffic between clients");
        let soon = self.slow_close <= DELAY_MAX;
        errors.require(soon, &["slow_close"], "must be at most a minute");
        errors.ends(&self.from, &self.to);
    }
}
