//! Finds what looks like a secret that is written in a file. This is a guess, so it must never
//! change what is executed.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::{MASK, Pattern};

/// How the names of secrets end.
const ENDING: &str = "(?i-u:password|passwd|passphrase|secret|token|cookie|credentials?|\
    requirepass|masterauth|(?:api|access|secret|private)[_-]?key|(?:\\b|_)(?:pass|pwd|pw))";
/// The programs that take a password right after `-p`.
const MYSQL: &str = "(?:mysql|mariadb)(?:-?admin|-?dump)?";
/// What may stand between a program and one of its flags.
const FLAGS: &str = r#"["', ](?:[ -~&&[^;|&)]]*?[ "'])?"#;
/// A quoted or a bare value.
const VALUE: &str = r#"(?:\\?"((?:[^"\\\n]|\\.)*)"|'((?:[^'\n]|'')*)'|([^\s"',{}\[\]]+))"#;

static NAME: LazyLock<Regex> = LazyLock::new(|| regex(&format!("{ENDING}$")));

/// In each pattern, the group that matches is the value.
static PLACES: LazyLock<[Regex; 7]> = LazyLock::new(|| {
    let flag = format!("-{ENDING}|(?i-u:requirepass|masterauth|identified by)|redis-cli{FLAGS}-a");
    [
        // `password: VALUE` or `password=VALUE`
        regex(&format!(r#"{ENDING}\\?["']?[ \t]*[:=][ \t]*(?:&[a-zA-Z_-]+ +)?{VALUE}"#)),
        // `--password VALUE`, also as two items of a list
        regex(&format!(r#"(?:{flag})(?:["']?(?:,\s*|\r?\n *- +)| +){VALUE}"#)),
        // `://user:VALUE@host`
        regex(r#"://[^/\s:@"']*:([^/\s"']+)@"#),
        // `<password>VALUE</password>`
        regex(&format!(r"{ENDING}>([^<\s]+)</")),
        // `mysql -pVALUE`
        regex(&format!(r#"(?:^|[\s"'\[]){MYSQL}{FLAGS}-p["']?([^\s"',;\]]+)"#)),
        regex(r"(?:Bearer|Basic) +([0-9A-Za-z._~+/=-]+)"),
        regex(r"(?s)PRIVATE KEY-----\s*(.+?)\s*-----END"),
    ]
});

static PRIVATE_KEY: LazyLock<Pattern> =
    LazyLock::new(|| Pattern::new("PRIVATE KEY-----").expect("it is long enough"));

/// Whether a setting looks like a secret by its name. etcd's cluster token is only a name.
pub fn looks_secret(name: &str, value: &str) -> bool {
    NAME.is_match(name) && !is_cluster_token(name) && !is_switch(value)
}

/// Returns the positions of the values that look like secrets, in order and without overlap.
pub fn literals(text: &str) -> Vec<Range<usize>> {
    let places = PLACES.iter().flat_map(|place| place.captures_iter(text));
    let values = places.filter_map(|place| place.iter().skip(1).flatten().next());
    let values = values.filter(|value| {
        let name = text[..value.start()].trim_end_matches(|c: char| !c.is_alphanumeric());
        is_literal(value.as_str()) && !is_cluster_token(name)
    });

    // Several patterns may match the same text, so overlapping ranges are merged.
    let mut found: Vec<_> = values.map(|value| value.range()).collect();
    found.sort_by_key(|range| range.start);
    found.dedup_by(|next, last| {
        let overlaps = next.start < last.end;
        if overlaps {
            last.end = last.end.max(next.end);
        }
        overlaps
    });
    found
}

/// Masks the values that look like secrets, for display.
pub fn without_literals(text: &str) -> String {
    let mut shown = String::new();
    let mut end = 0;
    for range in literals(text) {
        shown.extend([&text[end..range.start], MASK]);
        end = range.end;
    }
    shown + &text[end..]
}

/// Whether a text has a private key in PEM format, however it is escaped, or as a JSON Web Key.
pub fn has_private_key(text: &str) -> bool {
    if PRIVATE_KEY.is_in(text.as_bytes()) || text.contains("PRIVATE KEY BLOCK-----") {
        return true;
    }
    let is_web_key = text.contains("\"kty\"");
    let has_private_member = || text.contains("\"d\"") || text.contains("\"k\"");
    is_web_key && has_private_member()
}

/// Whether a value may be the secret itself. Templates, variables, paths and flags only say where
/// one is.
pub fn is_literal(value: &str) -> bool {
    let is_variable = |name: &str| !name.contains(char::is_lowercase);
    !is_switch(value)
        && value.contains(char::is_alphanumeric)
        && !value.strip_prefix('$').is_some_and(is_variable)
        && !["{{", "{%", "$(", "./", "/run/", "--"].iter().any(|mark| value.starts_with(mark))
}

fn is_switch(value: &str) -> bool {
    let switches = ["", "0", "1", "yes", "no", "on", "off", "true", "false", "none", "null"];
    switches.iter().any(|switch| value.eq_ignore_ascii_case(switch))
}

fn is_cluster_token(name: &str) -> bool {
    ["cluster-token", "cluster_token", "CLUSTER_TOKEN"].iter().any(|end| name.ends_with(end))
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is well-formed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literal_passwords_are_masked() {
        for text in [
            "with: { password: X7, user: app }",
            r#"{"apiKey": "X7", "DB_PASS": 'X7'}"#,
            r#"[--password=X7, "--requirepass", "X7", "redis://:X7@n1/?token=X7"]"#,
            "- --db-password\n- X7\nmasterauth X7\r\n",
            "<password>X7</password> redis-cli -h db -a X7 ping\nmysqladmin ping -p'X7'",
            "Authorization: Bearer X7{{ with.more }}",
            "-----BEGIN PRIVATE KEY-----\nX7\n-----END PRIVATE KEY-----",
        ] {
            assert_eq!(without_literals(text), text.replace("X7", MASK));
        }
    }

    #[test]
    fn references_and_other_settings_stay() {
        let text = "password: { secret_env: A }\npassword: \"{{ with.a }}\"\nbypass: cache\n\
            --password=$DB_PASSWORD --initial-cluster-token=one ALLOW_EMPTY_PASSWORD=yes\n\
            redis-cli save && cp -a /data /backup\nfind /var/lib/mysql -type f -print\n\
            PASSWORD_FILE: a.txt\nhttp://app:{{with.a}}@n1:80/ # without a password here";
        assert_eq!(without_literals(text), text);
        assert!(looks_secret("DB_PASS", "x") && !looks_secret("fencing_token", "true"));
    }
}
