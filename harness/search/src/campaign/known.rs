//! Failures that a user knows and accepts for now.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::report::{
    Warning, WarningKind, is_crash_named_by, is_outage, is_outage_named_by, status_only,
    with_last_lines_only, without_detail, without_signature,
};
use faultline_base::bounded_file::read_text;
use faultline_spec::yaml::suggest;

use super::record::Record;
use super::results::Results;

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

    fn parse(path: &Path, text: &str) -> Self {
        let mut known = Self { path: path.into(), ..Self::default() };
        for (mut line, number) in text.lines().map(fingerprint).zip(1..) {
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

    /// Returns a warning for each line that is no violation of any run: it may be misspelt, or
    /// fixed.
    pub fn unmatched(&self, results: &Results) -> Vec<String> {
        let runs = results.runs().into_iter();
        let seen = runs.flat_map(|it| it.violations.iter().chain(it.former_fingerprints.values()));
        self.not_among(&seen.map(String::as_str).collect())
    }

    /// Returns a warning for each line that is none of these fingerprints.
    pub fn not_among(&self, seen: &BTreeSet<&str>) -> Vec<String> {
        let matched: BTreeSet<_> = seen.iter().flat_map(|it| spellings(it)).collect();
        let is_matched =
            |line: &str| matched.contains(line) || seen.iter().any(|it| accepts_by_part(line, it));
        let lines = self.lines.iter().filter(|(line, _)| !is_matched(line));
        let seen: Vec<_> = seen.iter().copied().collect();
        let warning = |(line, at): (&String, &usize)| {
            let hint = suggest(line, &seen);
            format!("{}:{at}: no run has the violation `{line}`{hint}", self.path.display())
        };
        lines.map(warning).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Whether some line accepts this fingerprint, exactly or in a broader form.
    pub(crate) fn contains(&self, fingerprint: &str) -> bool {
        spellings(fingerprint).iter().any(|line| self.lines.contains_key(*line))
            || self.lines.keys().any(|line| accepts_by_part(line, fingerprint))
    }

    /// Whether a line has this fingerprint with its signature, and does not accept every crash.
    pub(crate) fn names(&self, fingerprint: &str) -> bool {
        self.lines.contains_key(fingerprint)
            || self.lines.contains_key(without_detail(fingerprint))
            || self.lines.keys().any(|line| is_crash_named_by(fingerprint, line))
    }

    /// Warns if the line for a crash would accept other crashes too, which its author may not know.
    pub fn broad_line(&self, fingerprint: &str) -> Option<Warning> {
        // Such a line was the only way to accept an outage, so it must pass `--deny-warnings`.
        if is_outage(fingerprint) {
            return None;
        }
        let broad = without_detail(fingerprint);
        let advice = if broad != fingerprint {
            format!("if this is the known crash, replace the line by `{fingerprint}`")
        } else if status_only(fingerprint) == Some(fingerprint) {
            "let the node print a message or a backtrace when it crashes".into()
        } else {
            return None;
        };
        let is_broad = |line: &str| line == broad || has_only_last_lines(line, fingerprint);
        let (_, number) = self.lines.iter().find(|(line, _)| is_broad(without_needs(line)))?;
        if self.deliberately_broad.contains(number) {
            return None;
        }
        let advice = format!("{advice}; to accept them all, end the line with `{ANY_DETAIL}`");
        let message = format!("{}:{number} may accept different crashes", self.path.display());
        Some(Warning::new(WarningKind::BroadKnownLine, message, &advice))
    }

    /// Whether a line has the fingerprint, alone or with the faults that it needs.
    pub(crate) fn mentions(&self, fingerprint: &str) -> bool {
        let spellings = spellings(fingerprint).map(|it| it.trim_end_matches(QUOTES));
        let mut lines = self.lines.keys().map(|line| without_needs(line));
        lines.any(|line| spellings.contains(&line) || is_named_by_part(fingerprint, line))
    }

    /// Whether a violation of a run is known. One fingerprint of a crash may accept both.
    pub(crate) fn accepts(&self, record: &Record, violation: &str) -> bool {
        let mut aliases = record.logged_crashes.iter().filter_map(|it| it.alias_of(violation));
        let former = record.former_fingerprints.get(violation);
        let was_accepted = former.is_some_and(|former| self.contains(former));
        self.contains(violation) || was_accepted || aliases.any(|alias| self.names(alias))
    }

    /// Moves the known violations of a run to the end, so that a new one is named as its cause.
    pub fn new_first(&self, record: &Record) -> Record {
        let mut sorted = record.clone();
        sorted.violations.sort_by_key(|violation| self.accepts(record, violation));
        sorted
    }

    /// Whether every violation of a run is known. One new violation makes the run new.
    pub fn covers(&self, record: &Record) -> bool {
        let violations = &record.violations;
        !violations.is_empty() && violations.iter().all(|one| self.accepts(record, one))
    }
}

/// Returns the lines that accept a violation. One without a signature accepts every crash.
fn spellings(fingerprint: &str) -> [&str; 3] {
    let any_crash = without_signature(fingerprint).trim_end_matches(QUOTES);
    [fingerprint, without_detail(fingerprint), any_crash]
}

/// Whether a line has a part of a signature that suffices, and the same faults if any.
fn accepts_by_part(line: &str, fingerprint: &str) -> bool {
    let needs = |text: &str| text.split_once(BEFORE_NEEDS).map(|(_, needs)| needs.to_string());
    is_named_by_part(without_needs(fingerprint), without_needs(line))
        && needs(line) == needs(fingerprint)
}

/// Whether a line has only the end of a crash's message, which a panic hook prints for every crash.
fn has_only_last_lines(line: &str, fingerprint: &str) -> bool {
    with_last_lines_only(fingerprint) != fingerprint && is_crash_named_by(fingerprint, line)
}

fn is_named_by_part(fingerprint: &str, name: &str) -> bool {
    is_outage_named_by(fingerprint, name) || is_crash_named_by(fingerprint, name)
}

/// Removes the faults that a finding of a search needs from its line.
fn without_needs(line: &str) -> &str {
    line.split_once(BEFORE_NEEDS)
        .map_or(line, |(fingerprint, _)| fingerprint.trim_end_matches(QUOTES))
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
    use checker::report::LoggedCrash;

    use super::super::examples::{record, results};
    use super::super::record::RunOutcome;
    use super::*;

    fn list(text: &str) -> Known {
        Known::parse(Path::new("known.txt"), text)
    }

    #[test]
    fn known_failure_never_hides_a_new_one() {
        let known = list("# issue 7\nlinearizable: stale read\n\n  recovery: never  \n");
        let covers =
            |violations: &[&str]| known.covers(&record(1, RunOutcome::Violation, violations));
        assert!(covers(&["linearizable: stale read"]));
        assert!(covers(&["linearizable: stale read", "recovery: never"]));
        assert!(!covers(&["linearizable: stale read", "linearizable: lost write"]));
        assert!(!covers(&[]));
    }

    #[test]
    fn released_line_accepts_only_the_stale_reads_that_had_its_name() {
        let [stale, impossible] = ["linearizable: stale read", "linearizable: impossible result"];
        let plain = record(1, RunOutcome::Violation, &[stale]);
        let mut renamed = plain.clone();
        renamed.former_fingerprints.insert(stale.into(), impossible.into());

        assert!(list(stale).covers(&plain) && list(stale).covers(&renamed));
        assert!(list(impossible).covers(&renamed) && !list(impossible).covers(&plain));
        assert_eq!(list(impossible).unmatched(&results([renamed])), [""; 0]);
    }

    #[test]
    fn log_pattern_covers_all_its_crashes_and_a_crash_only_itself() {
        let pattern = "node-logs: … printed a line that matches `^Traceback`";
        let [one, other] = ["KeyError", "OSError"].map(|it| format!("{pattern} and reports {it}"));
        assert!(list(pattern).contains(&one) && list(&one).contains(&one));
        assert!(!list(&one).contains(&other));
    }

    #[test]
    fn either_exact_line_of_a_crash_accepts_it_and_released_lines_keep_their_meaning() {
        let any_exit = "nodes-alive: … terminated unexpectedly";
        let pattern = "node-logs: `Assert`";
        let exit = format!("{any_exit} with SIGABRT, assertion a in f");
        let line = format!("{pattern} and reports Assertion a");
        let mut run = record(1, RunOutcome::Violation, &[&exit, &line]);
        let crash = |fatal| [LoggedCrash { exit: exit.clone(), line: line.clone(), fatal }].into();
        run.logged_crashes = crash(false);
        assert!(list(&exit).covers(&run) && !list(&line).covers(&run));
        run.logged_crashes = crash(true);
        let both = format!("{any_exit}\n{pattern}");
        let other = format!("{any_exit} with SIGABRT");
        let covers = |text: &str| list(text).covers(&run);
        assert!(covers(&exit) && covers(&line) && covers(&both));
        assert!(!covers(any_exit) && !covers(pattern) && !covers(&other));
        assert!(
            !list(&other).mentions(&exit) && list(&format!("{exit}; needs: a")).mentions(&exit)
        );
    }

    #[test]
    fn outage_is_accepted_by_its_released_line_or_by_parts_of_its_signature() {
        let released = "progress: no write succeeded";
        let lease = format!("{released} -- without a leader / no lease / peer is down");
        let peers = format!("{released} -- without a leader / no peers / peer is down");
        assert!(list(released).contains(&lease) && list(released).broad_line(&lease).is_none());
        assert!(list(&lease).contains(&lease) && !list(&lease).contains(&peers));

        let part = list(&format!("{released} -- no lease"));
        assert!(part.contains(&lease) && !part.contains(&peers));
        assert_eq!(part.not_among(&[lease.as_str()].into()), [""; 0]);
        let after_kill = list(&format!("{released} -- no lease; needs: kill"));
        assert!(after_kill.mentions(&lease) && !after_kill.contains(&lease));
        assert!(after_kill.contains(&format!("{lease}; needs: kill")));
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
            let run = record(1, RunOutcome::Violation, &["linearizable: stale read"]);
            assert!(known.covers(&run), "{line}: {known:?}");
        }
    }

    #[test]
    fn line_that_matches_nothing_gets_a_warning_with_the_nearest_fingerprint() {
        let run = record(1, RunOutcome::Violation, &["linearizable: stale read"]);
        let known = list("linearizable: stale read\n# note\nlinearisable: stale read\n");
        assert_eq!(
            known.unmatched(&results([run])),
            ["known.txt:3: no run has the violation `linearisable: stale read`; did you mean \
              `linearizable: stale read`?"]
        );
    }

    #[test]
    fn line_of_570dc957_accepts_the_crashes_that_it_did() {
        let crash = |rest: &str| format!("nodes-alive: … terminated unexpectedly with {rest}");
        let hook = crash("exit code 101 -- panicked ↵ no vote ↵ Set RUST_BACKTRACE");
        let both = crash("exit code 1 -- no vote / shutting down");
        let frames = crash("SIGSEGV, in debugCommand < call < processCommand");
        for (line, fingerprint, is_accepted, is_broad) in [
            (&hook, &hook, true, false),
            (&crash("exit code 101 -- Set RUST_BACKTRACE"), &hook, true, true),
            (&crash("exit code 101 -- panicked ↵ a gap ↵ Set RUST_BACKTRACE"), &hook, false, false),
            (&crash("exit code 1 -- no vote"), &both, true, false),
            (&crash("exit code 1 -- no"), &both, false, false),
            (&crash("exit code 1 -- shutting down"), &both, false, false),
            (&crash("SIGSEGV, in debugCommand"), &frames, true, false),
            (&crash("SIGABRT, KeyError in a"), &crash("SIGABRT, KeyError in a < b"), false, false),
            (&crash("SIGSEGV, in debugCommand < call"), &frames, false, false),
        ] {
            let known = list(line);
            assert_eq!(known.contains(fingerprint), is_accepted, "{line}");
            assert_eq!(known.mentions(fingerprint), is_accepted, "{line}");
            assert_eq!(known.broad_line(fingerprint).is_some(), is_broad, "{line}");
        }
    }

    #[test]
    fn line_without_the_detail_of_a_crash_accepts_what_it_did_with_a_warning() {
        let status = "nodes-alive: … terminated unexpectedly with exit code 1";
        let no_vote = format!("{status} -- no vote, no leader");
        let no_entry = format!("{status} -- no entry");
        let exception = format!("{status}, KeyError in append");

        assert!(list(&no_vote).contains(&no_vote) && !list(&no_vote).contains(&no_entry));
        assert!(list(status).contains(&no_vote) && !list(status).contains(&exception));
        assert!(list(status).broad_line(&no_vote).unwrap().advice.contains(&no_vote));
        assert!(list(status).broad_line(status).is_some());
        let any = list(&format!("{status} -- *"));
        assert!(any.contains(&no_vote) && any.contains(status) && any.broad_line(status).is_none());
        assert!(list(&no_vote).broad_line(&no_vote).is_none());
        assert!(list(&exception).broad_line(&exception).is_none());
    }
}
