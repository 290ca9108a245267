//! Values that the seed of a run draws: `{ draw: [3, 5] }` and `{ draw: 100ms..800ms }`. If it
//! draws `null` for a key, the key is left out.

use faultline_base::random::{Random, stream};
use serde_json::{Value as Json, json};
use serde_yaml::Value;

use super::in_line;
use super::spans::{Node, Problem, Segment};

/// The key of a mapping that stands for a drawn value.
pub(crate) const DRAW: &str = "draw";

/// A value that a seed drew.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drawn {
    /// The keys that lead to the value, and places in lists.
    pub path: Vec<Segment>,
    /// The value in a line.
    pub value: String,
}

/// Replaces every `draw` in a file by a value, and the positions of its parts by those of that
/// value. Returns what was drawn.
///
/// Each `draw` has a random stream of its own. So a setting that replaces one leaves the others as
/// they are.
pub(super) fn draw(seed: u64, file: &mut Value, map: &mut Node) -> Result<Vec<Drawn>, Problem> {
    let mut drawing = Drawing { seed, path: Vec::new(), drawn: Vec::new() };
    drawing.resolve(file, map)?;
    Ok(drawing.drawn)
}

struct Drawing {
    seed: u64,
    path: Vec<Segment>,
    drawn: Vec<Drawn>,
}

impl Drawing {
    /// Replaces a value if it is a `draw`, and every `draw` within it. Returns whether it was one.
    fn resolve(&mut self, value: &mut Value, node: &mut Node) -> Result<bool, Problem> {
        // The drawn value may be another `draw`.
        let mut depth = 0;
        while let Some(choices) = value.get(DRAW) {
            let name = format!("draw {depth} {}", words(&self.path));
            (*value, *node) = one_of(choices, value, node, &mut stream(self.seed, &name))?;
            depth += 1;
        }

        let drawn_before = self.drawn.len();
        self.descend(value, node)?;
        if depth > 0 {
            // What was drawn within the value is part of it.
            self.drawn.truncate(drawn_before);
            let value =
                serde_json::to_value(&*value).map_or_else(|_| String::new(), |v| in_line(&v));
            self.drawn.push(Drawn { path: self.path.clone(), value });
        }
        Ok(depth > 0)
    }

    fn descend(&mut self, value: &mut Value, node: &mut Node) -> Result<(), Problem> {
        let children: Vec<(Segment, &mut Value)> = match value {
            Value::Sequence(items) => {
                items.iter_mut().enumerate().map(|(i, item)| (Segment::Index(i), item)).collect()
            }
            Value::Mapping(entries) => {
                let named =
                    |(key, value): (&Value, _)| Some((Segment::Key(key.as_str()?.into()), value));
                entries.iter_mut().filter_map(named).collect()
            }
            _ => return Ok(()),
        };
        let mut left_out = Vec::new();
        for (segment, child) in children {
            let place = node.place;
            let Some(node) = node.enter(&segment, place) else { continue };
            self.path.push(segment.clone());
            let is_drawn = self.resolve(child, node)?;
            self.path.pop();
            if is_drawn
                && child.is_null()
                && let Segment::Key(key) = segment
            {
                left_out.push(key);
            }
        }
        if let Value::Mapping(entries) = value {
            for key in &left_out {
                entries.remove(key.as_str());
            }
        }
        Ok(())
    }
}

/// Allows `{ draw: … }` for every value that a JSON Schema describes.
pub fn allow_draws(schema: &mut Json) {
    wrap_values(schema);
    schema["definitions"]["Drawn"] = json!({
        "description": "Chosen at random from the seed: an item of a list, or a number from \
             a range.",
        "type": "object",
        "properties": {
            "draw": {
                "anyOf": [
                    { "type": "array", "minItems": 1 },
                    { "type": "string", "pattern": "^[0-9]+[^.]*\\.\\.[0-9]+[^.]*$" }
                ]
            }
        },
        "required": ["draw"],
        "additionalProperties": false
    });
}

/// Lets each property, list item and map value of a schema be either itself or a `draw`.
fn wrap_values(schema: &mut Json) {
    let drawn = |value: &mut Json| {
        *value = json!({ "anyOf": [value.take(), { "$ref": "#/definitions/Drawn" }] });
    };
    match schema {
        Json::Array(items) => items.iter_mut().for_each(wrap_values),
        Json::Object(fields) => {
            fields.values_mut().for_each(wrap_values);
            let properties = fields.get_mut("properties").and_then(Json::as_object_mut);
            properties.into_iter().flat_map(|all| all.values_mut()).for_each(drawn);
            for key in ["items", "additionalProperties"] {
                if let Some(value) = fields.get_mut(key)
                    && value.is_object()
                {
                    drawn(value);
                }
            }
        }
        _ => {}
    }
}

/// Returns the path as the option `--set` writes it: `faults.0.for`.
pub fn words(path: &[Segment]) -> String {
    let word = |segment: &Segment| match segment {
        Segment::Key(key) => key.clone(),
        Segment::Index(index) => index.to_string(),
    };
    path.iter().map(word).collect::<Vec<_>>().join(".")
}

/// Draws a value from the choices of `{ draw: … }`. Also returns its position.
fn one_of(
    choices: &Value,
    whole: &Value,
    node: &Node,
    random: &mut Random,
) -> Result<(Value, Node), Problem> {
    let at = node.at(&[Segment::Key(DRAW.into())]);
    let problem = |message: &str| Problem { place: at.place, message: message.into() };
    if whole.as_mapping().is_some_and(|mapping| mapping.len() > 1) {
        return Err(problem(
            "`draw` replaces a whole value and cannot be combined with other keys",
        ));
    }
    match choices {
        Value::Sequence(items) if !items.is_empty() => {
            let index = random.below(items.len() as u64) as usize;
            Ok((items[index].clone(), at.at(&[Segment::Index(index)]).clone()))
        }
        Value::String(text) => {
            let range = Range::parse(text).ok_or_else(|| {
                problem(
                    "a range needs two whole numbers above 0 with the same unit, such as \
                     100ms..800ms",
                )
            })?;
            Ok((range.draw(random), Node::scalar(at.place)))
        }
        _ => Err(problem("write a list such as [3, 5], or a range such as 100ms..800ms")),
    }
}

/// A range of numbers with a unit.
struct Range<'a> {
    least: u64,
    most: u64,
    unit: &'a str,
}

impl<'a> Range<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (least, most) = text.split_once("..")?;
        let (least, unit) = number(least.trim())?;
        let (most, same) = number(most.trim())?;
        let is_range = 0 < least && least <= most && unit == same;
        is_range.then_some(Self { least, most, unit })
    }

    /// Draws a number. Each order of magnitude is equally likely, because bugs depend on whether
    /// one time is much longer than another.
    fn draw(&self, random: &mut Random) -> Value {
        let fraction = random.below(1 << 32) as f64 / (1_u64 << 32) as f64;
        let least = self.least as f64;
        let most = self.most as f64;
        let drawn = least * ((most + 1.0) / least).powf(fraction);
        let drawn = (drawn as u64).clamp(self.least, self.most);
        match self.unit {
            "" => drawn.into(),
            unit => format!("{drawn}{unit}").into(),
        }
    }
}

/// Splits a number from its unit.
fn number(text: &str) -> Option<(u64, &str)> {
    let end = text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len());
    let (digits, unit) = text.split_at(end);
    // A fraction would look like a unit.
    if unit.starts_with('.') {
        return None;
    }
    let number: u32 = digits.parse().ok()?;
    Some((u64::from(number), unit))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn drawn(text: &str, seed: u64) -> Result<(String, Vec<Drawn>), Problem> {
        let mut file = serde_yaml::from_str(text).unwrap();
        let mut map = Node::map(text).unwrap();
        let drawn = draw(seed, &mut file, &mut map)?;
        Ok((in_line(&serde_json::to_value(file).unwrap()), drawn))
    }

    #[test]
    fn seeds_draw_every_item_and_numbers_of_every_magnitude() {
        let text = "a: { draw: [3, { b: { draw: [x, y] } }] }\nc: [{ draw: 10ms..1000ms }, 5]";
        let mut files = BTreeSet::new();
        let mut short = 0;
        for seed in 0..300 {
            let (file, drawn) = drawn(text, seed).unwrap();
            let (a, c) = file.split_once(", c: ").unwrap();
            assert_eq!(words(&drawn[1].path), "c.0");
            assert!(c.starts_with(&format!("[{}, 5]", drawn[1].value)), "{file}");
            let length: u64 = drawn[1].value.strip_suffix("ms").unwrap().parse().unwrap();
            assert!((10..=1000).contains(&length));
            short += u64::from(length < 100);
            files.insert(a.to_string());
        }
        assert_eq!(
            files.into_iter().collect::<Vec<_>>(),
            ["{ a: 3", "{ a: { b: x }", "{ a: { b: y }"]
        );
        assert!((100..200).contains(&short), "{short} of 300 are shorter than 100ms");
    }

    #[test]
    fn draw_does_not_depend_on_other_draws() {
        let of = |text| drawn(text, 7).unwrap().1.pop().unwrap();
        assert_eq!(
            of("a: { draw: 1..99 }\nb: { draw: 1..9999 }"),
            of("a: 5\nb: { draw: 1..9999 }")
        );
    }

    #[test]
    fn key_whose_drawn_value_is_null_is_left_out() {
        assert_eq!(drawn("a: { draw: [null] }\nb: null", 1).unwrap().0, "{ b: null }");
    }

    #[test]
    fn malformed_draw_is_rejected_with_its_position() {
        for text in ["5", "[]", "1..", "0..5", "5..1", "1s..5ms", "0.5..2", "1.5s..2.5s"] {
            let problem = drawn(&format!("a: {{ draw: {text} }}"), 1).unwrap_err();
            assert_eq!(problem.place.column, 12, "{text}: {}", problem.message);
        }
        let problem = drawn("a: { draw: [1], b: 2 }", 1).unwrap_err();
        assert!(
            problem.message.contains("cannot be combined with other keys"),
            "{}",
            problem.message
        );
    }
}
