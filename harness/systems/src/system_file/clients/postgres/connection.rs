//! A connection to PostgreSQL with its simple query protocol.
//!
//! The crate `tokio-postgres` does not expose the response to a COMMIT. After a failed transaction
//! that is a success with the tag ROLLBACK.

use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::{DataRowBody, ErrorFields, Header, Message};
use postgres_protocol::message::frontend;

use super::super::sql::{Failure, Row, note_result};
use super::super::wire::Wire;
use crate::http::{RESPONSE_BYTES_MAX, Tls};
use crate::transcript::{self, Part};

/// A connection on which one query at a time is in progress.
#[derive(Debug)]
pub(super) struct Connection {
    wire: Wire,
}

/// The result of the last statement of a query.
#[derive(Debug, Default)]
pub(super) struct Response {
    pub(super) rows: Vec<Row>,
    /// The statement that was executed, and how many rows it touched: `INSERT 0 1`.
    pub(super) tag: String,
    /// The last warning that came with it.
    pub(super) warning: Option<String>,
}

impl Connection {
    pub(super) async fn connect(address: &str, tls: Option<&Tls>) -> Result<Self, String> {
        let mut wire = Wire::connect(address).await?;
        let Some(tls) = tls else { return Ok(Self { wire }) };

        // The server responds to a request for TLS with a single byte, `S` if it agrees.
        let mut request = BytesMut::new();
        frontend::ssl_request(&mut request);
        wire.send(&request).await?;
        match wire.receive(|received| Ok(Some(received.split_to(1)[0]))).await? {
            b'S' => Ok(Self { wire: wire.start_tls(tls).await? }),
            _ => Err("the server does not offer TLS".into()),
        }
    }

    /// Reads a message of the authentication, which any error ends.
    pub(super) async fn challenge(&mut self) -> Result<Message, Failure> {
        loop {
            match self.wire.receive(parse).await.map_err(Failure::Lost)? {
                Message::NoticeResponse(_) => {}
                Message::ErrorResponse(error) => {
                    let Report { code, message, .. } = Report::of(error.fields())?;
                    return Err(Failure::Lost(format!("{message} ({code})")));
                }
                message => return Ok(message),
            }
        }
    }

    pub(super) fn is_usable(&self) -> bool {
        self.wire.is_usable()
    }

    /// Executes statements one after the other.
    pub(super) async fn query(&mut self, statements: &str) -> Result<Response, Failure> {
        transcript::note(Part::Request, || statements.into());
        self.send(|buffer| frontend::query(statements, buffer)).await?;
        let result = self.response().await;
        note_result(result.as_ref().map(|it| (&it.rows[..], &it.tag as _)));
        result
    }

    pub(super) async fn send(
        &mut self,
        write: impl FnOnce(&mut BytesMut) -> std::io::Result<()>,
    ) -> Result<(), Failure> {
        let mut buffer = BytesMut::new();
        write(&mut buffer).map_err(|error| Failure::Lost(error.to_string()))?;
        self.wire.send(&buffer).await.map_err(Failure::Lost)
    }

    /// Reads messages until the server is ready for the next query.
    pub(super) async fn response(&mut self) -> Result<Response, Failure> {
        let mut response = Response::default();
        // An error is returned only at ReadyForQuery, so that the connection stays usable.
        let mut refused = None;
        loop {
            let message = self.wire.receive(parse).await;
            let message = message.map_err(|why| match &refused {
                // The server reported why it closes the connection.
                Some(Failure::Refused { code, message }) => {
                    Failure::Lost(format!("{message} ({code}); {why}"))
                }
                _ => Failure::Lost(why),
            });
            match message? {
                Message::ReadyForQuery(_) => return refused.map_or(Ok(response), Err),
                Message::RowDescription(_) => response.rows.clear(),
                Message::DataRow(row) => response.rows.push(columns(&row)?),
                Message::CommandComplete(done) => {
                    response.tag = done.tag().map_err(malformed)?.to_string();
                }
                Message::ErrorResponse(error) => {
                    let Report { code, message, .. } = Report::of(error.fields())?;
                    refused = Some(Failure::Refused { code, message });
                }
                Message::NoticeResponse(notice) => {
                    let Report { severity, code, message } = Report::of(notice.fields())?;
                    if severity == "WARNING" {
                        response.warning = Some(format!("{code}: {message}"));
                    }
                }
                _ => {}
            }
        }
    }
}

/// Removes the next message from the buffer.
fn parse(received: &mut BytesMut) -> Result<Option<Message>, String> {
    let header = Header::parse(received).map_err(|error| error.to_string())?;
    // The parser reserves as much memory as a message claims to need.
    if header.is_some_and(|header| header.len() as usize > RESPONSE_BYTES_MAX) {
        return Err(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes"));
    }
    Message::parse(received).map_err(|error| error.to_string())
}

fn columns(row: &DataRowBody) -> Result<Vec<Option<String>>, Failure> {
    let text = |range: Option<std::ops::Range<usize>>| {
        Ok(range.map(|range| String::from_utf8_lossy(&row.buffer()[range]).into_owned()))
    };
    row.ranges().map(text).collect().map_err(malformed)
}

/// An error or a notice of the server.
#[derive(Default)]
struct Report {
    /// In English, whatever the language of the server.
    severity: String,
    code: String,
    message: String,
}

impl Report {
    fn of(mut fields: ErrorFields<'_>) -> Result<Self, Failure> {
        let mut report = Self::default();
        while let Some(field) = fields.next().map_err(malformed)? {
            let value = String::from_utf8_lossy(field.value_bytes()).into();
            match field.type_() {
                b'V' => report.severity = value,
                b'C' => report.code = value,
                b'M' => report.message = value,
                _ => {}
            }
        }
        Ok(report)
    }
}

fn malformed(error: std::io::Error) -> Failure {
    Failure::Lost(format!("not a PostgreSQL response: {error}"))
}
