//! The certificates for a registry: those of the host, and those in Docker's `certs.d`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

pub(super) fn config(registry: &str) -> Result<TlsConfig> {
    #[expect(deprecated, reason = "ring is our one provider; see deny.toml")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut authorities = rustls_native_certs::load_native_certs().certs;
    let mut client = None;
    for path in files(registry) {
        let unusable = || format!("cannot use {}", path.display());
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("crt") => authorities.extend(certificates(&path).with_context(unusable)?),
            Some("cert") if client.is_none() => {
                client = Some(client_certificate(&path, &provider).with_context(unusable)?);
            }
            _ => {}
        }
    }
    let config =
        TlsConfig::builder().root_certs(RootCerts::new_with_certs(&for_ureq(&authorities)));
    Ok(config.client_cert(client).unversioned_rustls_crypto_provider(provider).build())
}

/// Lists the files for a registry where Docker Desktop, rootless Docker and the daemon look.
fn files(registry: &str) -> Vec<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from);
    let in_home = |path| variable("HOME").map(|home| home.join(path));
    let bases = [
        super::credentials::docker_directory(),
        variable("XDG_CONFIG_HOME").or_else(|| in_home(".config")).map(|base| base.join("docker")),
        Some("/etc/docker".into()),
    ];
    let directories = bases.into_iter().flatten().map(|base| base.join("certs.d").join(registry));
    let entries = directories.flat_map(fs::read_dir).flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let certificates = CertificateDer::pem_file_iter(path)?.collect::<Result<Vec<_>, _>>()?;
    ensure!(!certificates.is_empty(), "it has no certificate in the PEM format");
    Ok(certificates)
}

/// Reads `NAME.cert` and `NAME.key`.
fn client_certificate(path: &Path, provider: &CryptoProvider) -> Result<ClientCert> {
    let chain = certificates(path)?;
    let key = fs::read(path.with_extension("key")).context("cannot read its .key file")?;
    // ureq panics on a key that does not fit.
    CertifiedKey::from_der(chain.clone(), PrivateKeyDer::from_pem_slice(&key)?, provider)?;
    Ok(ClientCert::new_with_certs(&for_ureq(&chain), PrivateKey::from_pem(&key)?))
}

fn for_ureq(certificates: &[CertificateDer<'_>]) -> Vec<Certificate<'static>> {
    certificates.iter().map(|der| Certificate::from_der(der).to_owned()).collect()
}
