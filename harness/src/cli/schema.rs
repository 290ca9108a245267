//! `faultline schema [WHAT]`

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_search::audit::AuditList;
use faultline_search::campaign::CampaignFile;
use faultline_spec::objects::ObjectForm;
use faultline_spec::workload::{Guarantee, Workload, allow_short_forms, allow_short_rules};
use faultline_spec::yaml::{FileKind, allow_draws, schema_of};
use faultline_systems::system_file::file::SystemFile;

/// Arguments of a schema.
#[derive(Debug, Args)]
pub(super) struct SchemaArguments {
    /// The kind of file
    #[arg(value_enum, default_value = "workload")]
    file: FileKind,
}

pub(super) fn schema(arguments: &SchemaArguments) -> ExitCode {
    out!("{}", text(arguments.file));
    ExitCode::Valid
}

fn text(file: FileKind) -> String {
    let schema = match file {
        FileKind::Workload => {
            let mut schema = schema_of::<Workload>();
            allow_short_forms(&mut schema);
            allow_draws(&mut schema);
            schema
        }
        FileKind::System => schema_of::<SystemFile>(),
        FileKind::Audit => schema_of::<AuditList>(),
        FileKind::Campaign => schema_of::<CampaignFile>(),
        FileKind::Object => schema_of::<ObjectForm>(),
        FileKind::Guarantee => {
            let mut schema = schema_of::<Guarantee>();
            allow_short_rules(&mut schema);
            schema
        }
    };
    serde_json::to_string_pretty(&schema).expect("a schema always serialises")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    /// Whether to write the files again.
    fn updates() -> bool {
        std::env::var_os("FAULTLINE_UPDATE").is_some()
    }

    #[test]
    fn committed_schemas_are_current() {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/schema");
        for (file, name) in [
            (FileKind::Workload, "workload.json"),
            (FileKind::System, "system.json"),
            (FileKind::Audit, "audit.json"),
            (FileKind::Campaign, "campaign.json"),
            (FileKind::Object, "object.json"),
            (FileKind::Guarantee, "guarantee.json"),
        ] {
            let path = directory.join(name);
            let current = text(file) + "\n";
            if updates() {
                std::fs::create_dir_all(&directory).unwrap();
                std::fs::write(&path, &current).unwrap();
            }
            let committed = std::fs::read_to_string(&path).unwrap_or_default();
            assert!(committed == current, "FAULTLINE_UPDATE=1 writes docs/schema/{name} again");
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
            if updates() && !text.starts_with(&line) {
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
