//! The text of a new system file.
//!
//! A comment that begins with `# ` is prose. One without the blank is YAML that the user can turn
//! on, and a test does so.

use std::path::Path;

use clap::ValueEnum;
use faultline_spec::plan::Operation;
use faultline_spec::workload::ObjectKind;

use super::passwords::Password;
use super::paths::Paths;
use crate::system_file::file::clients::names::template_names;

/// The name of the adapter, which stands beside the system file.
pub const ADAPTER_FILE: &str = "adapter.py";

/// How clients talk to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Protocol {
    /// One HTTP request for each operation
    Http,
    /// The protocol of Redis
    Redis,
    /// The protocol of PostgreSQL
    #[value(alias = "postgresql")]
    Postgres,
    /// A program of yours, for any other protocol or for a client library
    Adapter,
}

/// What a new system file says.
#[derive(Clone, Debug)]
pub struct ServerDraft<'a> {
    /// The server's program and its arguments, which may be templates.
    pub command: &'a [String],
    /// The secrets that the command refers to.
    pub passwords: &'a [Password],
    pub protocol: Protocol,
    /// The port for clients.
    pub port: u16,
    pub kind: ObjectKind,
    /// The number of nodes, if the user has chosen it.
    pub nodes: Option<u32>,
    /// Whether the nodes form a cluster, so that the file needs a probe for their leader.
    pub is_cluster: bool,
    /// Whether the user has said that no node leads.
    pub has_no_leader: bool,
    /// The path from the system file to the directory in which the command was typed.
    pub origin: &'a Path,
}

impl Protocol {
    pub fn default_port(self) -> Option<u16> {
        match self {
            Self::Redis => Some(6379),
            Self::Postgres => Some(5432),
            Self::Http | Self::Adapter => None,
        }
    }
}

impl ServerDraft<'_> {
    /// Returns the text of the system file.
    pub fn text(&self) -> String {
        let nodes = self.nodes.map(|nodes| format!("search: {{ nodes: [{nodes}] }}\n"));
        let rest =
            [&nodes.unwrap_or_default(), self.ready(), REJOINED, &self.leader(), &self.clients()];
        let rest = rest.concat().replace("@PORT@", &self.port.to_string());
        [HEAD, &self.secrets(), &self.node(), &rest].concat()
    }

    /// Returns the arguments as nodes get them, with paths of their own.
    pub fn arguments(&self) -> Vec<String> {
        let paths = Paths::new(self.origin);
        self.command[1..].iter().map(|argument| paths.argument(argument)).collect()
    }

    /// Returns the skeleton of the adapter, if the file has one.
    pub fn adapter(&self) -> Option<String> {
        if self.protocol != Protocol::Adapter {
            return None;
        }
        Some(super::adapter::skeleton(&self.operations()))
    }

    fn secrets(&self) -> String {
        if self.passwords.is_empty() {
            return NO_SECRETS.into();
        }
        let line = |it: &Password| format!("  {}: {{ secret_env: {} }}\n", it.name, it.variable);
        format!(
            "with:   # runs read these from the environment\n{}",
            String::from_iter(self.passwords.iter().map(line))
        )
    }

    fn node(&self) -> String {
        let program = Paths::new(self.origin).program(&self.command[0]);
        let arguments = self.arguments();
        let mut text = format!("node:\n  program: {}\n  arguments:", scalar(&program));
        text += if arguments.is_empty() { " []\n" } else { "\n" };
        for argument in arguments {
            text += &format!("    - {}\n", scalar(&argument));
        }
        text += NODE;
        if self.protocol == Protocol::Postgres {
            text += POSTGRES_NODE;
        }
        text + "tmp: per-node   # as on separate machines\n"
    }

    fn ready(&self) -> &'static str {
        match self.protocol {
            Protocol::Http | Protocol::Adapter => READY,
            Protocol::Redis => REDIS_READY,
            Protocol::Postgres => POSTGRES_READY,
        }
    }

    fn leader(&self) -> String {
        let (probe, term) = match self.protocol {
            Protocol::Http | Protocol::Adapter => (HTTP_LEADER, HTTP_TERM),
            Protocol::Redis => (REDIS_LEADER, OTHER_TERM),
            Protocol::Postgres => (POSTGRES_LEADER, OTHER_TERM),
        };
        let disabled = probe.lines().map(|line| format!("#{}\n", line.replacen("  #", "  ", 1)));
        let disabled = String::from_iter(disabled);
        if self.has_no_leader || !self.is_cluster {
            return [NO_LEADER, &disabled, term].concat();
        }
        [LEADER, if self.lacks_leader_probe() { &disabled } else { probe }, term].concat()
    }

    /// Whether the user has to write the probe, because only a protocol can say how to ask.
    pub fn lacks_leader_probe(&self) -> bool {
        let is_own_api = matches!(self.protocol, Protocol::Http | Protocol::Adapter);
        self.is_cluster && !self.has_no_leader && is_own_api
    }

    fn clients(&self) -> String {
        let client = match self.protocol {
            Protocol::Http if self.kind == ObjectKind::Register => HTTP_REGISTER.into(),
            Protocol::Http => self.operations().iter().map(|it| self.http_request(it)).collect(),
            Protocol::Redis => REDIS_CLIENT.into(),
            Protocol::Postgres => POSTGRES_CLIENT.into(),
            Protocol::Adapter => ADAPTER_CLIENT.replace("@FILE@", ADAPTER_FILE),
        };
        let client = if self.passwords.is_empty() {
            client
        } else {
            client.replace("#password:", "password:")
        };
        let rules = if self.protocol == Protocol::Http { HTTP_RULES } else { "" };
        format!("\n{rules}clients:\n  {}:\n{client}", self.kind.name())
    }

    /// Returns a request that has all arguments of an operation.
    fn http_request(&self, operation: &Operation) -> String {
        let f = operation.f();
        let (arguments, has_result) = template_names(self.kind, operation);
        let fields = arguments.iter().map(|name| format!("{name}: \"{{{{ {name} }}}}\""));
        let fields = Vec::from_iter(fields).join(", ");
        let value =
            if has_result { "      value: body.value   # none for a missing key\n" } else { "" };
        format!(
            "    {f}:
      http:
        method: POST
        url: \"http://{{{{ node.address }}}}:@PORT@/{f}\"
        json: {{ {fields} }}
      ok: status == 200
{value}      #fail: status == 307   # a follower's refusal
"
        )
    }

    /// Returns one example of each operation that a workload has by default.
    fn operations(&self) -> Vec<Operation> {
        let mut examples = self.kind.examples();
        examples.retain(|it| !matches!(it.f(), "commit" | "committed"));
        examples.dedup_by_key(|it| it.f());
        examples
    }
}

/// Writes a string as YAML, in quotes unless it is a plain word.
pub(super) fn scalar(text: &str) -> String {
    let is_word = text.chars().all(|it| it.is_ascii_alphanumeric() || "-_./=".contains(it));
    let stays_text = serde_yaml::from_str::<serde_yaml::Value>(text).is_ok_and(|it| it.is_string());
    if is_word && stays_text {
        return text.into();
    }
    let mut quoted = String::new();
    for character in serde_json::Value::from(text).to_string().chars() {
        // JSON leaves these as they are, but YAML refuses them, or takes them for line ends.
        if character.is_control()
            || matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
        {
            quoted += &format!("\\u{:04x}", u32::from(character));
        } else {
            quoted.push(character);
        }
    }
    quoted
}

const HEAD: &str = "\
# How to start your server and talk to it. `faultline doctor` on this file shows what to correct.
";

const NO_SECRETS: &str = "\
# A password belongs in the environment, because each run stores this file:
#with: { password: { secret_env: DB_PASSWORD } }
";

const NODE: &str = r#"    # Each node has an address of its own, and must listen on it, not on 127.0.0.1:
    #   {{ node.address }}   {{ node.name }}, which is n1, n2, …   {{ node.number }}, from 1
    # Its state belongs in the directory {{ node.data }}. {{ node.here }} is its own copy of the
    # directory of this file, and {{ here }} is the original, which all nodes and runs share.
    # A list of the other nodes, and one of all nodes:
    #   "{{ peers | map(attribute='address') | join(',') }}"
    #   "{% for it in nodes %}{{ it.name }}={{ it.address }}:7000{{ ',' if not loop.last }}{% endfor %}"
    # An empty argument is left out: "{{ '--bootstrap' if node.number == 1 }}"
  working_directory: "{{ node.data }}"
  #environment: { NODE_ID: "{{ node.number }}" }
  #files: { server.conf: "id = {{ node.number }}" }   # written to {{ node.files }}/server.conf
"#;

const POSTGRES_NODE: &str = r#"  # PostgreSQL itself also needs these, and the argument --hba_file={{ node.files }}/pg_hba.conf:
  #initialize: [[/usr/lib/postgresql/15/bin/initdb, -D, "{{ node.data }}/db", -U, postgres]]
  #initial_files: { pg_hba.conf: host all all 0.0.0.0/0 trust }
  #user: postgres   # if Faultline runs as root
  #stop: { signal: INT }
"#;

const READY: &str = r#"
# When a node has started. If it opens its port too early, ask it instead:
#   ready: { http: { url: "http://{{ node.address }}:@PORT@/health" }, when: status == 200 }
ready: { tcp: { port: @PORT@ } }
"#;

const REDIS_READY: &str = r#"
# When a node has started. If it opens its port too early, ask it instead:
#   ready: { tcp: { port: @PORT@, send: "PING\r\nQUIT\r\n" }, when: '"PONG" in output' }
ready: { tcp: { port: @PORT@ } }
"#;

const POSTGRES_READY: &str = r#"
# When a node has started. If it opens its port too early, ask it instead:
#   ready: { command: [pg_isready, -h, "{{ node.address }}", -p, "@PORT@"] }
ready: { tcp: { port: @PORT@ } }
"#;

const REJOINED: &str = r#"# When a node has caught up after a fault. The gate waits for that before its next one:
#rejoined: { http: { url: "http://{{ node.address }}:@PORT@/health" }, when: status == 200 }
# A hash of a node's data, which shows replicas that differ where no client reads:
#digest: { http: { url: "http://{{ node.address }}:@PORT@/hash" }, value: text }
# Steps that form the cluster once its nodes are ready, such as a command in the first node:
#setup: [{ exec: [my-admin, init, --host, "{{ node.address }}"] }]
"#;

const LEADER: &str = r#"
# How to tell that a node leads, so that faults can hit it. If none does, write `leader: none`.
# The line that it logs will do too:
#   leader: { log: 'became leader at term (\d+)' }
"#;

const NO_LEADER: &str = "
# A cluster with a leader needs a probe instead, so that faults can hit the leader.
leader: none
";

const HTTP_LEADER: &str = r#"leader:
  http: { url: "http://{{ node.address }}:@PORT@/status" }
  leads: body.role == "leader"
  #term: body.term   # checks that no term has two leaders; read it atomically with the role
"#;

const REDIS_LEADER: &str = r#"leader:
  tcp: { port: @PORT@, send: "ROLE\r\nQUIT\r\n" }
  leads: '"master" in output'
"#;

const POSTGRES_LEADER: &str = r#"leader:
  command: [psql, -X, -h, "{{ node.address }}", -p, "@PORT@", -U, postgres, -Atc, select pg_is_in_recovery()]
  leads: output == "f"
"#;

const HTTP_TERM: &str = r#"# If nodes report their term, check that none forgets it in a restart:
#status:
#  http: { url: "http://{{ node.address }}:@PORT@/status" }
#  invariants:
#    term-is-durable: { never_decreases: body.term, across_restarts: true }
"#;

const OTHER_TERM: &str = r#"# If nodes report their term, add `term:` to `leader`, and check that none forgets it in a restart:
#status:
#  command: [my-client, --host, "{{ node.address }}", term]
#  invariants:
#    term-is-durable: { never_decreases: output | int, across_restarts: true }
"#;

const HTTP_RULES: &str = "\
# A request for each operation. Its rules see `status`, `text`, `headers`, and JSON as `body`:
#   ok     it took effect, and returned `value`
#   fail   it certainly had no effect. After a timeout or a 5xx, it may still have one
# If neither holds, the outcome is unknown. The body of a request is `json`, `form` or `text`.
";

const HTTP_REGISTER: &str = r#"    read:
      http: { url: "http://{{ node.address }}:@PORT@/{{ key }}" }
      ok: status in [200, 404]   # "not found" is a result too, or lost data would go unnoticed
      value: body.value | int if status == 200 else none   # an integer; none for a missing key
      #fail: status == 307   # a follower's refusal, which is not followed
    write:
      http:
        method: PUT
        url: "http://{{ node.address }}:@PORT@/{{ key }}"
        json: { value: "{{ value }}" }   # a number; "{{ value | string }}" sends a string
      ok: status in [200, 201, 204]
      #fail: status == 307
    # With compare-and-set, also add `cas: 1` to the workload's `mix`. A missing key has `old` none.
    #cas:
    #  http:
    #    method: POST
    #    url: "http://{{ node.address }}:@PORT@/{{ key }}/cas"
    #    json: { old: "{{ old }}", new: "{{ new }}" }
    #  ok: status == 200
    #  mismatch: status == 409   # the key has another value
"#;

const REDIS_CLIENT: &str = "    \
    # The client knows a missing key, and a follower's READONLY or MOVED. `cas` needs EVAL.
    redis:
      port: @PORT@
      #password: \"{{ with.password }}\"
      #wait: 1   # a write counts only if WAIT confirms it on so many replicas
";

const POSTGRES_CLIENT: &str = "    \
    # The client creates its tables, and knows a missing row and the refusal of a standby.
    postgres:
      port: @PORT@
      isolation: serializable
      user: postgres
      database: postgres
      #password: \"{{ with.password }}\"
";

const ADAPTER_CLIENT: &str = r#"    # The adapter says what a missing key is, and a follower's refusal.
    stdio: { program: python3, arguments: ["{{ here }}/@FILE@", "@PORT@"] }
"#;
