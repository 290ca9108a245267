//! Checks of Raft: of the traces of nodes, their messages, and the leaders that they report.

pub mod disk_repairs;
pub(crate) mod follower_reads;
pub(crate) mod raft;
pub(crate) mod split_votes;
pub(crate) mod told_leaders;
pub(crate) mod wire_leaders;

mod leader_terms;
