//! RESP2, the wire format of Redis: commands and replies.

use std::fmt;

/// How deep arrays may be nested. `XRANGE` needs three levels.
const DEPTH_MAX: usize = 32;
/// How much of a malformed line an error quotes.
const QUOTED_BYTES_MAX: usize = 80;

/// A command: its name and its arguments.
#[derive(Debug)]
pub(super) struct Command(Vec<String>);

impl Command {
    pub(super) fn new(name: &str) -> Self {
        Self(vec![name.into()])
    }

    pub(super) fn arg(self, argument: impl ToString) -> Self {
        self.args([argument])
    }

    pub(super) fn args(mut self, arguments: impl IntoIterator<Item: ToString>) -> Self {
        self.0.extend(arguments.into_iter().map(|argument| argument.to_string()));
        self
    }

    /// Returns the command as people write it.
    pub(super) fn words(&self) -> String {
        self.0.join(" ")
    }

    pub(super) fn encode(&self) -> String {
        let words = self.0.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
        format!("*{}\r\n{}", self.0.len(), words.collect::<String>())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Nil,
    Okay,
    Int(i64),
    SimpleString(String),
    BulkString(String),
    Array(Vec<Self>),
    /// An error message. Its first word is the code.
    Error(String),
}

/// Formats a reply much as `redis-cli` does.
impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nil => write!(f, "(nil)"),
            Self::Okay => write!(f, "OK"),
            Self::Int(number) => write!(f, "(integer) {number}"),
            Self::SimpleString(text) => write!(f, "{text}"),
            Self::BulkString(text) => write!(f, "{text:?}"),
            Self::Array(items) => {
                write!(f, "[{}]", Vec::from_iter(items.iter().map(Self::to_string)).join(", "))
            }
            Self::Error(error) => write!(f, "(error) {error}"),
        }
    }
}

/// Parses one reply while it arrives, each byte once.
#[derive(Debug, Default)]
pub(super) struct Parser {
    /// Where the next value begins.
    at: usize,
    /// The arrays that are incomplete, outermost first, each with its announced length.
    open: Vec<(Vec<Reply>, usize)>,
}

impl Parser {
    /// Takes all bytes received so far. Returns the reply once it is complete.
    pub(super) fn parse(&mut self, received: &[u8]) -> Result<Option<Reply>, String> {
        while let Some((token, length)) = token(&received[self.at..])? {
            self.at += length;
            match token {
                Token::Array(_) if self.open.len() == DEPTH_MAX => {
                    return Err(format!("arrays are nested deeper than {DEPTH_MAX} levels"));
                }
                Token::Array(count) => self.open.push((Vec::new(), count)),
                Token::Value(value) => {
                    if let Some(reply) = self.complete(value) {
                        return Ok(Some(reply));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Adds a value to the innermost array. Returns the reply if that completes all arrays.
    fn complete(&mut self, mut value: Reply) -> Option<Reply> {
        while let Some((items, length)) = self.open.last_mut() {
            items.push(value);
            if items.len() < *length {
                return None;
            }
            value = Reply::Array(self.open.pop()?.0);
        }
        Some(value)
    }
}

enum Token {
    Value(Reply),
    /// The header of an array that is not empty.
    Array(usize),
}

/// Reads the first token, and returns it with its length. None if more bytes are needed.
fn token(bytes: &[u8]) -> Result<Option<(Token, usize)>, String> {
    let Some(end) = bytes.windows(2).position(|pair| pair == b"\r\n") else { return Ok(None) };
    // The first byte of a line is its type, and the rest is its text. The line may be empty.
    let text = String::from_utf8_lossy(&bytes[1.min(end)..end]);
    let malformed = || format!("`{}`", bytes[..end.min(QUOTED_BYTES_MAX)].escape_ascii());
    let mut length = end + 2;
    let value = match (bytes[0], &*text) {
        (b'+', "OK") => Reply::Okay,
        (b'+', _) => Reply::SimpleString(text.into()),
        (b'-', _) => Reply::Error(text.into()),
        (b':', _) => Reply::Int(text.trim().parse().map_err(|_| malformed())?),
        // Some proxies send the null of RESP3.
        (b'$' | b'*', "-1") | (b'_', "") => Reply::Nil,
        (b'$' | b'*', _) => match (bytes[0], text.parse::<u32>().map_err(|_| malformed())?) {
            (b'*', 0) => Reply::Array(Vec::new()),
            (b'*', count) => return Ok(Some((Token::Array(count as usize), length))),
            // A bulk string: `count` bytes and another CRLF follow the line.
            (_, count) => {
                let Some(body) = bytes[length..].get(..count as usize + 2) else { return Ok(None) };
                length += body.len();
                let body = body.strip_suffix(b"\r\n").ok_or_else(malformed)?;
                Reply::BulkString(String::from_utf8_lossy(body).into())
            }
        },
        _ => return Err(malformed()),
    };
    Ok(Some((Token::Value(value), length)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_is_an_array_of_strings_with_their_lengths_in_bytes() {
        let command = Command::new("SET").arg("ä").arg(-1);
        assert_eq!(command.encode(), "*3\r\n$3\r\nSET\r\n$2\r\nä\r\n$2\r\n-1\r\n");
    }

    #[test]
    fn reply_is_complete_with_its_last_byte_and_not_before() {
        use Reply::{Array, BulkString, Error, Int, Nil, Okay};
        let bytes =
            b"*5\r\n_\r\n*2\r\n$4\r\na\r\nb\r\n:-7\r\n*0\r\n$-1\r\n*2\r\n+OK\r\n-OOM no\r\n";
        let expected = Array(vec![
            Nil,
            Array(vec![BulkString("a\r\nb".into()), Int(-7)]),
            Array(Vec::new()),
            Nil,
            Array(vec![Okay, Error("OOM no".into())]),
        ]);
        let mut parser = Parser::default();
        for length in 0..bytes.len() {
            assert_eq!(parser.parse(&bytes[..length]), Ok(None), "{length}");
        }
        assert_eq!(parser.parse(bytes), Ok(Some(expected)));
    }

    #[test]
    fn malformed_reply_is_an_error() {
        let deep = "*1\r\n".repeat(DEPTH_MAX + 1);
        for bytes in ["HTTP/1.1 400\r\n", "\r\n", ":x\r\n", "$-2\r\n", "$1\r\nabc\r\n", &deep] {
            assert!(Parser::default().parse(bytes.as_bytes()).is_err(), "{bytes}");
        }
    }
}
