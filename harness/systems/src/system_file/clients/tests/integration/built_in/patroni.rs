//! The program that starts Patroni. The tests of its client are those of PostgreSQL.

use super::*;

/// Ends at its first start, as Patroni does if etcd loses its majority at that moment. Then it
/// listens, and ends when it has been seen to.
const PATRONI: &str = r#"
import os, socket, sys
if not os.path.exists("started"):
    open("started", "w").close()
    sys.exit(1)
socket.create_server((sys.argv[1], 8008)).accept()
sys.exit(7)
"#;

#[test]
fn patroni_is_started_again_only_until_it_listens() {
    let Some(etcd) = installed("python3").then(|| Lab::start("etcd", 1, 2379, &[])).flatten()
    else {
        return;
    };
    let (lab, directories) = Lab::without_servers("patroni", 1);
    let scope = &etcd.scopes[0];
    let starter = lab.system.node.as_ref().unwrap().files["after_etcd.py"].render(scope).unwrap();
    let mut command = Command::new("python3");
    command.args(["-c", &starter, "python3", "-c", PATRONI, &address(scope).to_string()]);
    assert_eq!(command.current_dir(directories[0].path()).status().unwrap().code(), Some(7));
}
