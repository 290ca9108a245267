//! Adds the short forms to the JSON Schema of workloads.

use serde_json::{Value, json};

use super::{FAULT_LISTS, Fault};

/// Lets the schema of a workload, which its types give, accept the short forms too.
pub fn allow_short_forms(schema: &mut Value) {
    let file = json!({ "type": "string", "pattern": "\\.ya?ml$" });
    for (section, definition) in [("system", "SystemSection"), ("workload", "Work")] {
        let kind = reference(&format!("{definition}/properties/kind"));
        allow(&mut schema["properties"][section], vec![kind, file.clone()]);
    }

    allow(&mut schema["properties"]["guarantees"]["items"], vec![json!({ "type": "string" })]);
    // A gate has defaults for the others.
    schema["required"] = json!(["system", "workload"]);
    schema["anyOf"] =
        json!([{ "required": ["clients", "duration"] }, { "required": ["guarantees"] }]);
    allow_short_rules(schema);
}

/// Lets a schema that has fault rules accept their short forms.
pub fn allow_short_rules(schema: &mut Value) {
    let definitions = &mut schema["definitions"];
    for kind in Fault::KINDS {
        allow_main_keys(kind, &mut definitions["Fault"]["properties"][kind]);
    }
    for definition in ["FaultRule", "Step"] {
        allow_single_fault(&mut definitions[definition]["properties"]);
    }
}

/// Allows the value of a main key in place of the parameters of a fault.
fn allow_main_keys(kind: &str, parameters: &mut Value) {
    let Some(forms) = parameters["anyOf"].as_array_mut() else { return };
    let mapping = forms[0]["$ref"].as_str().unwrap_or_default().to_string();
    for key in Fault::main_keys(kind) {
        forms.push(json!({ "$ref": format!("{mapping}/properties/{key}") }));
    }
}

/// Allows a fault among the keys of a rule or a step, and in place of each list of faults.
fn allow_single_fault(keys: &mut Value) {
    for kind in Fault::KINDS {
        keys[kind] = reference(&format!("Fault/properties/{kind}"));
    }
    for list in FAULT_LISTS {
        if let Some(list) = keys.get_mut(list) {
            allow(list, vec![reference("Fault")]);
        }
    }
}

fn allow(long_form: &mut Value, mut forms: Vec<Value>) {
    forms.insert(0, long_form.take());
    *long_form = json!({ "anyOf": forms });
}

fn reference(definition: &str) -> Value {
    json!({ "$ref": format!("#/definitions/{definition}") })
}
