//! What SIGINT, SIGTERM and SIGHUP do to a run.

use std::io::IsTerminal;

use checker::verdict::ExitCode;
use faultline_base::console::err;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// What a run says at the first signal.
pub(super) const INTERRUPTED: &str =
    "faultline: interrupted: healing faults, then checking the history so far";

/// Like [`interrupt_on_signals`], for a command without an async runtime.
pub(super) fn interrupt_in_background() -> std::io::Result<CancellationToken> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let interrupt = runtime.block_on(async { interrupt_on_signals() });
    std::thread::spawn(move || runtime.block_on(std::future::pending::<()>()));
    Ok(interrupt)
}

/// Interrupts the run on the first SIGINT, SIGTERM or SIGHUP: faults are healed and the history so
/// far is checked. The second signal ends the harness at once. The kernel ends the nodes with it.
pub(super) fn interrupt_on_signals() -> CancellationToken {
    let interrupt = CancellationToken::new();
    let (token, Some(mut signals)) = (interrupt.clone(), Signals::new()) else { return interrupt };
    tokio::spawn(async move {
        signals.next().await;
        // The runs are over already if a cluster is held.
        if !token.is_cancelled() {
            let again =
                if std::io::stderr().is_terminal() { " (interrupt again to abort)" } else { "" };
            err!("{INTERRUPTED}{again}");
            token.cancel();
        }
        signals.next().await;
        err!("faultline: aborted; nothing was checked (run `faultline cleanup` to clean up)");
        std::process::exit(ExitCode::Undecided as i32);
    });
    interrupt
}

/// Returns a token that the next signal cancels.
pub(super) fn next_signal() -> CancellationToken {
    let token = CancellationToken::new();
    let guard = token.clone().drop_guard();
    let signals = Signals::new();
    tokio::spawn(async move {
        if let Some(mut signals) = signals {
            signals.next().await;
        }
        drop(guard);
    });
    token
}

struct Signals([Signal; 3]);

impl Signals {
    fn new() -> Option<Self> {
        let [terminate, interrupt, hangup] =
            [SignalKind::terminate(), SignalKind::interrupt(), SignalKind::hangup()].map(signal);
        Some(Self([terminate.ok()?, interrupt.ok()?, hangup.ok()?]))
    }

    async fn next(&mut self) {
        let [terminate, interrupt, hangup] = &mut self.0;
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
            _ = hangup.recv() => {}
        }
    }
}
