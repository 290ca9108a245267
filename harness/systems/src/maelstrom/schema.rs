//! The form of a successful response. Maelstrom's schemas are closed: they allow no other field.

use faultline_base::sanitize::shortened;
use serde_json::Value;

/// The fields that any response may have.
const COMMON: [&str; 3] = ["type", "in_reply_to", "msg_id"];

/// The type of a field. Go writes null for an empty list or map.
#[derive(Clone, Copy, Debug)]
pub(super) enum Type {
    Any,
    Integer,
    List,
    Map,
}

/// Checks the response to a request of this type. `result` is the field with what it returns.
pub(super) fn check(
    request: &str,
    result: Option<(&str, Type)>,
    response: &Value,
) -> Result<(), String> {
    let name = format!("{request}_ok");
    if response["type"] != name {
        return Err(format!("its type is {}, not `{name}`", shown(&response["type"])));
    }
    if let Some((field, _)) = result.filter(|(field, _)| response.get(field).is_none()) {
        return Err(format!("`{name}` has no field `{field}`"));
    }
    for (field, value) in response.as_object().into_iter().flatten() {
        let expected = if let Some((result, expected)) = result
            && result == field
        {
            expected
        } else if field == "msg_id" {
            Type::Integer
        } else if COMMON.contains(&field.as_str()) {
            Type::Any
        } else {
            return Err(format!("`{name}` must not have the field `{}`", shortened(field, 40)));
        };
        if let Some(expected) = expected.mismatch(value) {
            return Err(format!("`{field}` of `{name}` is {}, not {expected}", shown(value)));
        }
    }
    Ok(())
}

impl Type {
    /// Returns the name of the type, unless a value has it.
    fn mismatch(self, value: &Value) -> Option<&'static str> {
        match self {
            Self::Integer if !value.is_i64() && !value.is_u64() => Some("an integer"),
            Self::List if !value.is_array() && !value.is_null() => Some("a list"),
            Self::Map if !value.is_object() && !value.is_null() => Some("a map"),
            _ => None,
        }
    }
}

fn shown(value: &Value) -> String {
    shortened(&value.to_string(), 60)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn response_has_its_fields_and_no_others() {
        let check = |response: Value| check("read", Some(("value", Type::Integer)), &response);
        let good = json!({ "type": "read_ok", "value": 1, "in_reply_to": 2, "msg_id": 3 });
        assert_eq!(check(good.clone()), Ok(()));
        for (field, value, why) in [
            ("type", json!("ok"), "its type is \"ok\", not `read_ok`"),
            ("key", json!(1), "`read_ok` must not have the field `key`"),
            ("value", json!(1.5), "`value` of `read_ok` is 1.5, not an integer"),
            ("value", Value::Null, "`value` of `read_ok` is null, not an integer"),
            ("msg_id", Value::Null, "`msg_id` of `read_ok` is null, not an integer"),
        ] {
            let mut response = good.clone();
            response[field] = value;
            assert_eq!(check(response).unwrap_err(), why);
        }
        let why = check(json!({ "type": "read_ok" })).unwrap_err();
        assert_eq!(why, "`read_ok` has no field `value`");
    }
}
