//! The content of `verdict.json`.

use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use super::outcome::Analysis;
use crate::properties::incidents::Incident;
use crate::properties::warnings::Warning;
use crate::verdict::Judgement;

/// A [`Judgement`], which is released and cannot grow, with what later versions add to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunVerdict {
    /// The results of the checks.
    #[serde(flatten)]
    pub judgement: Judgement,
    /// What the faults did to the system.
    #[serde(default)]
    pub incidents: Vec<Incident>,
    /// What makes a pass worth less.
    #[serde(default)]
    pub warnings: Vec<Warning>,
}

impl RunVerdict {
    /// Returns the verdict of an analysis.
    pub fn of(analysis: &Analysis) -> Self {
        let (incidents, warnings) = (analysis.incidents.clone(), analysis.run_warnings.clone());
        Self { judgement: analysis.judged.judgement.clone(), incidents, warnings }
    }
}

impl From<Judgement> for RunVerdict {
    fn from(judgement: Judgement) -> Self {
        Self { judgement, incidents: Vec::new(), warnings: Vec::new() }
    }
}

impl Deref for RunVerdict {
    type Target = Judgement;

    fn deref(&self) -> &Judgement {
        &self.judgement
    }
}

impl DerefMut for RunVerdict {
    fn deref_mut(&mut self) -> &mut Judgement {
        &mut self.judgement
    }
}
