//! A fixed list of runs, whose results are delivered in the order of the list.

use std::collections::VecDeque;

use super::{Planner, Runner};

/// How many results per job may wait for an earlier run. This bounds memory and disk space.
const AHEAD_PER_JOB: usize = 8;

impl Runner {
    /// Executes runs in parallel, and passes their results to `record` in the order of `plans`, so
    /// that timing cannot change what it sees. It sees nothing after its first error.
    pub fn run_in_order<Plan: Send, Output: Send>(
        &self,
        mut plans: impl Iterator<Item = Plan>,
        execute: impl Fn(Plan) -> Output + Sync,
        mut record: impl FnMut(Output) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let plans = &mut plans;
        let record = &mut record;
        let ahead_max = self.jobs * AHEAD_PER_JOB;
        let mut planner = Ordered { plans, record, ahead_max, first: 0, window: VecDeque::new() };
        self.run(&mut planner, |Indexed { index, item }, _| {
            Ok(Indexed { index, item: execute(item) })
        })
    }
}

/// A plan or a result, with the place of its run in the list.
struct Indexed<T> {
    index: usize,
    item: T,
}

struct Ordered<'a, Plan, Output> {
    plans: &'a mut dyn Iterator<Item = Plan>,
    record: &'a mut dyn FnMut(Output) -> anyhow::Result<()>,
    ahead_max: usize,
    /// The index of the first run in `window`.
    first: usize,
    /// The runs that were started and are not yet recorded, with their results.
    window: VecDeque<Option<Output>>,
}

impl<Plan, Output> Planner<Indexed<Plan>, Indexed<Output>> for Ordered<'_, Plan, Output> {
    fn next(&mut self) -> Option<Indexed<Plan>> {
        if self.window.len() >= self.ahead_max {
            return None;
        }
        let next = Indexed { index: self.first + self.window.len(), item: self.plans.next()? };
        self.window.push_back(None);
        Some(next)
    }

    fn record(&mut self, result: Indexed<Output>) -> anyhow::Result<()> {
        self.window[result.index - self.first] = Some(result.item);
        while let Some(output) = self.window.front_mut().and_then(Option::take) {
            // An error leaves the empty slot in front, which holds back all later results.
            (self.record)(output)?;
            self.window.pop_front();
            self.first += 1;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn results_arrive_in_order_until_the_first_error() {
        let mut seen = Vec::new();
        let execute = |number: u64| {
            std::thread::sleep(Duration::from_millis(5 - number % 5));
            number
        };
        let result =
            Runner::new(Some(3), Default::default()).run_in_order(0.., execute, |number| {
                seen.push(number);
                anyhow::ensure!(number < 30, "enough");
                Ok(())
            });
        assert_eq!(result.unwrap_err().to_string(), "enough");
        assert_eq!(seen, Vec::from_iter(0..=30));
    }
}
