//! Events that trigger faults. They serialise as written in the workload.

use std::time::Duration;

use faultline_base::console::counted;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fault::{Disk, FileOperation};
use super::message_kind::{self, MessageKind};
use super::target::Target;

/// An event that a fault rule or one of its steps can wait for. Counts start when the wait begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", try_from = "RawTrigger")]
pub enum Trigger {
    /// `leader`: a node becomes leader in a term that had no leader before.
    Leader(Elected),
    /// `operations`: this many operations have completed as *ok*, *fail* or *info*.
    Operations(u64),
    /// `requests`: test commands have sent this many requests, or still wait for their responses.
    Requests(u64),
    /// `message`: a matching message between nodes was observed.
    Message(MessageEvent),
    /// `behind`: a node lacks this many of the entries that the leader has committed.
    Behind(Behind),
    /// `caught_up`: a node has all entries that the leader has committed.
    CaughtUp(CaughtUp),
    /// `served`: this many writes were sent and acknowledged.
    Served(Served),
    /// `ready`: these nodes run and are ready.
    Ready(Target),
    /// `file`: a node is about to execute a file operation, which waits for the faults.
    File(FileEvent),
    /// `log`: a node prints a matching line.
    Log(LogEvent),
}

/// An event as written in YAML: a mapping with one key.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Trigger")]
struct RawTrigger {
    /// A node becomes leader in a term that had no leader before.
    leader: Option<Elected>,
    /// This many operations have completed since the wait began, with any outcome.
    operations: Option<u64>,
    /// Test commands have sent this many requests to nodes, or still wait for their responses. An
    /// attempt to connect counts too.
    requests: Option<u64>,
    /// A matching message between nodes was observed.
    message: Option<MessageEvent>,
    /// A node lacks this many of the entries that the leader has committed. Only for the reference
    /// node.
    behind: Option<Behind>,
    /// A node has all entries that the leader has committed. Only for the reference node.
    caught_up: Option<CaughtUp>,
    /// This many writes were sent and acknowledged. An operation of a custom object counts as a
    /// write, unless it is named like a built-in read.
    served: Option<Served>,
    /// This node, or `all`, runs and is ready. If the node has crashed and nothing will start it,
    /// the rest of a sequence is skipped.
    ready: Option<Target>,
    /// A node is about to execute a file operation, which waits until the faults are injected. A
    /// `disk` fault of the rule affects the waiting call. The rule cannot `pause` or `terminate`
    /// that node.
    file: Option<FileEvent>,
    /// A node prints a matching line.
    log: Option<LogEvent>,
}

impl TryFrom<RawTrigger> for Trigger {
    type Error = &'static str;

    fn try_from(written: RawTrigger) -> Result<Self, Self::Error> {
        let RawTrigger {
            leader,
            operations,
            requests,
            message,
            behind,
            caught_up,
            served,
            ready,
            file,
            log,
        } = written;
        let all = [
            leader.map(Self::Leader),
            operations.map(Self::Operations),
            requests.map(Self::Requests),
            message.map(Self::Message),
            behind.map(Self::Behind),
            caught_up.map(Self::CaughtUp),
            served.map(Self::Served),
            ready.map(Self::Ready),
            file.map(Self::File),
            log.map(Self::Log),
        ];
        let mut named = all.into_iter().flatten();
        match (named.next(), named.next()) {
            (Some(trigger), None) => Ok(trigger),
            _ => Err("expected exactly one of `leader`, `operations`, `requests`, `message`, \
                 `behind`, `caught_up`, `served`, `ready`, `file`, `log`"),
        }
    }
}

/// The leadership events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Elected {
    /// A node was elected, whether or not it was the previous leader.
    Elected,
}

/// Selects the message that triggers a rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct MessageEvent {
    /// The message type or a list of types; any type if left out.
    #[serde(
        rename = "type",
        deserialize_with = "message_kind::one_or_more",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(with = "message_kind::OneOrMore")]
    pub kinds: Vec<MessageKind>,
    /// The sender; any node if left out.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub from: Target,
    /// The receiver; any node if left out.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub to: Target,
    /// Waits for the n-th matching message on one link, counted from 1; default 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nth: Option<u64>,
}

/// Selects a node that lags behind the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Behind {
    /// The node to watch.
    pub node: Target,
    /// The number of committed entries that the node must lack.
    pub entries: u64,
}

/// Selects a node that has caught up with the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CaughtUp {
    /// The node to watch.
    pub node: Target,
}

/// Counts acknowledged writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Served {
    /// The number of writes that were sent after the wait began, and succeeded.
    pub writes: u64,
    /// A node whose acknowledgements do not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without: Option<Target>,
}

/// Selects a file operation of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileEvent {
    /// The node to watch.
    pub node: Target,
    /// The operation.
    pub on: FileOperation,
    /// The files, by a glob pattern for their path within the data directory. Default all.
    #[serde(default = "Disk::all_files", skip_serializing_if = "Disk::is_all_files")]
    pub files: String,
    /// Waits for the n-th matching operation, counted from 1; default 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nth: Option<u64>,
    /// Stops the process right after the operation, instead of holding the operation. It needs
    /// Linux 5.19.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after: bool,
}

/// Selects a line of a node's output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogEvent {
    /// The node to watch; any node if left out.
    #[serde(default, skip_serializing_if = "Target::is_all")]
    pub node: Target,
    /// A regular expression for a part of the line.
    pub pattern: String,
}

impl LogEvent {
    /// Compiles the pattern.
    pub fn regex(&self) -> Result<regex::Regex, regex::Error> {
        regex::Regex::new(&self.pattern)
    }
}

impl Trigger {
    /// Describes the event in words: `an append_entries message from n1`.
    pub fn describe(&self) -> String {
        match self {
            Self::Leader(Elected::Elected) => "a new leader".into(),
            Self::Operations(count) => format!("{count} operations"),
            Self::Requests(count) => counted(*count, "request"),
            Self::Message(event) => event.describe(),
            Self::Behind(Behind { node, entries }) => {
                format!("{node} being {entries} entries behind")
            }
            Self::CaughtUp(CaughtUp { node }) => format!("{node} having caught up"),
            Self::Served(Served { writes, without }) => {
                let writes = counted(*writes, "write");
                match without {
                    Some(node) => format!("{writes} served without {node}"),
                    None => format!("{writes} served"),
                }
            }
            Self::Ready(node) => format!("{node} being ready"),
            Self::File(FileEvent { node, on, files, nth, after }) => {
                let nth = nth.map(|nth| format!(" number {nth}")).unwrap_or_default();
                let end = if *after { "the end of " } else { "" };
                format!("{end}{}{nth} of {files} on {node}", on.name())
            }
            Self::Log(LogEvent { node: Target::All, pattern }) => format!("a log line `{pattern}`"),
            Self::Log(LogEvent { node, pattern }) => format!("a log line `{pattern}` of {node}"),
        }
    }

    /// Whether detecting the event requires a real process that the harness has started.
    pub fn watches_process(&self) -> bool {
        matches!(self, Self::File(_) | Self::Log(_))
    }

    /// Whether detecting the event requires observing messages between nodes.
    pub fn needs_messages(&self) -> bool {
        matches!(self, Self::Message(_))
    }

    /// Returns the targets that the event names, each with its key in the workload.
    pub fn targets(&self) -> Vec<(&'static str, &Target)> {
        match self {
            Self::Leader(_) | Self::Operations(_) | Self::Requests(_) => Vec::new(),
            Self::Message(event) => vec![("from", &event.from), ("to", &event.to)],
            Self::Behind(behind) => vec![("node", &behind.node)],
            Self::CaughtUp(caught_up) => vec![("node", &caught_up.node)],
            Self::Served(served) => served.without.iter().map(|node| ("without", node)).collect(),
            Self::Ready(node) | Self::File(FileEvent { node, .. }) => vec![("node", node)],
            Self::Log(event) => vec![("node", &event.node)],
        }
    }

    /// Returns the key in the workload.
    pub fn key(&self) -> &'static str {
        match self {
            Self::Leader(_) => "leader",
            Self::Operations(_) => "operations",
            Self::Requests(_) => "requests",
            Self::Message(_) => "message",
            Self::Behind(_) => "behind",
            Self::CaughtUp(_) => "caught_up",
            Self::Served(_) => "served",
            Self::Ready(_) => "ready",
            Self::File(_) => "file",
            Self::Log(_) => "log",
        }
    }
}

impl MessageEvent {
    fn describe(&self) -> String {
        let kinds: Vec<_> = self.kinds.iter().map(|kind| kind.name()).collect();
        let mut words = match (self.nth, kinds.as_slice()) {
            (None | Some(1), []) => "a message".to_string(),
            (None | Some(1), kinds) => format!("a message of type {}", kinds.join(" or ")),
            (Some(nth), []) => format!("message number {nth}"),
            (Some(nth), kinds) => format!("message number {nth} of type {}", kinds.join(" or ")),
        };
        for (word, target) in [("from", &self.from), ("to", &self.to)] {
            if !target.is_all() {
                words.push_str(&format!(" {word} {target}"));
            }
        }
        words
    }
}

/// A point in an earlier run, expressed so that a replay can find the same point in another run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunProgress {
    /// Nanoseconds since the clients started.
    pub at: u64,
    /// Operations completed since the clients started.
    pub operations: u64,
    /// The number of terms that had a new leader since the first fault began.
    pub leaders: u64,
}

impl RunProgress {
    /// Returns the time since the clients started.
    pub fn time(&self) -> Duration {
        Duration::from_nanos(self.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trigger_serialises_as_written_and_describes_itself() {
        for (written, words) in [
            (r#"{"leader":"elected"}"#, "a new leader"),
            (r#"{"operations":120}"#, "120 operations"),
            (
                r#"{"message":{"type":["request_vote_reply"],"from":"n2","nth":3}}"#,
                "message number 3 of type request_vote_reply from n2",
            ),
            (r#"{"message":{"to":"n3"}}"#, "a message to n3"),
            (r#"{"behind":{"node":"n3","entries":50}}"#, "n3 being 50 entries behind"),
            (r#"{"caught_up":{"node":"follower"}}"#, "follower having caught up"),
            (r#"{"served":{"writes":5,"without":"$a"}}"#, "5 writes served without $a"),
            (r#"{"ready":"n1"}"#, "n1 being ready"),
            (r#"{"file":{"node":"n1","on":"fsync","nth":2}}"#, "fsync number 2 of ** on n1"),
            (r#"{"log":{"pattern":"x"}}"#, "a log line `x`"),
        ] {
            let trigger: Trigger = serde_json::from_str(written).unwrap();
            assert_eq!(serde_json::to_string(&trigger).unwrap(), written);
            assert_eq!(trigger.describe(), words);
        }
        for wrong in [r#"{}"#, r#"{"operations":1,"leader":"elected"}"#, r#"{"operation":1}"#] {
            assert!(serde_json::from_str::<Trigger>(wrong).is_err(), "{wrong}");
        }
    }
}
