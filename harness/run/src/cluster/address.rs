//! Gives nodes new addresses, as Docker and Kubernetes do when they replace a container.

use std::io::Write;

use faultline_base::output_file::LineFile;
use faultline_spec::workload::fault::ReturnAddress;
use tokio::task::block_in_place;

use super::{Cluster, State};

impl Cluster {
    /// Gives nodes that a fault has just stopped the address with which they will return. With a
    /// new one, their names do not resolve until then.
    pub(crate) async fn set_addresses(&self, names: &[String], address: ReturnAddress) {
        if address.is_same() {
            return;
        }
        for name in names.iter().filter(|name| matches!(self.nodes[*name].state, State::Down)) {
            // The fault must still heal, so this is a problem of the run instead of its failure.
            if let Err(error) = self.change_address(name).await
                && let Some(recorder) = &self.recorder
            {
                recorder.record_problem(&format!("cannot give {name} a new address: {error:#}"));
            }
        }
    }

    /// Lets the names of a node resolve, because it is about to start.
    pub(crate) fn publish_names(&self, name: &str) {
        self.links.names().iter().for_each(|names| names.publish(name));
    }

    async fn change_address(&self, name: &str) -> anyhow::Result<()> {
        // Their connections close from the old address.
        self.await_last_processes(name).await?;
        let switch = self.links.switch().expect("validation requires the switch");
        let address = block_in_place(|| switch.change_address(name))?;
        let mut hosts = LineFile::append(&self.directory.file("hosts"))?;
        Ok(hosts.write_all(format!("{address}\t{name}\n").as_bytes())?)
    }
}
