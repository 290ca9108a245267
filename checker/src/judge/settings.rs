//! The settings and the result of [`analyze`](super::analyze).

use std::ops::Deref;

use super::{JudgeOptions, Judged};
use crate::history::{FieldMap, ReadOptions};
use crate::properties::CheckOptions;

/// How to check a history. It has all of [`JudgeOptions`], and may get more fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Settings {
    /// Model, consistency and limits. [`Settings::options`] replaces its options.
    pub base: JudgeOptions,
    /// The options of the checks of a history file. A run directory has its own.
    pub options: CheckOptions,
    /// The names that a history file has for fields.
    pub fields: FieldMap,
}

impl Settings {
    /// Returns how a history file is read.
    pub fn read_options(&self) -> ReadOptions {
        ReadOptions {
            limits: self.input_limits,
            fields: self.fields.clone(),
            ..ReadOptions::default()
        }
    }
}

impl From<JudgeOptions> for Settings {
    fn from(mut base: JudgeOptions) -> Self {
        Self {
            options: std::mem::take(&mut base.options).into(),
            base,
            fields: FieldMap::default(),
        }
    }
}

impl Deref for Settings {
    type Target = JudgeOptions;

    fn deref(&self) -> &JudgeOptions {
        &self.base
    }
}

/// The result of checking a history file or a run directory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Analysis {
    /// The verdict, with its evidence.
    pub judged: Judged,
    /// What the input had that no check used, and what was assumed about it.
    pub warnings: Vec<String>,
    /// How one line of each shape was read, unless the file is in a native format.
    pub readings: Vec<String>,
}
