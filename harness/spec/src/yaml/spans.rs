//! Finds the line and column of each key and value in a YAML file. This takes a separate pass,
//! because deserialised values do not keep their position.

use granit_parser::{Event, Parser, Span};
use serde_yaml::Value;

/// A position in the file, or in a setting of the command line. All numbers count from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The number of the setting; None in the file.
    pub(super) setting: Option<usize>,
    pub line: usize,
    pub column: usize,
}

impl Place {
    /// Whether it is in a setting of the command line.
    pub fn is_in_setting(self) -> bool {
        self.setting.is_some()
    }

    /// Finds the first text that `message` has in backticks, on this line of `text` or below.
    /// Returns its position, or this position if it is not found.
    pub fn of_quoted(self, text: &str, message: &str) -> Self {
        if self.is_in_setting() {
            return self;
        }
        let Some(quoted) = message.split('`').nth(1) else {
            return self;
        };
        let lines = text.lines().enumerate().skip(self.line.saturating_sub(1));
        let mut found = lines.filter_map(|(number, line)| {
            let (before, _) = line.split_once(quoted)?;
            Some(Self::in_file(number + 1, before.chars().count() + 1))
        });
        found.next().unwrap_or(self)
    }

    /// Returns a position in the file.
    pub(super) fn in_file(line: usize, column: usize) -> Self {
        Self { setting: None, line, column }
    }
}

impl From<Span> for Place {
    fn from(span: Span) -> Self {
        Self::in_file(span.start.line(), span.start.col() + 1)
    }
}

/// A segment of a path: a key of a mapping, or an index into a sequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Segment {
    Key(String),
    Index(usize),
}

impl Segment {
    pub(super) fn key(&self) -> Option<&str> {
        match self {
            Self::Key(key) => Some(key),
            Self::Index(_) => None,
        }
    }
}

impl From<&str> for Segment {
    fn from(key: &str) -> Self {
        Self::Key(key.to_string())
    }
}

impl From<usize> for Segment {
    fn from(index: usize) -> Self {
        Self::Index(index)
    }
}

/// A YAML node with its position.
#[derive(Clone, Debug)]
pub struct Node {
    pub place: Place,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    Scalar,
    Sequence(Vec<Node>),
    /// Each key, the position of that key, and its value.
    Mapping(Vec<(String, Place, Node)>),
}

/// A YAML error with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub place: Place,
    pub message: String,
}

/// The maximum nesting depth of a file.
const DEPTH_MAX: usize = 32;

impl Node {
    /// Parses a file of exactly one document into nodes with positions.
    pub fn map(text: &str) -> Result<Self, Problem> {
        let mut events = Vec::new();
        for event in Parser::new_from_str(text) {
            let (event, span) = event.map_err(|error| Problem {
                place: Place::in_file(error.marker().line(), error.marker().col() + 1),
                message: error.info(),
            })?;
            match event {
                Event::StreamStart { .. }
                | Event::StreamEnd { .. }
                | Event::DocumentStart { .. }
                | Event::DocumentEnd { .. } => {}
                event => events.push((event, Place::from(span))),
            }
        }
        let mut events = events.into_iter();
        let Some((first, place)) = events.next() else {
            let message = "the file is empty".to_string();
            return Err(Problem { place: Place::in_file(1, 1), message });
        };
        let root = node(first, place, &mut events, 0)?;
        match events.next() {
            None => Ok(root),
            Some((_, place)) => Err(Problem {
                place,
                message: "the file contains more than one YAML document".to_string(),
            }),
        }
    }

    /// Returns a placeholder for a document without positions.
    pub fn nowhere() -> Self {
        Self::scalar(Place::default())
    }

    /// Returns a single value.
    pub(super) fn scalar(place: Place) -> Self {
        Self { place, content: Content::Scalar }
    }

    pub(super) fn list(items: Vec<Self>, place: Place) -> Self {
        Self { place, content: Content::Sequence(items) }
    }

    /// Returns the nodes of a value that is not in the file, all at one position.
    pub(super) fn shaped_like(value: &Value, place: Place) -> Self {
        let content = match value {
            Value::Sequence(items) => {
                Content::Sequence(items.iter().map(|it| Self::shaped_like(it, place)).collect())
            }
            Value::Mapping(fields) => {
                let mut entries = Vec::new();
                for (key, value) in fields {
                    let key = key.as_str().unwrap_or_default().into();
                    entries.push((key, place, Self::shaped_like(value, place)));
                }
                Content::Mapping(entries)
            }
            _ => Content::Scalar,
        };
        Self { place, content }
    }

    pub(super) fn is_scalar(&self) -> bool {
        matches!(self.content, Content::Scalar)
    }

    /// Returns the node at a path, or the deepest existing node on the way there.
    pub fn at(&self, path: &[Segment]) -> &Self {
        let Some((first, rest)) = path.split_first() else { return self };
        self.child(first).map_or(self, |child| child.at(rest))
    }

    fn child(&self, segment: &Segment) -> Option<&Self> {
        match (&self.content, segment) {
            (Content::Mapping(entries), Segment::Key(key)) => {
                entries.iter().find(|(name, ..)| name == key).map(|(_, _, node)| node)
            }
            (Content::Sequence(items), Segment::Index(index)) => items.get(*index),
            _ => None,
        }
    }

    /// Returns the value of a key of this mapping, or an item of this list. A missing key is added
    /// at this position. None if the list is shorter.
    pub(super) fn enter(&mut self, segment: &Segment, place: Place) -> Option<&mut Self> {
        let key = match segment {
            Segment::Key(key) => key,
            Segment::Index(index) => match &mut self.content {
                Content::Sequence(items) => return items.get_mut(*index),
                Content::Scalar | Content::Mapping(_) => return None,
            },
        };
        if !matches!(self.content, Content::Mapping(_)) {
            self.content = Content::Mapping(Vec::new());
        }
        let Content::Mapping(entries) = &mut self.content else { return None };
        let known = entries.iter().position(|(name, ..)| name == key);
        let index = known.unwrap_or_else(|| {
            entries.push((key.clone(), place, Self::scalar(place)));
            entries.len() - 1
        });
        Some(&mut entries[index].2)
    }

    /// Returns a mapping with this node as the value of its only key, which is at `place`.
    pub(super) fn under(self, key: &str, place: Place) -> Self {
        Self { place, content: Content::Mapping(vec![(key.into(), place, self)]) }
    }

    /// Returns a list with this node as its only item.
    pub(super) fn in_list(self) -> Self {
        Self { place: self.place, content: Content::Sequence(vec![self]) }
    }

    /// Moves a key of this mapping into a new mapping under `outer`, at the same position.
    pub(super) fn move_under(&mut self, key: &str, outer: &str) {
        let Content::Mapping(entries) = &mut self.content else { return };
        let Some((name, place, node)) = entries.iter_mut().find(|(name, ..)| name == key) else {
            return;
        };
        *name = outer.into();
        *node = node.clone().under(key, *place);
    }

    /// Moves the node and all nodes within it.
    pub(super) fn relocate(&mut self, moved: &impl Fn(Place) -> Place) {
        self.place = moved(self.place);
        match &mut self.content {
            Content::Scalar => {}
            Content::Sequence(items) => items.iter_mut().for_each(|item| item.relocate(moved)),
            Content::Mapping(entries) => {
                for (_, key, node) in entries {
                    *key = moved(*key);
                    node.relocate(moved);
                }
            }
        }
    }

    /// Returns the keys of this mapping; none if it is something else.
    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        let entries = match &self.content {
            Content::Mapping(entries) => entries.as_slice(),
            Content::Scalar | Content::Sequence(_) => &[],
        };
        entries.iter().map(|(name, ..)| name.as_str())
    }

    /// Returns the position of a key of this mapping.
    pub fn key(&self, key: &str) -> Option<Place> {
        let Content::Mapping(entries) = &self.content else { return None };
        entries.iter().find(|(name, ..)| name == key).map(|(_, place, _)| *place)
    }

    /// Returns the position of the last of these keys, each within the one before.
    pub fn key_at(&self, keys: &[&str]) -> Option<Place> {
        let (last, path) = keys.split_last()?;
        let parent =
            path.iter().try_fold(self, |node, key| node.child(&Segment::Key((*key).into())));
        parent?.key(last)
    }
}

type Events<'a> = std::vec::IntoIter<(Event<'a>, Place)>;

/// Builds the node that `event` begins, and consumes the events of its content.
fn node(
    event: Event<'_>,
    place: Place,
    events: &mut Events<'_>,
    depth: usize,
) -> Result<Node, Problem> {
    let problem = |message: &str| Problem { place, message: message.to_string() };
    if depth > DEPTH_MAX {
        return Err(problem("nested too deeply"));
    }
    let content = match event {
        Event::Scalar { .. } => Content::Scalar,
        Event::SequenceStart { .. } => sequence(events, depth)?,
        Event::MappingStart { .. } => mapping(events, depth)?,
        Event::Alias { .. } => {
            return Err(problem("YAML aliases are not supported; write out the value"));
        }
        _ => return Err(problem("unexpected YAML")),
    };
    Ok(Node { place, content })
}

fn sequence(events: &mut Events<'_>, depth: usize) -> Result<Content, Problem> {
    let mut items = Vec::new();
    while let Some((event, place)) = events.next() {
        if matches!(event, Event::SequenceEnd { .. }) {
            break;
        }
        items.push(node(event, place, events, depth + 1)?);
    }
    Ok(Content::Sequence(items))
}

fn mapping(events: &mut Events<'_>, depth: usize) -> Result<Content, Problem> {
    let mut entries: Vec<(String, Place, Node)> = Vec::new();
    while let Some((event, place)) = events.next() {
        let key = match event {
            Event::MappingEnd { .. } => break,
            Event::Scalar { value: key, .. } => key.to_string(),
            // YAML reads `{{ name }}` as a mapping whose key is a mapping.
            _ => {
                let message = "a key must be a plain word; write a template in quotes, as in \
                               \"{{ node.name }}\"";
                return Err(Problem { place, message: message.into() });
            }
        };
        if let Some((_, first, _)) = entries.iter().find(|(name, ..)| *name == key) {
            let message = format!("duplicate key `{key}` (first on line {})", first.line);
            return Err(Problem { place, message });
        }
        let Some((value, value_place)) = events.next() else { break };
        let value = node(value, value_place, events, depth + 1)?;
        entries.push((key, place, value));
    }
    Ok(Content::Mapping(entries))
}
