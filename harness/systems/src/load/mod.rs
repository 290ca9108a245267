//! Loads a workload with the system that it names, or reports all errors in them. Every error has
//! its line and column and, where possible, the nearest valid word.

mod defaults;
mod draft;
mod find;
mod maelstrom_draft;
mod named_secrets;
mod overrides;
mod problem;
mod suite;
#[cfg(test)]
mod tests;
mod unused;
mod upgrade;
mod validate;

use std::path::Path;
use std::sync::Arc;

use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::secrets;
use faultline_spec::objects::{self, ObjectFile};
use faultline_spec::shipped;
use faultline_spec::workload::{
    GateSyntax, ObjectKind, Source, SystemFacts, SystemKind, SystemSection, Workload,
};
use faultline_spec::yaml::{self, Diagnostic, Diagnostics, Parsed, Setting, words};
use serde_json::json;

pub use faultline_spec::workload::is_file;

pub use self::draft::{
    ADAPTER_FILE, Draft, GateStep, Password, Protocol, ServerDraft, Topology, split_flag,
    take_passwords,
};
pub use self::find::find;
pub use self::maelstrom_draft::{MaelstromDraft, MaelstromWorkload, Nemesis};
pub use self::named_secrets::declare_named;
pub use self::overrides::Overrides;
pub use self::problem::object;
pub use self::unused::versions_never_run;
use self::unused::{set_values, unused_keys};
use self::upgrade::{is_stored, upgrade};
use self::validate::{is_plain, validate};
pub use self::validate::{problem_with, problem_with_name, unsupported_in_simulation};
use crate::system_file::file::{COPIES, SystemFile};
use crate::system_file::image_digests;

/// Loads a workload from a file.
pub fn load(path: &Path) -> Result<Workload, Diagnostics> {
    load_with(path, &[], None)
}

/// Loads a workload from a file in which the command line sets some values. If it runs with one
/// seed only, no other one is checked.
pub fn load_with(
    path: &Path,
    settings: &[Setting],
    only_seed: Option<u64>,
) -> Result<Workload, Diagnostics> {
    load_file(path, settings, only_seed, !is_stored(path))
}

/// Loads the workload of one run of a campaign, a search or a shrinker. That command has checked
/// what the user wrote, and may have derived this file from a stored one.
pub fn load_planned(
    path: &Path,
    settings: &[Setting],
    only_seed: Option<u64>,
) -> Result<Workload, Diagnostics> {
    load_file(path, settings, only_seed, false)
}

fn load_file(
    path: &Path,
    settings: &[Setting],
    only_seed: Option<u64>,
    is_of_user: bool,
) -> Result<Workload, Diagnostics> {
    let directory = path.parent().unwrap_or_else(|| Path::new(""));
    if !path.exists() && shipped::text(path).is_none() {
        return Err(Diagnostics::new(path, "", vec![missing(path)]));
    }
    let text = upgrade(path, yaml::read(path, "workload")?, None);
    let source =
        Source { settings: settings.to_vec(), is_of_user, ..Source::new(path, &text, directory) };
    let workload = parse_all(source, only_seed)?;
    if workload.is_detached() {
        let message = "`test` is empty: name a command, or use `faultline up`".into();
        return Err(Diagnostics::new(path, &text, vec![Diagnostic { place: None, message }]));
    }
    Ok(workload)
}

/// Says what to do about a workload that is neither on disk nor part of the program.
fn missing(path: &Path) -> Diagnostic {
    let word = path.file_stem().unwrap_or_default().to_string_lossy();
    let near = yaml::nearest(&word, shipped::names());
    let near = near.map_or_else(String::new, |name| format!(" Did you mean `{name}`?"));
    let message = format!(
        "cannot read the workload: no such file.{near} `faultline list workloads` lists the \
         available ones, and `faultline new {}` creates one",
        path.display()
    );
    Diagnostic { place: None, message }
}

/// Loads the workload of a run. Relative paths begin in `dir`, where the workload was. `system`
/// is the copy of the system file that the run made. The workload gets the images that the run had.
pub fn load_recorded(
    path: &Path,
    dir: &Path,
    system: Option<&Path>,
    info: &RunInfo,
) -> Result<Workload, Diagnostics> {
    let text = upgrade(path, yaml::read(path, "workload")?, Some(info));
    let system = system.map(Into::into);

    // Settings become a part of the text, from which `shrink` and `bundle` write their workloads.
    let mut settings = Vec::new();
    if !info.images.is_empty() {
        settings.push(format!("system.images={}", json!(info.images)));
    }
    let settings = settings.iter().map(|text| Setting::parse(text));
    let settings = settings.collect::<Result<_, _>>().map_err(|message| {
        Diagnostics::new(path, &text, vec![Diagnostic { place: None, message }])
    })?;
    let mut source =
        Source { system, settings, is_recorded: true, ..Source::new(path, &text, dir) };
    let workload = parse_all(source.clone(), None)?;
    let Some(suite) = workload.workload.suite() else { return Ok(workload) };

    // The directory of the commands becomes a setting too. If the originals are gone, it is that of
    // the run's copies.
    let has_originals = suite.directory().is_dir();
    let copies = if has_originals { None } else { path.with_file_name(COPIES).canonicalize().ok() };
    let directory = json!(copies.as_deref().unwrap_or_else(|| suite.directory()).to_string_lossy());
    source.settings.extend(Setting::parse(&format!("workload.directory={directory}")));
    parse_all(source, None)
}

/// Parses the text of a workload that has no file yet.
pub fn check_text(path: &Path, text: &str) -> Result<Workload, Diagnostics> {
    parse_all(Source::new(path, text, path.parent().unwrap_or_else(|| Path::new(""))), None)
}

/// Like [`check_text`], for a workload that the command line describes. So it refuses keys without
/// an effect.
pub fn from_text(path: &Path, text: &str, settings: &[Setting]) -> Result<Workload, Diagnostics> {
    let source = Source {
        settings: settings.to_vec(),
        is_of_user: true,
        ..Source::new(path, text, path.parent().unwrap_or_else(|| Path::new("")))
    };
    parse_all(source, None)
}

/// Returns the workload with the values that a seed draws.
pub fn for_seed(workload: &Workload, seed: u64) -> Result<Workload, Diagnostics> {
    match &workload.source {
        None => Ok(workload.clone()),
        Some(source) => parse(source, seed),
    }
}

/// Fetches the images that the runs of a workload need.
pub fn images(workload: &Workload) -> anyhow::Result<()> {
    let loaded = match image_digests(&workload.system) {
        Ok(digests) if digests.is_empty() || workload.drawn.is_empty() => digests,
        Err(error) if workload.drawn.is_empty() => return Err(error),
        // An image that is missing fails only the runs that draw it.
        _ => {
            let seeds = (0..SEEDS_CHECKED).filter_map(|seed| for_seed(workload, seed).ok());
            let digests: Vec<_> = seeds.map(|drawn| image_digests(&drawn.system)).collect();
            if digests.iter().any(Result::is_err) {
                return Ok(());
            }
            digests.into_iter().flatten().flatten().collect()
        }
    };
    for reference in workload.system.images.keys() {
        let is_used = loaded.contains_key(reference);
        anyhow::ensure!(is_used, "`system.images` names {reference}, which no node runs from");
    }
    Ok(())
}

/// How many seeds are checked when a workload is loaded. A run with another seed may still draw
/// values that do not fit together.
const SEEDS_CHECKED: u64 = 40;
/// Keys that must be known before a run has a seed.
const NEVER_DRAWN: [&str; 8] =
    ["name", "seed", "runs", "checks", "system", "system.kind", "system.file", "system.links"];

/// Parses a workload. If it draws values, checks what the first seeds draw, or what the only one
/// does.
fn parse_all(source: Source, only_seed: Option<u64>) -> Result<Workload, Diagnostics> {
    let mut workload = parse(&source, only_seed.unwrap_or(1))?;
    if !workload.drawn.is_empty() {
        if only_seed.is_none() {
            let seeds: Vec<_> =
                (0..SEEDS_CHECKED).map(|seed| parse(&source, seed)).collect::<Result<_, _>>()?;
            let can_show = |name: &str| seeds.iter().any(|seed| seed.mutations().contains(&name));
            if let Some(name) = workload.expect.notices.keys().find(|name| !can_show(name)) {
                let message = format!(
                    "the mutant `{name}` applies to none of the object kinds that `draw` can \
                     choose"
                );
                let problem = Diagnostic { place: None, message };
                return Err(Diagnostics::new(&source.path, &source.text, vec![problem]));
            }
        }
        workload.source = Some(Arc::new(source));
    }
    Ok(workload)
}

/// Parses a workload with the values that a seed draws.
fn parse(source: &Source, seed: u64) -> Result<Workload, Diagnostics> {
    let Source { path, text, settings, directory, system, is_recorded, is_of_user } = source;
    let parsed: Parsed<Workload> =
        yaml::parse_with(&GateSyntax(directory), path, text, settings, seed)?;
    let mut workload = parsed.value;
    workload.text = parsed.text;
    workload.system.set_secrets = parsed.secrets;
    workload.system.set_values = set_values(&workload.system, &parsed.map);
    if workload.name.is_empty() {
        workload.name = name_of(path);
    }

    // Read the files that the workload names.
    workload.system.facts = read_system_file(&workload.system, directory, system.as_deref())?;
    if let Some(file) = SystemFile::of(&workload.system) {
        let known = secrets::declared();
        secrets::publish(&file.text);
        // A recorded run may come from anybody, so the files of its secrets are not read.
        if !is_recorded {
            file.declare_secrets(&workload.system);
        }
        // The secrets decide which values of the workload become references. So parse it again if
        // the system file has declared new ones.
        if secrets::declared() != known {
            return parse(source, seed);
        }
    }
    workload.system.maelstrom = workload.system.maelstrom_program(directory).map(Arc::new);
    if let Some(file) = &workload.workload.object {
        // The file in a run directory is the one that the run had.
        let copy = path.with_file_name(objects::COPY);
        let file = if *is_recorded { copy } else { directory.join(file) };
        let object = ObjectFile::load_for_clients(&file)?;
        workload.workload.kind = ObjectKind::Custom(object.name);
        workload.workload.custom = Some(Arc::new(object));
    }

    // Fill in the values that depend on them.
    defaults::complete(&mut workload, &parsed.map);
    workload.drawn = parsed.drawn;
    suite::complete(&mut workload, &parsed.map, directory);

    let mut problems = validate(&workload, &parsed.map);
    if problems.is_empty() && !is_recorded {
        problems.extend(suite::file_error(&workload, &parsed.map));
    }
    if problems.is_empty() && *is_of_user {
        problems = unused_keys(&workload, &parsed.map, settings);
    }
    if !workload.drawn.is_empty()
        && let Some(first) = problems.first_mut()
    {
        first.message += &format!(" (with the values chosen by seed {seed})");
    }
    for drawn in &workload.drawn {
        let key = words(&drawn.path);
        if NEVER_DRAWN.contains(&key.as_str()) {
            let message = format!("`{key}` cannot use `draw`: it must be known before the run");
            let place = Some(parsed.map.at(&drawn.path).place);
            problems.push(Diagnostic { place, message });
        }
    }
    if problems.is_empty() {
        Ok(workload)
    } else {
        Err(Diagnostics { settings: settings.clone(), ..Diagnostics::new(path, text, problems) })
    }
}

/// Returns the name that a file gives its workload. A blank or a sign becomes a `-`.
fn name_of(path: &Path) -> String {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let plain = |c| if is_plain(c) { c } else { '-' };
    stem.trim_start_matches('.').chars().map(plain).collect()
}

/// Reads the system file. None for the reference node.
fn read_system_file(
    system: &SystemSection,
    directory: &Path,
    copy: Option<&Path>,
) -> Result<Option<Arc<dyn SystemFacts>>, Diagnostics> {
    let file = match (&system.kind, &system.file) {
        (Some(SystemKind::BuiltIn(system)), _) => SystemFile::built_in(system)?,
        (None, Some(file)) => SystemFile::load(&directory.join(file), copy)?,
        (Some(SystemKind::Raft | SystemKind::Maelstrom), _) | (None, None) => return Ok(None),
    };
    Ok(Some(Arc::new(file)))
}
