//! `faultline schema [FILE]`

use checker::Judgement;
use checker::verdict::ExitCode;
use clap::{Args, ValueEnum};
use faultline_base::console::out;
use faultline_base::recorder::StoredLine;
use faultline_base::run_directory::RunInfo;
use faultline_search::audit::AuditList;
use faultline_search::campaign::{self, CampaignFile};
use faultline_search::nights::Compared;
use faultline_search::search;
use faultline_spec::objects::ObjectForm;
use faultline_spec::workload::{Guarantee, Workload, allow_short_forms, allow_short_rules};
use faultline_spec::yaml::{allow_draws, schema_of};
use faultline_systems::system_file::file::SystemFile;
use schemars::generate::SchemaSettings;
use schemars::transform::{RecursiveTransform, Transform};
use schemars::{JsonSchema, Schema};
use serde_json::{Value, json};

/// Arguments of a schema.
#[derive(Debug, Args)]
pub(super) struct SchemaArguments {
    /// The kind of file
    #[arg(value_enum, default_value = "workload")]
    file: File,
}

/// The files that have a schema: first those that users write, then those that Faultline stores.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum File {
    Workload,
    System,
    Audit,
    Campaign,
    Object,
    Guarantee,
    Verdict,
    Run,
    History,
    CampaignResult,
    SearchResult,
}

pub(super) fn schema(arguments: &SchemaArguments) -> ExitCode {
    out!("{:#}", of(arguments.file));
    ExitCode::Valid
}

fn of(file: File) -> Value {
    let mut schema = Schema::try_from(generated(file)).expect("a schema is an object");
    RecursiveTransform(make_portable).transform(&mut schema);
    schema.to_value()
}

/// Removes what strict validators such as Ajv refuse or warn of: formats, which here only name
/// types of Rust, and lists of several types other than `null`.
fn make_portable(schema: &mut Schema) {
    schema.remove("format");
    if let Some(Value::Array(types)) = schema.get("type")
        && types.iter().filter(|name| *name != "null").count() > 1
    {
        let alternatives = types.iter().map(|name| json!({ "type": name })).collect();
        schema.remove("type");
        schema.insert("anyOf".into(), alternatives);
    }
}

fn generated(file: File) -> Value {
    match file {
        File::Workload => {
            let mut schema = schema_of::<Workload>();
            allow_short_forms(&mut schema);
            allow_draws(&mut schema);
            schema
        }
        File::System => schema_of::<SystemFile>(),
        File::Audit => schema_of::<AuditList>(),
        File::Campaign => schema_of::<CampaignFile>(),
        File::Object => schema_of::<ObjectForm>(),
        File::Guarantee => {
            let mut schema = schema_of::<Guarantee>();
            allow_short_rules(&mut schema);
            schema
        }
        File::Verdict => stored::<Judgement>("verdict.json"),
        File::Run => stored::<RunInfo>("run.json"),
        File::History => stored::<StoredLine<'_>>("A line of history.jsonl"),
        File::CampaignResult => stored::<Compared<'_, campaign::Summary>>("campaign.json"),
        File::SearchResult => stored::<Compared<'_, search::Summary>>("search.json"),
    }
}

/// Returns the schema of what this version writes for a type.
fn stored<T: JsonSchema>(title: &str) -> Value {
    let settings = SchemaSettings::draft07().for_serialize();
    let settings = settings.with_transform(RecursiveTransform(allow_more_fields));
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    schema.insert("title".into(), title.into());
    // The comment of the type is about the code.
    schema.remove("description");
    schema.to_value()
}

/// Later versions may add fields, which must not break a program that validates what it reads.
fn allow_more_fields(schema: &mut Schema) {
    if schema.get("additionalProperties") == Some(&Value::Bool(false)) {
        schema.remove("additionalProperties");
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use test_support::{assert_current, updates_files};

    use super::*;

    #[test]
    fn committed_schemas_are_current() {
        for file in File::value_variants() {
            let name = file.to_possible_value().unwrap();
            let path = format!("docs/schema/{}.json", name.get_name());
            assert_current(&path, &format!("{:#}\n", of(*file)));
        }
    }

    #[test]
    fn schemas_have_no_format_that_a_validator_may_not_know() {
        for file in File::value_variants() {
            // A property of this name has a schema, and no string.
            assert!(!of(*file).to_string().contains(r#""format":""#), "{file:?}");
        }
    }

    #[test]
    fn shipped_files_name_their_schema_for_editors() {
        let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for path in glob::glob(workspace.join("workloads/**/*.yaml").to_str().unwrap()).unwrap() {
            let path = path.unwrap();
            let name = path.strip_prefix(&workspace).unwrap();
            let schema = match path.file_stem().unwrap().to_str().unwrap() {
                stem if stem.starts_with("system") => "system",
                "audit" => "audit",
                _ if path.parent().unwrap().ends_with("objects") => "object",
                _ if path.parent().unwrap().ends_with("guarantees") => "guarantee",
                _ => "workload",
            };
            let up = "../".repeat(name.components().count() - 1);
            let line = format!("# yaml-language-server: $schema={up}docs/schema/{schema}.json\n");
            let text = std::fs::read_to_string(&path).unwrap();
            if updates_files() && !text.starts_with(&line) {
                std::fs::write(&path, line + &text).unwrap();
                continue;
            }
            assert!(
                text.starts_with(&line),
                "FAULTLINE_UPDATE=1 adds to {}: {line}",
                name.display()
            );
        }
    }
}
