//! The built-in systems, by the names that workloads use (`kind: etcd`).

use std::path::Path;

/// A system file that is part of the program.
#[derive(Clone, Copy, Debug)]
pub struct BuiltIn {
    pub name: &'static str,
    /// The text of the system file.
    pub text: &'static str,
    /// The files beside it that it needs: name and text.
    pub assets: &'static [(&'static str, &'static str)],
}

macro_rules! built_in {
    ($name:literal $(, $asset:literal)*) => {
        BuiltIn {
            name: $name,
            text: include_str!(concat!("../../workloads/systems/", $name, "/system.yaml")),
            assets: &[$((
                $asset,
                include_str!(concat!("../../workloads/systems/", $name, "/", $asset)),
            )),*],
        }
    };
}

/// All built-in systems.
pub const BUILT_IN: &[BuiltIn] = &[
    built_in!("consul", "locks.py"),
    built_in!("etcd", "leases.py", "transactions.py", "watch.py"),
    built_in!("galera"),
    built_in!("kafka", "adapter.py", "client_settings.py", "topics.py"),
    built_in!("minio"),
    built_in!("mongodb", "bridge.py"),
    built_in!("mysql"),
    built_in!("nats", "bridge.py", "broker.py", "remove.py"),
    built_in!("nomad"),
    built_in!("patroni"),
    built_in!("postgres"),
    built_in!("rabbitmq", "bridge.py"),
    built_in!("redis"),
    built_in!("seaweedfs", "bridge.py"),
    built_in!("valkey-cluster"),
    built_in!("vault"),
    built_in!("zookeeper", "bridge.py"),
];

impl BuiltIn {
    /// Finds a system by name.
    pub fn find(name: &str) -> Option<&'static Self> {
        BUILT_IN.iter().find(|system| system.name == name)
    }

    /// Finds the system of a file that is part of the program and not on disk.
    pub fn of_shipped_file(path: &Path) -> Option<&'static Self> {
        let text = super::text(path)?;
        BUILT_IN.iter().find(|system| system.text == text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_brings_every_file_that_it_names() {
        for BuiltIn { name, text, assets } in BUILT_IN {
            for named in text.split("{{ here }}/").skip(1) {
                let file = named.split('"').next().unwrap();
                assert!(assets.iter().any(|(asset, _)| *asset == file), "{name} lacks {file}");
            }
        }
    }
}
