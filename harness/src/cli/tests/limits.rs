//! `docs/limits.md`: the text of `limits.txt`, with the values that the constants have.
//!
//! `{node/src/listener.rs REQUEST_BYTES_MAX}` stands for a constant of that file, or for the value
//! that the file gives a field. Most limits are private, so they are read from the source. The
//! unit comes from the name and the type, or from a third word, `bytes`.

use test_support::{assert_current, repository};

#[test]
fn committed_page_is_current() {
    let mut page = String::new();
    let mut rest = include_str!("limits.txt");
    while let Some((before, after)) = rest.split_once('{') {
        let (placeholder, after) = after.split_once('}').expect("a placeholder ends");
        page += before;
        page += &limit(placeholder).unwrap_or_else(|| panic!("cannot read {placeholder}"));
        rest = after;
    }
    assert_current("docs/limits.md", &(page + rest));
}

#[test]
fn constant_is_shown_with_its_unit() {
    for (name, expression, expected) in [
        ("KEYS_MAX", "1_000_000", Some("1,000,000")),
        ("TAIL_MAX", "100.0", Some("100")),
        ("LOG_BYTES_MAX", "8 * 1024 * 1024", Some("8 MiB")),
        ("LINE_BYTES_MAX", "64 << 10", Some("64 KiB")),
        ("IMAGE_BYTES_MAX", "16 * 1024 * MIB", Some("16 GiB")),
        ("VALUE_BYTES_MAX", "1_000", Some("1,000 bytes")),
        ("FILE_MIB_MAX", "1024", Some("1 GiB")),
        ("LIMIT", "Duration::from_secs(31 * 24 * 60 * 60)", Some("31 days")),
        ("LIMIT", "Duration::from_secs(90)", Some("90 s")),
        ("KEYS_MAX", "OTHER + 1", None),
    ] {
        assert_eq!(shown(name, expression).as_deref(), expected, "{expression}");
    }
}

fn limit(placeholder: &str) -> Option<String> {
    let (file, label) = placeholder.split_once(' ')?;
    let name = label.split(' ').next()?;
    let source = std::fs::read_to_string(repository(file)).ok()?;
    let expression = source.lines().find_map(|line| definition(line, name))?;
    shown(&label.to_uppercase(), expression)
}

/// Returns the value in a line such as `const NAME: u32 = 7;` or `name: 7,`.
fn definition<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    match line.split_once(&format!("const {name}: ")) {
        Some((_, rest)) => rest.split_once(" = ")?.1.strip_suffix(';'),
        None => line.trim_start().strip_prefix(&format!("{name}: "))?.strip_suffix(','),
    }
}

fn shown(name: &str, expression: &str) -> Option<String> {
    if let Some(seconds) = expression.strip_prefix("Duration::from_secs(") {
        return evaluate(seconds.strip_suffix(')')?).map(time);
    }
    if let Some(millis) = expression.strip_prefix("Duration::from_millis(") {
        return Some(format!("{} ms", evaluate(millis.strip_suffix(')')?)?));
    }
    let value = evaluate(expression)?;
    if name.contains("MIB") {
        Some(size(value << 20))
    } else if name.contains("BYTES") {
        Some(size(value))
    } else {
        Some(with_commas(value))
    }
}

/// Evaluates products and shifts of whole numbers.
fn evaluate(expression: &str) -> Option<u64> {
    if let Some((value, bits)) = expression.split_once(" << ") {
        return Some(evaluate(value)? << evaluate(bits)?);
    }
    expression.split(" * ").map(factor).product()
}

fn factor(text: &str) -> Option<u64> {
    match text {
        "MIB" => Some(1 << 20),
        "u128::BITS" => Some(128),
        _ => text.trim_end_matches(".0").replace('_', "").parse().ok(),
    }
}

fn time(seconds: u64) -> String {
    const DAY: u64 = 24 * 3_600;
    match seconds {
        DAY => "1 day".into(),
        _ if seconds.is_multiple_of(DAY) => format!("{} days", seconds / DAY),
        _ => format!("{seconds} s"),
    }
}

fn size(bytes: u64) -> String {
    let units = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    let exact = units.into_iter().find(|(unit, _)| bytes.is_multiple_of(*unit));
    let (unit, name) = exact.unwrap_or((1, "bytes"));
    format!("{} {name}", with_commas(bytes / unit))
}

fn with_commas(number: u64) -> String {
    match number / 1_000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", with_commas(thousands), number % 1_000),
    }
}
