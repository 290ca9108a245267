//! Finds where a message of HTTP/1 ends (RFC 9112, section 6).

/// The longest line of a head, or of the size of a chunk.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// The bytes are not what HTTP/1 allows here.
#[derive(Debug)]
pub(super) struct NotHttp;

/// A message that has begun.
#[derive(Debug)]
pub(super) struct Message {
    part: Part,
    /// What follows the head, as far as the head has declared. `None` if no body is allowed.
    body: Option<Part>,
    /// The beginning of a line whose end has not arrived yet.
    line: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Head,
    /// So many bytes are left.
    Body(u64),
    ChunkSize,
    /// So many bytes of a chunk are left, including the line break after it.
    Chunk(u64),
    Trailer,
    End,
}

impl Message {
    pub(super) fn request() -> Self {
        Self { part: Part::Head, body: Some(Part::End), line: Vec::new() }
    }

    /// Without a length, the body of a response lasts until the connection is closed.
    pub(super) fn response(has_body: bool) -> Self {
        Self { body: has_body.then_some(Part::Body(u64::MAX)), ..Self::request() }
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self.part, Part::End | Part::Body(0))
    }

    /// Reads the next data. Returns how many of the bytes belong to this message.
    pub(super) fn read(&mut self, data: &[u8]) -> Result<usize, NotHttp> {
        let mut used = 0;
        while used < data.len() && !self.has_ended() {
            let rest = &data[used..];
            used += match &mut self.part {
                Part::Body(left) | Part::Chunk(left) => {
                    let length = (*left).min(rest.len() as u64);
                    *left -= length;
                    length as usize
                }
                _ => self.read_line(rest)?,
            };
            if self.part == Part::Chunk(0) {
                self.part = Part::ChunkSize;
            }
        }
        Ok(used)
    }

    /// Reads up to the end of a line, or all data if it has none. Returns the bytes consumed.
    fn read_line(&mut self, data: &[u8]) -> Result<usize, NotHttp> {
        let end = data.iter().position(|byte| *byte == b'\n');
        let length = end.map_or(data.len(), |end| end + 1);
        self.line.extend(&data[..length]);
        if self.line.len() > LINE_BYTES_MAX {
            return Err(NotHttp);
        }
        if end.is_some() {
            let line = String::from_utf8_lossy(&std::mem::take(&mut self.line)).to_lowercase();
            self.end_line(line.trim())?;
        }
        Ok(length)
    }

    /// Handles a complete line, which is trimmed and in lower case.
    fn end_line(&mut self, line: &str) -> Result<(), NotHttp> {
        match (self.part, line.split_once(':'), self.body) {
            (Part::Head, ..) if line.is_empty() => self.part = self.body.unwrap_or(Part::End),
            (Part::Trailer, ..) if line.is_empty() => self.part = Part::End,
            // Headers do not matter if no body is allowed. Chunked encoding overrides a length.
            (Part::Head, _, None | Some(Part::ChunkSize)) => {}
            (Part::Head, Some(("content-length", length)), _) => {
                self.body = Some(Part::Body(length.trim().parse().or(Err(NotHttp))?));
            }
            (Part::Head, Some(("transfer-encoding", _)), _) => self.body = Some(Part::ChunkSize),
            (Part::ChunkSize, ..) => {
                let size = line.split(';').next().unwrap_or_default().trim();
                self.part = match u64::from_str_radix(size, 16).or(Err(NotHttp))? {
                    0 => Part::Trailer,
                    size => Part::Chunk(size.saturating_add(2)),
                };
            }
            _ => {}
        }
        Ok(())
    }
}

/// Whether the data begins with a whole request line.
pub(super) fn is_request(data: &[u8]) -> bool {
    let start = &data[..data.len().min(LINE_BYTES_MAX)];
    let end = start.iter().position(|byte| *byte == b'\n').unwrap_or_default();
    let line = start[..end].trim_ascii_end();
    // A query of PostgreSQL also begins with a capital, and its first line may end in anything.
    let has_method = matches!(line, [b'A'..=b'Z', b' '..=b'~', ..]);
    let has_version = line.ends_with(b" HTTP/1.1") || line.ends_with(b" HTTP/1.0");
    has_method && has_version
}

/// Returns the status of the response with which the data begins.
pub(super) fn status(data: &[u8]) -> Option<u16> {
    // In `HTTP/1.1 200 OK`, the minor version and a space precede the digits.
    let digits = data.strip_prefix(b"HTTP/1.")?.get(2..5)?;
    str::from_utf8(digits).ok()?.parse().ok()
}
