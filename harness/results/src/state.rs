//! The result of a run, a campaign or a search, as lists show it.

use checker::verdict::ExitCode;

/// The stored verdict, or why there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Pass,
    Fail,
    Unknown,
    /// It ended without a verdict.
    Error,
    /// It has no verdict yet.
    Running,
}

impl State {
    pub(crate) const ALL: [Self; 5] =
        [Self::Pass, Self::Fail, Self::Unknown, Self::Error, Self::Running];

    /// Returns its word for people, which reports use too.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
            Self::Unknown => "UNKNOWN",
            Self::Error => "ERROR",
            Self::Running => "RUNNING",
        }
    }

    /// Returns its name for programs, which the `outcome` in the log of a campaign has too.
    pub fn key(self) -> &'static str {
        match self {
            Self::Pass => "valid",
            Self::Fail => "violation",
            Self::Unknown => "undecided",
            Self::Error => "failed",
            Self::Running => "running",
        }
    }
}

impl From<ExitCode> for State {
    fn from(code: ExitCode) -> Self {
        match code {
            ExitCode::Valid => Self::Pass,
            ExitCode::Violation => Self::Fail,
            ExitCode::Undecided => Self::Unknown,
            ExitCode::Usage | ExitCode::RunFailed => Self::Error,
        }
    }
}
