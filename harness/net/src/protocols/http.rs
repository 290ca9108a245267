//! The requests and responses on one connection of HTTP/1.1.

use super::Unreadable;
use crate::http::{Framing, NotHttp, Piece};

/// A part of a request or a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// A request: its method and path.
    Request(String, String),
    /// A response: its status.
    Response(u16),
    /// A part of the body.
    Data(Vec<u8>),
    /// The end of the body.
    End,
}

/// What one end of a connection sends.
#[derive(Debug)]
pub(super) struct Messages {
    /// What each message begins with.
    start: Framing,
    framing: Framing,
    buffer: Vec<u8>,
    /// The latest piece that is no data.
    fields: Vec<u8>,
    /// Whether the latest body has chunks.
    is_chunked: bool,
}

impl Messages {
    pub(super) fn new(is_server: bool) -> Self {
        let start =
            if is_server { Framing::Response { is_to_head: false } } else { Framing::Request };
        Self { start, framing: start, buffer: Vec::new(), fields: Vec::new(), is_chunked: false }
    }

    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next part, or None until more bytes have come. Fails once if something is not
    /// HTTP: what follows is data then.
    pub(super) fn next(&mut self) -> Result<Option<Part>, Unreadable> {
        self.part().map_err(|NotHttp| {
            self.framing = Framing::UNTIL_CLOSE;
            Unreadable
        })
    }

    /// Returns the bytes to send for what is in no part.
    pub(super) fn rest(&mut self) -> Vec<u8> {
        let mut rest = std::mem::take(&mut self.buffer);
        if let Framing::ChunkEnd(left) = self.framing {
            rest.drain(..rest.len().min(left as usize)); // It was sent with the chunk.
        }
        rest
    }

    /// Returns the bytes to send for the part that came last.
    pub(super) fn bytes(&self, part: &Part) -> Vec<u8> {
        match part {
            Part::Data(data) => self.data_bytes(data),
            Part::End if !self.is_chunked => Vec::new(),
            Part::Request(..) | Part::Response(_) | Part::End => self.fields.clone(),
        }
    }

    /// Returns the bytes to send for some data of the current body.
    pub(super) fn data_bytes(&self, data: &[u8]) -> Vec<u8> {
        if self.is_chunked && !data.is_empty() {
            [format!("{:x}\r\n", data.len()).as_bytes(), data, b"\r\n"].concat()
        } else {
            data.to_vec()
        }
    }

    fn part(&mut self) -> Result<Option<Part>, NotHttp> {
        self.is_chunked &= self.framing != Framing::UNTIL_CLOSE;
        while self.framing != Framing::END {
            let Some((piece, length)) = self.framing.read(&self.buffer)? else { return Ok(None) };
            let head = match piece {
                Piece::Request(method, path) => Part::Request(method.into(), path.into()),
                Piece::Response(status) => Part::Response(status),
                Piece::Data => return Ok(Some(Part::Data(self.take(length)))),
                Piece::Framing => {
                    self.fields = self.take(length);
                    continue;
                }
            };
            self.fields = self.take(length);
            self.is_chunked = self.framing == Framing::ChunkSize;
            return Ok(Some(head));
        }
        self.framing = self.start;
        Ok(Some(Part::End))
    }

    fn take(&mut self, length: usize) -> Vec<u8> {
        self.buffer.drain(..length).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::HEAD_BYTES_MAX;

    fn parts(is_server: bool, text: &str) -> Vec<Part> {
        let mut messages = Messages::new(is_server);
        let mut parts: Vec<Part> = Vec::new();
        for byte in text.as_bytes() {
            messages.push(&[*byte]);
            while let Some(part) = messages.next().unwrap() {
                match (parts.last_mut(), part) {
                    (Some(Part::Data(all)), Part::Data(more)) => all.extend(more),
                    (_, part) => parts.push(part),
                }
            }
        }
        parts
    }

    #[test]
    fn bodies_are_found_however_they_are_sent() {
        let post = || Part::Request("POST".into(), "/raft".into());
        let requests = "POST /raft HTTP/1.1\r\ncontent-length: 3\r\n\r\nabc\
                        POST /raft HTTP/1.1\r\nContent-Length: 0\r\n\r\n";
        let data = |text: &str| Part::Data(text.into());
        assert_eq!(parts(false, requests), [post(), data("abc"), Part::End, post(), Part::End]);
        let responses = "HTTP/1.1 204 No Content\r\n\r\n\
                       HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                       3\r\nabc\r\nA\r\n0123456789\r\n0\r\n\r\n\
                       HTTP/1.1 404 Gone\r\nContent-Length: 0\r\n\r\n";
        let expected = [
            Part::Response(204),
            Part::End,
            Part::Response(200),
            data("abc0123456789"),
            Part::End,
            Part::Response(404),
            Part::End,
        ];
        assert_eq!(parts(true, responses), expected);
        let mut tls = Messages::new(false);
        tls.push(&[0x16, 3, 1, 2, 0]);
        assert_eq!(tls.next(), Err(Unreadable));
        assert_eq!(tls.next(), Ok(Some(Part::Data(vec![0x16, 3, 1, 2, 0]))));
    }

    #[test]
    fn heads_without_an_end_are_given_up() {
        let response = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
        for begun in [
            "HTTP/1.1 200 OK\r\nx: ".into(),
            format!("{response}1;"),
            format!("{response}1\r\nx\r\n1;"),
        ] {
            let mut messages = Messages::new(true);
            messages.push(begun.as_bytes());
            while messages.next().unwrap().is_some() {}
            messages.push(&vec![b'x'; HEAD_BYTES_MAX]);
            assert_eq!(messages.next(), Err(Unreadable), "{begun}");
        }
    }

    #[test]
    fn parts_are_sent_as_they_came() {
        let observed = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                    3\r\nabc\r\na\r\n0123456789\r\n0\r\n\r\n\
                    HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nxyz";
        let tail = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n";
        for (end, expected_failures) in [("?no chunk", 1), ("0\r\nTrailer: x\r\n\r\n", 0)] {
            let all = [observed, tail, end].concat();
            let mut messages = Messages::new(true);
            let mut sent = Vec::new();
            let mut failures = 0;
            messages.push(all.as_bytes());
            loop {
                match messages.next() {
                    Ok(Some(part)) => sent.extend(messages.bytes(&part)),
                    Ok(None) => break,
                    Err(Unreadable) => failures += 1,
                }
            }
            assert_eq!((String::from_utf8(sent).unwrap(), failures), (all, expected_failures));
        }
    }
}
