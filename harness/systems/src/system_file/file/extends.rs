//! `extends`: a system file that takes the sections it lacks from a built-in system.

use faultline_spec::shipped::BuiltIn;
use serde_yaml::{Mapping, Value};

/// Returns the text with those sections after its own. So errors keep their lines, and a stored
/// run keeps the sections even if the built-in system changes.
pub(super) fn completed(text: &str, base: &str) -> Result<String, String> {
    let unknown =
        || format!("`{base}` is no built-in system with a system file (`faultline list systems`)");
    let system = BuiltIn::find(base).ok_or_else(unknown)?;
    let sections = |text| serde_yaml::from_str::<Mapping>(text).map_err(|error| error.to_string());
    let mut all = sections(text)?;
    let mut inherited = sections(system.text)?;
    if let Some(own) = all.get("clients") {
        forget_replaced_clients(&mut inherited, own);
    }
    forget_unreachable_snapshots(&mut inherited, &all);
    // They speak to the programs and ports of the built-in nodes.
    if has_own_nodes(&all) {
        inherited.remove("transfer");
        inherited.remove("rejoined");
        inherited.remove("members");
    }
    inherited.retain(|key, _| key != "name" && !all.contains_key(key));
    if inherited.is_empty() {
        return Ok(text.into());
    }
    if let Some((key, _)) = inherited.iter().find(|(_, value)| yaml(value).contains("{{ here")) {
        let key = key.as_str().unwrap_or_default();
        return Err(format!(
            "`{key}` of {base} needs files beside its own system file: write your own `{key}`"
        ));
    }
    let appended = format!("{text}\n{}", yaml(&inherited.clone().into()));
    all.extend(inherited);
    // Nothing can follow a file that is written as JSON.
    let is_valid = serde_yaml::from_str::<Mapping>(&appended).is_ok_and(|parsed| parsed == all);
    Ok(if is_valid { appended } else { yaml(&all.into()) })
}

/// Whether a completed text describes its nodes as a built-in system does.
pub(super) fn has_nodes_of(text: &str, base: &str) -> bool {
    let nodes = |text: &str| {
        let sections = serde_yaml::from_str::<Mapping>(text).ok()?;
        Some(["node", "roles"].map(|key| sections.get(key).cloned()))
    };
    BuiltIn::find(base).is_some_and(|system| nodes(system.text) == nodes(text))
}

/// Removes the clients that are replaced from `search`, which would otherwise be invalid.
fn forget_replaced_clients(inherited: &mut Mapping, own: &Value) {
    let clients = inherited.get("clients").cloned().unwrap_or_default();
    let Some(Value::Mapping(search)) = inherited.get_mut("search") else { return };
    if let Some(Value::Sequence(skip)) = search.get_mut("skip") {
        skip.retain(|name| clients.get(name).is_none());
    }
    if let Some(Value::Mapping(workloads)) = search.get_mut("workloads") {
        workloads.retain(|kind, _| own.get(kind).is_some());
    }
}

/// Removes `search.snapshots` if its settings cannot take effect: the file has its own nodes, or
/// its own `with` lacks one of them.
fn forget_unreachable_snapshots(inherited: &mut Mapping, own: &Mapping) {
    let Some(Value::Mapping(search)) = inherited.get_mut("search") else { return };
    let Some(settings) = search.get("snapshots").and_then(|it| it["with"].as_mapping()) else {
        return;
    };
    let lacks = |key| own.get("with").is_some_and(|with| with.get(key).is_none());
    if has_own_nodes(own) || settings.keys().any(lacks) {
        search.remove("snapshots");
    }
}

fn has_own_nodes(own: &Mapping) -> bool {
    own.contains_key("node") || own.contains_key("roles")
}

fn yaml(value: &Value) -> String {
    serde_yaml::to_string(value).expect("what was read as YAML can be written")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::system_file::file::SystemFile;

    fn parse(text: &str) -> Result<SystemFile, String> {
        SystemFile::parse(Path::new("s.yaml"), text, "/".into()).map_err(|it| it.to_string())
    }

    #[test]
    fn own_sections_replace_those_of_the_built_in_system() {
        let block = "extends: minio\nclients: { set-full: { stdio: { program: a } } } # no newline";
        let json = r#"{"extends": "minio", "clients": {"set-full": {"stdio": {"program": "a"}}}}"#;
        for text in [block, json, &block.replace('\n', "\r\n")] {
            let file = parse(text).unwrap();
            assert_eq!((file.name.as_str(), file.client_names()), ("", vec!["set-full"]));
            assert!(file.has_no_leaders());
            assert_eq!(parse(&file.text).unwrap().text, file.text);
        }
    }

    #[test]
    fn stores_of_libraries_can_be_extended_with_one_client() {
        for base in ["minio", "postgres", "redis", "mysql", "etcd"] {
            parse(&format!(
                "extends: {base}\nclients: {{ counter: {{ stdio: {{ program: a }} }} }}"
            ))
            .unwrap();
        }
    }

    #[test]
    fn own_settings_or_nodes_inherit_no_snapshot_limit() {
        for (base, with) in [
            ("etcd", "{ program: a, pre_vote: true, serializable: false }"),
            ("consul", "{ program: a, consistency: stale }"),
            ("nomad", "{ program: a }"),
            ("vault", "{ repeat_unseal: true }"),
        ] {
            let client = "clients: { counter: { stdio: { program: a } } }";
            let inheriting = format!("extends: {base}\n{client}\n");
            let has_limit =
                |own| parse(&format!("{inheriting}{own}")).unwrap().search.snapshots.is_some();
            assert!(has_limit(String::new()));
            assert!(!has_limit(format!("with: {with}")));
            assert!(!has_limit("node: { program: a }".into()));
        }
    }

    #[test]
    fn transfer_is_inherited_only_with_the_nodes() {
        let has_transfer =
            |own| parse(&format!("extends: redis\n{own}")).unwrap().transfer.is_some();
        assert!(has_transfer("name: a"));
        assert!(!has_transfer("node: { program: a }"));
    }

    #[test]
    fn base_that_cannot_be_extended_is_refused_at_its_line() {
        for (base, why) in [("minoi", "no built-in system"), ("zookeeper", "needs files beside")] {
            let error = parse(&format!("name: a\nextends: {base}\n")).unwrap_err();
            assert!(error.contains("s.yaml:2") && error.contains(why), "{error}");
        }
    }
}
