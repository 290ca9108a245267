//! A connection to MySQL with its text protocol.

use std::fmt::Display;

use bytes::BytesMut;
use mysql_common::constants::{CapabilityFlags, Command, StatusFlags};
use mysql_common::io::ParseBuf;
use mysql_common::packets::{
    CommonOkPacket, ErrPacket, OkPacketDeserializer, OkPacketKind, OldEofPacket,
};
use mysql_common::proto::codec::PacketCodec;

use super::super::sql::{Failure, Row, note_result};
use super::super::wire::Wire;
use crate::http::{RESPONSE_BYTES_MAX, Tls};
use crate::transcript::{self, Part};

/// What the client can do. Without `CLIENT_FOUND_ROWS`, only rows that change are counted.
pub(super) const CAPABILITIES: CapabilityFlags = CapabilityFlags::CLIENT_PROTOCOL_41
    .union(CapabilityFlags::CLIENT_LONG_PASSWORD)
    .union(CapabilityFlags::CLIENT_SECURE_CONNECTION)
    .union(CapabilityFlags::CLIENT_TRANSACTIONS);

/// The first bytes of packets.
pub(super) const OK: u8 = 0x00;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;
/// The first and only byte of a column that is null.
const NULL: u8 = 0xfb;
/// The length and sequence number that precede each packet.
const HEADER_BYTES: usize = 4;
/// The longest packet that ends a list of columns or rows.
const END_BYTES_MAX: usize = 8;

/// A connection on which one statement at a time is in progress.
#[derive(Debug)]
pub(super) struct Connection {
    wire: Wire,
    codec: PacketCodec,
}

/// The result of a statement.
#[derive(Debug, Default)]
pub(super) struct Response {
    pub(super) rows: Vec<Row>,
    pub(super) changed_rows: u64,
    /// The value that an insert gave to an `auto_increment` column.
    pub(super) generated_id: Option<i64>,
}

impl Connection {
    /// Connects. The server speaks first.
    pub(super) async fn connect(address: &str) -> Result<Self, Failure> {
        let wire = Wire::connect(address).await.map_err(Failure::Lost)?;
        let mut codec = PacketCodec::default();
        codec.max_allowed_packet = RESPONSE_BYTES_MAX;
        Ok(Self { wire, codec })
    }

    pub(super) async fn start_tls(self, tls: &Tls) -> Result<Self, Failure> {
        Ok(Self { wire: self.wire.start_tls(tls).await.map_err(Failure::Lost)?, ..self })
    }

    /// Executes one statement.
    pub(super) async fn query(&mut self, statement: &str) -> Result<Response, Failure> {
        transcript::note(Part::Request, || statement.into());
        let result = self.execute(statement).await;
        note_result(result.as_ref().map(|it| (&it.rows[..], &"OK" as _)));
        result
    }

    async fn execute(&mut self, statement: &str) -> Result<Response, Failure> {
        self.codec.reset_seq_id();
        self.send(&[&[Command::COM_QUERY as u8], statement.as_bytes()].concat()).await?;
        let first = self.receive().await?;
        if first.first() == Some(&OK) {
            return completion::<CommonOkPacket>(&first);
        }

        // A result set consists of the number of columns, their descriptions, and the rows.
        let columns = ParseBuf(&first).checked_eat_lenenc_int().unwrap_or(0);
        let descriptions = self.receive_until_end().await?;
        if descriptions.len() as u64 != columns {
            return Err(malformed("a wrong number of columns"));
        }
        let packets = self.receive_until_end().await?;
        let rows = packets.iter().map(|packet| row(packet, columns)).collect::<Result<_, _>>()?;
        Ok(Response { rows, ..Response::default() })
    }

    pub(super) async fn send(&mut self, mut packet: &[u8]) -> Result<(), Failure> {
        let mut buffer = BytesMut::new();
        let encoded = self.codec.encode(&mut packet, &mut buffer);
        encoded.map_err(|error| Failure::Lost(error.to_string()))?;
        self.wire.send(&buffer).await.map_err(Failure::Lost)
    }

    /// Reads a packet. An error can take the place of any, even after some rows.
    pub(super) async fn receive(&mut self) -> Result<Vec<u8>, Failure> {
        let mut packet = Vec::new();
        let parse = |received: &mut BytesMut| match self.codec.decode(received, &mut packet) {
            Ok(is_whole) => Ok(is_whole.then_some(())),
            Err(error) => Err(malformed(error).to_string()),
        };
        self.wire.receive(parse).await.map_err(Failure::Lost)?;
        if packet.first() == Some(&ERROR) { Err(refusal(&packet)) } else { Ok(packet) }
    }

    pub(super) fn is_usable(&self) -> bool {
        self.wire.is_usable()
    }

    /// Reads the descriptions of the columns, or the rows.
    async fn receive_until_end(&mut self) -> Result<Vec<Vec<u8>>, Failure> {
        let mut packets = Vec::new();
        let mut bytes = 0;
        while bytes <= RESPONSE_BYTES_MAX {
            let packet = self.receive().await?;
            // A row with a huge first column begins with the same byte.
            if packet.first() == Some(&END) && packet.len() <= END_BYTES_MAX {
                return completion::<OldEofPacket>(&packet).map(|_| packets);
            }
            bytes += packet.len() + HEADER_BYTES; // Empty packets must count as well.
            packets.push(packet);
        }
        Err(Failure::Lost(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes")))
    }
}

pub(super) fn malformed(error: impl Display) -> Failure {
    Failure::Lost(format!("not a response of MySQL: {error}"))
}

/// Parses the packet that ends a response.
fn completion<Kind: OkPacketKind>(packet: &[u8]) -> Result<Response, Failure> {
    let parsed = ParseBuf(packet).parse::<OkPacketDeserializer<'_, Kind>>(CAPABILITIES);
    let done = parsed.map_err(malformed)?.into_inner();
    // A further result would be taken for that of the next statement.
    if done.status_flags().contains(StatusFlags::SERVER_MORE_RESULTS_EXISTS) {
        return Err(malformed("several results for one statement"));
    }
    let generated_id = done.last_insert_id().and_then(|id| id.try_into().ok());
    Ok(Response { rows: Vec::new(), changed_rows: done.affected_rows(), generated_id })
}

/// Parses an error packet.
fn refusal(packet: &[u8]) -> Failure {
    // An error in place of the greeting has no SQL state.
    let has_state = packet.get(3) == Some(&b'#');
    let capabilities = if has_state { CAPABILITIES } else { CapabilityFlags::empty() };
    match ParseBuf(packet).parse(capabilities) {
        Ok(ErrPacket::Error(error)) => Failure::Refused {
            code: error.error_code().to_string(),
            message: error.message_str().into_owned(),
        },
        Ok(ErrPacket::Progress(_)) => malformed("a progress report"),
        Err(error) => malformed(error),
    }
}

/// Parses a row, in which each column is null or a string with a length prefix.
fn row(packet: &[u8], columns: u64) -> Result<Row, Failure> {
    let mut rest = ParseBuf(packet);
    let column = |_| {
        if rest.0.first() == Some(&NULL) {
            rest.skip(1);
            return Ok(None);
        }
        let text = rest.checked_eat_lenenc_str().ok_or_else(|| malformed("a truncated row"))?;
        Ok(Some(String::from_utf8_lossy(text).into_owned()))
    };
    (0..columns).map(column).collect()
}
