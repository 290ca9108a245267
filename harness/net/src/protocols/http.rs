//! The requests and responses on one connection of HTTP/1.1.

use super::Unreadable;

/// The longest head of a request, a response or a chunk.
const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 64;
const LINE_END: &[u8] = b"\r\n";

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

/// How much of a body is to come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Body {
    Bytes(u64),
    /// The next chunk, after the line end behind the one before.
    Chunk {
        is_first: bool,
    },
    /// This many bytes of the current chunk.
    InChunk(u64),
    /// Everything, because something could not be understood.
    Rest,
}

/// What one end of a connection sends.
#[derive(Debug)]
pub(super) struct Messages {
    is_server: bool,
    buffer: Vec<u8>,
    body: Option<Body>,
    /// The latest head.
    head: Vec<u8>,
    /// Whether the latest body has chunks.
    is_chunked: bool,
}

impl Messages {
    pub(super) fn new(is_server: bool) -> Self {
        Self { is_server, buffer: Vec::new(), body: None, head: Vec::new(), is_chunked: false }
    }

    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next part, or None until more bytes have come. Fails once if something is not
    /// HTTP: what follows is data then.
    pub(super) fn next(&mut self) -> Result<Option<Part>, Unreadable> {
        let part = self.part();
        if part.is_err() {
            self.buffer = self.rest();
            self.body = Some(Body::Rest);
        }
        part
    }

    /// Returns the bytes to send for what is in no part.
    pub(super) fn rest(&mut self) -> Vec<u8> {
        let mut rest = std::mem::take(&mut self.buffer);
        if self.body == Some(Body::Chunk { is_first: false }) {
            rest.drain(..LINE_END.len().min(rest.len())); // It was sent with the chunk.
        }
        rest
    }

    /// Returns the bytes to send for the part that came last.
    pub(super) fn bytes(&self, part: &Part) -> Vec<u8> {
        match part {
            Part::Request(..) | Part::Response(_) => self.head.clone(),
            Part::Data(data) => self.data_bytes(data),
            Part::End if self.is_chunked => b"0\r\n\r\n".to_vec(),
            Part::End => Vec::new(),
        }
    }

    /// Returns the bytes to send for some data of the current body.
    pub(super) fn data_bytes(&self, data: &[u8]) -> Vec<u8> {
        if self.is_chunked && !data.is_empty() {
            [format!("{:x}\r\n", data.len()).as_bytes(), data, LINE_END].concat()
        } else {
            data.to_vec()
        }
    }

    fn part(&mut self) -> Result<Option<Part>, Unreadable> {
        match self.body {
            None => self.head(),
            Some(Body::Bytes(0)) => {
                self.body = None;
                Ok(Some(Part::End))
            }
            Some(Body::Bytes(left)) => Ok(self.data(left, Body::Bytes)),
            Some(Body::InChunk(0)) => {
                self.body = Some(Body::Chunk { is_first: false });
                self.part()
            }
            Some(Body::InChunk(left)) => Ok(self.data(left, Body::InChunk)),
            Some(Body::Chunk { is_first }) => self.chunk(is_first),
            Some(Body::Rest) => {
                self.is_chunked = false;
                Ok(self.data(u64::MAX, |_| Body::Rest))
            }
        }
    }

    /// Takes up to `left` bytes of a body. `rest` builds the next state from the bytes still to
    /// come.
    fn data(&mut self, left: u64, rest: fn(u64) -> Body) -> Option<Part> {
        if self.buffer.is_empty() {
            return None;
        }
        let length = left.min(self.buffer.len() as u64);
        self.body = Some(rest(left - length));
        Some(Part::Data(self.buffer.drain(..length as usize).collect()))
    }

    /// Reads the size of the next chunk. The last one is empty.
    fn chunk(&mut self, is_first: bool) -> Result<Option<Part>, Unreadable> {
        // The line end behind the chunk before.
        let before = if is_first { 0 } else { LINE_END.len() };
        let Some(line) = self.buffer.get(before..) else { return Ok(None) };
        match httparse::parse_chunk_size(line).map_err(|_| Unreadable)? {
            httparse::Status::Partial if line.len() > HEAD_BYTES_MAX => Err(Unreadable),
            httparse::Status::Partial => Ok(None),
            httparse::Status::Complete((length, 0)) => {
                // No trailer is expected: only the empty line.
                let end = before + length + LINE_END.len();
                if self.buffer.len() < end {
                    return Ok(None);
                }
                if !self.buffer[..end].ends_with(LINE_END) {
                    return Err(Unreadable);
                }
                self.buffer.drain(..end);
                self.body = None;
                Ok(Some(Part::End))
            }
            httparse::Status::Complete((length, size)) => {
                self.buffer.drain(..before + length);
                self.body = Some(Body::InChunk(size));
                self.part()
            }
        }
    }

    /// Reads the head of a request or a response, and determines how its body is framed.
    fn head(&mut self) -> Result<Option<Part>, Unreadable> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let (status, part) = if self.is_server {
            let mut response = httparse::Response::new(&mut headers);
            let parsed = response.parse(&self.buffer).map_err(|_| Unreadable)?;
            (parsed, response.code.map(Part::Response))
        } else {
            let mut request = httparse::Request::new(&mut headers);
            let parsed = request.parse(&self.buffer).map_err(|_| Unreadable)?;
            let what = request.method.zip(request.path);
            (parsed, what.map(|(method, path)| Part::Request(method.into(), path.into())))
        };
        let httparse::Status::Complete(length) = status else {
            return if self.buffer.len() > HEAD_BYTES_MAX { Err(Unreadable) } else { Ok(None) };
        };

        let header = |name: &str| {
            let found = headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
            std::str::from_utf8(found.value).ok()
        };
        let is_chunked = header("Transfer-Encoding").is_some_and(|it| it.contains("chunked"));
        let length_of_body = header("Content-Length").map_or(Ok(0), str::parse);
        self.body = Some(if is_chunked {
            Body::Chunk { is_first: true }
        } else {
            Body::Bytes(length_of_body.map_err(|_| Unreadable)?)
        });
        self.is_chunked = is_chunked;
        self.head = self.buffer.drain(..length).collect();
        Ok(part)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
                       3\r\nabc\r\nA\r\n0123456789\r\n0\r\n\r\nHTTP/1.1 404 Gone\r\n\r\n";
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
        for unknown in ["?no chunk", "0\r\nTrailer: x\r\n\r\n"] {
            let all = [observed, tail, unknown].concat();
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
            assert_eq!((String::from_utf8(sent).unwrap(), failures), (all, 1));
        }
    }
}
