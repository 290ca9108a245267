//! The verdict that a run has stored.

mod upgrade;

use std::path::Path;

use anyhow::Context;
use checker::analysis::Judgement;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};

pub use self::upgrade::keep_rows;

/// Reads the `verdict.json` of a run directory. A run that failed or still goes on has none.
pub fn read_verdict(directory: &Path) -> anyhow::Result<Option<Judgement>> {
    let path = directory.join("verdict.json");
    if !path.exists() {
        return Ok(None);
    }
    let text = read_text(&path, RECORDED_MIB_MAX).map_err(anyhow::Error::from);
    let verdict =
        text.and_then(|text| Ok(upgrade::upgrade(serde_json::from_str(&text)?, directory)?));
    verdict.map(Some).with_context(|| format!("{}", path.display()))
}
