//! Tests the files that `faultline check --certificate` writes and `faultline verify` reads.

use std::path::Path;

use checker::analysis::{Analysis, Settings, analyze};
use checker::certificate::{Certificate, Claim, Fingerprint, ProofDocument, Refusal, verify};
use checker::history::History;
use checker::models::Model;
use checker::verdict::Verdict;
use serde_json::json;

use super::support::{events, history, order, sequential, whole};

/// Does with a file what `faultline check --certificate` and `faultline verify` do.
#[test]
fn certificate_is_valid_only_for_its_history() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let file = directory.path().join("certificate");
    let write = |text: &str| {
        let lines = events(text).into_iter().map(|event| serde_json::to_string(&event).unwrap());
        std::fs::write(&path, lines.map(|line| line + "\n").collect::<String>()).unwrap();
    };
    let verified = || {
        let history = History::read(&path).unwrap();
        Certificate::read(&file).unwrap().verify(&history, &Fingerprint::of(&path).unwrap())
    };
    let valid = "0 invoke write 1\n1 invoke read null\n1 ok read 1\n0 ok write 1";
    for (text, verdict) in
        [(valid, Verdict::Valid), ("0 invoke read null\n0 ok read 7", Verdict::Invalid)]
    {
        write(text);
        let Analysis { model, judgement: result, certificate, .. } = certified(&path);
        assert_eq!((model, result.verdict), (Model::Register, verdict));
        let certificate = certificate.unwrap();
        certificate.write(&file).unwrap();
        assert_eq!(Certificate::read(&file).unwrap(), certificate);
        assert!(verified().is_ok(), "{:?}", verified());
        assert_eq!(certificate.objects[0].sentence.is_some(), verdict == Verdict::Invalid);
        // The file differs, although the history is the same.
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, [&bytes[..], b"\n"].concat()).unwrap();
        assert!(verified().unwrap_err().to_string().contains("another history"));
        std::fs::write(&path, bytes).unwrap();
        // The certificate claims more than it proves.
        let mut wrong = certificate.clone();
        wrong.objects[0].proof = ProofDocument::None;
        wrong.write(&file).unwrap();
        assert!(matches!(verified(), Err(Refusal::Unproved(_))), "{:?}", verified());
        wrong = certificate.clone();
        wrong.consistency = "serializable".into();
        wrong.write(&file).unwrap();
        assert!(verified().unwrap_err().to_string().contains("does not apply to"));
        wrong = certificate;
        wrong.objects[0].key = "other".into();
        wrong.write(&file).unwrap();
        assert!(verified().unwrap_err().to_string().contains("no key \"other\""));
    }
}

/// The last line is truncated in every form. A violation before it stays one.
#[test]
fn no_certificate_proves_a_truncated_history_valid() {
    let lines = |read: &str| {
        let event = |(f, value): (&str, &str), line: &dyn Fn(&str, &str, &str) -> String| {
            let argument = if f == "read" { "null" } else { value };
            line("invoke", f, argument) + &line("ok", f, value)
        };
        let all = |line: &dyn Fn(&str, &str, &str) -> String| -> String {
            let operations = [("write", "1"), ("write", "2"), ("read", read), ("write", "3")];
            operations.into_iter().map(|operation| event(operation, line)).collect()
        };
        let nil = |value: &str| value.replace("null", "nil");
        [
            (
                "jsonl",
                all(&|kind, f, value| {
                    format!(
                        "{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
                    )
                }),
            ),
            (
                "edn",
                all(&|kind, f, value| {
                    format!("{{:process 0, :type :{kind}, :f :{f}, :value {}}}\n", nil(value))
                }),
            ),
            (
                "log",
                all(&|kind, f, value| {
                    format!("INFO  jepsen.util - 0\t:{kind}\t:{f}\t{}\n", nil(value))
                }),
            ),
            (
                "csv",
                "process,type,f,value\n".to_string()
                    + &all(&|kind, f, value| format!("0,{kind},{f},\"{}\"\n", value)),
            ),
        ]
    };
    let directory = tempfile::tempdir().unwrap();
    for (read, verdict) in [("2", Verdict::Valid), ("1", Verdict::Invalid)] {
        for (form, text) in lines(read) {
            let path = directory.path().join(format!("history.{form}"));
            std::fs::write(&path, &text[..=text.rfind("ok").unwrap()]).unwrap();
            let certificate = certified(&path).certificate.unwrap();
            assert_eq!(certificate.verdict, verdict, "{form}");
            let history = History::read(&path).unwrap();
            let verified = certificate.verify(&history, &Fingerprint::of(&path).unwrap());
            match verdict {
                Verdict::Invalid => assert!(verified.is_ok(), "{form}: {verified:?}"),
                _ => {
                    let refusal = verified.unwrap_err();
                    assert!(matches!(refusal, Refusal::Undecided(_)), "{form}: {refusal}");
                    assert!(refusal.to_string().contains("is truncated"), "{form}: {refusal}");
                }
            }
        }
    }
}

#[test]
fn valid_part_of_an_interrupted_run_proves_no_pass() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let verified = |interrupted: bool| {
        let lines = [
            json!({"process":"nemesis","type":"info","f":"phase","value":{"phase":"drive"}}),
            json!({"process":0,"type":"invoke","f":"write","value":1}),
            json!({"process":0,"type":"ok","f":"write","value":1}),
            json!({"process":"nemesis","type":"info","f":"phase","value":{"phase":"end","interrupted":interrupted}}),
        ];
        let numbered = lines.into_iter().enumerate().map(|(index, mut line)| {
            (line["index"], line["time"]) = (index.into(), index.into());
            format!("{line}\n")
        });
        std::fs::write(&path, numbered.collect::<String>()).unwrap();
        let certificate = certified(&path).certificate.unwrap();
        assert_eq!(certificate.verdict, Verdict::Valid);
        let history = History::read(&path).unwrap();
        certificate.verify(&history, &Fingerprint::of(&path).unwrap())
    };
    assert!(verified(false).is_ok());
    let refusal = verified(true).unwrap_err();
    assert!(matches!(refusal, Refusal::Undecided(_)), "{refusal}");
    assert!(refusal.to_string().ends_with("the run was interrupted"), "{refusal}");
}

#[test]
fn malformed_certificate_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let file = directory.path().join("certificate");
    let line = serde_json::to_string(&events("0 invoke read null\n0 ok read null")[0]).unwrap();
    std::fs::write(&path, line + "\n").unwrap();
    let Analysis { judgement: result, certificate, .. } = certified(&path);
    assert_eq!(result.verdict, Verdict::Unknown);
    let text = serde_json::to_string(&certificate.unwrap()).unwrap();
    let check = |from: &str, to: &str, words: &str| {
        assert!(text.contains(from), "{text}");
        std::fs::write(&file, text.replace(from, to)).unwrap();
        let error = Certificate::read(&file).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    };
    check("{", "[", "not a certificate");
    check("\"format\":1", "\"format\":2", "unsupported format 2");
    check("\"model\":\"register\"", "\"model\":\"rgister\"", "unknown model `rgister`");
    check("\"proof\":\"none\"", "\"proof\":\"trust me\"", "trust me");
    check("\"proof\":\"none\"", "\"proof\":{\"order\":[\"a\"]}", "invalid type");
    check("\"verdict\":\"unknown\"", "\"verdict\":\"fine\"", "fine");
    check("\"detail\"", "\"details\"", "details");
    assert!(Certificate::read(&path.join("missing")).is_err());
}

fn certified(path: &Path) -> Analysis {
    let mut settings = Settings::default();
    settings.certify = true;
    analyze(path, &settings).unwrap()
}

#[test]
fn verdict_needs_operations_and_a_single_proof() {
    let claim = |verdict| Claim { model: Model::Register, consistency: "linearizable", verdict };
    let open = history("0 invoke write 1");
    let nothing = verify(&open, claim(Verdict::Valid), &whole(order(&[])));
    assert!(matches!(nothing, Err(Refusal::Unproved(_))), "{nothing:?}");
    // No history has both proofs.
    let right = sequential("write 1\nread 1");
    let twice = [whole(order(&[0, 1])), whole(order(&[0, 1]))].concat();
    let refused = verify(&right, claim(Verdict::Valid), &twice);
    assert!(matches!(refused, Err(Refusal::Unproved(_))), "{refused:?}");
}
