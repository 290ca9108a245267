//! `faultline convert INPUT`

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::Context;
use checker::history::{Compression, Compressor, Format, History, Tuples, WriteError};
use checker::verdict::ExitCode;
use clap::{Args, ValueEnum};
use faultline_base::console::err;
use faultline_base::output_file;
use faultline_results::export;

use super::field_arguments::FieldArguments;
use super::input_limits::InputLimitArguments;
use super::{Exit, usage, usage_in_lines};

/// Arguments of a conversion.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct ConvertArguments {
    /// A history in any supported format, optionally compressed, or a run directory
    input: PathBuf,
    /// Output format: json, edn, jepsen-log, porcupine or parquet
    /// (docs/histories.md#convert-a-history). Defaults to the output's extension: .jsonl .edn .log
    /// .txt .parquet
    #[arg(long, value_name = "FORMAT")]
    to: Option<Target>,
    /// Output file [default: standard output]
    #[arg(long, short)]
    output: Option<PathBuf>,
    /// Compression: gzip or zstd. Defaults to the output's second extension, .gz or .zst
    #[arg(long, value_name = "COMPRESSION")]
    compress: Option<Compression>,
    /// Meaning of `[key value]` in Jepsen's histories: a key with a value, or one value. Detected
    /// by default
    #[arg(long, value_name = "MEANING")]
    pairs: Option<Pairs>,
    #[command(flatten)]
    fields: FieldArguments,
    #[command(flatten)]
    input_limits: InputLimitArguments,
}

/// The form of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    History(Format),
    Parquet,
}

impl FromStr for Target {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        match name {
            "parquet" => Ok(Self::Parquet),
            other => other
                .parse()
                .map(Self::History)
                .map_err(|error: String| format!("{error}, parquet")),
        }
    }
}

const EXIT_CODES: &str = "Exit codes: 0 written, 2 bad usage, a malformed history or one that the \
    format cannot represent, 3 written without a truncated last line, 4 the output cannot be \
    written";

/// The meaning of a list of two.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Pairs {
    /// A key with its value
    Keys,
    /// One value
    Values,
}

pub(super) fn convert(arguments: &ConvertArguments) -> Exit {
    let (target, compression) = form_and_compression(arguments).map_err(usage)?;
    let input = if arguments.input.is_dir() {
        arguments.input.join("history.jsonl")
    } else {
        arguments.input.clone()
    };
    let mut options =
        arguments.fields.read_options(arguments.input_limits.limits()).map_err(usage_in_lines)?;
    options.tuples = match arguments.pairs {
        None => Tuples::Detect,
        Some(Pairs::Keys) => Tuples::Keys,
        Some(Pairs::Values) => Tuples::Values,
    };
    let history = History::read_as(&input, &options).map_err(usage)?;
    if let Some(line) = history.cut_off() {
        err!("{}: line {line} is truncated and was skipped", input.display());
    }
    if let Target::History(format) = target
        && history.loses_sessions(format)
    {
        err!(
            "faultline: some operations start at the instant their client's previous one ends. A \
             {format} splits them over several process numbers, so check session guarantees in {}",
            input.display()
        );
    }
    let written = match &arguments.output {
        Some(path) => to_file(&history, target, compression, path),
        None => to_output(&history, target, compression),
    };
    written.map_err(|error| super::fail(exit_code(&error), &error))?;
    // What was written does not indicate that its end is missing.
    Ok(if history.cut_off().is_some() { ExitCode::Undecided } else { ExitCode::Valid })
}

/// Returns the form and the compression, from the options or from the name of the output.
fn form_and_compression(arguments: &ConvertArguments) -> Result<(Target, Compression), String> {
    let name = arguments.output.as_deref().map(Path::to_string_lossy).unwrap_or_default();
    let (name, compression_by_extension) =
        match (name.strip_suffix(".gz"), name.strip_suffix(".zst")) {
            (Some(name), _) => (name, Compression::Gzip),
            (_, Some(name)) => (name, Compression::Zstd),
            _ => (name.as_ref(), Compression::None),
        };
    let extension = Path::new(name).extension().and_then(|extension| extension.to_str());
    let target_by_extension = match extension {
        Some("jsonl" | "json") => Some(Target::History(Format::Json)),
        Some("edn") => Some(Target::History(Format::Edn)),
        Some("log") => Some(Target::History(Format::JepsenLog)),
        Some("txt") => Some(Target::History(Format::Porcupine)),
        Some("parquet") => Some(Target::Parquet),
        _ => None,
    };
    let compression = arguments.compress.unwrap_or(compression_by_extension);
    match arguments.to.or(target_by_extension) {
        Some(Target::Parquet) if compression != Compression::None => {
            Err("a Parquet file cannot be compressed with gzip or zstd: no tool could read it"
                .into())
        }
        Some(Target::Parquet) if arguments.output.is_none() => {
            Err("a Parquet file needs --output".into())
        }
        Some(target) => Ok((target, compression)),
        None => Err("choose a format with --to json, edn, jepsen-log, porcupine or parquet".into()),
    }
}

fn to_file(
    history: &History,
    target: Target,
    compression: Compression,
    path: &Path,
) -> anyhow::Result<()> {
    output_file::write(path, |out| write(history, target, compression, out))
        .with_context(|| format!("cannot convert to {}", path.display()))
}

/// Writes to standard output. A closed pipe is no error.
fn to_output(history: &History, target: Target, compression: Compression) -> anyhow::Result<()> {
    let Err(error) = write(history, target, compression, BufWriter::new(io::stdout())) else {
        return Ok(());
    };
    match io_error(&error).map(io::Error::kind) {
        Some(io::ErrorKind::BrokenPipe) => Ok(()),
        _ => Err(error),
    }
}

fn write(
    history: &History,
    target: Target,
    compression: Compression,
    out: impl Write + Send,
) -> anyhow::Result<()> {
    let Target::History(format) = target else { return export::parquet(history, out) };
    let mut out = Compressor::new(out, compression);
    history.write(format, &mut out)?;
    out.finish().map_err(WriteError::Io)?;
    Ok(())
}

fn io_error(error: &anyhow::Error) -> Option<&io::Error> {
    match error.downcast_ref() {
        Some(WriteError::Io(error)) => Some(error),
        _ => error.downcast_ref(),
    }
}

/// A history that the form cannot represent is bad usage. Everything else is a failure to write.
fn exit_code(error: &anyhow::Error) -> ExitCode {
    match error.downcast_ref() {
        Some(WriteError::Unsupported { .. }) => ExitCode::Usage,
        _ => ExitCode::RunFailed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(words: &[&str]) -> ConvertArguments {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            arguments: ConvertArguments,
        }
        <Line as clap::Parser>::parse_from(std::iter::once(&"convert").chain(words)).arguments
    }

    #[test]
    fn extension_of_the_output_decides_form_and_compression() {
        let check = |words: &[&str], target, compression| {
            assert_eq!(
                form_and_compression(&arguments(words)),
                Ok((target, compression)),
                "{words:?}"
            );
        };
        let json = Target::History(Format::Json);
        check(&["in", "-o", "out.jsonl.gz"], json, Compression::Gzip);
        check(&["in", "-o", "out.edn.zst"], Target::History(Format::Edn), Compression::Zstd);
        check(
            &["in", "-o", "out.edn", "--to", "json", "--compress", "gzip"],
            json,
            Compression::Gzip,
        );
        check(&["in", "-o", "out.parquet"], Target::Parquet, Compression::None);
        let check_wrong = |words: &[&str], reason: &str| {
            let error = form_and_compression(&arguments(words)).unwrap_err();
            assert!(error.contains(reason), "{error}");
        };
        check_wrong(&["in"], "choose a format");
        check_wrong(&["in", "-o", "out.xyz"], "choose a format");
        check_wrong(&["in", "-o", "out.parquet.gz"], "cannot be compressed");
        check_wrong(&["in", "--to", "parquet"], "needs --output");
    }

    #[test]
    fn failed_conversion_leaves_the_old_file() {
        let place = tempfile::tempdir().unwrap();
        let file = |name: &str| place.path().join(name).to_string_lossy().into_owned();
        let input = file("in.edn");
        let output = file("out.log");
        std::fs::write(&input, "{:type :invoke :process 0 :f :read :key 1}\n").unwrap();
        std::fs::write(&output, "as it was").unwrap();
        let convert = |words: &[&str]| convert(&arguments(words));
        assert_eq!(convert(&[&input, "-o", &output]), Err(ExitCode::Usage));
        assert_eq!(std::fs::read_to_string(&output).unwrap(), "as it was");
        assert_eq!(convert(&[&input, "-o", &output, "--to", "json"]), Ok(ExitCode::Valid));
        assert!(std::fs::read_to_string(&output).unwrap().starts_with("{\"index\":0,"));
        assert_eq!(std::fs::read_dir(place.path()).unwrap().count(), 2);
        assert_eq!(convert(&[&file("absent"), "--to", "json"]), Err(ExitCode::Usage));
        assert_eq!(convert(&[&input, "-o", &file("no/such/out.edn")]), Err(ExitCode::RunFailed));
    }
}
