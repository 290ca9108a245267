//! `faultline serve`: the runs, campaigns and searches of a directory in a browser.
//!
//! It shows the verdicts and the pages that are stored, and takes no lock. Anybody may have written
//! them, so a Content-Security-Policy lets no script run but ours, and no address leads out of the
//! directory. `site.rs` says what each address shows.

mod access;
mod files;
mod metrics;
mod site;

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::{ConnectInfo, Path as Parts, Query, Request, State};
use axum::http::{HeaderName, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Router, serve};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

pub use self::access::Access;
use self::access::Peer;
use self::metrics::Metrics;
use self::site::{Failure, Site};
use crate::report::served::{self, Filter};

/// What all requests share.
struct Server {
    directory: PathBuf,
    access: Access,
    /// The Content-Security-Policy of all responses.
    policy: String,
    /// One page is built at a time, so that readers never take much from a run.
    turn: Arc<Mutex<()>>,
    metrics: Arc<Metrics>,
}

/// Serves the results in a directory until the process ends.
pub async fn run(listener: TcpListener, directory: PathBuf, access: Access) -> std::io::Result<()> {
    let server = Arc::new(Server {
        directory,
        access,
        policy: served::policy(),
        turn: Arc::default(),
        metrics: Arc::default(),
    });
    let router = Router::new()
        .route("/", get(list))
        .route("/compare", get(compare))
        .route("/metrics", get(metrics))
        .route("/runs/{*path}", get(in_run))
        .route("/campaigns/{*path}", get(in_archive))
        .route("/searches/{*path}", get(in_archive))
        // Browsers ask for an icon, and report an error if there is none.
        .route("/favicon.ico", get(StatusCode::NO_CONTENT))
        .fallback(absent)
        .layer(middleware::from_fn_with_state(server.clone(), guard))
        .with_state(server);
    serve(listener, router.into_make_service_with_connect_info::<Peer>()).await
}

/// Refuses strangers, and forbids other sites to use the responses.
async fn guard(
    State(server): State<Arc<Server>>,
    ConnectInfo(peer): ConnectInfo<Peer>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = match server.access.refusal(request.headers(), peer) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    };
    let safety: [(HeaderName, &str); 5] = [
        (header::CACHE_CONTROL, "no-store"),
        (header::CONTENT_SECURITY_POLICY, &server.policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_FRAME_OPTIONS, "DENY"),
    ];
    let headers = response.headers_mut();
    for (name, value) in safety {
        headers.insert(name, value.parse().expect("these are valid"));
    }
    response
}

/// The parameters of a request's query, as names and values.
type Parameters = Query<Vec<(String, String)>>;

/// Returns the values of a parameter.
fn values<'a>(parameters: &'a Parameters, name: &'a str) -> impl Iterator<Item = &'a str> {
    parameters.iter().filter(move |(own, _)| own == name).map(|(_, value)| value.as_str())
}

async fn list(State(server): State<Arc<Server>>, uri: Uri, parameters: Parameters) -> Response {
    let [search, result, page] =
        ["search", "result", "page"].map(|name| values(&parameters, name).next().unwrap_or(""));
    let filter = Filter::new(search, result, page);
    response(&server, &uri, move |site| Ok(site.list(&filter))).await
}

async fn compare(State(server): State<Arc<Server>>, uri: Uri, parameters: Parameters) -> Response {
    let names: Vec<_> = values(&parameters, "run").map(String::from).collect();
    response(&server, &uri, move |site| site.comparison(&names)).await
}

/// Gives the metrics of the newest runs to Prometheus.
async fn metrics(State(server): State<Arc<Server>>, uri: Uri) -> Response {
    let metrics = server.metrics.clone();
    let kind = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
    response(&server, &uri, move |site| Ok((kind, metrics.text(site.runs())).into_response())).await
}

async fn in_run(State(server): State<Arc<Server>>, uri: Uri, path: Parts<String>) -> Response {
    response(&server, &uri, move |site| site.in_run(&path)).await
}

async fn in_archive(State(server): State<Arc<Server>>, uri: Uri, path: Parts<String>) -> Response {
    response(&server, &uri, move |site| site.in_archive(&path)).await
}

async fn absent(State(server): State<Arc<Server>>, uri: Uri) -> Response {
    Site::new(&server.directory, uri.path()).explain(Failure::Absent)
}

/// Builds a response beside the event loop, when it is its turn.
async fn response(
    server: &Server,
    uri: &Uri,
    build: impl FnOnce(&Site) -> Result<Response, Failure> + Send + 'static,
) -> Response {
    let turn = server.turn.clone().lock_owned().await;
    let site = Site::new(&server.directory, uri.path());
    let own = site.clone();
    let built = tokio::task::spawn_blocking(move || {
        let _turn = turn; // The work goes on if the reader leaves, so it must hold the turn.
        build(&own)
    });
    match built.await {
        Ok(Ok(response)) => response,
        Ok(Err(failure)) => site.explain(failure),
        Err(panic) => site.explain(panic.into()),
    }
}
