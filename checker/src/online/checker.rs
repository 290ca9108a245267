//! Runs all applicable checks on a growing history.

use std::path::Path;

use checker_algorithms::linearizability;
use checker_base::history::{Event, EventType, Malformed, Process};
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::trace;
use checker_timeline::plan::RunPlan;

use super::followed::Followed;
use super::prefix::Prefix;
use super::registers::{Detection, Registers};
use super::traces::Traces;
use crate::checks;
use crate::settings::Settings;

/// The most events that are kept while the model is unknown.
const UNDETERMINED_EVENTS_MAX: usize = 100_000;
/// The most events of registers that are kept for the offline checker.
const FALLBACK_EVENTS_MAX: u64 = 200_000;

/// Checks a history event by event, and the traces of the nodes with it.
///
/// Registers are checked at every event ([`Registers`]). Everything else is checked whenever the
/// caller asks for it, on the events so far.
#[derive(Debug)]
pub struct Checker {
    registers: Option<Registers>,
    /// The history of the registers, for keys that [`Registers`] cannot check, and to explain what
    /// it detects. Dropped after many events if there is no such key.
    fallback: Option<Prefix>,
    /// The history of everything but registers.
    prefix: Option<Prefix>,
    /// The events so far, while the model is unknown.
    undetermined: Option<Vec<Event>>,
    settings: Settings,
    /// The traces of a run.
    traces: Option<Traces>,
}

impl Checker {
    /// Creates a checker for a history that begins with the next event. The history is checked by
    /// all of these models, or by a guessed one if there is none. The model and the certificate in
    /// the settings are ignored.
    pub fn new(models: &[Model], settings: &Settings) -> Self {
        // Only the offline checker lets objects begin with a value.
        let begin_empty = settings.options.initial.is_empty();
        let is_register =
            |model: &Model| begin_empty && matches!(model, Model::Register | Model::CasRegister);
        let (registers, others): (Vec<_>, Vec<_>) = models.iter().copied().partition(is_register);
        let prefix = |models: Vec<_>| {
            if models.is_empty() { None } else { Some(Prefix::new(models, settings)) }
        };
        Self {
            registers: if registers.is_empty() { None } else { Some(Registers::default()) },
            fallback: prefix(registers),
            prefix: prefix(others),
            undetermined: models.is_empty().then(Vec::new),
            settings: settings.clone(),
            traces: None,
        }
    }

    /// Creates a checker for a run. Its history begins with the next event, and the directory of
    /// traces need not exist yet.
    ///
    /// # Errors
    ///
    /// If this version does not know the model of the plan.
    pub fn of_run(plan: &RunPlan, traces: &Path, settings: &Settings) -> Result<Self, String> {
        let (models, consistency) = checks::models_of(plan, settings.consistency)?;
        let settings = Settings { consistency, options: plan.options.clone(), ..settings.clone() };
        let checker = Self::new(&models, &settings);
        let traces = Traces::new(traces, &[&plan.checks[..], &plan.optional_checks].concat());
        Ok(Self { undetermined: None, traces: Some(traces), ..checker })
    }

    /// Processes the next event. Returns a report if the events so far contain a violation and
    /// those before did not.
    ///
    /// # Errors
    ///
    /// If the event cannot follow the previous ones.
    pub fn push(&mut self, event: &Event) -> Result<Option<CheckReport>, Malformed> {
        // While the model is undetermined, the event is kept for later.
        let Some(waiting) = &mut self.undetermined else { return self.take(event) };
        waiting.push(event.clone());
        if waiting.len() < UNDETERMINED_EVENTS_MAX && !reports_change(event) {
            return Ok(None);
        }
        self.decide();
        for event in self.undetermined.take().unwrap_or_default() {
            let report = self.take(&event)?;
            if report.is_some() {
                return Ok(report);
            }
        }
        Ok(None)
    }

    /// Checks everything that is not checked at every event, if there is something new and the last
    /// look is long enough ago. Looks at the history take at most a quarter of the time, and looks
    /// at the traces as much again. Call this several times a second.
    ///
    /// # Errors
    ///
    /// If a trace is malformed.
    pub fn look(&mut self) -> Result<Option<CheckReport>, trace::Error> {
        let needs_fallback = self.registers.as_ref().is_some_and(Registers::has_left);
        let fallback = if needs_fallback { self.fallback.as_mut() } else { None };
        let found = self.prefix.iter_mut().chain(fallback).find_map(Prefix::look);
        let found = match (found, &mut self.traces) {
            (None, Some(traces)) => traces.look()?,
            (found, _) => found,
        };
        Ok(found)
    }

    /// Returns how many blocks and writes of registers operations can still join
    /// ([`Registers::live`]).
    pub fn live(&self) -> usize {
        self.registers.as_ref().map_or(0, Registers::live)
    }

    /// Returns how far the history has been checked.
    pub fn followed(&self) -> Followed {
        let mut followed = self.registers.as_ref().map(Registers::followed).unwrap_or_default();
        if self.fallback.as_ref().is_some_and(|fallback| fallback.left().is_none()) {
            // The fallback still checks the keys that `Registers` has given up.
            followed.left.clear();
        }
        if let Some(reason) = self.prefix.as_ref().and_then(Prefix::left) {
            followed.left.push(("the history".into(), reason.into()));
        }
        followed
    }

    /// Chooses the checker by the operations so far. Only a write identifies a register.
    fn decide(&mut self) {
        let waiting = self.undetermined.iter().flatten();
        let prefix = Some(Prefix::new(vec![], &self.settings));
        let begin_empty = self.settings.options.initial.is_empty();
        let is_register_write = |event: &Event| ["write", "cas"].contains(&event.f.as_str());
        if begin_empty && waiting.into_iter().any(is_register_write) {
            self.registers = Some(Registers::default());
            self.fallback = prefix;
        } else {
            self.prefix = prefix;
        }
    }

    fn take(&mut self, event: &Event) -> Result<Option<CheckReport>, Malformed> {
        if let Some(prefix) = &mut self.prefix {
            prefix.push(event)?;
        }
        let Some(registers) = &mut self.registers else { return Ok(None) };
        let detection = registers.push(event)?;
        if let Some(fallback) = &mut self.fallback {
            fallback.push(event)?;
        }
        if registers.events() == FALLBACK_EVENTS_MAX && !registers.has_left() {
            self.fallback = None;
        }
        Ok(detection.map(|detection| self.explain(&detection)))
    }

    fn explain(&self, detection: &Detection) -> CheckReport {
        let violations = match self.fallback.as_ref().and_then(Prefix::violation) {
            Some(report) => report.violations,
            None => vec![detection.unexplained()],
        };
        let detail = "no order of the operations explains this completion";
        CheckReport::invalid(linearizability::NAME, detail, violations)
    }
}

/// Whether an event identifies the model. A read does not, because other objects are read too.
fn reports_change(event: &Event) -> bool {
    let is_invocation = event.event_type == EventType::Invoke;
    matches!(event.process, Process::Client(_)) && is_invocation && event.f != "read"
}
