//! What the generator of operations may do in a workload, beyond its mix.

use crate::workload::shape::Workload;

impl Workload {
    /// Whether clients write the value 0, which programs tend to take for "nothing".
    pub fn writes_zero(&self) -> bool {
        let kind = self.workload.kind.profile();
        let system = &self.system;
        let by_default = if system.maelstrom.is_some() && kind.maelstrom_omits_zero {
            false
        } else {
            system.file.is_none() || !kind.has_optional_value
        };
        self.may_write_zero() && self.workload.zero.unwrap_or(by_default)
    }

    /// Whether a register gets its 0 after the final reads, because the system may have 0 for none.
    pub fn writes_zero_at_end(&self) -> bool {
        let work = &self.workload;
        let writes = work.weights().iter().any(|(name, weight)| *name == "write" && *weight > 0);
        let is_open = self.may_write_zero() && work.zero.is_none() && !self.writes_zero();
        work.kind.profile().overwrites && writes && is_open
    }

    /// An initial value may be 0, and the files of nodes do not show which 0 is a write.
    fn may_write_zero(&self) -> bool {
        self.workload.initial.is_none() && !self.follows_writes()
    }

    /// Whether clients send operations that a correct system must refuse. They would count against
    /// a limit on the fraction of failures, or on the time between successes of one operation.
    pub fn provokes_refusals(&self) -> bool {
        let expect = &self.expect;
        expect.availability.is_none() && expect.gap_max.by_operation.is_empty()
    }

    /// Whether one request may poll several streams. Templates and client adapters know one key.
    pub(crate) fn polls_several_keys(&self) -> bool {
        self.system.maelstrom.is_some()
    }
}
