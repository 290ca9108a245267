//! Checks of Raft: of the traces of nodes, their messages, and the leaders that they report.

pub mod disk_repairs;
pub mod follower_reads;
pub mod raft;
pub mod split_votes;
pub mod told_leaders;
pub mod wire_leaders;

mod leader_terms;
