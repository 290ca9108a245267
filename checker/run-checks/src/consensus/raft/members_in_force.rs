//! Active members: a node uses the latest configuration in its log, committed or not (Raft, 6).
//!
//! So it adopts the members of an entry when it appends that entry, and returns to the earlier ones
//! when it removes the entry. A snapshot brings the members as of its last entry, and a restarted
//! node finds them in its log.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Hash, Position, Trace};

use super::{Place, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "members-in-force";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    let changes = Changes::collect(traces);
    let mut checked = 0;
    let mut violations = Vec::new();
    for trace in traces {
        let mut node = Configurations::default();
        for place in places(trace) {
            let expected = node.follow(place, &changes);
            if place.is_last() {
                continue;
            }
            let Some((expected, why)) = expected else { continue };
            checked += 1;
            if place.reports().as_ref() != Some(&expected) {
                violations.push(not_active(place, &expected, why));
                break; // Later violations follow from it.
            }
        }
    }
    let good = format!("{} adopted or rolled back in time", counted(checked, "configuration"));
    conclude(NAME, checked, "no node had to adopt a configuration", good, violations)
}

/// Voters, the old voters during a joint change, and learners.
type Configuration<'a> = [BTreeSet<&'a str>; 3];

/// The members that a line reports, if it names them.
fn configuration(event: &Event) -> Option<Configuration<'_>> {
    let members = match event {
        Event::Started { voters } | Event::Restarted { voters, .. } => [&**voters, &[], &[]],
        Event::Configured { voters, outgoing, learners } => [&**voters, outgoing, learners],
        _ => return None,
    };
    let [voters, ..] = members;
    if voters.is_empty() {
        return None;
    }
    Some(members.map(|ids| ids.iter().map(String::as_str).collect()))
}

impl<'a> Place<'a> {
    /// Whether the trace ends here. A killed node may not have written the next line.
    fn is_last(self) -> bool {
        self.seq + 1 == self.trace.lines.len()
    }

    /// The members that the node reports in this line or the next one.
    fn reports(self) -> Option<Configuration<'a>> {
        configuration(self.configures().unwrap_or_else(|| &self.line().event))
    }
}

/// The entries that change the members, as the first node that appended each of them says.
struct Changes<'a> {
    /// Each change, by the index and chained hash of its entry.
    by_entry: HashMap<(u64, Hash), (Configuration<'a>, Place<'a>)>,
    /// The changes that some node has applied, by index.
    applied: BTreeMap<u64, Configuration<'a>>,
    /// The entries that a restarted node reported among its last ones, and that some node applied.
    applied_tails: HashSet<(u64, Hash)>,
    /// Those of the last entries that some node appended, and then went on with the same members.
    ordinary_tails: HashSet<(u64, Hash)>,
}

impl<'a> Changes<'a> {
    fn collect(traces: &'a [Trace]) -> Self {
        let tails: HashSet<_> = traces.iter().flat_map(places).flat_map(last_entries).collect();
        let mut by_entry = HashMap::new();
        let mut ordinary_tails = HashSet::new();
        for place in traces.iter().flat_map(places) {
            let Event::Appended { at } = &place.line().event else { continue };
            if let Some(new) = place.configures().and_then(configuration) {
                by_entry.entry((at.index, at.hash)).or_insert((new, place));
            } else if !place.is_last() {
                ordinary_tails.extend(tails.get(&(at.index, at.hash)));
            }
        }

        let mut applied = BTreeMap::new();
        let mut applied_tails = HashSet::new();
        for line in traces.iter().flat_map(|trace| &trace.lines) {
            let Event::Applied { at, .. } = &line.event else { continue };
            applied_tails.extend(tails.get(&(at.index, at.hash)));
            let change = by_entry.get(&(at.index, at.hash));
            applied.extend(change.map(|(configuration, _)| (at.index, configuration.clone())));
        }
        Self { by_entry, applied, applied_tails, ordinary_tails }
    }

    /// The active members with the log of a node that restarts, if its last entries determine them.
    /// One that was applied somewhere proves the whole log before it, because hashes are chained.
    fn at_restart(&self, place: Place<'a>) -> Option<Configuration<'a>> {
        for entry @ (index, _) in last_entries(place) {
            if let Some((members, _)) = self.by_entry.get(&entry) {
                return Some(members.clone());
            }
            if self.applied_tails.contains(&entry) {
                let (_, members) = self.applied.range(..=index).next_back()?;
                return Some(members.clone());
            }
            // A node may crash between its log and its trace, so this entry may be a change.
            if !self.ordinary_tails.contains(&entry) {
                return None;
            }
        }
        None
    }

    /// Returns the change that another trace shows for an entry. A trace cannot confirm itself.
    fn of(&self, at: Position, place: Place<'a>) -> Option<Configuration<'a>> {
        let (configuration, first) = self.by_entry.get(&(at.index, at.hash))?;
        let is_same_trace = std::ptr::eq(first.trace, place.trace);
        if is_same_trace { None } else { Some(configuration.clone()) }
    }
}

/// The last entries that a restarted node reports, from the last one on.
fn last_entries(place: Place<'_>) -> impl Iterator<Item = (u64, Hash)> {
    let (last_index, hashes) = match &place.line().event {
        Event::Restarted { last_index, last_hashes, .. } => (*last_index, &**last_hashes),
        _ => (0, &[][..]),
    };
    (1..=last_index).rev().zip(hashes.iter().rev().copied())
}

/// The configurations in the log of one incarnation, by index. The first one was active at its
/// start or came with a snapshot.
#[derive(Default)]
struct Configurations<'a>(BTreeMap<u64, Configuration<'a>>);

impl<'a> Configurations<'a> {
    /// Follows a line. Returns the members that the next line must report, and why, if the traces
    /// determine them.
    fn follow(
        &mut self,
        place: Place<'a>,
        changes: &Changes<'a>,
    ) -> Option<(Configuration<'a>, &'static str)> {
        let event = &place.line().event;
        let new = place.configures().and_then(configuration);
        match event {
            Event::Started { .. } | Event::Restarted { .. } => {
                let from =
                    if let Event::Restarted { last_index, .. } = event { *last_index } else { 0 };
                let members = place.reports()?;
                self.0 = BTreeMap::from([(from, members)]);
                Some((changes.at_restart(place)?, "restarted with a log that has them"))
            }
            Event::Installed { at, log_ends } => {
                self.0 = new.map(|new| (*log_ends, new)).into_iter().collect();
                let latest = changes.applied.range(..=at.index).next_back();
                let is_whole_log = *log_ends == at.index;
                if !is_whole_log {
                    return None;
                }
                let (_, members) = latest?;
                Some((members.clone(), "installed a snapshot with them"))
            }
            Event::Appended { at } => {
                self.0.extend(new.map(|new| (at.index, new)));
                Some((changes.of(*at, place)?, "appended their entry"))
            }
            Event::Truncated { from } => {
                let removed = self.0.split_off(from);
                if removed.is_empty() {
                    return None;
                }
                let (_, before) = self.0.last_key_value()?;
                Some((before.clone(), "removed the entry that had replaced them"))
            }
            _ => None,
        }
    }
}

fn not_active(place: Place<'_>, members: &Configuration<'_>, why: &str) -> Violation {
    let list = |ids: &BTreeSet<&str>| ids.iter().copied().collect::<Vec<_>>().join(", ");
    let [voters, outgoing, learners] = members.each_ref().map(list);
    let mut description = voters;
    for (what, ids) in [("from", outgoing), ("with learners", learners)] {
        if !ids.is_empty() {
            description += &format!(" {what} {ids}");
        }
    }
    violation(
        fingerprint!("{} does not use the members {description}, though it {why}", place.who()),
        format!("{} does not use the members {description}, though it {why}", place.who()),
        place.line().time,
        vec![
            place.cite(why),
            "Neither that line nor the next one reports these members.".into(),
            "Nodes that use different members may elect two leaders.".into(),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    const LEADER: &str = "n1.1 0 start n1 n2 n3\nn1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\n\
                          n1.1 1 members n1,n2,n3,n4\nn1.1 1 commit 2@1 b\nn1.1 1 apply 2@1 b\n";
    const FOLLOWER: &str = "n2.1 0 start n1 n2 n3\nn2.1 1 append 1@1 a\nn2.1 1 append 2@1 b\n";

    #[test]
    fn members_are_adopted_and_taken_back() {
        let good = |count: &str| format!("{count} adopted or rolled back in time");
        let adopted = LEADER.to_string() + FOLLOWER + "n2.1 1 members n1,n2,n3,n4\n";
        valid(check, &adopted, &good("1 configuration"));
        let back = adopted.clone() + "n2.1 2 truncate 2\nn2.1 2 members n1,n2,n3";
        valid(check, &back, &good("2 configurations"));
        let installed = LEADER.to_string() + "n4.1 1 install 2@1 b 2\nn4.1 1 members n1,n2,n3,n4";
        valid(check, &installed, &good("1 configuration"));
        // Killed before it wrote the next line.
        unknown(check, &(LEADER.to_string() + FOLLOWER));
    }

    #[test]
    fn members_that_are_not_adopted_are_named() {
        let who = "n2.1 does not use the members n1, n2, n3, n4, though it appended their entry";
        let late = LEADER.to_string() + FOLLOWER + "n2.1 1 commit 2@1 b";
        refuted(check, &late, who, &["n2.1 appended their entry: line 3"]);
        let installed = LEADER.to_string() + "n4.1 1 install 2@1 b 2\nn4.1 1 members n1,n2,n3";
        let who = "n4.1 does not use the members n1, n2, n3, n4, though it installed a snapshot with them";
        refuted(check, &installed, who, &[]);
    }

    #[test]
    fn restarted_node_finds_the_members_in_its_log() {
        let restart =
            |rest: &str| LEADER.to_string() + "n1.1 1 apply 3@1 c\nn1.2 1 restart " + rest;
        valid(
            check,
            &restart("2@1 a,b\nn1.2 1 members n1,n2,n3,n4"),
            "1 configuration adopted or rolled back in time",
        );
        let who = "n1.2 does not use the members n1, n2, n3, n4, though it restarted with a log that has them";
        refuted(check, &restart("2@1 a,b\nn1.2 1 members n1,n2,n3"), who, &["line 1 of its trace"]);
        // Their entry is too old to be among the last ones.
        refuted(check, &restart("3@1 c\nn1.2 1 members n1,n2,n3"), who, &[]);
        // A tail that no node applied proves nothing, and neither does a node that names no
        // members.
        unknown(check, &restart("3@1 d\nn1.2 1 members n1,n2,n3"));
        unknown(check, &restart("2@1 a,b\nn1.2 1 follower"));
    }

    #[test]
    fn entry_that_no_trace_describes_may_have_changed_the_members() {
        let restart = "n1.2 1 restart 3@1 a,b,c\nn1.2 1 members n1,n2,n3";
        unknown(check, &format!("{LEADER}{restart}"));
        unknown(check, &format!("{LEADER}n1.1 1 append 3@1 c\n{restart}"));
        let who = "n1.2 does not use the members n1, n2, n3, n4, though it restarted with a log that has them";
        let ordinary = format!("{LEADER}n1.1 1 append 3@1 c\nn1.1 1 follower\n{restart}");
        refuted(check, &ordinary, who, &[]);
    }

    #[test]
    fn members_of_a_removed_entry_are_named() {
        let kept = LEADER.to_string()
            + FOLLOWER
            + "n2.1 1 members n1,n2,n3,n4\nn2.1 2 truncate 2\nn2.1 2 append 2@2 c";
        let who = "n2.1 does not use the members n1, n2, n3, though it removed the entry that had replaced them";
        refuted(check, &kept, who, &["line 5 of its trace"]);
    }

    #[test]
    fn without_a_second_log_nothing_is_proved() {
        unknown(check, LEADER);
        // Which members the removed entries had replaced was never in a trace.
        unknown(check, "n1.2 2 restart 5@1 e\nn1.2 2 truncate 5\nn1.2 2 append 5@2 f");
    }
}
