//! `faultline serve [DIR]`

use std::net::SocketAddr;
use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_results::serve::{self, Access};
use tokio::net::TcpListener;

use super::{Exit, run_failed, usage};

/// Arguments of the server.
#[derive(Debug, Args)]
#[command(
    after_help = "FAULTLINE_TOKEN, if set, is the password that clients must send. Without it, \
        only your user on this machine has access.\n\nExit codes: 0 stopped by Ctrl-C, 2 bad usage, 4 the \
        address cannot be used"
)]
pub(super) struct ServeArguments {
    /// Show the runs in DIR and DIR/runs, and the campaigns and searches up to two levels below it
    #[arg(value_name = "DIR", default_value = ".")]
    directory: PathBuf,
    /// The address and port to listen on. Port 0 takes a free one
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
}

/// The environment variable with the password of readers. Everybody can see a command line.
const TOKEN: &str = "FAULTLINE_TOKEN";

pub(super) fn serve(arguments: &ServeArguments) -> Exit {
    let ServeArguments { directory, listen } = arguments;
    let token = std::env::var(TOKEN).ok();
    if !directory.is_dir() {
        return Err(usage(format!("{} is not a directory", directory.display())));
    }
    if token.as_ref().is_some_and(String::is_empty) {
        return Err(usage(format!("{TOKEN} is empty")));
    }
    if token.is_none() && !listen.ip().is_loopback() {
        let reason =
            format!("{listen} is reachable from other machines: set {TOKEN} to a password");
        return Err(usage(reason));
    }
    let runtime = tokio::runtime::Runtime::new().map_err(run_failed)?;
    let served = runtime.block_on(async {
        let listener = TcpListener::bind(listen).await?;
        out!("results in {} at http://{}/", directory.display(), listener.local_addr()?);
        tokio::select! {
            served = serve::run(listener, directory.clone(), Access::new(token.as_deref())) => served,
            interrupted = tokio::signal::ctrl_c() => interrupted,
        }
    });
    // A page that is being built must not delay the end.
    runtime.shutdown_background();
    served.map_err(|error| run_failed(format!("cannot serve at {listen}: {error}")))?;
    Ok(ExitCode::Valid)
}
