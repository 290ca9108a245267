//! Fills in the templates of a system file with made-up values, to find errors before anything
//! runs.

use std::collections::BTreeMap;

use faultline_base::sanitize::secrets::MASK;
use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::{Layout, ObjectKind};
use serde_json::{Value, json};

use super::request::try_request;
use super::secrets::Secret;
use super::{Asked, ExistingNode, Leadership, ReadyRules, Request, SystemFile, keep, topology};

/// Returns what is wrong, with the path of the key that it stands under.
pub(super) fn errors(file: &SystemFile) -> Vec<(Vec<&str>, String)> {
    let scope = scope(file);
    let start = |bootstraps: bool| {
        json!({
            "incarnation": 1, "joins": false, "prepared": false, "bootstraps": bootstraps,
            "rejoins": "",
        })
    };

    let mut tried = Vec::new();
    for (path, node) in file.node_specs() {
        // The path is `node` or `roles.ROLE.node`.
        let role = path.get(1).copied();
        let own = before_setup(&scope_of(file, role));
        let try_start = |bootstraps| node.try_out(&with_fields(&own, start(bootstraps)));
        tried.push((path, try_start(false).and_then(|()| try_start(true))));
    }
    for role in file.roles.iter() {
        let Some(ready) = &role.ready else { continue };
        let result = try_ready(ready, &scope_of(file, Some(role.name.as_str())));
        tried.push((vec!["roles", role.name.as_str(), "ready"], result));
    }
    tried.extend(file.ready.iter().map(|ready| (vec!["ready"], try_ready(ready, &scope))));

    let mut ask = |path: &'static str, request, rules: &[&Option<Expression>], scope: &Scope| {
        tried.push((vec![path], try_asked(request, rules, scope)));
    };
    if let Leadership::Sources(sources) = &file.leader {
        for Asked { request, rules } in sources {
            ask("leader", request, &[&rules.leads, &rules.term], &scope);
        }
    }
    if let Some(Asked { request, rules }) = &file.rejoined {
        ask("rejoined", request, &[&rules.when], &scope);
    }
    if let Some(Asked { request, rules }) = &file.digest {
        ask("digest", request, &[&Some(rules.value.clone()), &rules.index], &scope);
    }
    if let Some(members) = &file.members {
        members.requests().for_each(|request| ask("members", request, &[], &scope));
        if let Some(Asked { request, rules }) = &members.list {
            ask("members", request, &[&Some(rules.voter.clone()), &rules.learner], &scope);
        }
        tried.push((vec!["members"], members.check()));
    }

    let step_scope = with_fields(&scope, json!({ "incarnation": 1 })).with("keys", ["k0"]);
    let step_results = file.try_steps(&step_scope);
    tried.extend(step_results.into_iter().map(|result| (vec!["setup"], result)));
    tried.extend(file.recover.iter().map(|rules| (vec!["recover"], rules.try_out(&scope))));
    tried.extend(file.transfer.iter().map(|asked| (vec!["transfer"], asked.try_out(&scope))));
    tried.push((vec!["prepare"], file.try_prepare()));
    let status =
        file.status.iter().flat_map(|status| status.errors(&scope, !file.is_existing_cluster()));
    tried.extend(status.map(|(path, error)| (path, Err(error))));
    for (name, hook) in &file.hooks {
        tried.push((vec!["hooks", name], hook.try_out(&scope)));
    }
    for (check, guarantee) in &file.promises {
        tried.push((vec!["promises", check.name()], guarantee.render(&scope).map(drop)));
    }
    for (key, message) in file.commands.iter().flat_map(|suite| file.suite_errors(suite)) {
        tried.push((vec!["commands", key], Err(message)));
    }
    for (kind, spec) in &file.clients {
        for (operation, result) in spec.try_operations(*kind, &scope) {
            tried.push((vec!["clients", kind.name(), operation], result));
        }
    }
    tried.extend(file.with.iter().map(|(name, value)| (vec!["with", name], Secret::check(value))));

    let errors = tried.into_iter().filter_map(|(path, result)| Some((path, result.err()?)));
    // Only a run knows whether a secret is a valid URL, for example.
    errors.filter(|(_, message)| !message.contains(MASK)).collect()
}

/// Returns the first error. For a kind of object, the settings of its clients count as well.
pub(super) fn first_error(file: &SystemFile, kind: Option<ObjectKind>) -> Option<String> {
    if let Some((_, message)) = errors(file).into_iter().next() {
        return Some(message);
    }
    // What has no value is reported when a run begins.
    if file.with.values().any(Value::is_null) {
        return None;
    }
    let client = file.clients.get(&kind?)?;
    client.check(&scope(file)).err()
}

fn try_ready(ready: &Asked<ReadyRules>, scope: &Scope) -> Result<(), String> {
    let Asked { request, rules } = ready;
    if rules.delay.is_some_and(|delay| delay >= rules.within) {
        return Err("`delay` is part of `within`, so `within` must be longer".into());
    }
    let scope = with_fields(scope, json!({ "incarnation": 1 }));
    try_asked(request, &[&rules.when, &rules.agree], &scope)?;
    try_request(request, &before_setup(&scope))
        .map_err(|why| format!("{why}; the first probe precedes `setup`, so add `| default('')`"))
}

/// Returns the scope without the values that steps of `setup` keep.
fn before_setup(scope: &Scope) -> Scope {
    keep::made_up(scope, std::iter::empty())
}

fn try_asked(
    request: &Request,
    rules: &[&Option<Expression>],
    scope: &Scope,
) -> Result<(), String> {
    try_request(request, scope)?;
    rules.iter().find_map(|rule| rule.as_ref()?.problem(scope)).map_or(Ok(()), Err)
}

/// Gives the node fields that it has in some places only.
fn with_fields(scope: &Scope, fields: Value) -> Scope {
    let mut node = scope.value("node").unwrap_or_default();
    if let (Value::Object(node), Value::Object(fields)) = (&mut node, fields) {
        node.extend(fields);
    }
    scope.clone().with("node", node)
}

/// Returns made-up values for every name that does not depend on an operation.
pub(super) fn scope(file: &SystemFile) -> Scope {
    scope_of(file, None)
}

/// Returns the made-up names for the first node of a role. Without a role, they are for the first
/// node that serves clients.
fn scope_of(file: &SystemFile, role: Option<&str>) -> Scope {
    let layout = layout(file);
    let described = |(number, node): (usize, &ExistingNode)| node.described(number);
    let nodes: Vec<_> = if file.is_existing_cluster() {
        (1..).zip(&file.nodes).map(described).collect()
    } else {
        topology::nodes(&layout, |_| Some("10.0.0.1".into()))
    };
    let role = role.and_then(|role| layout.role(role));
    let role = role.or_else(|| layout.roles.iter().find(|role| role.serves));
    let own = role.and_then(|role| nodes.iter().position(|node| node["role"] == role.name));
    let scope = topology::scope_among(&nodes, own.unwrap_or_default(), &layout);

    // What has no default is up to the workload. A digit can stand for a port as well.
    let known = |value: &Value| if value.is_null() { json!("1") } else { value.clone() };
    let with = file.values(&BTreeMap::new(), None);
    let with: BTreeMap<_, _> = with.iter().map(|(name, value)| (name, known(value))).collect();
    let directories =
        json!({ "data": "/data", "files": "/files", "root": "/root", "here": "/here" });
    let scope = if file.is_existing_cluster() { scope } else { with_fields(&scope, directories) };
    let scope = with_fields(&scope, json!({ "generation": 0 }));
    let member = with_fields(&scope, json!({ "joins": false, "runs": true })).value("node");
    let others = scope.value("peers");
    keep::made_up(&scope, file.kept_names())
        .with("member", member)
        .with("others", others)
        .with("id", 2)
        .with("with", with)
        .with("here", "/here")
        .with("seed", 1)
        .with("run", "run")
        .with("process", 0)
}

/// Returns the nodes of a workload with `nodes: 3`.
fn layout(file: &SystemFile) -> Layout {
    let roles = file.roles.with_nodes(3);
    let nodes = if roles.is_empty() {
        ["n1", "n2", "n3"].map(String::from).into()
    } else {
        roles.iter().flat_map(|role| role.nodes.clone()).collect()
    };
    Layout { nodes, roles, standings: Vec::new() }
}
