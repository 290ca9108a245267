//! The classes of checks. Retries, exemptions and reports ask for the class, and not for the name.

/// What the verdicts of a check mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// The system did something wrong, such as a stale read. Nothing exempts that.
    Safety,
    /// The same for a rule of Raft. It is unknown only if its situation did not arise.
    Protocol,
    /// Replicas have different states. The comparison may come long after the cause.
    Divergence,
    /// A node exited, or did not start again.
    Crash,
    /// The system did not serve.
    Outage,
    /// A replica did not catch up.
    Lag,
    /// Enough happened for a pass to mean something. It is unknown if too little did, which is
    /// bad luck. Only `operations` can also mean that the system refused all requests of a kind.
    Evidence,
    /// The run went through to its end. If it did not, the system may be why.
    Completeness,
    /// The host was fast enough. It is unknown only together with other checks.
    Host,
}

impl Class {
    /// Whether a violation means that the system did not serve, and not that it was wrong.
    pub fn is_about_availability(self) -> bool {
        match self {
            Self::Crash | Self::Outage | Self::Lag => true,
            Self::Safety | Self::Protocol | Self::Divergence => false,
            Self::Evidence | Self::Completeness | Self::Host => false,
        }
    }

    /// Whether it checks the system, and not the history or the host.
    pub fn is_about_system(self) -> bool {
        match self {
            Self::Safety | Self::Protocol | Self::Divergence => true,
            Self::Crash | Self::Outage | Self::Lag => true,
            Self::Evidence | Self::Completeness | Self::Host => false,
        }
    }

    /// Whether it compares the replicas, so that any earlier incident may be the cause.
    pub fn compares_replicas(self) -> bool {
        matches!(self, Self::Divergence | Self::Lag)
    }

    /// Whether an unknown verdict is only bad luck, so that the run may be repeated.
    pub fn is_unknown_by_chance(self) -> bool {
        match self {
            Self::Protocol | Self::Evidence | Self::Host => true,
            Self::Safety | Self::Divergence | Self::Completeness => false,
            Self::Crash | Self::Outage | Self::Lag => false,
        }
    }
}
