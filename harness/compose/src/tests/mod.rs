//! Conversions of small projects. Results are read back as YAML, and their templates rendered.

mod loading;
mod roles;
mod secrets;
mod services;
mod templates;

use faultline_image::{Config, Image};
use faultline_spec::template::{Scope, Template};
use serde_json::{Value, json};

use crate::{Conversion, Purpose, convert_with};

/// Files by path, or variables by name.
type Pairs<'a> = &'a [(&'a str, &'a str)];

struct Converted {
    conversion: Conversion,
    file: Value,
}

/// Converts `compose.yaml` in a directory `shop` with more files. A directory among them is the
/// image of that name.
fn attempt(compose: &str, files: Pairs<'_>, variables: Pairs<'_>) -> Result<Converted, String> {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path().canonicalize().unwrap().join("shop");
    for (name, text) in [&[("compose.yaml", compose)], files].concat() {
        let path = directory.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let variables = variables.iter().map(|(name, value)| ((*name).into(), (*value).into()));
    let images = |reference: &str| {
        let root = directory.join(reference).canonicalize()?;
        Ok(Image { root, digest: String::new(), config: Config::default() })
    };
    let [input, output] = ["compose.yaml", "system.yaml"].map(|name| directory.join(name));
    let conversion = convert_with(&[input], &output, &variables.collect(), &images, Purpose::Edit);
    let conversion = conversion.map_err(|error| format!("{error:#}"))?;
    let file = serde_yaml::from_str(&conversion.text);
    let file = file.unwrap_or_else(|error| panic!("{error}\n{}", conversion.text));
    Ok(Converted { conversion, file })
}

fn converted(compose: &str) -> Converted {
    attempt(compose, &[], &[]).unwrap()
}

/// Returns a Compose file whose service `a` has these keys and an image.
fn service(keys: &str) -> String {
    format!("services:\n  a: {{ image: i, {keys} }}\n")
}

impl Converted {
    /// Returns the names of the nodes by role.
    fn roles(&self) -> Value {
        let roles = self.file["roles"].as_object().unwrap();
        roles.iter().map(|(name, role)| (name.clone(), role["names"].clone())).collect()
    }

    /// Returns the role of a node as the node sees it. The address of node `a` is `<a>`, and so is
    /// the secret `a`.
    fn role_of(&self, name: &str) -> Value {
        let mut roles = self.roles();
        let mut own = None;
        for (role, nodes) in roles.as_object_mut().unwrap() {
            for (index, node) in nodes.as_array_mut().unwrap().iter_mut().enumerate() {
                let address = format!("<{}>", node.as_str().unwrap());
                *node = json!({ "name": node, "index": index, "address": address, "files": "/f" });
                own = own.or_else(|| (node["name"] == name).then(|| (role.clone(), node.clone())));
            }
        }
        let (role, node) = own.unwrap_or_else(|| panic!("no {name} in {}", self.conversion.text));
        let secrets = self.file["with"].as_object().into_iter().flatten();
        let secrets: Value = secrets.map(|(key, _)| (key, format!("<{key}>"))).collect();
        rendered(
            &self.file["roles"][role],
            &Scope::default().with("node", node).with("roles", roles).with("with", secrets),
        )
    }

    fn node(&self, name: &str) -> Value {
        self.role_of(name)["node"].take()
    }

    /// Asserts that both the comments and the warnings have these words.
    #[track_caller]
    fn assert_contains(&self, words: &str) {
        let Conversion { text, warnings, .. } = &self.conversion;
        let comments = text.lines().filter_map(|line| line.trim_start().strip_prefix('#'));
        assert!(comments.collect::<String>().contains(words), "no `{words}` in\n{text}");
        assert!(warnings.iter().any(|it| it.contains(words)), "no `{words}` in {warnings:#?}");
    }
}

fn rendered(value: &Value, scope: &Scope) -> Value {
    match value {
        Value::String(text) => Template::parse(text).unwrap().render(scope).unwrap().into(),
        Value::Array(items) => items.iter().map(|item| rendered(item, scope)).collect(),
        Value::Object(map) => map.iter().map(|(key, it)| (key, rendered(it, scope))).collect(),
        other => other.clone(),
    }
}
