//! Templates and expressions of system files, and the expressions of files that describe objects.
//!
//! Both are compiled when the file is read, so an invalid one is an error in the file. They see
//! nothing but their [`Scope`], and a limit ends those that would never end.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

mod addresses;
pub mod changes;
mod data;
mod equality;
mod kept;
mod language;
mod scope;
pub mod term;
mod tokens;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, LazyLock};

use faultline_base::console::suggest;
use faultline_base::schema;
use minijinja::value::{Value as Item, ValueKind};
use minijinja::{Environment, ErrorKind, context};
use regex::Regex;
use schemars::json_schema;
use serde::de::{Error as _, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

pub use self::addresses::CurrentAddress;
pub use self::data::plain;
use self::data::{DATA_ENVIRONMENT, FUNCTIONS};
pub use self::data::{key_of, to_item, to_json};
pub use self::kept::Kept;
use self::language::{ENVIRONMENT, invalid, is_omitted};
pub use self::scope::Scope;
use self::scope::{LANGUAGE_NAMES, NAMES};
use self::tokens::depth;
use self::tokens::variables::Variables;

/// The address of the node that is asked.
pub static NODE_ADDRESS: LazyLock<Template> =
    LazyLock::new(|| Template::parse("{{ node.address }}").expect("it is well-formed"));

/// The name under which a template is stored in its own environment.
const TEMPLATE_NAME: &str = "template";

/// The expressions and statements of a template.
static CODE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)\{\{.*?\}\}|\{%.*?%\}"));
/// The texts in an expression.
static TEXTS: LazyLock<Regex> = LazyLock::new(|| pattern(r#"(?s)'(\\.|[^'\\])*'|"(\\.|[^"\\])*""#));
/// The names of the filters in an expression.
static FILTERS: LazyLock<Regex> = LazyLock::new(|| pattern(r"\|\s*(\w+)"));

/// The largest edit distance at which a name is suggested.
const HINT_DISTANCE_MAX: usize = 2;
/// How much of a template or an expression a message quotes.
const QUOTED_MAX: usize = 100;

type Error = minijinja::Error;

/// Compiled code, which takes the values of its names. The types of minijinja stay behind `dyn`,
/// because the compiler is slow to prove them `Send`, and does so for each async method.
type Compiled<T> = Arc<dyn Fn(Item) -> Result<T, Error> + Send + Sync>;

/// A text with `{{ expressions }}` and `{% statements %}`.
#[derive(Clone)]
pub struct Template {
    source: Arc<str>,
    /// None for a plain text.
    compiled: Option<Compiled<String>>,
    variables: Arc<Variables>,
}

impl Template {
    /// Compiles a template. An error means that the file is invalid.
    pub fn parse(source: &str) -> Result<Self, String> {
        if !["{{", "{%", "{#"].iter().any(|mark| source.contains(mark)) {
            return Ok(Self::literal(source));
        }
        depth::check_template(source).map_err(|reason| about("template", source, &reason))?;
        let mut environment = ENVIRONMENT.clone();
        environment
            .add_template_owned(TEMPLATE_NAME, source.to_string())
            .map_err(|error| describe("template", source, &error, None))?;
        let variables = Variables::of_template(source)
            .map_err(|error| describe("template", source, &error, None))?;
        check_names(source, &variables, &[&NAMES[..], &LANGUAGE_NAMES].concat())?;
        for code in CODE.find_iter(source) {
            check_filters(&ENVIRONMENT, source, code.as_str())?;
        }
        Ok(Self {
            source: source.into(),
            compiled: Some(Arc::new(move |names| {
                environment.get_template(TEMPLATE_NAME)?.render(names)
            })),
            variables: variables.into(),
        })
    }

    /// Returns the template that renders a text as it is, with any braces.
    pub fn literal(text: &str) -> Self {
        Self { source: text.into(), compiled: None, variables: Arc::default() }
    }

    /// Fills in the values.
    pub fn render(&self, scope: &Scope) -> Result<String, String> {
        let Some(render) = &self.compiled else { return Ok(self.source.to_string()) };
        render(scope.item()).map_err(|error| {
            let missing = scope.missing(&self.variables);
            describe("template", &self.source, &error, missing)
        })
    }

    /// Whether the template depends on a name.
    pub fn uses(&self, name: &str) -> bool {
        self.variables.names().any(|used| used == name)
    }

    /// The text as written.
    pub fn source(&self) -> &str {
        &self.source
    }
}

impl fmt::Debug for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Template({:?})", self.source)
    }
}

schema!(Template, |_| json_schema!({ "type": ["string", "number", "boolean"] }));

impl<'de> Deserialize<'de> for Template {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let source = deserializer.deserialize_any(Scalar)?;
        Self::parse(&source).map_err(D::Error::custom)
    }
}

/// Renders a list of arguments. Those that render to an empty text are left out.
pub fn arguments(templates: &[Template], scope: &Scope) -> Result<Vec<String>, String> {
    let rendered = templates.iter().map(|template| template.render(scope));
    rendered.filter(|text| !matches!(text, Ok(text) if text.is_empty())).collect()
}

/// Reads a text, or a number or truth value as the text that was written. So a port needs no
/// quotes.
struct Scalar;

impl Visitor<'_> for Scalar {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<String, E> {
        Ok(text.to_string())
    }

    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_bool<E: serde::de::Error>(self, is_true: bool) -> Result<String, E> {
        Ok(is_true.to_string())
    }
}

/// An expression without braces, such as `status == 200`.
#[derive(Clone)]
pub struct Expression {
    source: Arc<str>,
    compiled: Compiled<Item>,
    variables: Arc<Variables>,
}

impl Expression {
    /// Compiles an expression. An error means that the file is invalid.
    pub fn parse(source: &str) -> Result<Self, String> {
        Self::parse_with(source, &[&NAMES[..], &LANGUAGE_NAMES].concat())
    }

    /// Compiles an expression that can use these names.
    pub fn parse_with(source: &str, names: &[&str]) -> Result<Self, String> {
        Self::compile(&ENVIRONMENT, source, names)
    }

    /// Compiles an expression over the state of an object, which treats values as JSON.
    pub fn parse_of_data(source: &str, names: &[&str]) -> Result<Self, String> {
        // Compile it as written first, so that errors refer to the original text.
        let as_written = Self::compile(&DATA_ENVIRONMENT, source, &[names, &FUNCTIONS].concat())?;
        let compiled = DATA_ENVIRONMENT.compile_expression_owned(equality::rewritten(source));
        let compiled = compiled.map_err(|error| as_written.describe(&error))?;
        Ok(Self { compiled: Arc::new(move |names| compiled.eval(names)), ..as_written })
    }

    fn compile(
        environment: &'static Environment<'static>,
        source: &str,
        names: &[&str],
    ) -> Result<Self, String> {
        depth::check_expression(source).map_err(|reason| about("expression", source, &reason))?;
        let expression = Self::of_code(environment, source, source)?;
        check_names(source, &expression.variables, names)?;
        check_filters(environment, source, source)?;
        Ok(expression)
    }

    /// Compiles `code`. Messages show `source`.
    fn of_code(
        environment: &'static Environment<'static>,
        source: &str,
        code: &str,
    ) -> Result<Self, String> {
        let wrong = |error| describe("expression", source, &error, None);
        let compiled = environment.compile_expression_owned(code.to_string()).map_err(wrong)?;
        let variables = Variables::of_expression(code).map_err(wrong)?;
        let compiled = Arc::new(move |names| compiled.eval(names));
        Ok(Self { source: source.into(), compiled, variables: variables.into() })
    }

    /// Returns the tokens outside of brackets, and the opening bracket of each pair.
    pub fn outer_tokens(&self) -> Vec<&str> {
        let mut nesting = 0;
        let outer = tokens::tokens(&self.source).filter(|token| {
            let is_outer = nesting == 0;
            nesting += i32::from(token.opens()) - i32::from(token.closes());
            is_outer
        });
        outer.map(|token| token.text).collect()
    }

    /// Returns the part of a name that the expression is, as a JSON pointer: `/balance` for
    /// `state.balance`. Returns nothing if the expression computes anything.
    pub fn pointer_into(&self, name: &str) -> Option<String> {
        let texts = tokens::tokens(&self.source).map(|token| token.text);
        match texts.filter(|text| !matches!(*text, "(" | ")")).collect::<Vec<_>>()[..] {
            [whole] if whole == name => Some(String::new()),
            [whole, ".", field] if whole == name => Some(format!("/{field}")),
            _ => None,
        }
    }

    /// The text as written.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Whether the expression uses a name.
    pub fn uses(&self, name: &str) -> bool {
        self.variables.names().any(|used| used == name)
    }

    /// Returns the fields of a name that the expression uses: `balance` for `state.balance`.
    pub fn fields_of(&self, name: &str) -> BTreeSet<String> {
        let field = |path: &String| {
            let (first, rest) = path.split_once('.')?;
            let field = rest.split('.').next()?;
            if first == name { Some(field.to_string()) } else { None }
        };
        self.variables.paths.iter().filter_map(field).collect()
    }

    /// Returns the value for a map of names. A missing field or an undefined name is an error.
    pub fn value(&self, names: &Item) -> Result<Item, String> {
        self.eval(names.clone()).map_err(|error| self.describe(&error))
    }

    /// Returns the value. A missing field or an undefined name is an error.
    pub fn evaluate(&self, scope: &Scope) -> Result<Value, String> {
        let value = self.eval(scope.item()).map_err(|error| {
            let missing = scope.missing(&self.variables);
            describe("expression", &self.source, &error, missing)
        })?;
        serde_json::to_value(&value).map_err(|error| format!("`{}`: {error}", self.source))
    }

    /// Says which field of `node` or `kept` the expression uses that does not exist. Such an
    /// expression would never hold.
    pub fn problem(&self, scope: &Scope) -> Option<String> {
        let mut used = self.variables.paths.clone();
        used.retain(|path| path.starts_with("node.") || path.starts_with("kept."));
        let missing = scope.missing_field(used)?;
        Some(format!("the expression `{}`: {missing}", self.source))
    }

    /// Whether the expression is true. One that cannot be evaluated is not.
    pub fn holds(&self, scope: &Scope) -> bool {
        self.eval(scope.item()).is_ok_and(|value| value.is_true())
    }

    /// Returns the value of `{{ expression }}`, in which an `if` needs no `else`.
    fn evaluate_in_braces(&self, scope: &Scope) -> Result<Value, String> {
        let value = self.evaluate(scope);
        if value.is_err() && (self.compiled)(scope.item()).is_ok_and(|item| is_omitted(&item)) {
            return Ok("".into());
        }
        value
    }

    /// Evaluates the expression. An undefined or invalid result is an error.
    fn eval(&self, names: Item) -> Result<Item, Error> {
        let value = (self.compiled)(names)?;
        match value.kind() {
            _ if is_omitted(&value) => Err(invalid("its `if` needs an `else`".into())),
            ValueKind::Undefined => Err(ErrorKind::UndefinedError.into()),
            ValueKind::Invalid => Err(invalid("not a value".into())),
            _ => Ok(value),
        }
    }

    fn describe(&self, error: &Error) -> String {
        describe("expression", &self.source, error, None)
    }
}

impl fmt::Debug for Expression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Expression({:?})", self.source)
    }
}

schema!(Expression, |_| json_schema!({ "type": ["string", "number", "boolean"] }));

impl<'de> Deserialize<'de> for Expression {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let source = deserializer.deserialize_any(Scalar)?;
        Self::parse(&source).map_err(D::Error::custom)
    }
}

/// JSON whose texts are templates. A text that is exactly one `{{ expression }}` becomes the value
/// of the expression, with its type.
#[derive(Clone, Debug)]
pub enum JsonTemplate {
    Constant(Value),
    Text(Template),
    Native(Expression),
    List(Vec<Self>),
    Object(Vec<(Template, Self)>),
}

impl JsonTemplate {
    /// Compiles all texts. An error means that the file is invalid.
    pub fn parse(value: Value) -> Result<Self, String> {
        Ok(match value {
            Value::String(text) => match only_expression(&text) {
                Some(expression) => Self::Native(expression),
                None => Self::Text(Template::parse(&text)?),
            },
            Value::Array(items) => {
                Self::List(items.into_iter().map(Self::parse).collect::<Result<_, _>>()?)
            }
            Value::Object(fields) => {
                let field = |(name, value): (String, Value)| {
                    Ok::<_, String>((Template::parse(&name)?, Self::parse(value)?))
                };
                Self::Object(fields.into_iter().map(field).collect::<Result<_, _>>()?)
            }
            constant => Self::Constant(constant),
        })
    }

    /// Whether any part of it depends on a name.
    pub fn uses(&self, name: &str) -> bool {
        match self {
            Self::Constant(_) => false,
            Self::Text(template) => template.uses(name),
            Self::Native(expression) => expression.uses(name),
            Self::List(items) => items.iter().any(|item| item.uses(name)),
            Self::Object(fields) => {
                fields.iter().any(|(key, value)| key.uses(name) || value.uses(name))
            }
        }
    }

    /// Fills in the values.
    pub fn render(&self, scope: &Scope) -> Result<Value, String> {
        Ok(match self {
            Self::Constant(value) => value.clone(),
            Self::Text(template) => Value::String(template.render(scope)?),
            Self::Native(expression) => expression.evaluate_in_braces(scope)?,
            Self::List(items) => {
                items.iter().map(|item| item.render(scope)).collect::<Result<_, _>>()?
            }
            Self::Object(fields) => {
                let field = |(name, value): &(Template, Self)| {
                    Ok::<_, String>((name.render(scope)?, value.render(scope)?))
                };
                Value::Object(fields.iter().map(field).collect::<Result<_, _>>()?)
            }
        })
    }
}

schema!(JsonTemplate, |_| json_schema!({}));

impl<'de> Deserialize<'de> for JsonTemplate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(Value::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Returns the expression if the text is nothing but one in braces.
fn only_expression(text: &str) -> Option<Expression> {
    let inner = text.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    // `{{ a }} {{ b }}` begins and ends like one, and is none.
    Expression::parse(inner.trim()).ok()
}

fn pattern(pattern: &str) -> Regex {
    Regex::new(pattern).expect("our patterns are well-formed")
}

/// Checks that all names exist somewhere.
fn check_names(source: &str, used: &Variables, names: &[&str]) -> Result<(), String> {
    let Some(name) = used.names().filter(|name| !names.contains(name)).min() else { return Ok(()) };
    let mut variables = names.to_vec();
    variables.retain(|known| !LANGUAGE_NAMES.contains(known));
    Err(format!("there is no name `{name}` for `{source}`{}", suggest(name, &variables)))
}

/// Checks that all filters exist. (The template engine itself would complain when it uses one.)
fn check_filters(environment: &Environment<'_>, source: &str, code: &str) -> Result<(), String> {
    // Blank out the strings, in which `|` begins no filter.
    let code = TEXTS.replace_all(code, "''");
    let exists =
        |name: &str| environment.render_str("{{ key is filter }}", context! { key => name });
    for used in FILTERS.captures_iter(&code) {
        if exists(&used[1]).is_ok_and(|exists| exists == "false") {
            return Err(format!("there is no filter `{}` for `{source}`", &used[1]));
        }
    }
    Ok(())
}

/// Suggests the name that was probably intended, if there is one.
pub fn hint(name: &str, names: &[&str]) -> String {
    let distance = |known: &&&str| strsim::damerau_levenshtein(known, name);
    let near =
        names.iter().min_by_key(distance).filter(|known| distance(known) <= HINT_DISTANCE_MAX);
    near.map_or_else(String::new, |near| format!("; did you mean `{near}`?"))
}

/// Describes an error. `missing` says which name or field is missing, if one is.
fn describe(what: &str, source: &str, error: &Error, missing: Option<String>) -> String {
    let reason = match (error.kind(), error.detail()) {
        (ErrorKind::UndefinedError, _) if let Some(missing) = missing => missing,
        (ErrorKind::UndefinedError, _) => "it uses a name or a field that does not exist".into(),
        (ErrorKind::OutOfFuel, _) => "it takes too long".into(),
        (_, Some(detail)) => detail.to_string(),
        (kind, None) => kind.to_string(),
    };
    let line = match error.line() {
        Some(line) if source.trim_end().contains('\n') => format!(", line {line}"),
        _ => String::new(),
    };
    format!("the {what} `{}`{line}: {reason}", beginning(source))
}

fn about(what: &str, source: &str, reason: &str) -> String {
    format!("the {what} `{}`: {reason}", beginning(source))
}

/// Long texts (whole configuration files) are named by their beginning.
fn beginning(source: &str) -> String {
    faultline_base::sanitize::shortened(source.trim_end(), QUOTED_MAX)
}

#[cfg(test)]
mod tests;
