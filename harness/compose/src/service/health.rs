//! `healthcheck`.

use std::time::Duration;

use anyhow::{Result, bail};
use serde_yaml::Value;

use super::Service;
use crate::section::Section;

/// Docker's default of `interval` and `timeout`.
const DEFAULT_TIME: Duration = Duration::from_secs(30);
/// Docker's default of `retries`.
const DEFAULT_RETRIES: u32 = 3;
/// The default of `ready.within`. Nodes start more slowly under faults than a check may assume.
const WITHIN_MIN: Duration = Duration::from_secs(30);
/// The default of `ready.timeout`, likewise.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);
/// Many files retry almost forever, but a run must end.
const WITHIN_MAX: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
pub(crate) struct Health {
    pub(crate) command: Vec<String>,
    /// How long Docker would take to call the container unhealthy.
    pub(crate) within: Duration,
    /// How long one check may take, if that is more than `ready` allows by default.
    pub(crate) timeout: Option<Duration>,
}

impl Service {
    pub(super) fn read_health(&mut self, mut keys: Section) -> Result<()> {
        let command = command(&mut keys)?;
        if keys.flag("disable")? != Some(true) && !command.is_empty() {
            let timeout = time(&mut keys, "timeout")?;
            let within = within(&mut keys, timeout)?;
            let timeout = (timeout > TIMEOUT_MIN).then(|| timeout.min(within));
            self.health = Some(Health { command, within, timeout });
        }
        self.ignored.extend(keys.rest());
        Ok(())
    }
}

/// Returns no words if there is no test.
fn command(keys: &mut Section) -> Result<Vec<String>> {
    let is_script = keys.get("test").is_some_and(Value::is_string);
    let test = keys.texts("test")?;
    let shell = |script: &[String]| [&["/bin/sh".into(), "-c".into()], script].concat();
    let is_blank = |script: &[String]| script.concat().trim().is_empty();
    Ok(match test.split_first().map(|(kind, words)| (kind.as_str(), words)) {
        // As after an unset variable. Such a test could not fail.
        _ if is_script && is_blank(&test) => Vec::new(),
        Some(("CMD-SHELL", script @ [_, ..])) if is_blank(script) => Vec::new(),
        _ if is_script => shell(&test),
        None | Some(("NONE", _)) => Vec::new(),
        Some(("CMD", words @ [_, ..])) => words.into(),
        Some(("CMD-SHELL", script @ [_, ..])) => shell(script),
        _ => bail!("`healthcheck.test` must be a string, [CMD, …], [CMD-SHELL, …] or [NONE]"),
    })
}

fn time(keys: &mut Section, key: &str) -> Result<Duration> {
    Ok(keys.duration(key)?.filter(|time| !time.is_zero()).unwrap_or(DEFAULT_TIME))
}

fn within(keys: &mut Section, timeout: Duration) -> Result<Duration> {
    let attempt = time(keys, "interval")?.saturating_add(timeout);
    let retries = keys.number("retries")?.filter(|retries| *retries > 0).unwrap_or(DEFAULT_RETRIES);
    let start = keys.duration("start_period")?.unwrap_or_default();
    Ok(attempt.saturating_mul(retries).saturating_add(start).clamp(WITHIN_MIN, WITHIN_MAX))
}
