//! Reads `samples.txt`, and gives its requests other values.

/// The value that the clients have written.
const VALUE: &[u8] = b"VALUE";
const MYSQL_CONTENT_MAX: usize = 0xff_ffff;

pub(super) struct Connection {
    /// The protocol, and then the client.
    pub(super) title: &'static str,
    pub(super) requests: Vec<Sample>,
}

pub(super) struct Sample {
    pub(super) names: Vec<&'static str>,
    messages: Vec<Vec<u8>>,
    pub(super) response: Vec<u8>,
}

pub(super) fn connections() -> Vec<Connection> {
    include_str!("samples.txt").split("\nconnection ").skip(1).map(connection).collect()
}

impl Connection {
    /// Returns the messages that the client would have sent for another value.
    pub(super) fn with_value(&self, sample: &Sample, value: &[u8]) -> Vec<Vec<u8>> {
        sample.messages.iter().map(|message| self.replace_value(message, value)).collect()
    }

    fn replace_value(&self, message: &[u8], value: &[u8]) -> Vec<u8> {
        let Some(start) = message.windows(VALUE.len()).rposition(|it| it == VALUE) else {
            return message.into();
        };
        let after = &message[start + VALUE.len()..];
        let changed = [&message[..start], value, after].concat();
        match self.title.split(' ').next().unwrap() {
            "redis" => {
                let before = message[..start].strip_suffix(b"5\r\n").unwrap();
                [before, format!("{}\r\n", value.len()).as_bytes(), value, after].concat()
            }
            "postgres" => [&changed[..1], &length(&changed[1..]), &changed[5..]].concat(),
            "mysql" => mysql_packets(&changed[4..]),
            _ => [&length(&changed[4..]), &changed[4..]].concat(),
        }
    }
}

fn length(bytes: &[u8]) -> [u8; 4] {
    (bytes.len() as u32).to_be_bytes()
}

fn mysql_packets(content: &[u8]) -> Vec<u8> {
    let mut packets = Vec::new();
    for (number, start) in (0..=content.len()).step_by(MYSQL_CONTENT_MAX).enumerate() {
        let part = &content[start..content.len().min(start + MYSQL_CONTENT_MAX)];
        packets.extend(&(part.len() as u32).to_le_bytes()[..3]);
        packets.push(number as u8);
        packets.extend(part);
    }
    packets
}

fn connection(text: &'static str) -> Connection {
    let mut parts = text.split("\nrequest ");
    Connection { title: parts.next().unwrap(), requests: parts.map(sample).collect() }
}

fn sample(text: &'static str) -> Sample {
    let (request, response) = text.split_once("\nresponse ").unwrap_or((text, ""));
    let mut lines = request.lines();
    let names = lines.next().unwrap().split(' ').filter(|name| *name != "-").collect();
    Sample { names, messages: lines.map(unescape).collect(), response: unescape(response) }
}

pub(in crate::protocols) fn unescape(line: &str) -> Vec<u8> {
    let mut parts = line.trim().split("\\x");
    let mut bytes = Vec::from(parts.next().unwrap());
    for part in parts {
        bytes.push(u8::from_str_radix(&part[..2], 16).unwrap());
        bytes.extend(part[2..].bytes());
    }
    bytes
}
