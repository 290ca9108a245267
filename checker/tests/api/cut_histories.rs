//! Histories of every form, truncated at every byte. What is missing is never passed over in
//! silence.

use std::io::Write;
use std::path::Path;

use checker::history::{Compression, Compressor, History, Tuples};

/// Reads a history; its operations in one line each, and whether it says that its end is missing.
fn read(text: &[u8]) -> Option<(Vec<String>, bool)> {
    let history = History::from_bytes(text, Tuples::Detect, Path::new("history")).ok()?;
    let view = |operation: checker::history::View<'_>| {
        let f = operation.f();
        let value = operation.value();
        let error = operation.error();
        format!("{f} {value} {} {:?}", operation.outcome().name(), error)
    };
    Some((history.views().map(view).collect(), history.cut_off().is_some()))
}

/// Cuts a history at every byte. The rest is refused, says that it is truncated, or has all that
/// its last line contained.
fn check_cuts(text: &str) {
    let (whole, is_cut_off) = read(text.as_bytes()).unwrap_or_else(|| panic!("{text}"));
    assert!(!is_cut_off && !whole.is_empty(), "{text}");
    for end in 1..text.len() {
        let (cut, rest) = text.as_bytes().split_at(end);
        let Some((operations, is_cut_off)) = read(cut) else { continue };
        let line =
            rest.iter().position(|byte| *byte == b'\n').map_or(text.len(), |at| end + at + 1);
        let is_whole = || {
            cut.ends_with(b"\n")
                || read(&text.as_bytes()[..line]).is_some_and(|(all, _)| all == operations)
        };
        assert!(is_cut_off || is_whole(), "{}: {operations:?}", String::from_utf8_lossy(cut));
    }
}

#[test]
fn cut_table_never_passes_for_a_whole_one() {
    for table in [
        "op,start,end,value\nwrite,1,2,\"one, two\"\nwrite,3,4,\"one\"\nread,5,6,\"one\"\n",
        "op,start,end,value\nwrite,1,2,\"one\"\"s\"\nwrite,3,4,\"one\"\nread,5,6,\"one\"\"s\"\n",
        "op,start,end,value\nwrite,1,2,\"17\"\nwrite,3,4,\"1\"\nread,5,6,\"17\"\n",
        "op,start,end,value,error\nwrite,1,2,3,\nread,5,6,3,\"time, out\"\nread,5,6,3,\"time\"\n",
        "op,start,end,value,error\nwrite,1,2,3,\nread,5,6,3,\"time\nout\"\nread,7,8,1,\n",
        "op,value,start,end,result\nwrite,1,1,2,\"ok\"\nread,1,3,4,\"fail\"\nread,1,3,4,\"failed\"\n",
        "op,value,end,start\nwrite,1,2,\"1\"\nread,1,13,\"12\"\n",
        "op,value,start,end\nwrite,1,\"1\",\"2\"\nread,1,\"3\",\"40\"\n",
        "process,type,f,value,error\n0,invoke,cas,\"[1,2]\",\n0,fail,cas,\"[1,2]\",mismatch\n",
    ] {
        check_cuts(table);
    }
}

#[test]
fn cut_events_never_pass_for_whole_ones() {
    let event = |kind: &str, f: &str, value: &str| {
        [
            format!("{{:type :{kind}, :f :{f}, :value {value}, :process 0}}"),
            format!("0\t:{kind}\t:{f}\t{value}"),
            format!("INFO  jepsen.util - 0\t:{kind}\t:{f}\t{value}"),
            format!(
                "2026-11-24 20:11:12,1\tINFO\t[worker 1] jepsen.util: 0\t:{kind}\t:{f}\t{value}"
            ),
        ]
    };
    let events = [
        event("invoke", "write", "17"),
        event("ok", "write", "17"),
        event("invoke", "cas", "[1 2]"),
        event("fail", "cas", "[1 2]\t:mismatch"),
        event("invoke", "read", "nil"),
        event("ok", "read", "17"),
        event("invoke", "write", "18"),
    ];
    for form in 0..4 {
        let others =
            ["", "", "INFO  jepsen.core - Worker 3 ending\n", "1 INFO jepsen.core: says\nmore\n"];
        let lines = events.iter().map(|forms| match form {
            0 => forms[0].replace("\t:mismatch, :process 0}", ", :error :mismatch, :process 0}"),
            _ => forms[form].clone(),
        });
        let text: String = lines.map(|line| format!("{line}\n{}", others[form])).collect();
        check_cuts(&text);
    }
    let json = r#"{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":17}
"#;
    check_cuts(json);
    check_cuts(&json.replace(",\"type", ",\n\"type"));
    check_cuts(
        "{\"op\":\"write\",\"value\":1,\"start\":1,\"end\":2}\n{\"op\":\"read\",\"value\":1,\"start\":3,\"end\":4}\n",
    );
}

#[test]
fn cut_list_and_cut_packed_file_are_refused() {
    let json = r#"[{"process":0,"type":"invoke","f":"read"},
{"process":0,"type":"ok","f":"read","value":17}]"#;
    let operations = r#"[{"ClientId":0,"Input":{"op":"get"},"Call":1,"Output":{"value":1},"Return":2},
{"ClientId":0,"Input":{"op":"get"},"Call":3,"Output":{"value":1},"Return":4}]"#;
    let edn =
        "[{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :value 1, :process 0}]";
    let mut files: Vec<_> = [json, operations, edn].map(|text| text.as_bytes().to_vec()).into();
    for compression in [Compression::Gzip, Compression::Zstd] {
        let mut out = Compressor::new(Vec::new(), compression);
        out.write_all(json.as_bytes()).unwrap();
        files.push(out.finish().unwrap());
    }
    // A frame that pzstd writes first and zstd skips, with its length.
    let skipped = [b"\x50\x2a\x4d\x18\x04\0\0\0size", files[4].as_slice()].concat();
    files.push([skipped.as_slice(), &skipped[..12]].concat());
    for file in files {
        assert!(read(&file).is_some(), "{}", String::from_utf8_lossy(&file));
        for end in 1..file.len() {
            // All events are there if only the last skipped frame is missing.
            let has_all = file[end..] == skipped[..12];
            let description =
                read(&file[..end]).is_none_or(|(all, is_cut_off)| is_cut_off || all.is_empty());
            assert!(has_all || description, "{end} of {}", file.len());
        }
    }
}

#[test]
fn quote_without_an_end_swallows_no_operations() {
    let table = |first: &str, second: &str| {
        format!(
            "op,value,start,end,error\nwrite,1,1,2,{first}\nread,2,3,4,\nread,1,5,6,{second}\nread,1,7,8,\n"
        )
    };
    let wrong = |text: String| {
        let error = History::from_bytes(text.as_bytes(), Tuples::Detect, Path::new("history"));
        let error = error.unwrap_err().to_string();
        assert!(error.contains("line 2: not a history event: a quoted cell begins"), "{error}");
    };
    wrong(table("\"refused", ""));
    wrong(table("\"refused", "\"refused\""));
    let several = table("\"refused\nby n1\"", "\"a \"\"b\"\"\"");
    assert_eq!(read(several.as_bytes()).unwrap().0.len(), 4);
}
