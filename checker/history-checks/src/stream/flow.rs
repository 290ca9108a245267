//! Checks the flow of information between transactions. Consumers get committed entries only, so a
//! transaction commits after all whose entries it polled: Adya's G1c, with real time.
//!
//! The order of entries in a log says nothing about the order of commits, because Kafka interleaves
//! the sends of transactions.

use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use checker_base::text::name;
use checker_base::verdict::DependencyReport;

use super::analysis::Analysis;

/// The kind of a cycle.
pub(super) const CYCLE: &str = "circular information flow";
/// The kind of a cycle of one transaction.
pub(super) const OWN_READ: &str = "precommitted read";

/// A reader polled an entry of a writer.
#[derive(Clone, Copy, Debug)]
struct Read {
    writer: u32,
    reader: u32,
    entry: u32,
}

impl Analysis<'_> {
    /// Finds transactions that would have to commit before themselves.
    pub(super) fn check_flow(&self, findings: &mut Findings) {
        let (own, reads): (Vec<_>, Vec<_>) =
            self.reads().into_iter().partition(|read| read.writer == read.reader);
        own.iter().for_each(|read| findings.add(OWN_READ, || self.own_read(read)));
        if !reads.is_empty() {
            let waiting = self.check_chains(&reads, findings);
            self.check_cycles(&reads, &waiting, findings);
        }
    }

    /// Lists the reads from and by operations that both send and poll, sorted by writer. Only those
    /// pass information on.
    fn reads(&self) -> Vec<Read> {
        let count = self.history.operations().len();
        let mut sends = vec![false; count];
        let mut relays = vec![false; count];
        self.logs.sends.iter().for_each(|send| sends[send.place as usize] = true);
        let batches = self.logs.batches.iter().filter(|batch| !batch.polled.is_empty());
        for batch in batches.clone() {
            relays[batch.place as usize] = sends[batch.place as usize];
        }

        let mut reads = Vec::new();
        for batch in batches {
            for &entry in self.logs.polled(batch) {
                let Some(send) = self.senders.sender(entry) else { continue };
                let writer = self.send(send).place;
                if relays[writer as usize] || relays[batch.place as usize] {
                    reads.push(Read { writer, reader: batch.place, entry });
                }
            }
        }
        reads.sort_unstable_by_key(|read| (read.writer, read.reader, read.entry));
        reads.dedup_by_key(|read| (read.writer, read.reader));
        reads
    }

    /// Finds readers that ended before the start of an operation on which they depend.
    ///
    /// Visits operations in topological order (Kahn's algorithm). Returns for each operation the
    /// number of its writers that were not visited, which is zero unless it depends on a cycle.
    fn check_chains(&self, reads: &[Read], findings: &mut Findings) -> Vec<u32> {
        let count = self.history.operations().len();
        let mut waiting = vec![0_u32; count];
        reads.iter().for_each(|read| waiting[read.reader as usize] += 1);

        // The origin of an operation is its transitive dependency that began last, or itself.
        // `ways` has the last read on the path from there.
        let mut origins: Vec<_> = (0..count as u32).collect();
        let mut ways: Vec<Option<&Read>> = vec![None; count];
        let mut ready: Vec<_> = (0..count as u32).filter(|it| waiting[*it as usize] == 0).collect();
        while let Some(writer) = ready.pop() {
            let origin = origins[writer as usize];
            let first = reads.partition_point(|read| read.writer < writer);
            for read in reads[first..].iter().take_while(|read| read.writer == writer) {
                let reader = read.reader as usize;
                if self.operation(origin).invoked > self.end(read.reader) {
                    // Without a transaction between them, it was read before it was sent.
                    if origin != writer {
                        findings.add(CYCLE, || self.cycle(way_to(read, &ways)));
                    }
                } else if origin > origins[reader] {
                    origins[reader] = origin;
                    ways[reader] = Some(read);
                }
                waiting[reader] -= 1;
                if waiting[reader] == 0 {
                    ready.push(read.reader);
                }
            }
        }
        waiting
    }

    /// Finds cycles among the operations that the topological sort left. Each of them has an
    /// unvisited writer, so a walk from reader to writer ends in a cycle or at an earlier walk.
    fn check_cycles(&self, reads: &[Read], waiting: &[u32], findings: &mut Findings) {
        let mut awaited: Vec<Option<&Read>> = vec![None; waiting.len()];
        for read in reads.iter().filter(|read| waiting[read.writer as usize] > 0) {
            awaited[read.reader as usize].get_or_insert(read);
        }
        for start in 0..waiting.len() {
            let mut walk = Vec::new();
            let mut at = start;
            while let Some(read) = awaited[at].take() {
                walk.push(*read);
                at = read.writer as usize;
            }
            if let Some(first) = walk.iter().position(|read| read.reader as usize == at) {
                findings.add(CYCLE, || self.cycle(walk.drain(first..).rev().collect()));
            }
        }
    }

    fn own_read(&self, read: &Read) -> Violation {
        let entry = self.entry(read.entry);
        let step = self.step(read.reader, &format!("sent {entry} and polled it before its commit"));
        let log = self.logs.entries[read.entry].log;
        self.violation(
            log,
            read.reader,
            fingerprint!("{OWN_READ}: {entry}"),
            &format!("{OWN_READ}: {entry}"),
            vec![step],
            &[],
        )
    }

    /// Describes a chain of reads in which each reader is the writer of the next. Either the last
    /// reader is the first writer, or a real-time edge between them closes the cycle.
    fn cycle(&self, reads: Vec<Read>) -> Violation {
        let log = |read: &Read| self.logs.entries[read.entry].log;
        let key = |read: &Read| name(&self.logs.keys.names[log(read) as usize]);
        let mut edges: Vec<_> =
            reads.iter().map(|it| (it.writer, it.reader, format!("wr {}", key(it)))).collect();
        let describe = |read: &Read| {
            let writer = self.view(read.writer).client();
            let what = format!("{} of key {}", self.entry(read.entry), key(read));
            self.step(read.reader, &format!("polled {what}, which {writer} had committed"))
        };
        let mut steps: Vec<_> = reads.iter().map(describe).collect();
        let first = reads[0];
        let last = reads[reads.len() - 1];
        if first.writer != last.reader {
            steps.push(self.step(first.writer, "began only after that poll had ended"));
            edges.push((last.reader, first.writer, "rt".into()));
        }

        let mut shown: Vec<_> = edges.iter().map(|(from, _, _)| *from).collect();
        shown.sort_unstable();
        shown.dedup();
        let index = |place: u32| shown.partition_point(|other| *other < place);
        let report = |(from, to, label)| DependencyReport::new(index(from), index(to), label);
        let cycle = edges.into_iter().map(report).collect();
        let fingerprint = fingerprint!("{CYCLE} a transaction committed before itself");
        let summary = format!("{CYCLE} (G1c): a transaction committed before itself");
        self.violation(log(&last), self.last(&shown), fingerprint, &summary, steps, &shown)
            .with_cycle(cycle)
    }
}

/// Returns the path of reads from the origin up to and including `last`.
fn way_to(last: &Read, ways: &[Option<&Read>]) -> Vec<Read> {
    let before = |read: &Read| ways[read.writer as usize].copied();
    let mut way: Vec<_> = std::iter::successors(Some(*last), before).collect();
    way.reverse();
    way
}
