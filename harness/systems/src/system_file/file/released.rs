//! The built-in system files as 2852b448 had them, for the fingerprints of builds.
//!
//! These files have since changed only for searches and failovers, and start their nodes as before.
//! So the campaigns and searches that were stored with them can be resumed.

use faultline_spec::shipped::BuiltIn;

const RELEASED: [(&str, &str); 9] = [
    ("consul", include_str!("released/consul.txt")),
    ("etcd", include_str!("released/etcd.txt")),
    ("galera", include_str!("released/galera.txt")),
    ("mongodb", include_str!("released/mongodb.txt")),
    ("nomad", include_str!("released/nomad.txt")),
    ("patroni", include_str!("released/patroni.txt")),
    ("redis", include_str!("released/redis.txt")),
    ("seaweedfs", include_str!("released/seaweedfs.txt")),
    ("vault", include_str!("released/vault.txt")),
];

/// Returns the released version of the text of a built-in system, and any other text as it is.
pub(super) fn version_of(text: &str) -> &str {
    let is_current = |name| BuiltIn::find(name).is_some_and(|system| system.text == text);
    RELEASED.iter().find(|(name, _)| is_current(name)).map_or(text, |(_, released)| released)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use faultline_os::processes::sha256;

    use super::*;
    use crate::system_file::file::SystemFile;

    /// If such a file now starts its nodes differently, delete its row instead of updating a hash.
    #[test]
    fn files_have_not_changed_since_they_were_compared_with_their_releases() {
        let hash = |name| sha256(BuiltIn::find(name).unwrap().text.as_bytes())[..8].to_string();
        assert_eq!(
            RELEASED.map(|(name, _)| hash(name)),
            [
                "c50dc946", "7a96cfa7", "e352ed9e", "bbd6b1b5", "dc482cfe", "8579e936", "e8eba276",
                "0b48af81", "ef32572f"
            ]
        );
    }

    #[test]
    fn built_in_file_and_one_that_extends_it_are_identified_by_the_released_text() {
        let etcd = SystemFile::built_in(BuiltIn::find("etcd").unwrap()).unwrap();
        assert_eq!(etcd.fingerprint_text, include_str!("released/etcd.txt"));

        let own = "extends: etcd\nclients: { counter: { stdio: { program: a } } }\n";
        let file = SystemFile::parse(Path::new("s.yaml"), own, "/".into()).unwrap();
        assert!(file.fingerprint_text.starts_with(own) && file.fingerprint_text.contains("--name"));
        assert!(file.text.contains("snapshot") && !file.fingerprint_text.contains("snapshot"));
    }
}
