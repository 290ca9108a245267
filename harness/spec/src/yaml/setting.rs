//! Values that the command line sets in place of the file's: `--set clients.rate=500/s`.

use serde_yaml::{Mapping, Value};

use super::spans::{Node, Place, Problem, Segment};
use super::syntax::Syntax;

/// A value from the command line, and where in the file it belongs.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The flag before the text, for errors.
    flag: &'static str,
    text: String,
    /// The keys that lead to the value. A number also means an item of a list, counted from 0.
    path: Vec<(String, Place)>,
    value: Value,
    node: Node,
}

impl Setting {
    /// Whether it leaves nothing of an earlier setting.
    pub fn replaces(&self, earlier: &Self) -> bool {
        let mut keys = self.path.iter().zip(&earlier.path);
        self.path.len() <= earlier.path.len() && keys.all(|((one, _), (other, _))| one == other)
    }

    /// Parses `clients.rate=500/s`. The value is YAML.
    pub fn parse(text: &str) -> Result<Self, String> {
        let shape = "write KEY.KEY=VALUE, such as clients.rate=500/s";
        let (keys, value) = text.split_once('=').ok_or(shape)?;
        if value.trim().is_empty() {
            return Err(shape.into());
        }
        let mut column = 1;
        let mut path = Vec::new();
        for key in keys.split('.') {
            if key.is_empty() {
                return Err(shape.into());
            }
            path.push((key.to_string(), Place::in_file(1, column)));
            column += key.chars().count() + 1;
        }

        // The first line of the value follows `KEY=`, so its columns move to the right.
        let mut node = Node::map(value).map_err(|problem| problem.message)?;
        node.relocate(&|place| match place.line {
            1 => Place { column: place.column + column - 1, ..place },
            _ => place,
        });
        let value = serde_yaml::from_str(value).map_err(|error| error.to_string())?;
        Ok(Self { flag: "--set", text: text.to_string(), path, value, node })
    }

    /// Returns the setting of `--duration 5s`.
    pub fn duration(text: &str) -> Self {
        let place = Place::in_file(1, 1);
        let path = vec![("duration".to_string(), place)];
        let node = Node::scalar(place);
        Self { flag: "--duration", text: text.into(), path, value: text.into(), node }
    }

    /// Returns the setting of `--only fails-over,survives-crash`.
    pub fn only(text: &str) -> Self {
        let place = Place::in_file(1, 1);
        let value = Value::from_iter(text.split(','));
        let node = Node::shaped_like(&value, place);
        Self { flag: "--only", text: text.into(), path: vec![("only".into(), place)], value, node }
    }

    /// Returns the key of the file below which it sets a value.
    pub fn first_key(&self) -> &str {
        self.path.first().map_or("", |(key, _)| key)
    }

    /// Returns the key whose value it sets.
    pub fn last_key(&self) -> &str {
        self.path.last().map_or("", |(key, _)| key)
    }

    /// Returns it as `--set` takes it, whichever flag it came from.
    pub fn assignment(&self) -> String {
        if self.flag == "--set" {
            return self.text.clone();
        }
        format!("{}={}", self.first_key(), serde_json::json!(self.value))
    }

    /// Returns the flag and its text.
    pub fn flag(&self) -> (&'static str, &str) {
        (self.flag, &self.text)
    }

    /// Replaces the value in a file and in the map of its positions. `number` is that of the
    /// setting, from 1.
    pub(super) fn apply(
        &self,
        syntax: &dyn Syntax,
        number: usize,
        value: &mut Value,
        map: &mut Node,
    ) -> Result<(), Problem> {
        let here = |place: Place| Place { setting: Some(number), ..place };
        self.replace(syntax, &self.path, "the file", &here, value, map)
    }

    /// Replaces what the rest of the path names below a value.
    fn replace(
        &self,
        syntax: &dyn Syntax,
        path: &[(String, Place)],
        parent: &str,
        here: &impl Fn(Place) -> Place,
        value: &mut Value,
        map: &mut Node,
    ) -> Result<(), Problem> {
        let Some(((key, place), rest)) = path.split_first() else {
            *value = self.value.clone();
            *map = self.node.clone();
            map.relocate(here);
            return Ok(());
        };
        if let Some(omitted) = syntax.omitted_key(value, key) {
            let path = [&[(omitted.to_string(), *place)], path].concat();
            return self.replace(syntax, &path, parent, here, value, map);
        }
        let place = here(*place);

        // A seed draws one of these mappings, so each gets the value.
        if key != "draw"
            && let Some(mappings) = drawn_mappings(value)
        {
            for index in 0..mappings {
                let map = map.enter(&Segment::Key("draw".into()), place);
                let map = map.and_then(|map| map.enter(&Segment::Index(index), place));
                let map = map.expect("the map has the shape of the file");
                self.replace(syntax, path, parent, here, &mut value["draw"][index], map)?;
            }
            return Ok(());
        }

        let problem = |message: String| Problem { place, message };
        let segment = match value {
            Value::Sequence(items) => {
                let count = items.len();
                let index = key.parse().ok().filter(|index| *index < count);
                let wrong = || {
                    format!(
                        "`{parent}` is a list of {count}: select an item by its index, \
                         starting at 0"
                    )
                };
                Segment::Index(index.ok_or_else(|| problem(wrong()))?)
            }
            Value::Mapping(_) | Value::Null => Segment::Key(key.clone()),
            _ => return Err(problem(format!("`{parent}` is a value and has no keys"))),
        };
        let value = match &segment {
            Segment::Index(index) => &mut value[*index],
            Segment::Key(key) => {
                if value.is_null() {
                    *value = Mapping::new().into();
                }
                &mut value[key.as_str()]
            }
        };
        let map = map.enter(&segment, place).expect("the map has the shape of the file");
        self.replace(syntax, rest, key, here, value, map)
    }
}

/// Returns how many mappings a value draws from, as in `{ draw: [{ … }, { … }] }`.
fn drawn_mappings(value: &Value) -> Option<usize> {
    let drawn = value.as_mapping().filter(|keys| keys.len() == 1)?.get("draw")?.as_sequence()?;
    drawn.iter().all(Value::is_mapping).then_some(drawn.len())
}
