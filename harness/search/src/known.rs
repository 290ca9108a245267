//! Failures that a user knows and accepts for now.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::report::{
    check_of, is_named_by, is_outage, status_only, without_detail, without_signature,
};
use checker::run_checks::node_logs;
use faultline_base::bounded_file::read_text;
use faultline_spec::yaml::suggest;

/// The largest list that is read, in MiB.
const FILE_MIB_MAX: u64 = 1;
/// Ends a line that is meant to accept a signature with any detail.
const ANY_DETAIL: &str = " -- *";
const BEFORE_NEEDS: &str = "; needs: ";
const QUOTES: [char; 3] = ['`', '"', '\''];

/// The fingerprints of known failures.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// The file that lists them.
    path: PathBuf,
    /// The fingerprints, each with the number of its line.
    lines: BTreeMap<String, usize>,
    /// The numbers of the lines that had [`ANY_DETAIL`].
    deliberately_broad: BTreeSet<usize>,
}

impl Known {
    /// Reads a list: a fingerprint on each line, as `campaign` prints it. It may be an item of a
    /// Markdown list. `#` begins a comment.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let text = read_text(path, FILE_MIB_MAX).with_context(|| format!("{}", path.display()))?;
        Ok(Self::parse(path, &text))
    }

    /// Takes the lines of `known` in a gate, which have no comments.
    pub fn of_lines(lines: &[String]) -> Self {
        Self::new(Path::new(""), lines.iter().map(|line| line.trim()))
    }

    /// Returns the line that accepts a fingerprint.
    pub(crate) fn line_for(fingerprint: String) -> String {
        let is_enough = Self::of_lines(std::slice::from_ref(&fingerprint)).contains(&fingerprint);
        if is_enough { fingerprint } else { fingerprint + ANY_DETAIL }
    }

    pub(crate) fn parse(path: &Path, text: &str) -> Self {
        Self::new(path, text.lines().map(fingerprint))
    }

    fn new<'a>(path: &Path, lines: impl Iterator<Item = &'a str>) -> Self {
        let mut known = Self { path: path.into(), ..Self::default() };
        for (mut line, number) in lines.zip(1..) {
            if let Some(signature) = line.strip_suffix(ANY_DETAIL) {
                known.deliberately_broad.insert(number);
                line = signature;
            }
            if !line.is_empty() {
                known.lines.insert(line.into(), number);
            }
        }
        known
    }

    /// Returns a warning for each line that is none of these fingerprints, or too broad for one.
    pub fn not_among(&self, seen: &BTreeSet<&str>) -> Vec<String> {
        let seen = Vec::from_iter(seen.iter().copied());
        let mut warnings = Vec::new();
        for (line, number) in &self.lines {
            let mut named = seen.iter().filter(|violation| is_named_in(line, violation));
            let problem = match named.clone().next() {
                None => format!("no run has the violation `{line}`{}", suggest(line, &seen)),
                Some(_) => match named.find(|violation| self.is_too_broad(line, violation)) {
                    Some(crash) => refusal_of_broad_line(split_needs(crash).0),
                    None => continue,
                },
            };
            warnings.push(format!("{}:{number}: {problem}", self.path.display()));
        }
        warnings
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Whether some line accepts a fingerprint, which may be followed by the faults that it needs.
    pub(crate) fn contains(&self, violation: &str) -> bool {
        self.lines.keys().any(|line| self.accepts_by(line, violation))
    }

    /// Whether a line accepts this fingerprint by its signature, and does not accept every crash.
    pub(crate) fn names(&self, fingerprint: &str) -> bool {
        let signed = without_detail(fingerprint);
        self.lines.keys().any(|line| line.starts_with(signed) && self.accepts_by(line, fingerprint))
    }

    fn accepts_by(&self, line: &str, violation: &str) -> bool {
        is_named_in(line, violation) && !self.is_too_broad(line, violation)
    }

    /// Whether the line for a crash would accept other crashes too, and does not say so. An outage
    /// may have no signature that recurs, so its line needs none.
    fn is_too_broad(&self, line: &str, violation: &str) -> bool {
        let (fingerprint, _) = split_needs(violation);
        let broad = without_detail(fingerprint);
        let may_be_any_crash =
            broad != fingerprint || status_only(fingerprint) == Some(fingerprint);
        may_be_any_crash
            && !is_outage(fingerprint)
            && split_needs(line).0 == broad
            && !self.deliberately_broad.contains(&self.lines[line])
    }

    /// Whether a line has the fingerprint, alone or with the faults that it needs.
    pub(crate) fn mentions(&self, fingerprint: &str) -> bool {
        self.lines.keys().any(|line| {
            is_named_in(split_needs(line).0, fingerprint) && !self.is_too_broad(line, fingerprint)
        })
    }
}

/// Whether a failure of one result may be the `fingerprint` of another, with less of its signature.
/// A log line without a signature is no crash, so it is another failure than one that has it.
pub(crate) fn stands_for(name: &str, fingerprint: &str) -> bool {
    name == fingerprint || check_of(name) != node_logs::NAME && is_named_by(fingerprint, name)
}

/// Whether a line names a violation, and has the same faults if it has any.
fn is_named_in(line: &str, violation: &str) -> bool {
    let (name, required) = split_needs(line);
    let (fingerprint, needs) = split_needs(violation);
    // A line has lost its last quote, such as the one that closes the pattern of `node-logs`.
    let is_named = is_named_by(fingerprint, name)
        || without_signature(fingerprint).trim_end_matches(QUOTES) == name;
    is_named && (required.is_none() || required == needs)
}

fn refusal_of_broad_line(crash: &str) -> String {
    let advice = if without_detail(crash) == crash {
        "let the node print a message or a backtrace when it crashes".into()
    } else {
        format!("if this is the known crash, replace the line by `{crash}`")
    };
    format!(
        "this line fits different crashes, so it accepts none: {advice}; to accept them all, end \
         the line with `{ANY_DETAIL}`"
    )
}

/// Separates a fingerprint from the faults that a finding of a search needs.
fn split_needs(line: &str) -> (&str, Option<&str>) {
    match line.split_once(BEFORE_NEEDS) {
        Some((fingerprint, needs)) => (fingerprint.trim_end_matches(QUOTES), Some(needs)),
        None => (line, None),
    }
}

/// Returns the fingerprint on a line, without comment, bullet and quotes.
fn fingerprint(line: &str) -> &str {
    // A `#` begins a comment only at the start of the line, or after whitespace.
    let comment = line
        .match_indices('#')
        .find(|(at, _)| line[..*at].chars().next_back().is_none_or(char::is_whitespace));
    let line = comment.map_or(line, |(at, _)| &line[..at]).trim();
    let bullet = ["- ", "* ", "+ ", "• "].into_iter().find_map(|bullet| line.strip_prefix(bullet));
    bullet.unwrap_or(line).trim_matches(|c: char| c.is_whitespace() || QUOTES.contains(&c))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> Known {
        Known::parse(Path::new("known.txt"), text)
    }

    #[test]
    fn log_pattern_covers_all_its_crashes_and_a_crash_only_itself() {
        let pattern = "node-logs: … printed a line that matches `^Traceback`";
        let [one, other] = ["KeyError", "OSError"].map(|it| format!("{pattern} and reports {it}"));
        assert!(list(pattern).contains(&one) && list(&one).contains(&one));
        assert!(!list(&one).contains(&other));
    }

    #[test]
    fn outage_is_accepted_by_its_kind_or_by_parts_of_its_signature() {
        let kind = "progress: no write succeeded";
        let lease = format!("{kind} -- without a leader / no lease / peer is down");
        let peers = format!("{kind} -- without a leader / no peers / peer is down");
        assert!(list(kind).contains(&lease));
        assert!(list(&lease).contains(&lease) && !list(&lease).contains(&peers));

        let part = list(&format!("{kind} -- no lease"));
        assert!(part.contains(&lease) && !part.contains(&peers));
        assert_eq!(part.not_among(&[lease.as_str()].into()), [""; 0]);
        let after_kill = list(&format!("{kind} -- no lease; needs: kill"));
        assert!(after_kill.mentions(&lease) && !after_kill.contains(&lease));
        assert!(after_kill.contains(&format!("{lease}; needs: kill")));
    }

    #[test]
    fn line_to_paste_accepts_its_fingerprint() {
        let status = "nodes-alive: … terminated unexpectedly with exit code 1";
        for fingerprint in ["bank: total", status, &format!("{status} -- bad `entry` #")] {
            let line = Known::line_for(fingerprint.into());
            assert!(Known::of_lines(&[line]).contains(fingerprint), "{fingerprint}");
        }
    }

    #[test]
    fn lines_may_have_bullets_quotes_and_comments() {
        for line in [
            "linearizable: stale read   # issue 7",
            "- linearizable: stale read",
            " * `linearizable: stale read`\r",
            "\"linearizable: stale read\"\t#7",
        ] {
            let known = list(line);
            assert!(known.contains("linearizable: stale read"), "{line}: {known:?}");
        }
    }

    #[test]
    fn line_accepts_only_a_crash_that_continues_it_at_a_separator() {
        let crash = |rest: &str| format!("nodes-alive: … terminated unexpectedly with {rest}");
        let hook = crash("exit code 101 -- panicked ↵ no vote ↵ Set RUST_BACKTRACE");
        let both = crash("exit code 1 -- no vote / shutting down");
        let frames = crash("SIGSEGV, in debugCommand < call < processCommand");
        for (line, fingerprint, is_accepted) in [
            (&hook, &hook, true),
            (&crash("exit code 101 -- Set RUST_BACKTRACE"), &hook, false),
            (&crash("exit code 101 -- panicked"), &hook, false),
            (&crash("exit code 1 -- no vote"), &both, true),
            (&crash("exit code 1 -- no"), &both, false),
            (&crash("exit code 1 -- shutting down"), &both, false),
            (&crash("SIGSEGV, in debugCommand"), &frames, false),
        ] {
            let known = list(line);
            assert_eq!(known.contains(fingerprint), is_accepted, "{line}");
            assert_eq!(known.mentions(fingerprint), is_accepted, "{line}");
            assert_eq!(known.names(fingerprint), is_accepted, "{line}");
        }
    }

    #[test]
    fn line_without_the_detail_of_a_crash_accepts_it_only_with_a_star() {
        let status = "nodes-alive: … terminated unexpectedly with exit code 1";
        let no_vote = format!("{status} -- no vote, no leader");
        let no_entry = format!("{status} -- no entry");
        let exception = format!("{status}, KeyError in append");

        assert!(list(&no_vote).contains(&no_vote) && !list(&no_vote).contains(&no_entry));
        for crash in [no_vote.as_str(), status] {
            assert!(!list(status).contains(crash) && !list(status).mentions(crash));
            assert!(list(status).not_among(&[crash].into())[0].ends_with("` -- *`"));
        }
        let any = list(&format!("{status} -- *"));
        assert!(any.contains(&no_vote) && any.contains(status) && !any.contains(&exception));
        assert!(list(&exception).contains(&exception));
    }
}
