//! The key `keep` of a step of `setup`: values of a response that later requests need.

use std::collections::BTreeMap;

use faultline_base::sanitize::secrets::{self, BYTES_MAX};
use faultline_spec::template::{Expression, Kept, Scope};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

/// Expressions of the response, whose values later templates see as `kept.NAME`.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(transparent)]
pub(crate) struct Keep(BTreeMap<String, Expression>);

impl Keep {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &str> {
        self.0.values().map(Expression::source)
    }

    /// Keeps all values of a response, or none, and masks them from now on. `configuration` is the
    /// text of the system file.
    pub(crate) fn store(
        &self,
        response: &Scope,
        kept: &Kept,
        configuration: &str,
    ) -> Result<(), String> {
        let value = |(name, expression)| {
            let value =
                text(expression, response).map_err(|why| format!("cannot keep `{name}`: {why}"))?;
            secrets::hide(&value, configuration);
            secrets::declare(&value);
            Ok::<_, String>(value)
        };
        let values: Vec<_> = self.0.iter().map(value).collect::<Result<_, _>>()?;
        self.names().zip(values).for_each(|(name, value)| kept.set(name, &value));
        Ok(())
    }
}

/// Returns a scope in which these names are kept. A digit can stand for a port as well.
pub(crate) fn made_up<'a>(scope: &Scope, names: impl Iterator<Item = &'a String>) -> Scope {
    scope.clone().with("kept", names.map(|name| (name, "1")).collect::<BTreeMap<_, _>>())
}

fn text(expression: &Expression, response: &Scope) -> Result<String, String> {
    match expression.evaluate(response)? {
        Value::String(text) if text.len() <= BYTES_MAX => Ok(text),
        Value::Number(number) => Ok(number.to_string()),
        _ => Err(format!("it is neither a number nor a string of up to {BYTES_MAX} bytes")),
    }
}
