//! A correct server, as a machine for the search: it applies the writes in one order, and a read
//! returns a version that is recent enough.
//!
//! Only writes are steps. Each takes effect as late as possible, which keeps old versions readable
//! longest. If every value has one write and only the age is limited, the first step that passes
//! the outlook is right (Gibbons and Korach 1997). With a limit of versions, the write whose reads
//! end first goes first, unless a read needs others before it.

use checker_base::history::NEVER;

use super::super::backtracking::{Links, Machine, hash};
use super::accesses::{Access, Kind};
use super::outlook::{Demand, NONE, Outlook};
use super::spares::Spares;
use super::versions::{Bounds, Versions};

/// A choice of the next write. The search tries steps in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    class: Class,
    priority: u32,
    write: u32,
}

/// How promising a write is, from the most to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    /// It writes what the operation at the deadline needs.
    Wanted,
    /// It must take effect by some event.
    Required,
    /// Its outcome is unknown, and it need not take effect.
    Spare,
}

/// What a step replaced.
pub(super) struct Undo {
    progress: Progress,
    first_unwritten: u32,
    /// The length of [`Primary::limits`].
    limits: u32,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// How many reads are explained, in order of completion.
    reads: u32,
    /// How many of the writes with a limit are left.
    owed: u32,
}

/// The server of one register.
pub(super) struct Primary<'a> {
    accesses: &'a [Access],
    outlook: Outlook,
    versions: Versions<'a>,
    versions_behind_max: Option<u32>,
    spares: Spares,
    /// The required writes that are left, in order of invocation.
    by_invocation: Links,
    /// The required writes that are left, in the order in which they are due.
    by_due: Links,
    /// The position of each required write among all of them, by due date.
    ranks: Vec<u32>,
    /// By rank: the greatest version that a write may get, since a read of an earlier one follows.
    limits: Vec<u32>,
    is_written: Vec<bool>,
    /// By value: its first write that is left.
    first_unwritten: Vec<u32>,
    /// By value: how many cas have replaced it.
    replacements: Vec<u32>,
    progress: Progress,
    /// The XOR of the hashes of all writes that have taken effect.
    written: u128,
}

impl<'a> Primary<'a> {
    pub(super) fn new(accesses: &'a [Access], bounds: Bounds) -> Self {
        let outlook = Outlook::of(accesses);
        let count = accesses.len();
        let mut ranks = vec![NONE; count];
        (0..).zip(&outlook.required).for_each(|(rank, at)| ranks[*at as usize] = rank);
        let required = (0..count as u32).filter(|at| ranks[*at as usize] != NONE);
        let mut primary = Self {
            accesses,
            versions: Versions::new(accesses, &outlook, bounds),
            versions_behind_max: bounds.versions_behind_max,
            spares: Spares::new(accesses, &outlook),
            by_invocation: Links::new(count, required),
            by_due: Links::new(count, outlook.required.iter().copied()),
            ranks,
            limits: Vec::new(),
            is_written: vec![false; count],
            first_unwritten: outlook.values.iter().map(|value| value.first_write).collect(),
            replacements: vec![0; outlook.values.len()],
            progress: Progress::default(),
            written: 0,
            outlook,
        };
        primary.advance();
        primary
    }

    /// Explains the reads that need no further write, and notes what the current value demands.
    fn advance(&mut self) {
        let due = self.by_due.iter().next().map_or(NEVER, |at| self.due(at));
        while self.next_read().is_some_and(|it| it.completed < due && self.versions.explain(it)) {
            self.progress.reads += 1;
        }

        let Some(behind) = self.versions_behind_max else { return };
        // The writes that are due before the last read of the current value begins must all fit
        // into the next `behind` versions.
        let read = self.demand(self.versions.current(), NONE).invoked;
        while let Some(at) = self.outlook.required.get(self.limits.len()).copied()
            && self.due(at) < read
            && self.progress.owed <= behind
        {
            self.limits.push((self.versions.len() - 1).saturating_add(behind));
            self.progress.owed += u32::from(!self.is_written[at as usize]);
        }
    }

    fn next_read(&self) -> Option<&'a Access> {
        let at = self.outlook.reads.get(self.progress.reads as usize)?;
        Some(&self.accesses[*at as usize])
    }

    fn due(&self, write: u32) -> u32 {
        self.outlook.writes[write as usize].due
    }

    /// Returns the first write of a value that is left, other than `without`.
    fn unwritten(&self, value: u32, without: u32) -> u32 {
        let mut at = self.first_unwritten[value as usize];
        while at != NONE && (at == without || self.is_written[at as usize]) {
            at = self.outlook.writes[at as usize].next;
        }
        at
    }

    /// Returns what the writes of a value that are left, other than `without`, are too late for.
    fn demand(&self, value: u32, without: u32) -> Demand {
        match self.unwritten(value, without) {
            NONE => self.outlook.values[value as usize].demand,
            at => self.outlook.writes[at as usize].demand_before,
        }
    }

    /// Returns what limits the next write, or nothing if the current value must stay.
    fn situation(&self) -> Option<Situation> {
        let deadline = self.deadline()?;
        let current = self.versions.current();
        let demand = self.demand(current, NONE);
        let is_overdrawn = self.versions_behind_max.is_some_and(|it| self.progress.owed > it);
        if deadline < demand.earliest || is_overdrawn {
            return None;
        }

        let mut left = self.by_due.iter();
        let first = left.next();
        let second = left.next();
        let read = self.next_read().filter(|read| read.completed == deadline);
        let urgent = match read {
            Some(read) => read.kind,
            None => self.accesses[first? as usize].kind,
        };
        let needs_write = read.is_some() || !urgent.accepts(current);
        Some(Situation {
            deadline,
            current,
            needs_cas: self.replacements[current as usize] < demand.replacements,
            wanted: needs_write.then_some(urgent),
            first: first.unwrap_or(NONE),
            dues: [first, second].map(|at| at.map_or(NEVER, |at| self.due(at))),
        })
    }

    /// Returns a write as a step, unless it is impossible now.
    fn step(&self, write: u32, now: &Situation) -> Option<Step> {
        let Access { kind, invoked, .. } = self.accesses[write as usize];
        let fits = match kind.expected() {
            Some(old) => old == now.current,
            None => !now.needs_cas,
        };
        if !fits || invoked >= now.deadline {
            return None;
        }

        let value = kind.written()?;
        let demand = self.demand(value, write);
        let due = self.due(write);
        let [first_due, second_due] = now.dues;
        let next_due = if write == now.first { second_due } else { first_due };
        // The next write would replace the value too early for one of its reads.
        if next_due < demand.earliest {
            return None;
        }

        let is_repeated = self.outlook.is_repeated(value);
        // Almost any write explains a mismatch, so a spare one is the last choice.
        let suits = |kind: Kind| {
            let is_worthwhile = due != NEVER || kind.observed() == Some(value);
            kind.accepts(value) && is_worthwhile
        };
        let is_wanted = is_repeated && now.wanted.is_some_and(suits);
        let (class, priority) = if is_wanted {
            (Class::Wanted, due)
        } else if due == NEVER {
            (Class::Spare, 0)
        } else if is_repeated && self.has_rival(value, write) {
            (Class::Required, due)
        } else {
            (Class::Required, invoked.max(demand.invoked))
        };
        Some(Step { class, priority, write })
    }

    /// Whether another write of its value can take effect before a write is due.
    fn has_rival(&self, value: u32, write: u32) -> bool {
        let rival = self.accesses.get(self.unwritten(value, write) as usize);
        rival.is_some_and(|rival| rival.completed != NEVER && rival.invoked < self.due(write))
    }

    /// Returns the best step after another, of the writes up to a rank.
    fn best(
        &self,
        now: &Situation,
        after: Option<Step>,
        rank: u32,
        work: &mut u64,
    ) -> Option<Step> {
        let mut step = |write: u32| {
            *work += 1;
            if self.ranks[write as usize] > rank {
                return None;
            }
            self.step(write, now).filter(|step| Some(*step) > after)
        };
        let is_invoked = |at: &u32| self.accesses[*at as usize].invoked < now.deadline;
        let required = self.by_invocation.iter().take_while(is_invoked);
        let wanted = now.wanted.and_then(Kind::observed);
        let wanted = wanted.into_iter().flat_map(|value| self.spares.writing(now.current, value));
        let likely = required.chain(wanted).filter_map(&mut step).min();
        match likely {
            Some(best) if best.class != Class::Spare => Some(best),
            _ => self.spares.all(now.current).filter_map(step).min(),
        }
    }

    /// Finds a rank below `rank` up to which the writes need all the next versions.
    fn tight_rank(&self, rank: u32, work: &mut u64) -> Option<u32> {
        let ranks = self.by_due.iter().map(|at| self.ranks[at as usize]);
        let limited = ranks.take_while(|it| *it < rank.min(self.limits.len() as u32));
        let mut versions = limited.zip(self.versions.len()..).inspect(|_| *work += 1);
        versions.find(|(it, version)| self.limits[*it as usize] <= *version).map(|(it, _)| it)
    }
}

/// What limits the next write.
struct Situation {
    deadline: u32,
    current: u32,
    /// Whether a cas has to replace the current value.
    needs_cas: bool,
    /// The operation at the deadline, unless the current value suits it.
    wanted: Option<Kind>,
    /// The write that is due first.
    first: u32,
    /// When the first two writes are due.
    dues: [u32; 2],
}

impl Machine for Primary<'_> {
    type Step = Step;
    type Undo = Undo;

    fn deadline(&self) -> Option<u32> {
        let write = self.by_due.iter().next().map(|at| self.due(at));
        write.into_iter().chain(self.next_read().map(|read| read.completed)).min()
    }

    fn next_step(&self, after: Option<Step>, work: &mut u64) -> Option<Step> {
        let now = self.situation()?;
        let best = self.best(&now, after, NONE, work)?;
        // If writes that are due earlier need all the next versions, one of them must go first.
        match self.tight_rank(self.ranks[best.write as usize], work) {
            Some(rank) => self.best(&now, after, rank, work),
            None => Some(best),
        }
    }

    fn apply(&mut self, step: Step) -> Undo {
        let write = step.write;
        let kind = self.accesses[write as usize].kind;
        let deadline = self.deadline();
        let value = kind.written().unwrap_or_default();
        let limits = self.limits.len() as u32;
        let next = self.unwritten(value, write);
        let first_unwritten = std::mem::replace(&mut self.first_unwritten[value as usize], next);
        let undo = Undo { progress: self.progress, first_unwritten, limits };

        self.versions.push(value, deadline.unwrap_or(NEVER), &self.outlook);
        if self.ranks[write as usize] == NONE {
            self.spares.pool(kind, &self.outlook).pop();
        }
        self.by_invocation.remove(write);
        self.by_due.remove(write);
        self.is_written[write as usize] = true;
        self.written ^= hash(0, write, 0);
        if let Some(old) = kind.expected() {
            self.replacements[old as usize] += 1;
        }
        self.progress.owed -= u32::from(self.ranks[write as usize] < limits);
        self.advance();
        undo
    }

    fn undo(&mut self, step: Step, undo: Undo) {
        let write = step.write;
        let kind = self.accesses[write as usize].kind;
        self.first_unwritten[self.versions.current() as usize] = undo.first_unwritten;
        self.progress = undo.progress;
        self.limits.truncate(undo.limits as usize);
        self.versions.pop();
        if self.ranks[write as usize] == NONE {
            self.spares.pool(kind, &self.outlook).push(write);
        }
        self.by_invocation.restore(write);
        self.by_due.restore(write);
        self.is_written[write as usize] = false;
        self.written ^= hash(0, write, 0);
        if let Some(old) = kind.expected() {
            self.replacements[old as usize] -= 1;
        }
    }

    fn fingerprint(&self, work: &mut u64) -> u128 {
        self.written ^ hash(1, self.progress.reads, 0) ^ self.versions.fingerprint(work)
    }
}
