//! `faultline kv`: a client of a cluster of the reference node.
//!
//! The client asks the nodes in turn and follows hints to the leader. It retries a request that
//! certainly had no effect. If the effect is unknown, it reports that and leaves the decision to
//! the user.

mod members;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::{Args, Subcommand};
use faultline_base::console::out;
use faultline_base::sanitize;
use faultline_systems::raft::json_of;
use node::client::{CallError, Client, ReadCounts, Request, Response, Status};
use node::kv::{Answer, Command, Object, Proposal, Query, Step};
use node::raft::NodeId;
use node::storage::SyncFigures;
use serde_json::{Value, json};
use tokio::time::Instant;

use self::members::MembersArguments;
use super::{Exit, run_failed, usage};

/// Pause before the next node is asked.
const PAUSE: Duration = Duration::from_millis(50);
/// Pause before a node is asked that another named as leader.
const HINT_PAUSE: Duration = Duration::from_millis(5);

/// How long to wait for a single node if others may respond too.
const STATUS_LIMIT: Duration = Duration::from_millis(500);

/// Arguments of a client.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct KvArguments {
    /// A directory of certificates (`faultline certs`)
    #[arg(long, value_name = "DIR")]
    certs: PathBuf,
    /// Name of the certificate to use
    #[arg(long = "as", value_name = "NAME", default_value = "client")]
    name: String,
    /// Addresses of the nodes, as n1=127.0.0.1:4001,n2=127.0.0.1:4002
    #[arg(long, value_name = "NODE=ADDR", value_delimiter = ',', required = true, value_parser = super::node::node_address)]
    nodes: Vec<(NodeId, SocketAddr)>,
    /// Timeout, such as 5s or 500ms
    #[arg(long, default_value = "5s", value_parser = super::check::duration)]
    timeout: Duration,
    #[command(subcommand)]
    operation: Operation,
}

const EXIT_CODES: &str = "Exit codes: 0 done, 1 refused (a cas that found another value, a lock \
    that is held, a removed node that is added again), 2 bad usage, 3 outcome unknown, 4 \
    definitely not applied";

#[derive(Clone, Debug, Subcommand)]
enum Operation {
    /// Read an object of any kind, linearizably; null if there is none
    Get {
        key: String,
        /// The node to ask, leader or not
        #[arg(long, value_name = "NODE")]
        at: Option<NodeId>,
    },
    /// Set a register to an integer
    Put {
        key: String,
        #[arg(allow_negative_numbers = true)]
        value: i64,
    },
    /// Set a register if it holds a value (null for a missing one)
    Cas {
        key: String,
        #[arg(value_parser = value_or_null, allow_negative_numbers = true)]
        old: ExpectedValue,
        #[arg(allow_negative_numbers = true)]
        new: i64,
    },
    /// Remove an object; prints whether there was one
    Delete { key: String },
    /// Add to a counter; prints the sum
    Add {
        key: String,
        #[arg(allow_negative_numbers = true)]
        amount: i64,
    },
    /// Append to a list
    Append { key: String, element: i64 },
    /// Put an element into a set; prints whether it was new
    Insert { key: String, element: i64 },
    /// Take an element out of a set; prints whether it was there
    Remove { key: String, element: i64 },
    /// Whether an element is in a set
    Contains { key: String, element: i64 },
    /// Put an element at the end of a queue
    Enqueue { key: String, element: i64 },
    /// Take the first element of a queue; null if it is empty
    Dequeue { key: String },
    /// Take a lock; prints its fencing token
    Acquire { key: String, owner: String },
    /// Release a lock
    Release { key: String, owner: String },
    /// Execute several steps atomically: '[["r","x",null],["w","y",5],["append","l",3]]'; prints
    /// the results of the reads
    Txn {
        #[arg(value_parser = steps)]
        steps: Steps,
    },
    /// Show the status of each node: role, term, log
    Status,
    /// Show or change the members of the cluster
    Members(MembersArguments),
    /// Transfer the leadership to a node; prints its term
    Transfer { node: NodeId },
}

/// The expected value of a cas; None for a missing register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ExpectedValue(Option<i64>);

fn value_or_null(text: &str) -> Result<ExpectedValue, String> {
    match text {
        "null" => Ok(ExpectedValue(None)),
        text => text
            .parse()
            .map(|value| ExpectedValue(Some(value)))
            .map_err(|_| "a number, or null".into()),
    }
}

/// The steps of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Steps(Vec<Step>);

/// Parses the steps of a transaction, written as in histories.
fn steps(text: &str) -> Result<Steps, String> {
    const FORM: &str = r#"steps are written [["r","x",null],["w","y",5],["append","l",3]]"#;
    let steps: Vec<(String, String, Option<i64>)> =
        serde_json::from_str(text).map_err(|error| format!("{FORM}: {error}"))?;
    let step = |(f, key, value): (String, String, Option<i64>)| match (f.as_str(), value) {
        ("r", None) => Ok(Step::Read { key }),
        ("w", Some(value)) => Ok(Step::Write { key, value }),
        ("append", Some(element)) => Ok(Step::Append { key, element }),
        _ => Err(format!("{FORM}: not [\"{f}\",\"{key}\",{}]", json!(value))),
    };
    steps.into_iter().map(step).collect::<Result<_, _>>().map(Steps)
}

pub(super) fn kv(arguments: &KvArguments) -> Exit {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(run_failed)?;
    runtime.block_on(async {
        let client = Client::open(&arguments.certs, &arguments.name).map_err(usage)?;
        let mut cluster = Cluster { client, nodes: arguments.nodes.iter().copied().collect() };
        if let Operation::Get { at: Some(node), .. } = arguments.operation {
            cluster.nodes.retain(|id, _| *id == node);
            if cluster.nodes.is_empty() {
                return Err(usage(format!("--nodes has no address for {node}")));
            }
        }
        Ok(match request(&arguments.operation) {
            Some(request) => print_reply(cluster.ask(&request, arguments.timeout).await),
            None if matches!(arguments.operation, Operation::Members(_)) => {
                cluster.show_members(arguments.timeout).await
            }
            None => cluster.show_status(arguments.timeout).await,
        })
    })
}

/// Returns the request of an operation, or None if every node is asked.
fn request(operation: &Operation) -> Option<Request> {
    let query = |query| Some(Request::Query(query));
    let command = match operation.clone() {
        Operation::Status => return None,
        Operation::Members(members) => return members.change().map(Request::ChangeMembers),
        Operation::Transfer { node } => return Some(Request::TransferLeadership { to: node }),
        Operation::Get { key, at: None } => return query(Query::Read { key }),
        Operation::Get { key, at: Some(_) } => {
            return Some(Request::QueryHere(Query::Read { key }));
        }
        Operation::Contains { key, element } => return query(Query::Contains { key, element }),
        Operation::Put { key, value } => Command::Write { key, value },
        Operation::Cas { key, old, new } => Command::Cas { key, old: old.0, new },
        Operation::Delete { key } => Command::Delete { key },
        Operation::Add { key, amount } => Command::Add { key, amount },
        Operation::Append { key, element } => Command::Append { key, element },
        Operation::Insert { key, element } => Command::Insert { key, element },
        Operation::Remove { key, element } => Command::Remove { key, element },
        Operation::Enqueue { key, element } => Command::Enqueue { key, element },
        Operation::Dequeue { key } => Command::Dequeue { key },
        Operation::Acquire { key, owner } => Command::Acquire { key, owner },
        Operation::Release { key, owner } => Command::Release { key, owner },
        Operation::Txn { steps } => Command::Transaction { steps: steps.0 },
    };
    Some(Request::Propose(Proposal::Plain(command)))
}

/// The result of a request.
#[derive(Debug, PartialEq, Eq)]
enum Reply {
    Received(Response),
    /// The request may have taken effect.
    Unknown(String),
    /// The request certainly had no effect.
    NotDone(String),
}

fn print_reply(ended: Reply) -> ExitCode {
    match ended {
        Reply::Received(Response::Outcome(Ok(response))) => {
            out!("{}", format_response(&response));
            ExitCode::Valid
        }
        Reply::Received(Response::Outcome(Err(refusal))) => {
            out!("{refusal}: nothing was changed");
            ExitCode::Violation
        }
        Reply::Received(Response::Changed(now)) => {
            out!("{}", members::format_members(&now));
            ExitCode::Valid
        }
        Reply::Received(Response::Transferred { term }) => {
            out!("{term}");
            ExitCode::Valid
        }
        Reply::Received(Response::Declined { reason }) => {
            out!("{}: nothing was changed", sanitize::line(&reason));
            ExitCode::Violation
        }
        Reply::Received(other) => {
            super::fail(ExitCode::RunFailed, &format!("unexpected response {other:?}"))
        }
        Reply::Unknown(reason) => {
            let message = format!("outcome unknown, the operation may still take effect: {reason}");
            super::fail(ExitCode::Undecided, &message)
        }
        Reply::NotDone(reason) => super::fail(ExitCode::RunFailed, &format!("not done: {reason}")),
    }
}

/// Formats a response as JSON; a plain acknowledgement as `done`.
fn format_response(response: &Answer) -> String {
    let object = |object: &Option<Object>| object.as_ref().map_or(Value::Null, json_of);
    let value = match response {
        Answer::Done => return "done".into(),
        Answer::Flag(flag) => json!(flag),
        Answer::Integer(sum) => json!(sum),
        Answer::Element(element) => json!(element),
        Answer::Token(number) | Answer::Session(number) => json!(number),
        Answer::Entries(entries) => json!(entries),
        Answer::Object(found) => object(found),
        Answer::Objects(found) => found.iter().map(object).collect(),
    };
    value.to_string()
}

struct Cluster {
    client: Client,
    nodes: BTreeMap<NodeId, SocketAddr>,
}

impl Cluster {
    /// Asks until there is a response or the time is up.
    async fn ask(&self, request: &Request, timeout: Duration) -> Reply {
        let deadline = Instant::now() + timeout;
        let mut nodes: Vec<_> = self.nodes.iter().map(|(id, address)| (*id, *address)).collect();
        let mut reason = "no node was asked".to_string();
        while Instant::now() < deadline {
            let mut leader = None;
            let (node, address) = nodes[0];
            match self.ask_one(node, address, request, deadline).await {
                Ok(Response::NotLeader { leader: Some(known) }) => {
                    reason = format!("{} was not the leader", known.0);
                    leader = Some(known);
                }
                Ok(Response::NotLeader { leader: None }) => reason = "there is no leader".into(),
                Ok(Response::Refused { reason: why }) => reason = why,
                Ok(Response::Unknown { reason }) => return Reply::Unknown(reason),
                Ok(response) => return Reply::Received(response),
                Err(Reply::NotDone(why)) => reason = why,
                Err(ended) => return ended,
            }

            // Ask the next node, or the leader if this node has named one.
            nodes.rotate_left(1);
            let pause = if leader.is_some() { HINT_PAUSE } else { PAUSE };
            if let Some(leader) = leader {
                nodes.retain(|(id, _)| *id != leader.0);
                nodes.insert(0, leader);
            }
            tokio::time::sleep(pause).await;
        }
        Reply::NotDone(reason)
    }

    async fn ask_one(
        &self,
        node: NodeId,
        address: SocketAddr,
        request: &Request,
        deadline: Instant,
    ) -> Result<Response, Reply> {
        let late = |_| Reply::NotDone(format!("{node} at {address}: connection timed out"));
        let connecting = self.client.connect(address, node);
        let connection = tokio::time::timeout_at(deadline, connecting).await.map_err(late)?;
        let connection =
            connection.map_err(|error| Reply::NotDone(format!("{node} at {address}: {error}")))?;

        // From here on the request may reach the node, so a timeout is no longer a sure failure.
        let late = |_| without_response(request, &format!("{node}: request timed out"));
        let response =
            tokio::time::timeout_at(deadline, connection.call(request)).await.map_err(late)?;
        response.map_err(|error| match &error {
            CallError::NotSent(_) => Reply::NotDone(error.to_string()),
            CallError::NoAnswer(_) => without_response(request, &format!("{node}: {error}")),
        })
    }

    async fn show_status(&self, timeout: Duration) -> ExitCode {
        let mut code = ExitCode::Valid;
        for place in self.nodes.iter().map(|(node, address)| (*node, *address)) {
            match self.status(place, timeout).await {
                Ok(status) => out!("{}", format_status(&status)),
                Err(reason) => {
                    out!("{}  {}", place.0, sanitize::line(&reason));
                    code = ExitCode::RunFailed;
                }
            }
        }
        code
    }

    /// Asks a node for its status. An error says why there is none.
    async fn status(
        &self,
        place: (NodeId, SocketAddr),
        timeout: Duration,
    ) -> Result<Status, String> {
        let (node, address) = place;
        match self.ask_one(node, address, &Request::Status, Instant::now() + timeout).await {
            Ok(Response::Status(status)) => Ok(*status),
            Err(Reply::NotDone(reason) | Reply::Unknown(reason)) => Err(reason),
            other => Err(format!("unexpected response {other:?}")),
        }
    }

    /// Prints the members as the leader knows them, and waits for a leader if needed.
    async fn show_members(&self, timeout: Duration) -> ExitCode {
        let deadline = Instant::now() + timeout;
        loop {
            let mut statuses = Vec::new();
            for place in self.nodes.iter().map(|(node, address)| (*node, *address)) {
                statuses.extend(self.status(place, timeout.min(STATUS_LIMIT)).await);
            }
            if let Some(line) = members::format_led(&statuses) {
                out!("{line}");
                return ExitCode::Valid;
            }
            if Instant::now() + PAUSE >= deadline {
                return super::fail(ExitCode::RunFailed, &"no node claims to be the leader");
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Classifies a request without a response. A read has no effect; anything else may have taken
/// effect.
fn without_response(request: &Request, reason: &str) -> Reply {
    match request {
        Request::Query(_) | Request::QueryHere(_) | Request::Status => {
            Reply::NotDone(reason.into())
        }
        _ => Reply::Unknown(reason.into()),
    }
}

fn format_status(status: &Status) -> String {
    let Status { id, term, leads, leader, commit, applied, last_index, snapshot_index, .. } =
        status;
    let role = match (leads, leader) {
        (true, _) => "leads".to_string(),
        (false, Some(leader)) => format!("follows {leader}"),
        (false, None) => "knows no leader".into(),
    };
    let mut line = format!(
        "{id}  term {term}  {role}  log to {last_index}, committed {commit}, applied {applied}, snapshot {snapshot_index}  {}",
        members::format_members(&status.members)
    );
    for (peer, matched) in &status.matched {
        line += &format!("  {peer} has {matched}");
    }
    let ReadCounts { leased, followed } = status.reads;
    for (count, how) in [(leased, "under its lease"), (followed, "as a follower")] {
        if count > 0 {
            line += &format!("  {count} reads {how}");
        }
    }
    if let Some(up_to) = status.repairing {
        line += &format!("  repairing up to {up_to}");
    }
    if status.disk_full {
        line += "  disk full";
    }
    let SyncFigures { count, p50_us, p99_us, max_us, .. } = status.syncs;
    line += &format!("  {count} syncs: p50 {p50_us} µs, p99 {p99_us} µs, max {max_us} µs");
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_steps_are_parsed_as_in_histories() {
        let read = Step::Read { key: "x".into() };
        let write = Step::Write { key: "y".into(), value: 5 };
        let append = Step::Append { key: "l".into(), element: -3 };
        let text = r#"[["r","x",null],["w","y",5],["append","l",-3]]"#;
        assert_eq!(steps(text), Ok(Steps(vec![read, write, append])));
        for bad in ["", "[[]]", r#"[["r","x",1]]"#, r#"[["w","x",null]]"#, r#"[["d","x",1]]"#] {
            assert!(steps(bad).unwrap_err().contains("steps are written"), "{bad}");
        }
    }

    #[test]
    fn responses_are_formatted_as_json() {
        let objects = vec![Some(Object::List(vec![1, 2])), None, Some(Object::Register(5))];
        for (response, text) in [
            (Answer::Done, "done"),
            (Answer::Flag(true), "true"),
            (Answer::Element(None), "null"),
            (Answer::Token(17), "17"),
            (Answer::Object(None), "null"),
            (Answer::Objects(objects), "[[1,2],null,5]"),
        ] {
            assert_eq!(format_response(&response), text);
        }
    }
}
