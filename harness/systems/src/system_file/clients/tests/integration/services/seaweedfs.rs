//! SeaweedFS.

use super::*;

const VOLUME_PORT: u16 = 8080;

fn seaweedfs() -> Option<Cluster> {
    let edits = [(r#""010""#, r#""000""#), ("-max=50", "-max=1")];
    let mut cluster = Cluster::new("seaweedfs", 1, 9333, &edits)?;
    cluster.start(0);
    cluster.start_sidecar(0, "volume", VOLUME_PORT);
    Some(cluster)
}

#[tokio::test(flavor = "multi_thread")]
async fn file_is_missing_only_if_the_volume_servers_say_so() {
    let Some(mut cluster) = seaweedfs() else { return };
    let mut client = cluster.client(ObjectKind::SetFull, 0);
    first_ok(&mut client, insert(0)).await;
    // The master that has just started knows no volume.
    cluster.restart_all();
    expect(&mut client, read_set(), Fail, "refused").await;
    cluster.start_sidecar(0, "volume", VOLUME_PORT);
    assert_eq!(first_ok(&mut client, read_set()).await, json!([0]));
    assert_eq!(client.perform_on("k2", read_set(), LONG).await.value, json!([]));
    cluster.kill(0);
    let data = cluster.directory.path().join("n1/data");
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::create_dir(&data).unwrap();
    cluster.start(0);
    cluster.start_sidecar(0, "volume", VOLUME_PORT);
    assert_eq!(first_ok(&mut client, read_set()).await, json!([]));
    let run = cluster.directory.path().file_name().unwrap().display();
    let database = format!("faultline-seaweedfs-{run}-k1");
    std::fs::remove_file(std::env::temp_dir().join(database)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn add_fails_without_a_master_that_assigns_a_file_id() {
    let Some(mut cluster) = seaweedfs() else { return };
    let mut client = cluster.client(ObjectKind::SetFull, 0);
    first_ok(&mut client, read_set()).await;
    cluster.kill(0);
    expect(&mut client, insert(1), Fail, "no file id").await;
    // Without a volume server, the master has no space.
    cluster.start(0);
    expect(&mut client, insert(2), Fail, "no file id").await;
}
