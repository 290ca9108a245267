//! `healthcheck`.

use std::time::Duration;

use anyhow::{Result, bail};
use serde_yaml::Value;

use super::Service;
use crate::section::Section;

/// Docker's default of `interval` and `timeout`.
const DEFAULT_TIME: Duration = Duration::from_secs(30);
/// Docker's default of `start_interval`.
const DEFAULT_START_INTERVAL: Duration = Duration::from_secs(5);
/// Docker's default of `retries`.
const DEFAULT_RETRIES: u32 = 3;
/// The default of `ready.within`. Nodes start more slowly under faults than a check may assume.
const WITHIN_MIN: Duration = Duration::from_secs(30);
/// The default of `ready.timeout`. Shorter timeouts of checks are not carried over.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);
/// Many files retry almost forever, but a run must end.
const WITHIN_MAX: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
pub(crate) struct Health {
    pub(crate) command: Vec<String>,
    /// When Docker would run the first check.
    pub(crate) delay: Duration,
    /// How long Docker would take to call the container unhealthy.
    pub(crate) within: Duration,
    /// How long one check may take, if that is more than `ready` allows by default.
    pub(crate) timeout: Option<Duration>,
}

impl Service {
    pub(super) fn read_health(&mut self, mut keys: Section) -> Result<()> {
        let command = command(&mut keys)?;
        if keys.flag("disable")? != Some(true) && !command.is_empty() {
            let timeout = time(&mut keys, "timeout", DEFAULT_TIME)?;
            let (delay, within) = schedule(&mut keys, timeout)?;
            let timeout = if timeout > TIMEOUT_MIN { Some(timeout.min(within)) } else { None };
            self.health = Some(Health { command, delay, within, timeout });
        }
        self.ignored.extend(keys.rest());
        Ok(())
    }
}

/// Returns the command of `test`, or no words if there is no test.
fn command(keys: &mut Section) -> Result<Vec<String>> {
    let is_script = keys.get("test").is_some_and(Value::is_string);
    let test = keys.texts("test")?;
    let shell = |script: &[String]| [&["/bin/sh".into(), "-c".into()], script].concat();
    let is_blank = |script: &[String]| script.concat().trim().is_empty();
    // A script is blank after an unset variable, for example. Such a test could not fail.
    if is_script {
        return Ok(if is_blank(&test) { Vec::new() } else { shell(&test) });
    }
    Ok(match test.split_first().map(|(kind, words)| (kind.as_str(), words)) {
        Some(("CMD-SHELL", script @ [_, ..])) if is_blank(script) => Vec::new(),
        None | Some(("NONE", _)) => Vec::new(),
        Some(("CMD", words @ [_, ..])) => words.into(),
        Some(("CMD-SHELL", script @ [_, ..])) => shell(script),
        _ => bail!("`healthcheck.test` must be a string, [CMD, …], [CMD-SHELL, …] or [NONE]"),
    })
}

/// Reads a duration. Zero means the default, as in Docker.
fn time(keys: &mut Section, key: &str, default: Duration) -> Result<Duration> {
    Ok(keys.duration(key)?.filter(|time| !time.is_zero()).unwrap_or(default))
}

/// Returns the time of the first check, and the limit of a start.
fn schedule(keys: &mut Section, timeout: Duration) -> Result<(Duration, Duration)> {
    let interval = time(keys, "interval", DEFAULT_TIME)?;
    let start_interval = time(keys, "start_interval", DEFAULT_START_INTERVAL)?;
    let retries = keys.number("retries")?.filter(|retries| *retries > 0).unwrap_or(DEFAULT_RETRIES);
    let start = keys.duration("start_period")?.unwrap_or_default();

    // Docker checks at `start_interval` during the start period, and at `interval` otherwise.
    let delay = if start.is_zero() { interval } else { start_interval.min(start) };
    // Leave room for `WITHIN_MIN`, because `clamp` panics if its bounds cross.
    let delay = delay.min(WITHIN_MAX - WITHIN_MIN);
    let within = interval.saturating_add(timeout).saturating_mul(retries).saturating_add(start);
    Ok((delay, within.clamp(delay + WITHIN_MIN, WITHIN_MAX)))
}
