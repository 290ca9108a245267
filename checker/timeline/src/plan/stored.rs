//! The only reader of `run.json`, and the place of the plan in that file.

use std::path::Path;

use checker_base::bounded_file::read_bytes;
use checker_base::encoding::decode_to_string;
use schemars::Schema;
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser};
use serde_json::{Map, Value, json};

use super::RunPlan;
use super::upgrade::upgrade;

/// The newest format of run directories that this version reads, and the one that it writes. A
/// change that other versions would misunderstand raises it.
pub const RUN_FORMAT: u32 = 1;

/// The largest `run.json` that is read, in MiB.
const MIB_MAX: u64 = 64;

/// The object that has most fields of the plan.
const JUDGE: &str = "judge";
/// The fields of the plan that stand beside it.
const BESIDE_JUDGE: [&str; 4] = ["nodes", "simulated", "demands", "skipped"];

/// Reads the `run.json` of a run directory, which anybody may have written, as a [`RunPlan`] or as
/// a type that contains one.
pub fn read_run_json<T: DeserializeOwned>(directory: &Path) -> Result<T, String> {
    let bytes = read_bytes(&directory.join("run.json"), MIB_MAX);
    let text = bytes.and_then(|bytes| decode_to_string(&bytes)).map_err(|error| {
        format!(
            "cannot be read: {error} (a run directory has a run.json; a bare history is given as \
             a file)"
        )
    })?;
    let mut run: Map<String, Value> = serde_json::from_str(&text).map_err(invalid)?;

    // The format comes first, because the other fields of a newer run may not parse.
    if let Some(format) = run.get("format").and_then(Value::as_u64)
        && format > u64::from(RUN_FORMAT)
    {
        return Err(format!(
            "the run has format {format}, and this version reads up to {RUN_FORMAT}: use a newer \
             faultline"
        ));
    }
    upgrade(&mut run);
    serde_json::from_value(run.into()).map_err(invalid)
}

fn invalid(error: serde_json::Error) -> String {
    format!("not a valid run description: {error}")
}

// In both directions, `Self::` is the derived function, which has all fields in one object.

impl Serialize for RunPlan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = Self::serialize(self, serde_json::value::Serializer);
        let mut judge = fields.and_then(Map::deserialize).map_err(ser::Error::custom)?;
        let mut run = Map::new();
        move_fields(&mut judge, &mut run);
        run.insert(JUDGE.into(), judge.into());
        run.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for RunPlan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut run = Map::deserialize(deserializer)?;
        let judge = run.remove(JUDGE).ok_or_else(|| de::Error::missing_field(JUDGE))?;
        let mut fields = Map::deserialize(judge).map_err(de::Error::custom)?;
        move_fields(&mut run, &mut fields);
        Self::deserialize(fields).map_err(de::Error::custom)
    }
}

/// Gives the derived schema of a plan the shape in which the plan is stored.
pub(super) fn nest_in_judge(schema: &mut Schema) {
    let Some(Value::Object(mut judge)) = schema.remove("properties") else { return };
    let mut run = Map::new();
    move_fields(&mut judge, &mut run);
    let judge = json!({
        "description": "How to check the run. It is all that `faultline check` needs of this file.",
        "type": "object",
        "properties": judge,
        "required": ["model", "checks"],
    });
    run.insert(JUDGE.into(), judge);
    schema.insert("properties".into(), run.into());
    schema.insert("required".into(), json!([JUDGE]));
}

fn move_fields(from: &mut Map<String, Value>, to: &mut Map<String, Value>) {
    for name in BESIDE_JUDGE {
        to.extend(from.remove_entry(name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_is_written_as_it_was_read() {
        let run = json!({
            "nodes": ["n1"],
            "judge": { "model": "set", "checks": ["set-full"], "keys": ["k"], "expect": { "ok": {} } },
            "demands": { "rate": 5.0, "progress": "writes" },
            "skipped": { "checks": ["progress"], "optional_checks": [] },
        });
        let plan: RunPlan = serde_json::from_value(run.clone()).unwrap();
        assert_eq!((plan.model.as_str(), plan.demands.rate), ("set", 5.0));
        assert_eq!(json!(plan), run);
    }
}
