//! Options that limit how much is read.

use checker::input::InputLimits;
use clap::Args;

/// How much a command may read. An input over a limit is refused (exit 2).
#[derive(Clone, Debug, Args)]
pub(super) struct InputLimitArguments {
    /// Maximum size of an input file after decompression [default: 16g for a history of JSON lines,
    /// 4g otherwise]
    #[arg(long, value_name = "BYTES", value_parser = bytes)]
    max_bytes: Option<u64>,
    /// Maximum length of a line, or of an event in a list
    #[arg(long, value_name = "BYTES", default_value = "256m", value_parser = bytes)]
    max_line: u64,
    /// Maximum expansion ratio of a compressed file, beyond its first 16 MiB
    #[arg(long, value_name = "FACTOR", default_value_t = InputLimits::default().expansion)]
    max_expansion: u64,
}

impl InputLimitArguments {
    pub(super) fn limits(&self) -> InputLimits {
        let mut limits = InputLimits::default();
        limits.bytes = self.max_bytes.unwrap_or(limits.bytes);
        limits.bytes_in_memory = self.max_bytes.unwrap_or(limits.bytes_in_memory);
        limits.line_bytes = self.max_line;
        limits.expansion = self.max_expansion;
        limits
    }
}

/// Reads a number of bytes: `512m` or `4g`.
pub(super) fn bytes(text: &str) -> Result<u64, String> {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let factor: u64 = match unit.to_ascii_lowercase().as_str() {
        "" => 1,
        "k" => 1 << 10,
        "m" => 1 << 20,
        "g" => 1 << 30,
        _ => return Err(format!("unknown unit `{unit}`; write 512m or 4g")),
    };
    let number =
        text[..text.len() - unit.len()].parse::<u64>().map_err(|error| error.to_string())?;
    number.checked_mul(factor).ok_or_else(|| "the size is too large".to_string())
}
