//! The flags that publish the ports of nodes.

use clap::Args;
use faultline_run::on_demand::{PortOptions, Publication};

#[derive(Clone, Debug, Default, Args)]
pub(super) struct PortArguments {
    /// Publish this TCP port of every node, or of one node, one role or `leader`, on a free port of
    /// 127.0.0.1, while a test runs or the cluster is held; repeatable
    #[arg(long, value_name = "[NODE:]PORT", value_delimiter = ',')]
    pub(super) publish: Vec<Publication>,
    /// Let every user of this machine connect to the published ports
    #[arg(long, requires = "publish")]
    publish_to_all: bool,
}

impl PortArguments {
    pub(super) fn options(&self) -> PortOptions {
        PortOptions { ports: self.publish.clone(), is_for_all_users: self.publish_to_all }
    }

    /// Returns the flags as they were typed, each after a space.
    pub(super) fn flags(&self) -> String {
        let ports = String::from_iter(self.publish.iter().map(|port| format!(" --publish {port}")));
        if self.publish_to_all { ports + " --publish-to-all" } else { ports }
    }
}
