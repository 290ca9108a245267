//! A system that does nothing, asked over HTTP as a system file says.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use faultline_os::ledger::Ledger;
use faultline_os::spawner::Spawner;
use faultline_run::clients::Connect;
use faultline_spec::template::Scope;
use faultline_spec::workload::ObjectKind;
use faultline_systems::system_file::{ClientContext, ClientSpec, Launcher};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// Listens on a free port, and acknowledges every request at once.
pub(super) async fn listen() -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream));
        }
    });
    Ok(address)
}

async fn serve(mut stream: TcpStream) {
    let _ = stream.set_nodelay(true);
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = stream.read(&mut buffer).await {
        // The body, with which a request ends, is an object without others in it.
        if buffer[..length].ends_with(b"}")
            && stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}").await.is_err()
        {
            return;
        }
    }
}

/// Returns clients that write by a POST with a JSON body, as those of etcd do.
pub(super) fn clients(directory: &Path, address: SocketAddr) -> anyhow::Result<Connect> {
    let body = json!({ "key": "{{ key | base64 }}", "value": "{{ value }}" });
    let url = format!("http://{{{{ node.address }}}}:{}/put", address.port());
    let request = json!({ "method": "POST", "url": url, "json": body });
    let write = json!({ "http": request, "ok": "status == 200", "fail": "status == 503" });
    let spec: ClientSpec = serde_json::from_value(json!({ "write": write }))?;
    let spawner = Spawner::start(Arc::new(Ledger::create(directory)?), false, None)?;
    let node = json!({ "name": "n1", "address": address.ip().to_string() });
    let scopes = BTreeMap::from([("n1".to_string(), Scope::default().with("node", node))]);
    let context = ClientContext {
        epoch: 0,
        kind: ObjectKind::Register,
        scopes: Arc::new(scopes),
        launcher: Launcher::new(spawner),
        logs: directory.into(),
        bounds: <_>::default(),
        failed_starts: Default::default(),
    };
    Ok(Box::new(move |number| spec.client(number, &context)))
}
