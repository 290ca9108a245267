//! A client that speaks through an adapter: a program that reads requests and writes responses,
//! both one JSON message a line, with Maelstrom's message bodies and error codes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use checker::history::{ADAPTER_IS_STARTING, Cause};
use faultline_base::run_directory::logs::LogWriter;
use faultline_base::sanitize::shortened;
use faultline_spec::plan::Operation;
use faultline_spec::template::{NODE_ADDRESS, Scope};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use super::ClientContext;
use super::bodies::{classify, request};
use crate::http::RESPONSE_BYTES_MAX;
use crate::system_file::file::clients::adapter::AdapterSpec;
use crate::system_file::nodes::program::Running;
use crate::transcript::{self, Part};
use crate::{Client, Outcome, Reconnected};

/// The most bytes of a line that an adapter prints to its standard error.
const LINE_BYTES_MAX: u64 = 1024 * 1024;
/// The most bytes of a log with what the adapters of one client to one node print to their standard
/// error.
const LOG_BYTES_MAX: u64 = 1024 * 1024;
/// How long an adapter may take to respond to `init`. Virtual machines start slowly.
const START_LIMIT: Duration = Duration::from_secs(30);
/// An adapter runs so many times as long as it takes to start, before it is replaced to reconnect.
/// That leaves the CPU to the nodes.
const LIFETIME_IN_STARTS: u32 = 30;
/// How much of the output of an adapter an error quotes.
const QUOTED_MAX: usize = 200;

/// A client process with one adapter for each node or for all, started at first use.
pub(super) struct AdapterClient {
    spec: Arc<AdapterSpec>,
    /// The name of the client in messages, such as c3.
    name: String,
    /// With `all_nodes`, the node whose address its only adapter gets.
    first_node: Option<String>,
    context: ClientContext,
    /// The idle adapters, by node. An adapter is removed while it handles a request.
    open: BTreeMap<String, Adapter>,
    /// Adapters that have not responded to `init` yet. One that starts slowly outlasts an attempt.
    starting: BTreeMap<String, AbortOnDropHandle<Result<Adapter, String>>>,
    /// The addresses that the latest adapter to each node got.
    addresses: BTreeMap<String, Vec<String>>,
    /// When the latest adapter was ready.
    last_start: Instant,
    /// The shortest time that an adapter took to start. Others may have waited for their node.
    start_time: Duration,
    /// Whether the latest operation was served.
    is_served: bool,
}

impl AdapterClient {
    pub(super) fn new(spec: Arc<AdapterSpec>, number: usize, context: &ClientContext) -> Self {
        Self {
            spec,
            name: format!("c{number}"),
            first_node: None,
            context: context.clone(),
            open: BTreeMap::new(),
            starting: BTreeMap::new(),
            addresses: BTreeMap::new(),
            last_start: Instant::now(),
            start_time: START_LIMIT,
            is_served: false,
        }
    }

    /// Whether an adapter can be replaced without harm. During an outage its successor might not
    /// start, and only requests that were sent prove an outage.
    fn may_replace_adapter(&self) -> bool {
        self.is_served
            && !self.context.kind.profile().is_connection_bound
            && self.last_start.elapsed() >= LIFETIME_IN_STARTS * self.start_time
    }

    /// Returns the node whose adapter gets the requests for `node`. With `all_nodes`, the first
    /// call decides that for later ones.
    fn target(&mut self, node: &str) -> String {
        if self.spec.all_nodes {
            self.first_node.get_or_insert_with(|| node.into()).clone()
        } else {
            node.into()
        }
    }

    /// Sends all operations at once, and fills in their responses until the deadline. Returns why
    /// some are missing.
    async fn exchange(
        &mut self,
        node: &str,
        operations: &[Operation],
        responses: &mut [Option<Value>],
        deadline: Instant,
    ) -> Result<(), (Cause, String)> {
        let not_sent = |error| (Cause::NotSent, format!("not sent: {error}"));
        let node = self.target(node);
        let started = timeout_at(deadline, self.take_adapter(&node)).await;
        let started = started.map_err(|_| (Cause::NotSent, ADAPTER_IS_STARTING.into()))?;

        // `first_node` is restored only on success, so that the successor of a failed adapter may
        // begin with another node.
        let first_node = self.first_node.take();
        let mut adapter = started.map_err(not_sent)?;
        adapter.program.join_call();

        // Without a response the adapter is dropped, which kills it: a late response is never
        // received.
        let bodies = operations.iter().map(request).collect();
        timeout_at(deadline, adapter.call(bodies, responses))
            .await
            .map_err(|_| (Cause::Timeout, "timed out".into()))?
            .map_err(|error| (Cause::Disconnected, error))?;

        self.first_node = first_node;
        self.open.insert(node, adapter);
        Ok(())
    }

    /// Classifies a response, which may name the node that served the request.
    fn outcome(&self, operation: &Operation, response: &Value) -> Outcome {
        let named = &response["served_by"];
        let mut nodes = named.as_str().into_iter().flat_map(|host| self.context.nodes_at(host));
        let outcome = Outcome { may_hide_zero: true, ..classify(operation, response) };
        match (nodes.next(), nodes.next()) {
            (Some((node, _)), None) => Outcome { node: Some(node.clone()), ..outcome },
            _ if named.is_null() => outcome,
            _ => {
                let why = format!("`served_by` is {named}, not the name or address of one node");
                Outcome::not_understood(operation, why)
            }
        }
    }

    /// Ends the adapter to a node if an address that it got has changed, even while it starts.
    fn follow_addresses(&mut self, node: &str) {
        let scopes = self.context.scopes.iter();
        // The move of another node must not end a session that holds a lock.
        let follows_all = self.spec.all_nodes && !self.context.kind.profile().is_connection_bound;
        let reached = scopes.filter(|(name, _)| follows_all || *name == node);
        let current = Vec::from_iter(reached.flat_map(|(_, scope)| NODE_ADDRESS.render(scope)));
        if self.addresses.get(node) != Some(&current) {
            self.addresses.insert(node.into(), current);
            self.open.remove(node);
            self.starting.remove(node);
        }
    }

    /// Takes the adapter to a node, and starts one if there is none.
    async fn take_adapter(&mut self, node: &str) -> Result<Adapter, String> {
        self.follow_addresses(node);
        if let Some(adapter) = self.open.remove(node).filter(|adapter| !adapter.program.has_ended())
        {
            return Ok(adapter);
        }

        // The start runs in its own task, so it survives if a timeout drops this future.
        let starting = self.starting.entry(node.to_string()).or_insert_with(|| {
            let spec = self.spec.clone();
            let context = self.context.clone();
            let ends = Ends { client: self.name.clone(), node: node.to_string() };
            AbortOnDropHandle::new(tokio::spawn(async move {
                let start = context
                    .failed_starts
                    .start(&ends.node, Adapter::start(&spec, &context, ends.clone()));
                let started = timeout(START_LIMIT, start).await;
                started.unwrap_or_else(|_| Err("the adapter did not respond to `init`".into()))
            }))
        });
        let started = starting.await;
        self.starting.remove(node);
        let adapter = started.map_err(|error| error.to_string())??;
        self.last_start = Instant::now();
        self.start_time = self.start_time.min(adapter.start_time);
        Ok(adapter)
    }
}

#[async_trait]
impl Client for AdapterClient {
    fn disconnect(&mut self) {
        self.open.clear();
        self.starting.clear();
    }

    /// Replaces the adapter of the node, because only that knows its connections.
    async fn reconnect(&mut self, node: &str, limit: Duration) -> Reconnected {
        let node = self.target(node);
        if !self.may_replace_adapter() || self.open.remove(&node).is_none() {
            return Reconnected::SameProcess;
        }
        // No operation may fail for the time of an ordinary start.
        let _ = timeout(self.start_time + limit, self.connect(&node)).await;
        Reconnected::NewProcess
    }

    fn chooses_nodes(&self) -> bool {
        self.spec.all_nodes
    }

    async fn connect(&mut self, node: &str) {
        let node = self.target(node);
        // The first operation meets the error again.
        if let Ok(adapter) = self.take_adapter(&node).await {
            self.open.insert(node, adapter);
        }
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        self.attempt_together(node, std::slice::from_ref(operation), limit).await.remove(0)
    }

    async fn attempt_together(
        &mut self,
        node: &str,
        operations: &[Operation],
        limit: Duration,
    ) -> Vec<Outcome> {
        let mut responses = vec![None; operations.len()];
        let ended = self.exchange(node, operations, &mut responses, Instant::now() + limit).await;
        let outcome = |(operation, response): (_, Option<Value>)| match (response, &ended) {
            (None, Err((cause, error))) => Outcome::no_response(operation, *cause, error),
            (response, _) => self.outcome(operation, &response.unwrap_or_default()),
        };
        let outcomes = Vec::from_iter(operations.iter().zip(responses).map(outcome));
        self.is_served = outcomes.iter().all(Outcome::is_served);
        outcomes
    }
}

/// The source and the destination of the messages to an adapter.
#[derive(Clone, Debug)]
struct Ends {
    client: String,
    node: String,
}

/// A running adapter.
#[derive(Debug)]
struct Adapter {
    program: Running,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    ends: Ends,
    /// How long it took to respond to `init`.
    start_time: Duration,
    /// The `msg_id` of the latest request.
    last_id: u64,
    /// The task that copies its standard error into a log.
    log: AbortOnDropHandle<()>,
    /// The last line that it printed to its standard error.
    last_words: Arc<Mutex<String>>,
}

impl Adapter {
    /// Starts an adapter and waits for its response to `init`.
    async fn start(
        spec: &AdapterSpec,
        context: &ClientContext,
        ends: Ends,
    ) -> Result<Self, String> {
        let began = Instant::now();
        let scope = &context.scopes[&ends.node];
        let mut adapter = Self::spawn(spec, scope, context, ends)?;
        let nodes: Vec<_> = context.scopes.keys().collect();
        let node_id = &adapter.ends.client;
        let target = NODE_ADDRESS.render(scope)?;
        let init =
            json!({ "type": "init", "node_id": node_id, "node_ids": nodes, "target": target });
        let mut responses = [None];
        adapter.call(vec![init], &mut responses).await?;
        let [response] = responses.map(Option::unwrap_or_default);
        match &response["type"] {
            Value::String(kind) if kind == "init_ok" => {
                Ok(Self { start_time: began.elapsed(), ..adapter })
            }
            _ => Err(format!(
                "the adapter responded to `init` with {}",
                quoted(&response.to_string())
            )),
        }
    }

    fn spawn(
        spec: &AdapterSpec,
        scope: &Scope,
        context: &ClientContext,
        ends: Ends,
    ) -> Result<Self, String> {
        let mut program = context.launcher.start(&spec.command(scope)?, scope.text("here"))?;
        let pipes = (program.stdin.take(), program.stdout.take(), program.stderr.take());
        let (Some(input), Some(output), Some(errors)) = pipes else {
            return Err("the adapter has no pipes".into());
        };
        let last_words = Arc::new(Mutex::new(String::new()));
        let log_path = context.logs.join(format!("bridge-{}-{}.log", ends.client, ends.node));
        let logging = follow(errors, log_path, context.epoch, last_words.clone());
        let log = AbortOnDropHandle::new(tokio::spawn(logging));
        let output = BufReader::new(output);
        Ok(Self {
            program,
            input,
            output,
            ends,
            start_time: Duration::ZERO,
            last_id: 0,
            log,
            last_words,
        })
    }

    /// Sends message bodies, and fills in those of the responses, which may come in any order.
    /// After an error the adapter must not be used again.
    async fn call(
        &mut self,
        bodies: Vec<Value>,
        responses: &mut [Option<Value>],
    ) -> Result<(), String> {
        // The slot for each outstanding response, by the `msg_id` of its request.
        let mut pending = BTreeMap::new();
        let mut lines = String::new();
        for (mut body, response) in bodies.into_iter().zip(responses) {
            self.last_id += 1;
            body["msg_id"] = json!(self.last_id);
            transcript::note(Part::Request, || body.to_string());
            let message = json!({ "src": self.ends.client, "dest": self.ends.node, "body": body });
            lines += &format!("{message}\n");
            pending.insert(self.last_id, response);
        }
        if self.input.write_all(lines.as_bytes()).await.is_err() {
            return Err(self.describe_exit().await);
        }

        while let Some(&oldest) = pending.keys().next() {
            let (line, mut message) = self.receive().await?;
            let id = message["body"]["in_reply_to"].as_u64();
            let response = id.and_then(|id| pending.remove(&id)).ok_or_else(|| {
                format!(
                    "the adapter printed {}, which is not a response: its body must have \
                     \"in_reply_to\": {oldest}",
                    quoted(&line)
                )
            })?;
            transcript::note(Part::Response, || message["body"].to_string());
            *response = Some(message["body"].take());
        }
        Ok(())
    }

    /// Returns the next line, and the message in it.
    async fn receive(&mut self) -> Result<(String, Value), String> {
        let mut line = Vec::new();
        let mut limited = (&mut self.output).take(RESPONSE_BYTES_MAX as u64);
        let read = limited.read_until(b'\n', &mut line).await.map_err(|error| error.to_string())?;
        let line = String::from_utf8_lossy(&line);
        match serde_json::from_str::<Value>(&line) {
            Ok(message) => Ok((line.into_owned(), message)),
            Err(_) if read == 0 => Err(self.describe_exit().await),
            Err(error) => Err(format!(
                "the adapter printed {}, which is not a JSON message ({error}); print other things to \
                 standard error",
                quoted(&line)
            )),
        }
    }

    /// Says how the adapter ended.
    async fn describe_exit(&mut self) -> String {
        let status = self.program.ended().await;
        // The last line is known only once its standard error has been read to the end.
        let _ = (&mut self.log).await;
        let status = status.map_or_else(String::new, |status| format!(" ({status})"));
        let last_words = self.last_words.lock().expect("no thread panics with it");
        if last_words.is_empty() {
            format!("the adapter ended{status}")
        } else {
            format!("the adapter ended{status}: {}", quoted(&last_words))
        }
    }
}

fn quoted(text: &str) -> String {
    format!("`{}`", shortened(text.trim(), QUOTED_MAX))
}

/// Copies what an adapter prints to its standard error into a log, and keeps the last line.
async fn follow(errors: ChildStderr, log: PathBuf, epoch: u64, last_words: Arc<Mutex<String>>) {
    let mut errors = BufReader::new(errors);
    let mut file = None;
    let mut line = Vec::new();
    while let Ok(1..) = (&mut errors).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await {
        let text = String::from_utf8_lossy(&line);
        if !text.trim().is_empty() {
            *last_words.lock().expect("no thread panics with it") =
                shortened(text.trim(), QUOTED_MAX);
        }
        // Earlier adapters wrote to the same log.
        file = file.or_else(|| LogWriter::append(&log, epoch, LOG_BYTES_MAX).ok());
        if let Some(file) = &mut file {
            file.write(&line);
        }
        line.clear();
    }
}
