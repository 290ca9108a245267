//! Finds the credentials for a registry in the order of Docker's client.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use docker_credential::{CredentialRetrievalError, DockerCredential, get_credential_from_reader};
use faultline_base::bounded_file::read_text;
use faultline_base::{err, sanitize};
use serde_json::{Value, json};

/// The maximum size of `config.json`.
const CONFIG_MIB_MAX: u64 = 8;

/// Returns the credentials, or why there are none.
pub(super) fn find(server: &str) -> Result<DockerCredential, String> {
    match from_environment(server) {
        Some(credential) => Ok(credential),
        None => from_config(server).map_err(why_none),
    }
}

/// Returns the directory of Docker's client.
pub(super) fn docker_directory() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
    variable("DOCKER_CONFIG").or_else(|| Some(variable("HOME")?.join(".docker")))
}

fn from_environment(server: &str) -> Option<DockerCredential> {
    let config = std::env::var("DOCKER_AUTH_CONFIG").ok().filter(|text| !text.is_empty())?;
    let found = get_credential_from_reader(config.as_bytes(), server);
    if found.as_ref().is_err_and(|it| *it != CredentialRetrievalError::NoCredentialConfigured) {
        err!("faultline: warning: ignoring DOCKER_AUTH_CONFIG, which is unusable");
    }
    found.ok()
}

/// Looks up a server in `config.json`. If a helper is configured, the entries of `auths` are stale.
/// An empty helper name in `credHelpers` selects `auths`.
fn from_config(server: &str) -> Result<DockerCredential, CredentialRetrievalError> {
    let directory = docker_directory().ok_or(CredentialRetrievalError::ConfigNotFound)?;
    let text = read_text(&directory.join("config.json"), CONFIG_MIB_MAX).unwrap_or_default();
    let config: Value =
        serde_json::from_str(&text).map_err(|_| CredentialRetrievalError::ConfigReadError)?;
    let helper = config["credHelpers"][server].as_str().or_else(|| config["credsStore"].as_str());
    match helper {
        None | Some("") => {
            let auths = json!({ "auths": config["auths"] }).to_string();
            get_credential_from_reader(auths.as_bytes(), server)
        }
        Some(name) => from_helper(format!("docker-credential-{name}"), server),
    }
}

fn from_helper(helper: String, server: &str) -> Result<DockerCredential, CredentialRetrievalError> {
    use CredentialRetrievalError::*;
    let output = run_helper(&helper, server).map_err(|_| HelperCommunicationError)?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    if !output.status.success() {
        return Err(HelperFailure { helper, stdout, stderr });
    }
    let found: Value = serde_json::from_str(&stdout).unwrap_or_default();
    match found["Username"].as_str().zip(found["Secret"].as_str()) {
        Some((_, "")) => Err(NoCredentialConfigured),
        Some(("<token>", token)) => Ok(DockerCredential::IdentityToken(token.into())),
        Some((user, secret)) => Ok(DockerCredential::UsernamePassword(user.into(), secret.into())),
        None => Err(MalformedHelperResponse),
    }
}

/// Runs a credential helper. The crate `docker_credential` could do that, but fails at random with
/// a helper that exits without reading its input.
fn run_helper(helper: &str, server: &str) -> io::Result<Output> {
    let mut command = Command::new(helper);
    command.arg("get").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let _ = child.stdin.take().expect("it is piped").write_all(server.as_bytes());
    child.wait_with_output()
}

/// Explains why there are no credentials. A public image needs none, so this is only shown if
/// access is denied.
fn why_none(error: CredentialRetrievalError) -> String {
    use CredentialRetrievalError::*;
    match error {
        NoCredentialConfigured | ConfigNotFound => "Docker has no credentials for it".into(),
        ConfigReadError => "Docker's config.json is missing or unreadable".into(),
        HelperFailure { helper, stdout, stderr } => {
            sanitize::line(&format_args!("{helper} failed: {}", (stdout + &stderr).trim()))
        }
        other => format!("Docker's credentials are unusable ({other})"),
    }
}
