//! Programs that were written for Maelstrom: what `system` says of them alone.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A program that speaks Maelstrom's protocol, and the network between its nodes.
#[derive(Clone, Debug)]
pub struct MaelstromProgram {
    /// The program of every node: a path, or a name on the PATH.
    pub program: String,
    pub arguments: Vec<String>,
    /// Where relative paths begin, and the program starts.
    pub directory: PathBuf,
    /// The mean time that a message between nodes travels.
    pub latency: Duration,
    pub latency_distribution: LatencyDistribution,
    pub topology: Topology,
    pub set_workload: SetWorkload,
}

/// The probability distribution of message latency.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum LatencyDistribution {
    /// Always the mean.
    #[default]
    Constant,
    /// Uniform between 0 and twice the mean.
    Uniform,
    /// Exponential, so that some messages take several times the mean.
    Exponential,
}

/// The topology that `broadcast` sends to each node. Programs may ignore it.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum Topology {
    /// Each node has the one before and the one after it.
    Line,
    /// A square grid, in which a node has up to four neighbours.
    #[default]
    Grid,
    /// A tree in which each node has two children.
    #[value(alias = "tree2")]
    #[serde(alias = "tree2")]
    Tree,
    /// A tree in which each node has three children.
    Tree3,
    /// A tree in which each node has four children.
    Tree4,
    /// Every node is a neighbour of all others.
    Total,
}

/// Maelstrom's two workloads on a set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SetWorkload {
    /// Elements are messages, and nodes are told their neighbours.
    #[default]
    Broadcast,
    GSet,
}
