//! Decides what the exit status of a command means, if Faultline did not kill it.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::LazyLock;

use checker::nemesis::ProcessEnd;
use checker::run_checks::commands::End;
use faultline_base::sanitize::secrets;
use faultline_spec::workload::{MayFail, Suite};
use regex::{Regex, RegexBuilder};

/// So much of an error goes into the pattern that is suggested for it.
const PATTERN_CHARS_MAX: usize = 100;
/// How the programs that start a command begin their errors.
const STARTERS: [&str; 3] = ["faultline guard: ", "faultline intercept: ", "faultline enter: "];

/// How interpreters and test runners say what a shell says with exit code 127. Behaviour cannot
/// show this: a check of the suite's own records, or for a lost file, contacts no node either.
const LOAD_ERRORS: [&str; 7] = [
    r"^(E +)?(Import|ModuleNotFound|Indentation)Error\b|: No module named |: can't open file '",
    r"^ +\^+\nSyntaxError: .*\s*\z",
    r"^(=+ )?(no tests ran|\d+ deselected) in |Interrupted: \d+ errors? during collection",
    r": error: (unrecognized arguments|the following arguments are required)",
    r"^FAIL\s.*\[(build|setup) failed\]|^error: could not compile ",
    r"^Error.*: (Cannot find (module|package)|Could not find or load main class) ",
    r": \d+: Syntax error: |: syntax error near unexpected token ",
];

/// Whether the output says that the code of a command could not be loaded.
pub(super) fn is_load_error(output: &str) -> bool {
    static ANY: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(&format!("(?m){}", LOAD_ERRORS.join("|"))).expect("it is well-formed")
    });
    ANY.is_match(output)
}

/// Picks the line of an output that most likely says why a command failed, for the report.
pub(super) fn error_line(output: &str) -> &str {
    /// How pytest, most other programs and `go test` print an error.
    static FORMS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
        [
            r"^E   \S",
            r"(?i)(error|exception|fatal|panic)(\]|( [0-9(\[][^:]*)?:) +\w",
            r"_test\.go:\d+: \S",
        ]
        .map(|form| Regex::new(form).expect("it is well-formed"))
    });
    let lines = || output.lines().map(str::trim).filter(|line| !line.is_empty());
    let found = FORMS.iter().find_map(|form| lines().find(|line| form.is_match(line)));
    found.or_else(|| lines().next_back()).unwrap_or_default()
}

/// Returns a regular expression for the error in an output, whatever its numbers are.
pub(super) fn error_pattern(output: &str) -> String {
    static NUMBER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("[0-9]+").expect("it is well-formed"));
    let error =
        String::from_iter(error_line(&secrets::masked(output)).chars().take(PATTERN_CHARS_MAX));
    NUMBER.replace_all(&regex::escape(&error), r"\d+").into()
}

/// Whether a fault can have reached an execution.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Exposure {
    #[default]
    NoIncident,
    /// It ran while a fault was active, or one of its requests had trouble.
    Reached,
    /// It ran later in an incident, and each of its requests got a result.
    Untouched,
    /// It ran later in an incident, and its requests could not be read.
    Unknown,
}

/// What the workload says about outcomes.
pub(super) struct Rules {
    may_fail_in_incidents: bool,
    info_exits: Vec<u8>,
    info_output: Option<Regex>,
    ok_output: Option<Regex>,
}

/// What may explain a failure.
#[derive(Clone, Copy, Default)]
pub(super) struct Circumstances {
    /// Whether `info_exits` and `info_output` apply.
    pub(super) may_lose_connection: bool,
    pub(super) exposure: Exposure,
    pub(super) had_disk_error: bool,
    pub(super) is_intercepted: bool,
    /// Whether a fault may have limited its open files.
    pub(super) may_be_limited: bool,
}

impl Rules {
    pub(super) fn of(suite: &Suite) -> Self {
        let compile = |pattern: &String| {
            RegexBuilder::new(pattern)
                .multi_line(true)
                .crlf(true)
                .build()
                .expect("it was validated")
        };
        Self {
            may_fail_in_incidents: suite.drivers_may_fail == Some(MayFail::DuringIncidents),
            info_exits: suite.info_exits.clone().unwrap_or_default(),
            info_output: suite.info_output.as_ref().map(compile),
            ok_output: suite.ok_output.as_ref().map(compile),
        }
    }

    pub(super) fn shows_work(&self, output: &str) -> bool {
        self.ok_output.as_ref().is_some_and(|pattern| pattern.is_match(output))
    }

    /// Whether a failure would be tolerated if its requests had shown trouble, and they may have.
    pub(super) fn may_tolerate(&self, status: Option<ExitStatus>, exposure: Exposure) -> bool {
        let has_exited = status.is_some_and(|it| ProcessEnd::from(it).signal().is_none());
        self.may_fail_in_incidents && exposure == Exposure::Unknown && has_exited
    }

    /// Returns how a command ended, also in words.
    pub(super) fn classify(
        &self,
        status: ExitStatus,
        output: &str,
        circumstances: Circumstances,
    ) -> (End, String) {
        let (end, cause) = self.cause(&status.into(), output, circumstances);
        match status.code() {
            Some(code) => (end, format!("exit code {code}{cause}")),
            None => (end, format!("signal {}{cause}", status.signal().unwrap_or_default())),
        }
    }

    /// `Failed` fails the run, `Disturbed` makes it unknown, and `Tolerated` does neither.
    fn cause(
        &self,
        status: &ProcessEnd,
        output: &str,
        given: Circumstances,
    ) -> (End, &'static str) {
        let says = |words| output.to_lowercase().contains(words);
        let is_listed =
            self.info_exits.iter().any(|code| *status == ProcessEnd::Exited((*code).into()));
        if status.is_success() {
            return (End::Ok, "");
        }
        // `info_exits` can declare such a kill, as for a driver that runs under `timeout`.
        if status.is_external_kill() && !is_listed {
            return (End::Disturbed, ", a kill that did not come from Faultline");
        }
        // A program may exit or abort when its disk fails. A failed test is a claim of a bug, so
        // unlike a node, it does not get the benefit of the doubt for SIGILL.
        let is_bug = status.is_never_deliberate() || status.is_illegal_instruction();
        if given.had_disk_error && !is_bug {
            return (End::Tolerated, " after an injected disk error");
        }
        if given.may_be_limited && says("too many open files") {
            return (End::Tolerated, " at an injected limit of open files");
        }
        // A command that never started has tested nothing, so no declaration below may exempt it.
        let shell_cannot_start = matches!(status, ProcessEnd::Exited(126 | 127));
        if shell_cannot_start || STARTERS.iter().any(|it| output.starts_with(it)) {
            return (End::Disturbed, ", a program could not be started");
        }
        if says("can not load the antithesis native library") {
            return (End::Disturbed, ", its SDK cannot load libvoidstar.so: link it dynamically");
        }
        // The workload declares which failures it expects. A crash is one only by its exit code.
        let has_crashed = status.signal().is_some();
        let has_info_output = self.info_output.as_ref().is_some_and(|it| it.is_match(output));
        let is_declared = is_listed || (has_info_output && !has_crashed);
        if given.may_lose_connection && is_declared {
            return (End::Tolerated, "");
        }
        if self.may_fail_in_incidents && given.exposure == Exposure::Reached && !has_crashed {
            return (End::Tolerated, " during an incident");
        }
        // A signal can interrupt an intercepted file operation, which it cannot on a real disk.
        if given.is_intercepted && says("interrupted system call") {
            return (End::Disturbed, " after an EINTR that Faultline may have caused");
        }
        (End::Failed, "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_errors_differ_from_failed_checks() {
        for (output, expected) in [
            ("Traceback\nModuleNotFoundError: No module named 'a'\n", true),
            ("    if\n      ^\nSyntaxError: invalid syntax\n", true),
            ("=== no tests ran in 0.01s ===", true),
            ("2 deselected in 0.01s", true),
            ("FAIL\tbank [build failed]", true),
            ("1 failed, 1 deselected in 0.01s", false),
            (" ^\n\nSyntaxError: Unexpected end of JSON input\n    at JSON.parse", false),
            ("FileNotFoundError: No such file or directory: 'bank.db'", false),
        ] {
            assert_eq!(is_load_error(output), expected, "{output}");
        }
    }

    #[test]
    fn error_is_found_above_the_summary() {
        for error in
            ["E   assert 1 == 0", "OSError: reset", "ERROR 2013 (HY000): Lost", "a_test.go:7: EOF"]
        {
            assert_eq!(error_line(&format!("except OSError:\n  {error}\n1 failed\n")), error);
        }
        assert_eq!(error_line("1 failed\n\n"), "1 failed");
    }

    #[test]
    fn drivers_may_fail_only_if_a_fault_has_reached_them_and_may_not_crash() {
        let drivers_may_fail = Some(MayFail::DuringIncidents);
        let rules = Rules::of(&Suite { drivers_may_fail, ..Suite::default() });
        let end = |status, exposure| {
            let given = Circumstances { exposure, ..Circumstances::default() };
            rules.classify(ExitStatus::from_raw(status), "", given).0
        };
        assert_eq!(end(1 << 8, Exposure::Reached), End::Tolerated);
        assert_eq!(end(11, Exposure::Reached), End::Failed);
        for exposure in [Exposure::NoIncident, Exposure::Untouched, Exposure::Unknown] {
            assert_eq!(end(1 << 8, exposure), End::Failed);
            let may_tolerate =
                |status| rules.may_tolerate(Some(ExitStatus::from_raw(status)), exposure);
            assert_eq!(
                (may_tolerate(1 << 8), may_tolerate(11)),
                (exposure == Exposure::Unknown, false)
            );
        }
    }

    #[test]
    fn suggested_pattern_matches_the_error_with_other_numbers() {
        let pattern = error_pattern("Traceback\nOSError: [Errno 104] reset by 10.0.0.1\n");
        assert!(Regex::new(&pattern).unwrap().is_match("OSError: [Errno 104] reset by 10.0.0.23"));
    }

    #[test]
    fn only_a_stated_cause_exempts_a_failure_and_none_exempts_a_crash_or_a_foreign_kill() {
        let info_exits = Some(vec![2]);
        let info_output = Some("^refused$".into());
        let rules = Rules::of(&Suite { info_exits, info_output, ..Suite::default() });
        let last = Circumstances::default();
        let driver = Circumstances { may_lose_connection: true, ..last };
        let on_bad_disk = Circumstances { had_disk_error: true, ..driver };
        let exit = |code: i32| ExitStatus::from_raw(code << 8);
        let signal = ExitStatus::from_raw;
        for (status, output, circumstances, end) in [
            (exit(0), "refused", driver, End::Ok),
            (exit(1), "Too many open files", driver, End::Failed),
            (exit(2), "", driver, End::Tolerated),
            (exit(2), "", last, End::Failed),
            (exit(1), "a\nrefused\r\nb", driver, End::Tolerated),
            (exit(1), "", on_bad_disk, End::Tolerated),
            (signal(6), "", on_bad_disk, End::Tolerated),
            (signal(4), "", on_bad_disk, End::Failed),
            (signal(4), "refused", driver, End::Failed),
            (exit(136), "", on_bad_disk, End::Failed),
            (signal(11), "refused", on_bad_disk, End::Failed),
            (exit(139), "refused", driver, End::Failed),
            (signal(9), "refused", on_bad_disk, End::Disturbed),
            (exit(137), "refused", driver, End::Disturbed),
            (exit(127), "refused", driver, End::Disturbed),
            (exit(2), "panic: Can not load the Antithesis native library", last, End::Disturbed),
            (exit(4), "faultline guard: cannot run x", driver, End::Disturbed),
        ] {
            assert_eq!(rules.classify(status, output, circumstances).0, end, "{status} {output}");
        }
    }
}
