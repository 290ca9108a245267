//! The tasks that relay connections.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustix::net::sockopt::set_socket_linger;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::wire::Wire;

/// The largest piece of data that is passed on at once.
const PIECE_BYTES: usize = 16 * 1024;
/// How many pieces of a connection may wait. The sender then has to.
const PIECES_MAX: usize = 64;
/// Pause after a connection could not be accepted, for want of descriptors for example.
const ACCEPT_PAUSE: Duration = Duration::from_millis(10);

/// The route that connections take from an observer to a node.
#[derive(Clone, Debug)]
pub(super) struct Route {
    /// The link from the observer to the node.
    pub(super) there: Arc<Wire>,
    /// The link from the node to the observer.
    pub(super) back: Arc<Wire>,
    /// The power states of the observer and of the node, in this order.
    pub(super) power: [watch::Receiver<Power>; 2],
    /// The address under which the node sees the observer.
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
}

/// Whether an end has power, and how often it has lost it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Power {
    pub(super) boot: u64,
    pub(super) is_off: bool,
}

/// Relays the connections that arrive. Never returns; they end when it is dropped.
pub(super) async fn serve(listener: TcpListener, route: Route) {
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((dialed, _)) => drop(connections.spawn(relay(dialed, route.clone()))),
            Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

/// Relays a connection until both ends have closed it. If one end resets it, so is the other.
///
/// If an end loses power, the other is reset once the power is back. It would not notice the loss
/// by itself, because the relay's kernel acknowledges its keep-alives.
async fn relay(mut dialed: TcpStream, route: Route) {
    let [mut observer, mut node] = route.power.clone();
    let observer_boot = observer.borrow().boot;
    let node_boot = node.borrow().boot;
    // A changed boot count reveals a power loss that is already over.
    let is_lost = |power: &Power, boot| power.is_off || power.boot != boot;
    let mut onward = None;
    let is_closed = tokio::select! {
        biased;
        _ = observer.wait_for(|power| is_lost(power, observer_boot)) => false,
        _ = node.wait_for(|power| is_lost(power, node_boot)) => false,
        is_closed = relay_unless_refused(&mut dialed, &mut onward, &route) => is_closed,
    };
    if is_closed {
        return;
    }

    // Reset an end without power at once, so that its kernel frees the port.
    let mut ends = [(observer, Some(dialed)), (node, onward)];
    for (power, connection) in &mut ends {
        let is_off = power.borrow().is_off;
        if is_off && let Some(connection) = connection.take() {
            reset(connection);
        }
    }

    // Reset the remaining ends once both have power.
    for (power, _) in &mut ends {
        let _ = power.wait_for(|power| !power.is_off).await;
    }
    ends.into_iter().filter_map(|(_, connection)| connection).for_each(reset);
}

/// Relays a connection until it ends or a fault refuses it. Returns whether both ends closed it.
async fn relay_unless_refused(
    dialed: &mut TcpStream,
    onward: &mut Option<TcpStream>,
    route: &Route,
) -> bool {
    let Route { there, back, .. } = route;
    let refused = async {
        tokio::select! {
            () = there.refused() => {}
            () = back.refused() => {}
        }
    };
    tokio::select! {
        relayed = connect_and_copy(dialed, onward, route) => relayed.is_ok(),
        () = refused => {
            there.count_reset();
            back.count_reset();
            false
        }
    }
}

/// Connects to the node and copies data in both directions. The new connection is stored in
/// `onward`, so that the caller can still reset it after this future is dropped.
async fn connect_and_copy(
    dialed: &mut TcpStream,
    onward: &mut Option<TcpStream>,
    route: &Route,
) -> io::Result<()> {
    let Route { there, back, from, to, .. } = route;
    // The handshake needs both directions.
    there.open().await;
    back.open().await;
    let socket = TcpSocket::new_v4()?;
    socket.bind(*from)?;
    // The node may accept the connection before `connect` returns. If the link is refused in
    // between, the node must still see a reset, which a linger time of zero causes.
    set_socket_linger(&socket, Some(Duration::ZERO))?;
    let onward = onward.insert(socket.connect(*to).await?);
    set_socket_linger(&*onward, None)?;

    there.passed_on();
    back.passed_on();
    dialed.set_nodelay(true)?;
    onward.set_nodelay(true)?;
    let (dialed_reader, dialed_writer) = dialed.split();
    let (onward_reader, onward_writer) = onward.split();
    tokio::try_join!(
        copy(dialed_reader, onward_writer, there),
        copy(onward_reader, dialed_writer, back)
    )?;
    Ok(())
}

/// Copies data over a link with the link's delay. An empty piece stands for the end of the stream.
async fn copy(
    mut reader: impl AsyncRead + Unpin,
    mut writer: impl AsyncWrite + Unpin,
    wire: &Wire,
) -> io::Result<()> {
    let (sender, mut pieces) = mpsc::channel::<(Instant, Vec<u8>)>(PIECES_MAX);
    let receive = async move {
        loop {
            let mut piece = Vec::with_capacity(PIECE_BYTES);
            let length = (&mut reader).take(PIECE_BYTES as u64).read_buf(&mut piece).await?;
            let due = Instant::now() + wire.delay(length);
            if sender.send((due, piece)).await.is_err() || length == 0 {
                return Ok(());
            }
        }
    };
    let send = async move {
        while let Some((due, piece)) = pieces.recv().await {
            tokio::time::sleep_until(due).await;
            wire.open().await;
            if piece.is_empty() {
                return writer.shutdown().await;
            }
            writer.write_all(&piece).await?;
            wire.passed_on();
        }
        Ok(())
    };
    tokio::try_join!(receive, send)?;
    Ok(())
}

/// Closes a connection by a reset.
fn reset(connection: TcpStream) {
    // If this fails, the connection is closed normally, which also ends it.
    let _ = set_socket_linger(&connection, Some(Duration::ZERO));
}
