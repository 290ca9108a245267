//! `faultline certs DIR NAMES…`: creates an authority, and a certificate for each node and client
//! of a cluster.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail};
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use node::transport::Authority;

use super::{Exit, usage};

const SECONDS_A_DAY: u64 = 24 * 60 * 60;

/// Arguments of the command.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct CertsArguments {
    /// Certificate directory; an existing CA or certificate is kept
    dir: PathBuf,
    /// Names for the certificates: n1, n2, … for nodes, anything else for clients
    #[arg(required = true)]
    names: Vec<String>,
    /// Days until the certificates expire
    #[arg(long, default_value_t = 3_650, value_parser = clap::value_parser!(u64).range(1..=36_500))]
    days: u64,
}

const EXIT_CODES: &str = "Exit codes: 0 every name has a certificate, 2 bad usage, or files that \
    cannot be read or written";

pub(super) fn certs(arguments: &CertsArguments) -> Exit {
    let made = sign(arguments).map_err(usage)?;
    if made.is_empty() {
        out!("every name already has a certificate in {}", arguments.dir.display());
    } else {
        let dir = arguments.dir.display();
        let names = made.join(", ");
        out!("{dir}: {names}, valid for {} days; keep ca.key secret", arguments.days);
    }
    Ok(ExitCode::Valid)
}

/// Creates the missing certificates and returns their names.
fn sign(arguments: &CertsArguments) -> anyhow::Result<Vec<String>> {
    let CertsArguments { dir, names, days } = arguments;
    for name in names {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        if !is_plain || name.is_empty() || name == "ca" {
            bail!(
                "`{name}` is not a valid name: use letters, digits and hyphens; `ca` is reserved"
            );
        }
    }
    let is_here = |name: &String, part: &str| dir.join(format!("{name}.{part}")).exists();
    if let Some(name) = names.iter().find(|name| is_here(name, "pem") != is_here(name, "key")) {
        bail!(
            "{} has only one of {name}.pem and {name}.key: remove it, or add the other",
            dir.display()
        );
    }
    std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    let authority =
        Authority::load_or_create(dir)?.expiring(Duration::from_secs(days * SECONDS_A_DAY));
    let missing: Vec<_> = names.iter().filter(|name| !is_here(name, "pem")).cloned().collect();
    authority.write(dir, &missing)?;
    Ok(missing)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn existing_certificates_are_kept_and_new_ones_signed_by_the_same_authority() {
        let place = tempfile::tempdir().unwrap();
        let names = |names: &[&str]| names.iter().map(|name| name.to_string()).collect::<Vec<_>>();
        let certs = |wanted: &[&str]| {
            sign(&CertsArguments { dir: place.path().into(), names: names(wanted), days: 1 })
        };
        let read = |name: &str| std::fs::read_to_string(place.path().join(name)).unwrap();
        assert_eq!(certs(&["n1", "client"]).unwrap(), ["n1", "client"]);
        let authority = read("ca.pem");
        let first = read("n1.pem");
        assert_eq!(certs(&["n1", "n2"]).unwrap(), ["n2"]);
        assert_eq!((read("ca.pem"), read("n1.pem")), (authority, first));
        for bad in ["ca", "../n1", ""] {
            assert!(
                certs(&[bad]).unwrap_err().to_string().contains("is not a valid name"),
                "{bad}"
            );
        }
        std::fs::remove_file(place.path().join("n2.key")).unwrap();
        assert!(certs(&["n1", "n2"]).unwrap_err().to_string().contains("only one of n2.pem"));
        std::fs::remove_file(place.path().join("ca.key")).unwrap();
        assert!(certs(&["n3"]).unwrap_err().to_string().contains("ca.key"));
    }

    #[test]
    fn keys_are_readable_by_the_owner_only() {
        use std::os::unix::fs::PermissionsExt;
        let place = tempfile::tempdir().unwrap();
        let dir = place.path().to_path_buf();
        sign(&CertsArguments { dir: dir.clone(), names: vec!["n1".into()], days: 1 }).unwrap();
        for key in ["ca.key", "n1.key"] {
            let mode = std::fs::metadata(dir.join(key)).unwrap().permissions().mode();
            assert_eq!(mode & 0o077, 0, "{key}");
        }
    }
}
