//! `faultline node inspect DIR`: verifies the data directory of a stopped node.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_base::sanitize;
use node::storage::{DamagedSlot, Inspection, SegmentSummary, Watermark};

use crate::cli::{Exit, usage};

/// Arguments of an inspection.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct InspectArguments {
    /// The data directory, as given to the node with --data-dir; it is not changed
    directory: PathBuf,
    /// Print the result as JSON (docs/formats.md)
    #[arg(long)]
    json: bool,
}

const EXIT_CODES: &str = "Exit codes: 0 a node can start from it, 1 it is corrupt, 2 not a data \
    directory, or in use by a running node";

pub(super) fn inspect(arguments: &InspectArguments) -> Exit {
    let directory = arguments.directory.display();
    if let Some(path) = irregular_file(&arguments.directory) {
        let reason =
            format!("{} is not a regular file, so this is not a data directory", path.display());
        return Err(usage(reason));
    }
    let inspection = node::storage::inspect(&arguments.directory).map_err(usage)?;
    let inspection =
        inspection.ok_or_else(|| usage(format!("{directory} is not a data directory")))?;
    if arguments.json {
        out!("{}", serde_json::to_string_pretty(&inspection).expect("plain data serialises"));
    } else {
        out!("{}", describe(&inspection).trim_end());
    }
    Ok(if inspection.sound { ExitCode::Valid } else { ExitCode::Violation })
}

/// Finds a FIFO, a device or a socket in a directory. Reading it might never end.
fn irregular_file(directory: &Path) -> Option<PathBuf> {
    let entries = std::fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    // Follows links, as a node would.
    let is_regular = |path: &PathBuf| {
        std::fs::metadata(path).map_or(true, |metadata| metadata.is_file() || metadata.is_dir())
    };
    entries.into_iter().find(|path| !is_regular(path))
}

/// Formats an inspection as lines that begin with a label.
fn describe(inspection: &Inspection) -> String {
    let mut lines = Vec::new();
    let mut line =
        |name: &str, text: String| lines.push(format!("{name:<11}{}", sanitize::line(&text)));
    line("directory", inspection.directory.display().to_string());
    line("node", inspection.node.map_or_else(|| "not known".into(), |node| node.to_string()));
    let vote = inspection.vote.map_or_else(|| "no vote".into(), |vote| format!("vote for {vote}"));
    line("state", format!("term {}, {vote}", inspection.term));
    line("log", log(inspection));
    line("snapshot", snapshot(inspection));
    if let Some(up_to) = inspection.repairing {
        let text = format!(
            "up to entry {up_to}: the node does not vote until it has recovered these entries"
        );
        line("repairing", text);
    }
    for summary in &inspection.segments {
        line("segment", segment(summary));
    }
    line("watermark", watermark(inspection));
    for path in &inspection.leftovers {
        line("leftover", format!("{}, removed at the next start", path.display()));
    }
    if let Some(torn) = &inspection.torn_tail {
        let path = torn.path.display();
        let offset = torn.offset;
        let bytes = torn.bytes;
        let text = format!(
            "{bytes} bytes at byte {offset} of {path}: a write interrupted by a crash, truncated \
             at the next start"
        );
        line("torn tail", text);
    }
    match &inspection.damage {
        None => line("sound", "a node can start here".into()),
        Some(damage) => {
            line("DAMAGED", format!("{damage}; the output above covers the data before it"))
        }
    }
    lines.join("\n") + "\n"
}

fn log(inspection: &Inspection) -> String {
    let Some(log) = inspection.log else { return "no entries".into() };
    let first = log.first_index;
    let last = log.last_index;
    format!("entries {first} to {last}, terms {} to {}", log.first_term, log.last_term)
}

fn snapshot(inspection: &Inspection) -> String {
    let Some(snapshot) = inspection.snapshot else { return "none".into() };
    let index = snapshot.index;
    let term = snapshot.term;
    let data = snapshot.data_bytes;
    let metadata = snapshot.metadata_bytes;
    format!("up to entry {index} of term {term}, {data} bytes and {metadata} of metadata")
}

fn segment(summary: &SegmentSummary) -> String {
    let SegmentSummary { file, bytes, used_bytes, frames, indices, terms } = summary;
    let mut text =
        format!("{}: {used_bytes} of {bytes} bytes used, {frames} frames", file.display());
    if let (Some((low, high)), Some((oldest, newest))) = (indices, terms) {
        let _ = write!(text, ", entries {low} to {high}, terms {oldest} to {newest}");
    }
    text
}

fn watermark(inspection: &Inspection) -> String {
    let mut text = match &inspection.watermark {
        None => "not readable".into(),
        Some(Watermark { position, last_index, term, .. }) => format!(
            "synced up to byte {} of segment {}: entry {last_index}, term {term}",
            position.offset, position.segment
        ),
    };
    for DamagedSlot { slot, offset, reason } in &inspection.damaged_watermark_slots {
        let _ = write!(text, "; slot {slot} of 2, at byte {offset}, is damaged: {reason}");
    }
    text
}
