//! Redis, which answers each command with one value of RESP 2 or 3.

use faultline_base::sanitize::secrets::masked_bytes;

use super::queue::{Queue, Step};
use super::{Matcher, Outcome, Statement};
use crate::protocols::first_word;
use crate::protocols::messages::NoMessage;
use crate::protocols::redis::GRAMMAR;

/// The commands that `ACL CAT write` lists, and those that run a script. The command of a module
/// counts by the part after its dot.
const WRITES: &str = "ADD APPEND BITFIELD BITOP BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP \
    BZPOPMAX BZPOPMIN COPY DECR DECRBY DEL DELIFEQ EVAL EVALSHA EXPIRE EXPIREAT FCALL FLUSHALL \
    FLUSHDB GEOADD GEORADIUS GEORADIUSBYMEMBER GEOSEARCHSTORE GETDEL GETEX GETSET HDEL HEXPIRE \
    HEXPIREAT HGETDEL HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX \
    HSETNX INCR INCRBY INCRBYFLOAT LINSERT LMOVE LMPOP LPOP LPUSH LPUSHX LREM LSET LTRIM MIGRATE \
    MOVE MSET MSETEX MSETNX PERSIST PEXPIRE PEXPIREAT PFADD PFMERGE PSETEX RENAME RENAMENX RESTORE \
    RPOP RPOPLPUSH RPUSH RPUSHX SADD SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE SMOVE \
    SORT SPOP SREM SUNIONSTORE SWAPDB UNLINK XACK XADD XAUTOCLAIM XCLAIM XDEL XREADGROUP XSETID \
    XTRIM ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZMPOP ZPOPMAX ZPOPMIN ZRANGESTORE ZREM \
    ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE";
/// The commands that wait for data, from `ACL CAT blocking`.
const BLOCKING: &str =
    "BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN XREAD XREADGROUP";
/// After these commands, the server sends values that answer nothing.
const STREAMING: &str = "MONITOR PSUBSCRIBE PSYNC SSUBSCRIBE SUBSCRIBE SYNC";
/// The errors that are about a command or its data. All others are about the server.
const RESULTS: &str = "BUSYGROUP BUSYKEY CROSSSLOT ERR EXECABORT NOAUTH NOGROUP NOPERM NOPROTO \
    NOSCRIPT WRONGPASS WRONGTYPE";
/// `CLIENT REPLY` turns responses off.
const CLIENT_REPLY: &[u8] = b"*3\r\n$6\r\nCLIENT\r\n$5\r\nREPLY\r\n";

#[derive(Debug, Default)]
pub(super) struct Redis {
    /// How many values are left of the current array or map, with those in nested ones.
    nested: usize,
}

impl Matcher for Redis {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let (message, names) = queue.read(&GRAMMAR, bytes)?;
        let name = names.first().map_or("", String::as_str);
        let start = &message[..message.len().min(CLIENT_REPLY.len())];
        queue.session.is_opaque = has(STREAMING, name) || start.eq_ignore_ascii_case(CLIENT_REPLY);
        // A client need not wait for the response to its last command.
        queue.has_session = name != "QUIT";
        if queue.has_session {
            queue.push(Step::Execute, command(name, message, queue));
        }
        Ok(message.len())
    }

    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let end = bytes.iter().position(|byte| *byte == b'\n').ok_or(NoMessage::Unfinished)?;
        let line = bytes[..end].strip_suffix(b"\r").ok_or(NoMessage::Malformed)?;
        let (marker, text) = line.split_first().ok_or(NoMessage::Malformed)?;
        // The length of nil is -1.
        let size = str::from_utf8(text).ok().and_then(|it| it.parse::<u32>().ok());
        let (content, values) = match (marker, size.map(|size| size as usize)) {
            (b'$' | b'=' | b'!', Some(size)) => (size + 2, 0),
            (b'*' | b'~' | b'>', Some(size)) => (0, size),
            (b'%' | b'|', Some(size)) => (0, 2 * size),
            (b'+' | b'-' | b':' | b'_' | b',' | b'#' | b'(' | b'$' | b'*', _) => (0, 0),
            _ => return Err(NoMessage::Malformed),
        };
        let length = end + 1 + content;

        match marker {
            // Attributes come before the value that they describe.
            b'|' => {}
            _ if self.nested > 0 => self.nested -= 1,
            // A push answers no command.
            b'>' => {}
            b'!' => answer(b'-', bytes.get(end..length).ok_or(NoMessage::Unfinished)?, queue),
            _ => answer(*marker, text, queue),
        }
        self.nested = self.nested.saturating_add(values);
        Ok(length)
    }
}

/// Reads a command that is one line of text. Only the response shows that its server is Redis.
/// Returns whether it does.
pub(super) fn read_inline(request: &[u8], response: &[u8], queue: &mut Queue) -> bool {
    let is_line = request.first().is_some_and(u8::is_ascii_alphabetic) && request.ends_with(b"\n");
    if !is_line || response.is_empty() {
        return false;
    }
    let name = first_word(&masked_bytes(request));
    queue.push(Step::Execute, command(&name, request, queue));
    let is_read = Redis::default().read_response(response, queue).is_ok();
    queue.clear();
    is_read
}

fn command(name: &str, message: &[u8], queue: &Queue) -> Statement {
    let verb = name.rsplit('.').next().unwrap_or(name);
    let statement = queue.statement(vec![name.into()], message);
    Statement { is_write: has(WRITES, verb), may_block: has(BLOCKING, name), ..statement }
}

/// Answers the next command with a value, of which this is the first line.
fn answer(marker: u8, text: &[u8], queue: &mut Queue) {
    let is_nil = marker == b'_' || matches!(marker, b'$' | b'*') && text == b"-1";
    let is_aborted =
        queue.is_next("DISCARD") || queue.is_next("EXEC") && (is_nil || marker == b'-');
    if is_aborted {
        queue.roll_back();
    }
    if marker == b'-' {
        let code = first_word(text);
        let is_result = has(RESULTS, &code);
        return queue.answer(if is_result {
            Outcome::Result(code)
        } else {
            Outcome::ServerError(code)
        });
    }
    queue.answer(Outcome::Ok);
    if text != b"QUEUED" {
        queue.commit();
    }
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}
