//! Says that an application has stayed with a former leader. No verdict depends on it.

use std::fmt;

use checker_base::text::{counted, printable, seconds};
use serde::{Deserialize, Serialize};

/// The connections whose requests still got errors from a former leader when the commands ended,
/// although another node led.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StaleConnections {
    pub node: String,
    /// When the address `leader` left it, in nanoseconds.
    pub since: u64,
    /// How many connections are from before that time.
    pub stayed: usize,
    /// How many were opened later.
    pub opened: usize,
    pub requests: usize,
    /// The code of the error, such as `READONLY` or `25006`.
    pub error: String,
}

impl StaleConnections {
    /// The name of its line.
    pub const F: &str = "stale-connections";

    fn connections(&self) -> String {
        let node = printable(&self.node);
        let stayed = counted(self.stayed, "connection");
        let opened = counted(self.opened, "new connection");
        match (self.stayed, self.opened) {
            (_, 0) => format!("{stayed} stayed with {node}"),
            (0, _) => format!("{opened} went to {node}"),
            _ => format!("{stayed} stayed with {node}, and {opened} went to that node"),
        }
    }
}

impl fmt::Display for StaleConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let their = if self.stayed + self.opened == 1 { "its" } else { "their" };
        let requests =
            if self.requests == 1 { "request".into() } else { counted(self.requests, "request") };
        let code = if self.error.starts_with(char::is_numeric) { "the code " } else { "" };
        write!(
            f,
            "the application did not recover: {}, which has not led since {}; {their} {requests} got \
             {code}{}",
            self.connections(),
            seconds(self.since),
            printable(&self.error)
        )
    }
}
