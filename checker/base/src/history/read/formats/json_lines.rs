//! Reads native JSON lines: pairs the events of one chunk after another.

use std::path::Path;

use super::chunk::{Buffer, Chunk, Source};
use crate::history::History;
use crate::history::clients::ClientTable;
use crate::history::operation::Malformed;
use crate::history::pairing::Pairing;
use crate::history::read::error::Error;
use crate::history::sessions::Continued;

pub(crate) fn read(mut source: Source, path: &Path) -> Result<History, Error> {
    let mut reader = Reader {
        path,
        pairing: Pairing::default(),
        continued: Continued::default(),
        lines: 0,
        last_index: None,
    };

    let width = CHUNKS_PER_THREAD * rayon::current_num_threads();
    let mut ahead = source.chunks(vec![Buffer::new(); width]);
    let mut buffers = vec![Buffer::new(); width];
    while !ahead.is_empty() {
        let batch = std::mem::take(&mut ahead);
        // The next chunks are parsed while these are paired.
        let (paired, read) = rayon::join(|| reader.add_all(batch), || source.chunks(buffers));
        buffers = paired?;
        ahead = read;
    }

    let Reader { mut pairing, continued, .. } = reader;
    let applied = continued.apply(&mut pairing.history);
    applied.map_err(|malformed| Error::Malformed { path: path.into(), malformed })?;
    Ok(pairing.finish_file(ClientTable::default()))
}

/// How many chunks of a batch each thread parses.
const CHUNKS_PER_THREAD: usize = 4;

/// Builds a history from chunks in order.
struct Reader<'a> {
    path: &'a Path,
    pairing: Pairing,
    continued: Continued,
    /// The number of lines before the next chunk.
    lines: usize,
    /// The index of the last event before the next chunk.
    last_index: Option<u64>,
}

impl Reader<'_> {
    /// Adds chunks, and returns their buffers.
    fn add_all(&mut self, chunks: Vec<std::io::Result<Chunk>>) -> Result<Vec<Buffer>, Error> {
        let mut buffers = Vec::new();
        for chunk in chunks {
            let io = |source| Error::Io { path: self.path.to_path_buf(), source };
            let mut chunk = chunk.map_err(io)?;
            self.add(&mut chunk)?;
            buffers.push(chunk.into_buffer());
        }
        Ok(buffers)
    }

    /// Pairs the events of the next chunk, and adds them to the history.
    fn add(&mut self, chunk: &mut Chunk) -> Result<(), Error> {
        let path = self.path.to_path_buf();
        self.check_order(chunk)?;
        let lines_before = self.lines;
        self.lines += chunk.lines;
        if chunk.is_cut_off {
            self.pairing.history.cut_off = Some(self.lines);
        }
        chunk.continued.iter().for_each(|(number, of)| self.continued.insert(*number, *of));

        match chunk.pair(&mut self.pairing, lines_before) {
            Ok(None) => Ok(()),
            Ok(Some((line, reason))) => {
                Err(Error::Line { path, line: lines_before + line, reason })
            }
            Err(malformed) => Err(Error::Malformed { path, malformed }),
        }
    }

    /// Checks that the indexes of a chunk are greater than those before it, and records its last.
    fn check_order(&mut self, chunk: &Chunk) -> Result<(), Error> {
        let Some((first, last)) = chunk.indexes else { return Ok(()) };
        let before = self.last_index.replace(last);
        if let Some(before) = before
            && first <= before
        {
            let reason = format!("index {first} follows index {before}");
            let malformed = Malformed { line: self.lines + chunk.first_line, reason };
            return Err(Error::Malformed { path: self.path.to_path_buf(), malformed });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read::formats::chunk::CHUNK_BYTES;

    const INVOKE: &str =
        r#"{"index":0,"time":5,"process":0,"type":"invoke","f":"read","value":null}"#;
    const OK: &str = r#"{"index":1,"time":9,"process":0,"type":"ok","f":"read","value":3}"#;

    fn read(text: &str) -> Result<History, Error> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        History::read(file.path())
    }

    fn check(text: &str, expected: &str) {
        let error = read(text).expect_err(text).to_string();
        assert!(error.contains(expected), "{error}");
    }

    #[test]
    fn torn_last_line_is_ignored_and_any_other_is_an_error() {
        let torn = format!("{INVOKE}\n{}", &OK[..30]);
        assert_eq!(read(&torn).unwrap().operations().len(), 1);
        check(&format!("{INVOKE}\n{}\n", &OK[..30]), "line 2: not a history event");
        check(&format!("{}\n{OK}\n", &INVOKE[..30]), "line 1: not a history event");
        // Complete although its newline is missing: it happened.
        let whole = read(&format!("{INVOKE}\n{OK}")).unwrap();
        assert_eq!(whole.view(0).completed_time(), Some(9));
    }

    #[test]
    fn errors_name_field_column_and_line() {
        check(
            &format!("{}\n", INVOKE.replace("\"invoke\"", "\"begin\"")),
            "unknown variant `begin`",
        );
        check(&format!("{}\n", INVOKE.replace("\"process\":0", "\"process\":\"me\"")), "nemesis");
        check(&format!("\n{INVOKE}\n\n{INVOKE}\n"), "line 4: index 0 follows index 0");
        let again = INVOKE.replace("\"index\":0", "\"index\":1");
        check(&format!("\n{INVOKE}\n\n{again}\n"), "line 4: process 0 begins an operation");
        check(&format!("{OK}\n"), "line 1: process 0 completes an operation that it never began");
    }

    #[test]
    fn missing_file_is_named() {
        let error = History::read(Path::new("no/such.jsonl")).unwrap_err().to_string();
        assert!(error.starts_with("cannot read no/such.jsonl"), "{error}");
    }

    #[test]
    fn chunked_file_gives_the_same_history_as_single_events() {
        let mut text = String::new();
        let mut events = Vec::new();
        let padding = "x".repeat(3_000);
        for number in 0..6_000_u64 {
            let process = number / 2 % 7;
            let begins = number % 2 == 0;
            let event = serde_json::json!({
                "index": number, "time": number * 10, "process": process,
                "type": if begins { "invoke" } else { "ok" }, "f": "write",
                "key": format!("k{}", number / 2 % 5), "value": [format!("{padding}{}", number / 2), -3],
            });
            text += &format!("{event}\n");
            if number % 100 == 0 {
                text += "  \n";
            }
            events.push(serde_json::from_value(event).unwrap());
        }
        assert!(text.len() > 3 * CHUNK_BYTES as usize);
        let whole = read(&text).unwrap();
        let single = History::pair(events).unwrap();
        assert_eq!(whole.operations().len(), 3_000);
        for (a, b) in whole.views().zip(single.views()) {
            assert_eq!((a.key(), a.value(), a.f()), (b.key(), b.value(), b.f()));
            assert_eq!(
                (a.invoked_time(), a.completed_time()),
                (b.invoked_time(), b.completed_time())
            );
        }
        assert_eq!(whole.line(5_999), 6_060);
        // An index that goes back just where a chunk begins.
        let boundary = CHUNK_BYTES as usize;
        let start = boundary + text[boundary - 1..].find('\n').unwrap();
        let (before, after) = text.split_at(start);
        let (_, number) = after.split_once("\"index\":").unwrap();
        let number: u64 = number.split_once(',').unwrap().0.parse().unwrap();
        let index = |number: u64| format!("\"index\":{number},");
        let back = after.replacen(&index(number), &index(number - 1), 1);
        let expected = format!("index {0} follows index {0}", number - 1);
        check(&format!("{before}{back}"), &expected);
    }
}
