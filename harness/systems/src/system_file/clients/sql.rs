//! Operations as SQL statements, for PostgreSQL and MySQL.
//!
//! Where an operation depends on a value, the client reads it and then writes, as applications do.
//! So the isolation level decides whether updates are lost. Appending to a list is one statement:
//! with a read of the client's own in it, lists could fork, and the checker would take that for a
//! dirty write.

use std::fmt::Display;

use async_trait::async_trait;
use faultline_spec::plan::{Action, Micro, Operation, Scan};
use faultline_spec::workload::ObjectKind;
use serde_json::{Value, json};
use thiserror::Error;

use self::Done::{Forbidden, Returned};
use crate::transcript::{self, Part};

/// The most rows that a poll returns.
const POLL_MAX: u32 = 100;

/// The columns of a row, as texts.
pub(super) type Row = Vec<Option<String>>;

/// Why a statement has no result.
#[derive(Debug, Error)]
pub(super) enum Failure {
    /// The server refused a statement, and skipped those after it.
    #[error("{code}: {message}")]
    Refused { code: String, message: String },
    /// The connection is of no more use.
    #[error("{0}")]
    Lost(String),
}

impl Failure {
    pub(super) fn has_code(&self, expected: &str) -> bool {
        matches!(self, Self::Refused { code, .. } if code == expected)
    }
}

/// Notes what a statement returned in the transcript: its rows, or else `summary`.
pub(super) fn note_result(result: Result<(&[Row], &dyn Display), &Failure>) {
    transcript::note(Part::Response, || match result {
        Ok(([], summary)) => summary.to_string(),
        Ok((rows, _)) => json!(rows).to_string(),
        Err(failure) => failure.to_string(),
    });
}

/// The result of the statements of an operation, before the COMMIT.
pub(super) enum Done {
    /// They succeeded with this value.
    Returned(Value),
    /// The state of the object forbids the operation.
    Forbidden(&'static str),
}

/// A connection to a database, and the statements in which databases differ.
#[async_trait]
pub(super) trait Dialect: Send {
    /// The column `key`, whose name is reserved in some databases.
    const KEY: &'static str;

    /// Returns the statement that sets a register.
    fn write(key: &str, value: i64) -> String;

    /// Returns the statement that appends to a list, which may be missing.
    fn append(key: &str, element: i64) -> String;

    /// Returns the statement that adds to a set, and changes nothing if the element is there.
    fn insert(key: &str, element: i64) -> String;

    /// Returns the statement that sets the owner and the fencing token of a lock.
    fn acquire(key: &str, owner: &str, token: i64) -> String;

    /// Executes a statement, and returns the rows that it selects.
    async fn rows(&mut self, statement: &str) -> Result<Vec<Row>, Failure>;

    /// Executes a statement, and returns whether it changed anything.
    async fn changes(&mut self, statement: &str) -> Result<bool, Failure>;

    /// Executes an insert into the queues, and returns the serial number of the row.
    async fn place(&mut self, insert: &str) -> Result<Option<i64>, Failure>;

    /// Returns a new ID.
    async fn generate(&mut self) -> Result<Option<i64>, Failure>;

    /// Receives the first message that no consumer has had within the last second. Returns the
    /// delivery and the message.
    async fn receive(&mut self, key: &str) -> Result<Option<Row>, Failure>;
}

/// An open transaction. Whoever began it also ends it.
pub(super) struct Transaction<'a, D> {
    connection: &'a mut D,
    /// Whether its reads are of lists, and not of registers.
    has_lists: bool,
}

impl<'a, D: Dialect> Transaction<'a, D> {
    pub(super) fn new(connection: &'a mut D, has_lists: bool) -> Self {
        Self { connection, has_lists }
    }

    /// Executes the statements of an operation.
    pub(super) async fn execute(&mut self, operation: &Operation) -> Result<Done, Failure> {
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
                json!(self.connection.changes(&D::insert(key, *element)).await?)
            }
            Action::Remove(element) => {
                let delete = format!("delete {}", Self::of_element(key, *element));
                json!(self.connection.changes(&delete).await?)
            }
            Action::Contains(element) => {
                let find = format!("select 1 {}", Self::of_element(key, *element));
                json!(!self.connection.rows(&find).await?.is_empty())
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
            Action::Enqueue(element) => self.change(&Self::enqueue(key, *element)).await?,
            Action::Dequeue => return self.dequeue(key).await,
            Action::Send(value) => json!(self.connection.place(&Self::enqueue(key, *value)).await?),
            Action::Poll { from } => self.entries(key, from).await?,
            Action::Acquire(owner) => return self.acquire(key, owner).await,
            Action::Release(owner) => return self.release(key, owner).await,
            Action::Generate => json!(self.connection.generate().await?),
            Action::Publish(message) => self.publish(key, *message).await?,
            Action::Receive(_) => self.receive(key).await?,
            Action::Ack(delivery) => return self.ack(delivery.as_i64().unwrap_or_default()).await,
            Action::Lease(_)
            | Action::Echo(_)
            | Action::Commit(_)
            | Action::Committed
            | Action::Session(_) => {
                unreachable!("no system file offers them")
            }
            Action::Call { .. } => unreachable!("custom objects have requests or an adapter"),
        }))
    }

    fn where_key(key: &str) -> String {
        format!("where {} = {}", D::KEY, literal(key))
    }

    /// Returns the FROM and WHERE clauses that select one element of a set.
    fn of_element(key: &str, element: i64) -> String {
        format!("from faultline_elements {} and element = {element}", Self::where_key(key))
    }

    fn enqueue(key: &str, element: i64) -> String {
        let row = format!("({}, {element})", literal(key));
        format!("insert into faultline_queues ({}, element) values {row}", D::KEY)
    }

    /// Executes a statement that returns nothing.
    async fn change(&mut self, statement: &str) -> Result<Value, Failure> {
        self.connection.changes(statement).await.map(|_| Value::Null)
    }

    /// Returns the only value that a statement selects, unless it is null.
    async fn text(&mut self, select: &str) -> Result<Option<String>, Failure> {
        Ok(self.connection.rows(select).await?.into_iter().flatten().next().flatten())
    }

    async fn register(&mut self, key: &str) -> Result<Option<i64>, Failure> {
        let select = format!("select value from faultline_registers {}", Self::where_key(key));
        self.text(&select).await?.as_deref().map(integer).transpose()
    }

    async fn write(&mut self, key: &str, value: i64) -> Result<Value, Failure> {
        self.change(&D::write(key, value)).await
    }

    async fn elements(&mut self, key: &str) -> Result<Value, Failure> {
        let select = format!("select element from faultline_elements {}", Self::where_key(key));
        let rows = self.connection.rows(&select).await?;
        let elements = rows.iter().flatten().flatten().map(|text| integer(text));
        Ok(json!(elements.collect::<Result<Vec<_>, _>>()?))
    }

    /// Executes the steps of a transaction one by one, so that other transactions can interleave.
    async fn steps(&mut self, steps: &[Micro]) -> Result<Value, Failure> {
        let mut results = Vec::new();
        for step in steps {
            // A step is `[f, key, value]`. Reads and scans fill in the value.
            let mut result = step.value();
            match step {
                Micro::Read { key } if self.has_lists => result[2] = self.list(key).await?,
                Micro::Read { key } => result[2] = json!(self.register(key).await?),
                Micro::Scan(scan) => result[2] = self.scan(scan).await?,
                Micro::Write { key, value } => {
                    self.write(key, *value).await?;
                }
                Micro::Append { key, element } => {
                    self.change(&D::append(key, *element)).await?;
                }
            }
            results.push(result);
        }
        Ok(Value::Array(results))
    }

    async fn scan(&mut self, scan: &Scan) -> Result<Value, Failure> {
        let key = D::KEY;
        let [from, to] = scan.bounds().map(|bound| literal(&bound));
        let limit = scan.limit.map_or_else(String::new, |limit| format!(" limit {limit}"));
        let select = format!(
            "select {key}, value from faultline_registers \
             where {key} >= {from} and {key} < {to} order by {key}{limit}"
        );
        let row = |row: &Row| match &row[..] {
            [Some(key), Some(value)] => Ok(json!([key, integer(value)?])),
            _ => Err(Failure::Lost("a scan returned a row without a key and a value".into())),
        };
        self.connection.rows(&select).await?.iter().map(row).collect()
    }

    async fn list(&mut self, key: &str) -> Result<Value, Failure> {
        let select = format!("select elements from faultline_lists {}", Self::where_key(key));
        let Some(list) = self.text(&select).await? else { return Ok(Value::Null) };
        Ok(json!(list.split(',').map(integer).collect::<Result<Vec<_>, _>>()?))
    }

    async fn transfer(&mut self, accounts: [String; 2], amount: u32) -> Result<Done, Failure> {
        let [from, to] = &accounts;
        let amount = i64::from(amount);
        let balance = self.register(from).await?.unwrap_or(0);
        if balance < amount {
            return Ok(Forbidden("too little in the account"));
        }
        let to_balance = self.register(to).await?.unwrap_or(0);
        self.write(from, balance - amount).await?;
        self.write(to, to_balance + amount).await.map(Returned)
    }

    async fn balances(&mut self, bank: &str, accounts: u32) -> Result<Value, Failure> {
        let mut balances = serde_json::Map::new();
        for number in 0..accounts {
            let balance = self.register(&account(bank, number)).await?;
            balances.insert(number.to_string(), json!(balance));
        }
        Ok(Value::Object(balances))
    }

    async fn dequeue(&mut self, key: &str) -> Result<Done, Failure> {
        let first = format!(
            "select place, element from faultline_queues {} order by place limit 1",
            Self::where_key(key)
        );
        let rows = self.connection.rows(&first).await?;
        let Some([Some(place), Some(element)]) = rows.first().map(Vec::as_slice) else {
            return Ok(Returned(Value::Null));
        };
        let delete = format!("delete from faultline_queues where place = {}", integer(place)?);
        if self.connection.changes(&delete).await? {
            Ok(Returned(json!(integer(element)?)))
        } else {
            Ok(Forbidden("another client took the element"))
        }
    }

    /// Returns rows in the order of their serial numbers, as applications poll an outbox.
    async fn entries(&mut self, key: &str, from: &Value) -> Result<Value, Failure> {
        let select = format!(
            "select place, element from faultline_queues {} and place >= {} \
             order by place limit {POLL_MAX}",
            Self::where_key(key),
            from.as_i64().unwrap_or(0)
        );
        let rows = self.connection.rows(&select).await?;
        let entry = |row: &Row| {
            row.iter().flatten().map(|text| integer(text)).collect::<Result<Vec<_>, _>>()
        };
        Ok(json!(rows.iter().map(entry).collect::<Result<Vec<_>, _>>()?))
    }

    async fn publish(&mut self, key: &str, message: i64) -> Result<Value, Failure> {
        let row = format!("({}, {message})", literal(key));
        let insert = format!("insert into faultline_messages ({}, message) values {row}", D::KEY);
        self.change(&insert).await
    }

    async fn receive(&mut self, key: &str) -> Result<Value, Failure> {
        match self.connection.receive(key).await?.as_deref() {
            Some([Some(delivery), Some(message)]) => {
                Ok(json!([integer(delivery)?, integer(message)?]))
            }
            _ => Ok(Value::Null),
        }
    }

    async fn ack(&mut self, delivery: i64) -> Result<Done, Failure> {
        let delete = format!("delete from faultline_messages where delivery = {delivery}");
        if self.connection.changes(&delete).await? {
            Ok(Returned(Value::Null))
        } else {
            Ok(Forbidden("another client acknowledged the message"))
        }
    }

    /// Returns the owner of a lock, if it is held, and its last fencing token.
    async fn lock(&mut self, key: &str) -> Result<(Option<String>, i64), Failure> {
        let select = format!("select owner, token from faultline_locks {}", Self::where_key(key));
        let rows = self.connection.rows(&select).await?;
        match rows.first().map(Vec::as_slice) {
            Some([owner, Some(token)]) => Ok((owner.clone(), integer(token)?)),
            _ => Ok((None, 0)),
        }
    }

    async fn acquire(&mut self, key: &str, owner: &str) -> Result<Done, Failure> {
        let (holder, last_token) = self.lock(key).await?;
        if holder.is_some() {
            return Ok(Forbidden("held"));
        }
        let token = last_token + 1;
        self.change(&D::acquire(key, owner, token)).await?;
        Ok(Returned(json!(token)))
    }

    async fn release(&mut self, key: &str, owner: &str) -> Result<Done, Failure> {
        let (holder, _) = self.lock(key).await?;
        if holder.as_deref() != Some(owner) {
            return Ok(Forbidden("not held by this owner"));
        }
        let update = format!("update faultline_locks set owner = null {}", Self::where_key(key));
        self.change(&update).await.map(Returned)
    }
}

/// Whether the transactions of a kind read lists, and not registers.
pub(super) fn has_lists(kind: ObjectKind) -> bool {
    kind.has_action(|action| {
        let is_append = |step: &Micro| matches!(step, Micro::Append { .. });
        matches!(action, Action::Transaction(steps) if steps.iter().any(is_append))
    })
}

/// Quotes a text for SQL.
pub(super) fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

pub(super) fn integer(text: &str) -> Result<i64, Failure> {
    text.parse().map_err(|_| Failure::Lost(format!("not a whole number: `{text}`")))
}

fn account(bank: &str, number: u32) -> String {
    format!("{bank}/{number}")
}
