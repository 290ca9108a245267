//! Finds the parts and the end of a message of HTTP/1 (RFC 9112, section 6). Pure.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use httparse::{EMPTY_HEADER, Header, ParserConfig, Request, Response, Status};

/// The longest head or trailer of a message, and the longest line with the size of a chunk.
pub(crate) const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 256;
const LINE_END_BYTES: u64 = 2;

/// The bytes are not what HTTP/1 allows here.
#[derive(Debug)]
pub struct NotHttp;

/// The head of a request, as far as it has been seen.
#[derive(Debug)]
pub struct RequestHead<'a> {
    pub method: &'a str,
    pub target: &'a str,
    pub header_names: Vec<&'a str>,
}

impl<'a> RequestHead<'a> {
    /// Reads data that begins with a request line. What follows that may be cut off or malformed.
    pub fn read(data: &'a [u8]) -> Option<Self> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut request = Request::new(&mut headers);
        let _ = lenient().parse_request(&mut request, data);
        let (method, target, _) = (request.method?, request.path?, request.version?);
        let names = request.headers.iter().map(|header| header.name);
        Some(Self { method, target, header_names: names.take_while(|it| !it.is_empty()).collect() })
    }
}

/// Returns the status of the response with which the data begins. The rest may be cut off.
pub fn status(data: &[u8]) -> Option<u16> {
    let mut response = Response::new(&mut []);
    let _ = lenient().parse_response(&mut response, data);
    response.code
}

/// What some consecutive bytes of a message are.
#[derive(Debug)]
pub(crate) enum Piece<'a> {
    /// The head of a request, with its method and target.
    Request(&'a str, &'a str),
    /// The head of a response, with its status.
    Response(u16),
    /// A part of the body.
    Data,
    /// The size before a chunk, the line end after it, or the last chunk with the trailer.
    Framing,
}

/// What comes next in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    Request,
    /// The response to `HEAD` has no body, whatever its headers say.
    Response {
        is_to_head: bool,
    },
    /// So many bytes are left.
    Body(u64),
    ChunkSize,
    /// So many bytes of a chunk are left.
    Chunk(u64),
    /// So many bytes of the line end after a chunk are left.
    ChunkEnd(u64),
}

impl Framing {
    pub(crate) const END: Self = Self::Body(0);
    pub(crate) const UNTIL_CLOSE: Self = Self::Body(u64::MAX);

    /// Reads the piece with which the data begins, and returns it with its length. Returns `None`
    /// if that needs more data.
    pub(crate) fn read<'a>(
        &mut self,
        data: &'a [u8],
    ) -> Result<Option<(Piece<'a>, usize)>, NotHttp> {
        let head = &data[..data.len().min(HEAD_BYTES_MAX)];
        let found = match *self {
            _ if data.is_empty() => None,
            Self::Request => request(head)?,
            Self::Response { is_to_head } => response(head, is_to_head)?,
            Self::ChunkSize => chunk_size(head)?,
            Self::Body(left) => Some(counted(Piece::Data, data, left, Self::Body, Self::END)),
            Self::Chunk(left) => {
                Some(counted(Piece::Data, data, left, Self::Chunk, Self::ChunkEnd(LINE_END_BYTES)))
            }
            Self::ChunkEnd(left) => {
                Some(counted(Piece::Framing, data, left, Self::ChunkEnd, Self::ChunkSize))
            }
        };
        match found {
            Some(Found { piece, length, next }) => {
                *self = next;
                Ok(Some((piece, length)))
            }
            None if head.len() == HEAD_BYTES_MAX => Err(NotHttp),
            None => Ok(None),
        }
    }
}

/// Follows a message of which only the end matters.
#[derive(Debug)]
pub struct Message {
    framing: Framing,
    /// The beginning of a piece whose end has not arrived yet.
    unfinished: Vec<u8>,
}

impl Message {
    pub fn new(framing: Framing) -> Self {
        Self { framing, unfinished: Vec::new() }
    }

    pub fn has_ended(&self) -> bool {
        self.framing == Framing::END
    }

    /// Reads the next data. Returns how many of the bytes belong to this message.
    pub fn read(&mut self, data: &[u8]) -> Result<usize, NotHttp> {
        let mut joined = std::mem::take(&mut self.unfinished);
        let mut rest = data;
        if !joined.is_empty() {
            joined.extend(data);
            rest = &joined;
        }
        while !self.has_ended() {
            let Some((_, length)) = self.framing.read(rest)? else {
                self.unfinished = rest.to_vec();
                return Ok(data.len());
            };
            rest = &rest[length..];
        }
        Ok(data.len() - rest.len())
    }
}

struct Found<'a> {
    piece: Piece<'a>,
    length: usize,
    next: Framing,
}

fn request(data: &[u8]) -> Result<Option<Found<'_>>, NotHttp> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = Request::new(&mut headers);
    let parsed = lenient().parse_request(&mut request, data).or(Err(NotHttp))?;
    let Status::Complete(length) = parsed else { return Ok(None) };
    let (method, target) = request.method.zip(request.path).ok_or(NotHttp)?;
    let next = body(request.headers)?.unwrap_or(Framing::END);
    Ok(Some(Found { piece: Piece::Request(method, target), length, next }))
}

fn response(data: &[u8], is_to_head: bool) -> Result<Option<Found<'_>>, NotHttp> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = Response::new(&mut headers);
    let parsed = lenient().parse_response(&mut response, data).or(Err(NotHttp))?;
    let Status::Complete(length) = parsed else { return Ok(None) };
    let status = response.code.ok_or(NotHttp)?;
    let next = if is_to_head || matches!(status, 100..200 | 204 | 304) {
        Framing::END
    } else {
        body(response.headers)?.unwrap_or(Framing::UNTIL_CLOSE)
    };
    Ok(Some(Found { piece: Piece::Response(status), length, next }))
}

/// Returns the body that headers declare. Chunks override a length.
fn body(headers: &[Header<'_>]) -> Result<Option<Framing>, NotHttp> {
    if header(headers, "transfer-encoding").is_some_and(|codings| codings.ends_with("chunked")) {
        return Ok(Some(Framing::ChunkSize));
    }
    let Some(length) = header(headers, "content-length") else { return Ok(None) };
    Ok(Some(Framing::Body(length.parse().or(Err(NotHttp))?)))
}

/// Returns the last value of a header, in lower case.
fn header(headers: &[Header<'_>], name: &str) -> Option<String> {
    let found = headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name))?;
    Some(String::from_utf8_lossy(found.value).to_lowercase())
}

fn chunk_size(data: &[u8]) -> Result<Option<Found<'_>>, NotHttp> {
    let parsed = httparse::parse_chunk_size(data).or(Err(NotHttp))?;
    let Status::Complete((length, size)) = parsed else { return Ok(None) };
    if size > 0 {
        return Ok(Some(Found { piece: Piece::Framing, length, next: Framing::Chunk(size) }));
    }
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let parsed = httparse::parse_headers(&data[length..], &mut headers).or(Err(NotHttp))?;
    let Status::Complete((trailer, _)) = parsed else { return Ok(None) };
    Ok(Some(Found { piece: Piece::Framing, length: length + trailer, next: Framing::END }))
}

/// Takes up to `left` bytes. `more` follows if some are still missing, and `after` if not.
fn counted<'a>(
    piece: Piece<'a>,
    data: &[u8],
    left: u64,
    more: fn(u64) -> Framing,
    after: Framing,
) -> Found<'a> {
    let length = left.min(data.len() as u64);
    let next = if length < left { more(left - length) } else { after };
    Found { piece, length: length as usize, next }
}

/// The harness only listens, so it accepts the flaws that the two ends may accept.
fn lenient() -> ParserConfig {
    let mut config = ParserConfig::default();
    config.ignore_invalid_headers_in_requests(true).ignore_invalid_headers_in_responses(true);
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_of_a_message_is_found_wherever_it_is_split() {
        let response = Framing::Response { is_to_head: false };
        for (framing, text) in [
            (Framing::Request, "GET /é HTTP/1.0\nno header\n\n"),
            (Framing::Request, "PUT / HTTP/1.1\r\nContent-Length:  3 \r\n\r\n\r\n\r"),
            (response, "HTTP/1.1 304\r\nContent-Length: 3\r\n\r\n"),
            (Framing::Response { is_to_head: true }, "HTTP/1.1 200 OK\r\n\r\n"),
            (
                response,
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, Chunked\r\nContent-Length: 1\r\n\r\n\
                 3;a=b\r\n0\r\n\r\n0\r\nTrailer: x\r\n\r\n",
            ),
        ] {
            let data = [text.as_bytes(), b"next"].concat();
            for step in 1..=data.len() {
                let mut message = Message::new(framing);
                let own: usize = data.chunks(step).map(|part| message.read(part).unwrap()).sum();
                assert_eq!((own, message.has_ended()), (text.len(), true), "{text:?} by {step}");
            }
        }
    }
}
