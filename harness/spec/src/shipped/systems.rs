//! The ready-made systems, by the names that workloads use (`kind: etcd`).

use std::path::Path;

/// A system file that is part of the program.
#[derive(Clone, Copy, Debug)]
pub struct ReadyMade {
    pub name: &'static str,
    /// The text of the system file.
    pub text: &'static str,
    /// The files beside it that it needs: name and text.
    pub assets: &'static [(&'static str, &'static str)],
}

macro_rules! ready_made {
    ($name:literal $(, $asset:literal)*) => {
        ReadyMade {
            name: $name,
            text: include_str!(concat!("../../workloads/systems/", $name, "/system.yaml")),
            assets: &[$((
                $asset,
                include_str!(concat!("../../workloads/systems/", $name, "/", $asset)),
            )),*],
        }
    };
}

/// All ready-made systems.
pub const READY_MADE: &[ReadyMade] = &[
    ready_made!("consul", "locks.py"),
    ready_made!("etcd", "leases.py", "transactions.py", "watch.py"),
    ready_made!("galera"),
    ready_made!("kafka", "adapter.py", "client_settings.py", "topics.py"),
    ready_made!("minio"),
    ready_made!("mongodb", "bridge.py"),
    ready_made!("mysql"),
    ready_made!("nats", "bridge.py", "broker.py", "remove.py"),
    ready_made!("nomad"),
    ready_made!("patroni"),
    ready_made!("postgres"),
    ready_made!("rabbitmq", "bridge.py"),
    ready_made!("redis"),
    ready_made!("seaweedfs", "bridge.py"),
    ready_made!("valkey-cluster"),
    ready_made!("vault"),
    ready_made!("zookeeper", "bridge.py"),
];

impl ReadyMade {
    /// Finds a system by name.
    pub fn find(name: &str) -> Option<&'static Self> {
        READY_MADE.iter().find(|system| system.name == name)
    }

    /// Finds the system of a file that is part of the program and not on disk.
    pub fn of_shipped_file(path: &Path) -> Option<&'static Self> {
        let text = super::text(path)?;
        READY_MADE.iter().find(|system| system.text == text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_brings_every_file_that_it_names() {
        for ReadyMade { name, text, assets } in READY_MADE {
            for named in text.split("{{ here }}/").skip(1) {
                let file = named.split('"').next().unwrap();
                assert!(assets.iter().any(|(asset, _)| *asset == file), "{name} lacks {file}");
            }
        }
    }
}
