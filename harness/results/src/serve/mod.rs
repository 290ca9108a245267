//! `faultline serve`: the runs and campaigns of a directory in a browser.
//!
//! Anybody may have written a run directory. Each page is therefore built here from the recorded
//! files, with all text escaped; a `report.html` is never sent. Files are found by comparing names
//! with what a directory lists, so no address leads out of it.

mod access;
mod campaigns;
mod files;
mod metrics;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::{ConnectInfo, Path as Parts, Query, Request, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Router, serve};
use checker::input::InputLimits;
use faultline_base::sanitize;
use tokio::net::TcpListener;
use tokio::sync::Mutex;

pub use self::access::Access;
use self::access::Peer;
use self::metrics::Metrics;
use crate::old_runs::{OldRun, list};
use crate::report;

/// Larger histories have no page here. `faultline report` writes one.
const HISTORY_BYTES_MAX: u64 = 1 << 30;

/// What all requests share.
struct Server {
    directory: PathBuf,
    access: Access,
    /// One page is built at a time, so that readers never take much from a run.
    turn: Arc<Mutex<()>>,
    metrics: Arc<Metrics>,
}

/// Serves the runs of a directory until the process ends.
pub async fn run(listener: TcpListener, directory: PathBuf, access: Access) -> std::io::Result<()> {
    let server =
        Arc::new(Server { directory, access, turn: Arc::default(), metrics: Arc::default() });
    let router = Router::new()
        .route("/", get(runs))
        .route("/compare", get(compare))
        .route("/metrics", get(metrics))
        .route("/runs/{run}/", get(page))
        .route("/runs/{run}/{directory}/{file}", get(file))
        .route("/campaigns/{campaign}/", get(campaign))
        .route("/campaigns/{campaign}/trials/{id}/{run}/report.html", get(campaign_run))
        .route("/campaigns/{campaign}/trials/{id}/{run}/{directory}/{file}", get(campaign_run_file))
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
    let safety: [(HeaderName, &str); 4] = [
        (header::CACHE_CONTROL, "no-store"),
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

/// Lists the campaigns and the runs.
async fn runs(State(server): State<Arc<Server>>, parameters: Parameters) -> Response {
    let first = |name| values(&parameters, name).next().unwrap_or_default().to_string();
    let search = first("search");
    let result = first("result");
    let page = move |directory: &Path| {
        let campaigns = campaigns::names(directory)?;
        let runs = list(directory)?;
        Ok(Html(report::runs_page(&campaigns, &runs, &search, &result)).into_response())
    };
    response(&server, page).await
}

/// Gives the metrics of the newest runs to Prometheus.
async fn metrics(State(server): State<Arc<Server>>) -> Response {
    let metrics = server.metrics.clone();
    let text = move |directory: &Path| {
        let kind = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
        Ok((kind, metrics.text(directory)?).into_response())
    };
    response(&server, text).await
}

/// Shows a run: its report, or how far it is.
async fn page(State(server): State<Arc<Server>>, Parts(name): Parts<String>) -> Response {
    response(&server, move |directory| run_page(directory, &name)).await
}

/// Shows a log or a trace as text.
async fn file(
    State(server): State<Arc<Server>>,
    Parts((name, part, file)): Parts<(String, String, String)>,
) -> Response {
    response(&server, move |directory| run_file(directory, &name, &part, &file)).await
}

/// Shows a campaign with what it found so far.
async fn campaign(State(server): State<Arc<Server>>, Parts(name): Parts<String>) -> Response {
    let page = move |directory: &Path| {
        let campaign = campaigns::find(directory, &name)?.ok_or(Failure::Absent)?;
        Ok(Html(report::campaign_page(&campaign)?).into_response())
    };
    response(&server, page).await
}

/// Shows a recorded run. The address is that of the file in the directory, so that the links of
/// the campaign's page lead here too, but the page is built here.
async fn campaign_run(
    State(server): State<Arc<Server>>,
    Parts((campaign, entry, run)): Parts<(String, String, String)>,
) -> Response {
    let page = move |directory: &Path| {
        let entry = campaigns::run(directory, &campaign, &entry)?.ok_or(Failure::Absent)?;
        run_page(&entry, &run)
    };
    response(&server, page).await
}

/// Shows a log or a trace of a run as text.
async fn campaign_run_file(
    State(server): State<Arc<Server>>,
    Parts((campaign, entry, run, part, file)): Parts<(String, String, String, String, String)>,
) -> Response {
    let page = move |directory: &Path| {
        let entry = campaigns::run(directory, &campaign, &entry)?.ok_or(Failure::Absent)?;
        run_file(&entry, &run, &part, &file)
    };
    response(&server, page).await
}

fn run_page(directory: &Path, name: &str) -> Result<Response, Failure> {
    let run = find(directory, name)?;
    Ok(Html(report::run_page(&run, &limits())?).into_response())
}

fn run_file(directory: &Path, name: &str, part: &str, file: &str) -> Result<Response, Failure> {
    let run = find(directory, name)?;
    let text = files::text(&run.path, part, file)?.ok_or(Failure::Absent)?;
    Ok(text.into_response())
}

/// Compares two runs.
async fn compare(State(server): State<Arc<Server>>, parameters: Parameters) -> Response {
    let names: Vec<_> = values(&parameters, "run").map(String::from).collect();
    let page = move |directory: &Path| {
        let [first, second] = names.as_slice() else { return Err(Failure::NotTwo) };
        let runs = [find(directory, first)?, find(directory, second)?];
        Ok(Html(report::comparison_page(&runs, &limits())?).into_response())
    };
    response(&server, page).await
}

fn limits() -> InputLimits {
    let mut limits = InputLimits::default();
    limits.bytes = HISTORY_BYTES_MAX;
    limits.bytes_in_memory = HISTORY_BYTES_MAX;
    limits
}

/// Why there is no page.
enum Failure {
    Absent,
    /// A comparison was requested of more or fewer than two runs.
    NotTwo,
    /// The run directory cannot be read.
    Unreadable(anyhow::Error),
}

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Unreadable(error.into())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let (status, text) = match self {
            Self::Absent => (StatusCode::NOT_FOUND, "there is no such run or file".into()),
            Self::NotTwo => (StatusCode::BAD_REQUEST, "choose two runs to compare".into()),
            Self::Unreadable(error) => (
                StatusCode::INTERNAL_SERVER_ERROR,
                format!("this cannot be shown: {}", sanitize::line(&format!("{error:#}"))),
            ),
        };
        (status, text).into_response()
    }
}

/// Finds a run by the name of its directory.
fn find(directory: &Path, name: &str) -> Result<OldRun, Failure> {
    let mut runs = list(directory)?.into_iter();
    let run = runs.find(|run| run.name() == name).ok_or(Failure::Absent)?;
    files::refuse_links(&run.path)?;
    Ok(run)
}

/// Builds a response beside the event loop, when it is its turn.
async fn response(
    server: &Server,
    build: impl FnOnce(&Path) -> Result<Response, Failure> + Send + 'static,
) -> Response {
    let turn = server.turn.clone().lock_owned().await;
    let directory = server.directory.clone();
    let built = tokio::task::spawn_blocking(move || {
        let _turn = turn; // The work goes on if the reader leaves, so it must hold the turn.
        build(&directory)
    });
    match built.await {
        Ok(built) => built.into_response(),
        Err(panic) => Failure::from(panic).into_response(),
    }
}
