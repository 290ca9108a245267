//! The directed links between all ends of a network without sockets. Pure, like the engine.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use super::LinkName;
use super::engine::{Gone, Item, Link, Passage, Rule, Tally};

/// The links between all ends, which have numbers from 0.
#[derive(Debug)]
pub struct Mesh<T> {
    ends: Vec<String>,
    /// The link from `from` to `to` is at the index `from * ends.len() + to`.
    links: Vec<Link<T>>,
    /// Whether any link has an active fault or a late item.
    is_disturbed: bool,
}

/// How an item arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// How many copies arrive at once, including the original.
    pub times: u32,
    pub is_damaged: bool,
}

impl Arrival {
    const WHOLE: Self = Self { times: 1, is_damaged: false };

    fn of(passage: &Passage) -> Self {
        Self { times: passage.times, is_damaged: passage.flipped_bit.is_some() }
    }
}

impl<T: Clone> Mesh<T> {
    pub fn new(ends: Vec<String>, seed: u64) -> Self {
        let pairs = ends.iter().flat_map(|from| ends.iter().map(move |to| (from, to)));
        let links = pairs.map(|(from, to)| Link::new(seed, from, to)).collect();
        Self { ends, links, is_disturbed: false }
    }

    /// Applies the active faults to an item. Late ones come from [`Self::release`].
    pub fn offer(
        &mut self,
        link: (usize, usize),
        item: Item,
        now: Duration,
        content: &T,
    ) -> Result<Arrival, Gone> {
        let (from, to) = link;
        let link = &mut self.links[from * self.ends.len() + to];
        if link.is_idle() {
            link.pass_uninspected(1);
            return Ok(Arrival::WHOLE);
        }
        let passage = link.offer(item, now, || content.clone())?;
        link.passed_on(&passage, now);
        Ok(Arrival::of(&passage))
    }

    /// Returns the items that faults have delayed until now, with the ends of their links.
    pub fn release(&mut self, now: Duration) -> Vec<((usize, usize), Arrival, T)> {
        let mut released = Vec::new();
        if !self.is_disturbed {
            return released;
        }
        self.is_disturbed = false;
        for (number, link) in self.links.iter_mut().enumerate() {
            while let Some((passage, content)) = link.due(now) {
                link.passed_on(&passage, now);
                let ends = (number / self.ends.len(), number % self.ends.len());
                released.push((ends, Arrival::of(&passage), content));
            }
            self.is_disturbed |= !link.is_idle();
        }
        released
    }

    /// Returns when the next delayed item is due.
    pub fn next_due(&self) -> Option<Duration> {
        if !self.is_disturbed {
            return None;
        }
        self.links.iter().filter_map(Link::next_due).min()
    }

    pub fn begin(&mut self, fault: &str, rules: &[(LinkName, Rule)], now: Duration) {
        for (name, rule) in rules {
            let (from, to) = self.numbers(name);
            self.links[from * self.ends.len() + to].begin(fault, rule.clone(), now);
        }
        self.is_disturbed = true;
    }

    /// Ends a fault and returns its tally by link.
    pub fn end(&mut self, fault: &str, now: Duration) -> BTreeMap<LinkName, Tally> {
        let names = self.names();
        let ended = names.into_iter().zip(&mut self.links);
        ended.filter_map(|(name, link)| Some((name, link.end(fault, now)?))).collect()
    }

    /// Returns how many items each link between two different ends has passed on.
    pub fn passed(&self) -> BTreeMap<LinkName, u64> {
        let links = self.names().into_iter().zip(self.links.iter().map(Link::passed));
        links.filter(|((from, to), _)| from != to).collect()
    }

    /// Returns the numbers of the ends of every link.
    pub fn pairs(&self) -> impl Iterator<Item = (usize, usize)> + use<T> {
        let ends = self.ends.len();
        (0..ends * ends).map(move |link| (link / ends, link % ends))
    }

    /// Returns the name of the link between two ends.
    pub fn name(&self, from: usize, to: usize) -> LinkName {
        (self.ends[from].clone(), self.ends[to].clone())
    }

    /// Returns the numbers of the two ends of a link.
    pub fn numbers(&self, link: &LinkName) -> (usize, usize) {
        let (from, to) = link;
        let number = |name| self.number(name).expect("faults are planned for links of the run");
        (number(from), number(to))
    }

    /// Returns the number of an end.
    pub fn number(&self, name: &str) -> Option<usize> {
        self.ends.iter().position(|end| end == name)
    }

    fn names(&self) -> Vec<LinkName> {
        self.pairs().map(|(from, to)| self.name(from, to)).collect()
    }
}
