//! Operations on PostgreSQL, each in a transaction of the isolation level under test.
//!
//! Where an operation depends on a value, the client reads it and then writes, as applications do.
//! So the isolation level decides whether updates are lost. Appending to a list is one statement:
//! with a read of the client's own in it, lists could fork, and the checker would take that for a
//! dirty write. READ COMMITTED still shows read skew (G-single) and lost updates, because a
//! transaction reads a list before it appends to it, and another may append in between. REPEATABLE
//! READ aborts the second of them, and leaves write skew (G2-item). SERIALIZABLE leaves nothing.

mod connection;
#[cfg(test)]
mod tests;

use async_trait::async_trait;
use checker::history::EventType;
use faultline_spec::plan::{Action, Micro, Operation};
use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::ObjectKind;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use self::connection::{Answer, Connection, Failure};
use super::super::request::port;
use super::super::requester::NODE_ADDRESS;
use super::answer::{forbidden, succeeded};
use super::session::Session;
use crate::Outcome;

/// How clients use PostgreSQL.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresSpec {
    /// Default 5432.
    port: Option<Template>,
    isolation: Template,
    #[serde(default = "postgres")]
    user: Template,
    #[serde(default = "postgres")]
    database: Template,
}

fn postgres() -> Template {
    Template::parse("postgres").expect("a plain text")
}

impl PostgresSpec {
    pub(super) fn port(&self, scope: &Scope) -> Result<u16, String> {
        self.port.as_ref().map_or(Ok(5432), |template| port(template, scope))
    }

    /// Returns the isolation level in SQL.
    pub(super) fn isolation(&self, scope: &Scope) -> Result<&'static str, String> {
        match self.isolation.render(scope)?.as_str() {
            "read-committed" => Ok("read committed"),
            "repeatable-read" => Ok("repeatable read"),
            "serializable" => Ok("serializable"),
            other => Err(format!(
                "`isolation: {other}` is not one of read-committed, repeatable-read, \
                 serializable"
            )),
        }
    }
}

/// Creates the tables, unless they are there. Of clients that begin together, one creates them.
const TABLES: &str = "begin; select pg_advisory_xact_lock(11); \
    create table if not exists faultline_registers (key text primary key, value bigint); \
    create table if not exists faultline_lists (key text primary key, elements text); \
    create table if not exists faultline_locks (key text primary key, owner text, token bigint); \
    create table if not exists faultline_queues (place bigserial primary key, key text, \
        element bigint); \
    create sequence if not exists faultline_ids; \
    create table if not exists faultline_elements (key text, element bigint, \
        primary key (key, element)); \
    create table if not exists faultline_messages (delivery bigserial primary key, key text, \
        message bigint, free timestamptz default now()); commit";

/// The most rows that a poll returns.
const POLL_MAX: u32 = 100;

/// A connection to PostgreSQL.
pub(super) struct PostgresSession {
    connection: Connection,
    /// The isolation level of every transaction, in SQL.
    isolation: &'static str,
    /// Whether transactions read lists, and not registers.
    has_lists: bool,
    /// Whether a COMMIT was sent and not answered. Everything before it is rolled back.
    is_committing: bool,
}

/// What became of the statements of an operation, before the COMMIT.
enum Done {
    /// They returned this.
    Returned(Value),
    /// The state of the object forbids the operation.
    Forbidden(&'static str),
}

use Done::{Forbidden, Returned};

/// Whether an action rules out its kind for PostgreSQL.
pub(super) fn lacks(action: &Action) -> bool {
    matches!(action, Action::Lease(_) | Action::Echo(_))
}

fn appends(action: &Action) -> bool {
    let is_append = |step: &Micro| matches!(step, Micro::Append { .. });
    matches!(action, Action::Transaction(steps) if steps.iter().any(is_append))
}

#[async_trait]
impl Session for PostgresSession {
    type Spec = (PostgresSpec, ObjectKind);

    async fn open((spec, kind): &Self::Spec, scope: &Scope) -> Result<Self, String> {
        let address = format!("{}:{}", NODE_ADDRESS.render(scope)?, spec.port(scope)?);
        let (user, database) = (spec.user.render(scope)?, spec.database.render(scope)?);
        let isolation = spec.isolation(scope)?;
        let opened = async {
            let mut connection = Connection::open(&address, &user, &database).await?;
            // A standby refuses to create what is there already.
            let last = connection.query("select to_regclass('faultline_messages')").await?;
            if text(&last).is_none() {
                connection.query(TABLES).await?;
            }
            Ok(Self {
                connection,
                isolation,
                has_lists: kind.has_action(appends),
                is_committing: false,
            })
        };
        opened.await.map_err(|failure| describe(&failure))
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }

    fn may_take_effect(&self) -> bool {
        self.is_committing
    }

    async fn perform(&mut self, operation: &Operation, _: Instant) -> Result<Outcome, String> {
        self.is_committing = false;
        match self.carry_out(operation).await {
            Ok(Returned(value)) => self.commit(operation, value).await,
            Ok(Forbidden(why)) => {
                self.roll_back().await?;
                Ok(forbidden(operation, why))
            }
            Err(failure @ Failure::Refused { .. }) => {
                self.roll_back().await?;
                Ok(Outcome::unanswered(EventType::Fail, operation, describe(&failure)))
            }
            Err(Failure::Lost(error)) => Err(error),
        }
    }
}

impl PostgresSession {
    async fn commit(&mut self, operation: &Operation, value: Value) -> Result<Outcome, String> {
        self.is_committing = true;
        let answer = self.connection.query("commit").await;
        let failed = |event_type, error| Ok(Outcome::unanswered(event_type, operation, error));
        match answer {
            // After a cancelled wait for a synchronous standby, only this node has the commit.
            Ok(Answer { warning: Some(warning), .. }) => {
                failed(EventType::Info, format!("COMMIT with the warning {warning}"))
            }
            Ok(answer) if answer.tag == "COMMIT" => Ok(succeeded(operation, value)),
            Ok(answer) if answer.tag == "ROLLBACK" => {
                failed(EventType::Fail, "COMMIT answered ROLLBACK".into())
            }
            Ok(answer) => failed(EventType::Info, format!("COMMIT answered {}", answer.tag)),
            Err(Failure::Lost(error)) => Err(error),
            Err(ref failure @ Failure::Refused { ref code, .. }) => {
                let event_type = if is_rollback(code) { EventType::Fail } else { EventType::Info };
                failed(event_type, describe(failure))
            }
        }
    }

    async fn roll_back(&mut self) -> Result<(), String> {
        let answer = self.connection.query("rollback").await;
        answer.map(drop).map_err(|failure| describe(&failure))
    }

    /// Executes the statements of an operation in a new transaction.
    async fn carry_out(&mut self, operation: &Operation) -> Result<Done, Failure> {
        self.connection.query(&format!("begin isolation level {}", self.isolation)).await?;
        let key = operation.key.as_deref().unwrap_or_default();
        Ok(Returned(match &operation.action {
            Action::Read { missing: Value::Array(_) } => self.elements(key).await?,
            Action::Read { .. } => json!(self.register(key).await?),
            Action::Write(value) => self.write(key, *value).await?,
            Action::Cas { old, new } => {
                if self.register(key).await? != *old {
                    return Ok(Forbidden("mismatch"));
                }
                self.write(key, *new).await?
            }
            Action::Add(amount) => {
                let sum = self.register(key).await?.unwrap_or(0) + amount;
                self.write(key, sum).await?
            }
            Action::Insert { element, .. } => {
                let row = format!("({}, {element})", literal(key));
                let insert = format!("insert into faultline_elements values {row}");
                json!(self.changes(&format!("{insert} on conflict do nothing")).await?)
            }
            Action::Remove(element) => {
                let delete =
                    format!("delete from faultline_elements {}", is_element(key, *element));
                json!(self.changes(&delete).await?)
            }
            Action::Contains(element) => {
                let find =
                    format!("select 1 from faultline_elements {}", is_element(key, *element));
                json!(!self.connection.query(&find).await?.rows.is_empty())
            }
            Action::Transaction(steps) => self.steps(steps).await?,
            Action::Transfer { from, to, amount } => {
                return self.transfer([account(key, *from), account(key, *to)], *amount).await;
            }
            Action::ReadAccounts(accounts) => self.balances(key, *accounts).await?,
            Action::FillAccounts { accounts, balance } => {
                for number in 0..*accounts {
                    self.write(&account(key, number), i64::from(*balance)).await?;
                }
                Value::Null
            }
            Action::Enqueue(element) => {
                let columns = "faultline_queues (key, element)";
                let row = format!("({}, {element})", literal(key));
                self.connection.query(&format!("insert into {columns} values {row}")).await?;
                Value::Null
            }
            Action::Dequeue => return self.dequeue(key).await,
            Action::Send(value) => {
                let row = format!("({}, {value})", literal(key));
                let insert = format!("insert into faultline_queues (key, element) values {row}");
                let place = self.connection.query(&format!("{insert} returning place")).await?;
                json!(text(&place).map(integer).transpose()?)
            }
            Action::Poll { from } => self.entries(key, from).await?,
            Action::Acquire(owner) => return self.acquire(key, owner).await,
            Action::Release(owner) => return self.release(key, owner).await,
            Action::Generate => {
                let next = self.connection.query("select nextval('faultline_ids')").await?;
                json!(text(&next).map(integer).transpose()?)
            }
            Action::Publish(message) => {
                let row = format!("({}, {message})", literal(key));
                let insert = format!("insert into faultline_messages (key, message) values {row}");
                self.connection.query(&insert).await?;
                Value::Null
            }
            Action::Receive(_) => self.receive(key).await?,
            Action::Ack(delivery) => {
                let delivery = delivery.as_i64().unwrap_or_default();
                let delete = format!("delete from faultline_messages where delivery = {delivery}");
                match self.changes(&delete).await? {
                    true => Value::Null,
                    false => return Ok(Forbidden("another client acknowledged the message")),
                }
            }
            Action::Lease(_) | Action::Echo(_) | Action::Commit(_) | Action::Committed => {
                unreachable!("no system file offers them")
            }
            Action::Call { .. } => unreachable!("described objects have requests or a bridge"),
        }))
    }

    async fn register(&mut self, key: &str) -> Result<Option<i64>, Failure> {
        let select = format!("select value from faultline_registers where key = {}", literal(key));
        let answer = self.connection.query(&select).await?;
        text(&answer).map(integer).transpose()
    }

    async fn write(&mut self, key: &str, value: i64) -> Result<Value, Failure> {
        let upsert = format!(
            "insert into faultline_registers values ({}, {value}) \
             on conflict (key) do update set value = excluded.value",
            literal(key)
        );
        self.connection.query(&upsert).await?;
        Ok(Value::Null)
    }

    /// Executes a statement, and returns whether it changed anything.
    async fn changes(&mut self, statement: &str) -> Result<bool, Failure> {
        Ok(!self.connection.query(statement).await?.tag.ends_with(" 0"))
    }

    async fn elements(&mut self, key: &str) -> Result<Value, Failure> {
        let select = format!("select element from faultline_elements where key = {}", literal(key));
        let rows = self.connection.query(&select).await?.rows;
        let elements = rows.iter().flatten().flatten().map(|text| integer(text));
        Ok(json!(elements.collect::<Result<Vec<_>, _>>()?))
    }

    /// Executes the steps of a transaction one by one, so that others come in between.
    async fn steps(&mut self, steps: &[Micro]) -> Result<Value, Failure> {
        let mut results = Vec::new();
        for step in steps {
            let mut result = step.value();
            match step {
                Micro::Read { key } if self.has_lists => {
                    result[2] = self.list(key).await?;
                }
                Micro::Read { key } => result[2] = json!(self.register(key).await?),
                Micro::Write { key, value } => drop(self.write(key, *value).await?),
                Micro::Append { key, element } => self.append(key, *element).await?,
            }
            results.push(result);
        }
        Ok(Value::Array(results))
    }

    async fn list(&mut self, key: &str) -> Result<Value, Failure> {
        let select = format!("select elements from faultline_lists where key = {}", literal(key));
        let answer = self.connection.query(&select).await?;
        let Some(list) = text(&answer) else { return Ok(Value::Null) };
        Ok(json!(list.split(',').map(integer).collect::<Result<Vec<_>, _>>()?))
    }

    async fn append(&mut self, key: &str, element: i64) -> Result<(), Failure> {
        let upsert = format!(
            "insert into faultline_lists as list values ({}, '{element}') \
             on conflict (key) do update set elements = list.elements || ',{element}'",
            literal(key)
        );
        self.connection.query(&upsert).await.map(drop)
    }

    async fn transfer(&mut self, accounts: [String; 2], amount: u32) -> Result<Done, Failure> {
        let [from, to] = &accounts;
        let amount = i64::from(amount);
        let balance = self.register(from).await?.unwrap_or(0);
        if balance < amount {
            return Ok(Forbidden("too little in the account"));
        }
        let other = self.register(to).await?.unwrap_or(0);
        self.write(from, balance - amount).await?;
        self.write(to, other + amount).await.map(Returned)
    }

    async fn dequeue(&mut self, key: &str) -> Result<Done, Failure> {
        let first = format!(
            "select place, element from faultline_queues where key = {} order by place limit 1",
            literal(key)
        );
        let rows = self.connection.query(&first).await?.rows;
        let Some([Some(place), Some(element)]) = rows.first().map(Vec::as_slice) else {
            return Ok(Returned(Value::Null));
        };
        let delete = format!("delete from faultline_queues where place = {}", integer(place)?);
        match self.changes(&delete).await? {
            true => Ok(Returned(json!(integer(element)?))),
            false => Ok(Forbidden("another client took the element")),
        }
    }

    /// Returns rows in the order of their serial numbers, as applications poll an outbox.
    async fn entries(&mut self, key: &str, from: &Value) -> Result<Value, Failure> {
        let select = format!(
            "select place, element from faultline_queues where key = {} and place >= {} \
             order by place limit {POLL_MAX}",
            literal(key),
            from.as_i64().unwrap_or(0)
        );
        let rows = self.connection.query(&select).await?.rows;
        let entry = |row: &Vec<Option<String>>| {
            row.iter().flatten().map(|text| integer(text)).collect::<Result<Vec<_>, _>>()
        };
        Ok(json!(rows.iter().map(entry).collect::<Result<Vec<_>, _>>()?))
    }

    /// Receives the first message that no consumer has had within the last second.
    async fn receive(&mut self, key: &str) -> Result<Value, Failure> {
        let free = format!(
            "select delivery from faultline_messages where key = {} and free <= clock_timestamp() \
             order by delivery limit 1 for update skip locked",
            literal(key)
        );
        let hold = format!(
            "update faultline_messages set free = clock_timestamp() + interval '1 second' \
             where delivery = ({free}) returning delivery, message"
        );
        let rows = self.connection.query(&hold).await?.rows;
        match rows.first().map(Vec::as_slice) {
            Some([Some(delivery), Some(message)]) => {
                Ok(json!([integer(delivery)?, integer(message)?]))
            }
            _ => Ok(Value::Null),
        }
    }

    /// Returns the owner of a lock, if it is held, and its last fencing token.
    async fn lock(&mut self, key: &str) -> Result<(Option<String>, i64), Failure> {
        let select =
            format!("select owner, token from faultline_locks where key = {}", literal(key));
        let rows = self.connection.query(&select).await?.rows;
        match rows.first().map(Vec::as_slice) {
            Some([owner, Some(token)]) => Ok((owner.clone(), integer(token)?)),
            _ => Ok((None, 0)),
        }
    }

    async fn acquire(&mut self, key: &str, owner: &str) -> Result<Done, Failure> {
        let (None, last) = self.lock(key).await? else { return Ok(Forbidden("held")) };
        let upsert = format!(
            "insert into faultline_locks values ({}, {}, {token}) on conflict (key) \
             do update set owner = excluded.owner, token = excluded.token",
            literal(key),
            literal(owner),
            token = last + 1
        );
        self.connection.query(&upsert).await?;
        Ok(Returned(json!(last + 1)))
    }

    async fn release(&mut self, key: &str, owner: &str) -> Result<Done, Failure> {
        if self.lock(key).await?.0.as_deref() != Some(owner) {
            return Ok(Forbidden("not held by this owner"));
        }
        let update =
            format!("update faultline_locks set owner = null where key = {}", literal(key));
        self.connection.query(&update).await?;
        Ok(Returned(Value::Null))
    }

    async fn balances(&mut self, bank: &str, accounts: u32) -> Result<Value, Failure> {
        let mut balances = serde_json::Map::new();
        for number in 0..accounts {
            let balance = self.register(&account(bank, number)).await?;
            balances.insert(number.to_string(), json!(balance));
        }
        Ok(Value::Object(balances))
    }
}

fn account(bank: &str, number: u32) -> String {
    format!("{bank}/{number}")
}

fn is_element(key: &str, element: i64) -> String {
    format!("where key = {} and element = {element}", literal(key))
}

/// Quotes a text for SQL.
fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Returns the only value of an answer, unless it is null.
fn text(answer: &Answer) -> Option<&str> {
    answer.rows.first()?.first()?.as_deref()
}

fn integer(text: &str) -> Result<i64, Failure> {
    text.parse().map_err(|_| Failure::Lost(format!("not a whole number: `{text}`")))
}

/// Whether an error of COMMIT says that the transaction was rolled back: an integrity constraint, a
/// serialization failure or a deadlock. Any other may come after it took effect.
fn is_rollback(code: &str) -> bool {
    ["40001", "40002", "40P01"].contains(&code)
}

fn describe(failure: &Failure) -> String {
    match failure {
        Failure::Refused { code, message } => format!("{code}: {message}"),
        Failure::Lost(error) => error.clone(),
    }
}
