//! Lets the user who passed a password with `--set` repeat the run without passing it again.
//!
//! The run stores it encrypted. The key stays in the user's state directory, apart from runs
//! and the cache.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use faultline_base::bounded_file::read_bytes;
use faultline_base::sanitize::secrets::{SET_PREFIX, set_variable};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SystemRandom, generate};

use super::{FILE_MIB_MAX, Secret};

const FILE: &str = "secrets.enc";
const KEY_BYTES: usize = 32;

/// Stores the secrets that came from `--set`. If that fails, a replay asks for them.
pub fn store<'a>(secrets: impl Iterator<Item = &'a Secret>, run: &Path) -> Option<()> {
    let entry = |it: &'a Secret| {
        Some((it.variable().filter(|name| name.starts_with(SET_PREFIX))?, it.read(run).ok()??))
    };
    let values: BTreeMap<_, _> = secrets.filter_map(entry).collect();
    if values.is_empty() {
        return None;
    }
    let mut bytes = serde_json::to_vec(&values).ok()?;
    bytes.resize(bytes.len().next_multiple_of(256), b' '); // Hides the length.
    let nonce: [u8; NONCE_LEN] = *random()?.first_chunk()?;
    let key = key().or_else(create_key)?;
    key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes)
        .ok()?;
    fs::write(run.join(FILE), [&nonce[..], &bytes].concat()).ok()
}

/// Sets the stored variables that the environment lacks, if this user has their key.
pub fn restore(run: &Path) -> Option<()> {
    let mut bytes = read_bytes(&run.join(FILE), FILE_MIB_MAX).ok()?;
    let (nonce, rest) = bytes.split_first_chunk_mut()?;
    let text =
        key()?.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), rest).ok()?;
    let values: BTreeMap<String, String> = serde_json::from_slice(text).ok()?;
    for (name, value) in values.iter().filter(|(name, _)| std::env::var_os(name).is_none()) {
        set_variable(name, value);
    }
    Some(())
}

fn key() -> Option<LessSafeKey> {
    let bytes = fs::read(key_file()?).ok()?;
    UnboundKey::new(&CHACHA20_POLY1305, bytes.get(..KEY_BYTES)?).ok().map(LessSafeKey::new)
}

/// Appends, so that parallel runs agree on the first key.
fn create_key() -> Option<LessSafeKey> {
    let path = key_file()?;
    fs::create_dir_all(path.parent()?).ok()?;
    let mut file = OpenOptions::new().create(true).append(true).mode(0o600).open(path).ok()?;
    file.write_all(&random()?).ok()?;
    key()
}

fn key_file() -> Option<PathBuf> {
    let path = |name| std::env::var_os(name).map(PathBuf::from).filter(|it| it.is_absolute());
    let state = path("XDG_STATE_HOME").or_else(|| Some(path("HOME")?.join(".local/state")))?;
    Some(state.join("faultline/secrets.key"))
}

fn random() -> Option<[u8; KEY_BYTES]> {
    Some(generate(&SystemRandom::new()).ok()?.expose())
}
