//! `docs/workload-keys.md` and `docs/system-keys.md`: the keys of the JSON Schemas as pages.
//!
//! Each mapping gets one section, however many keys take it. Its heading is the path by which the
//! walk reaches it first, unless it is one of the chapters of the page. The walk begins with the
//! last chapter, because those have the parts that the others share.

use std::ptr;

use faultline_search::audit::AuditList;
use faultline_search::campaign::CampaignFile;
use faultline_spec::objects::ObjectForm;
use faultline_spec::workload::{Workload, allow_short_forms};
use faultline_spec::yaml::{in_line, schema_of};
use faultline_systems::system_file::file::SystemFile;
use serde_json::{Value, json};
use test_support::assert_current;

use super::wrapped;

/// If another section explains so many keys of a section, this one only names them.
const SHARED_MIN: usize = 5;
/// A key with more explained values, such as `checks`, leaves them to `names.md`.
const VALUES_MAX: usize = 12;

const WORKLOAD_INTRODUCTION: &str = "\
# Keys of workloads

This page lists every key of a [workload](workloads.md), of its [faults](faults.md), and of the
files beside it. It is generated from the JSON Schemas that `faultline schema` prints, and
`faultline explain KEY` shows the same text in a terminal.

A *mapping* has the keys of the section that it links to. A *map* has names that you choose, for
which a heading says `NAME`.

| type | examples |
|---|---|
| duration | `500ms`, `5s`, `2m` |
| percentage | `10%` |
| rate | `100/s` |
| size, bandwidth | `64KiB`, `1MB/s` |
| target | `leader`, `follower`, `any`, `minority`, `all`, `n2`, `[n1, n2]`, and [others](faults.md) |
";

const SYSTEM_INTRODUCTION: &str = "\
# Keys of system files

This page lists every key of a [system file](system-files.md). It is generated from the JSON Schema
that `faultline schema system` prints, and `faultline explain KEY` shows the same text in a
terminal.

A *mapping* has the keys of the section that it links to. A *map* has names that you choose, for
which a heading says `NAME`. Most strings are templates or expressions.
";

#[test]
fn committed_page_of_workloads_is_current() {
    let mut workload = schema_of::<Workload>();
    allow_short_forms(&mut workload);
    let chapters = [
        ("The workload file", ""),
        ("Guarantee files", "/definitions/Guarantee"),
        ("Rules", "/definitions/FaultRule"),
        ("Steps of a sequence", "/definitions/Step"),
        ("Events", "/definitions/Trigger"),
        ("Faults", "/definitions/Fault"),
    ];
    let parts = [
        WORKLOAD_INTRODUCTION.into(),
        text(&workload, &chapters),
        text(&schema_of::<ObjectForm>(), &[("Object files", "")]),
        text(&schema_of::<CampaignFile>(), &[("Campaign files", "")]),
        text(&schema_of::<AuditList>(), &[("Audit files", "")]),
    ];
    assert_current("docs/workload-keys.md", &parts.concat());
}

#[test]
fn committed_page_of_system_files_is_current() {
    let chapters = [("The system file", ""), ("Requests", "/definitions/AskedHookRules")];
    let text = text(&schema_of::<SystemFile>(), &chapters);
    assert_current("docs/system-keys.md", &format!("{SYSTEM_INTRODUCTION}{text}"));
}

/// Returns the sections of a schema. A chapter has a title, and the pointer to its mapping.
fn text(schema: &Value, chapters: &[(&str, &str)]) -> String {
    let chapters = chapters.iter().map(|(title, at)| (*title, schema.pointer(at).expect(at)));
    let mut page = Page { schema, chapters: chapters.collect(), sections: Vec::new() };
    for (chapter, (title, mapping)) in page.chapters.clone().into_iter().enumerate().rev() {
        page.sections.push(Section { chapter, title: title.into(), about: "", mapping });
        page.discover_below(mapping, "", chapter);
    }
    let mut sections = Vec::from_iter(&page.sections);
    sections.sort_by_key(|section| section.chapter);
    sections.into_iter().map(|section| page.section(section)).collect()
}

struct Page<'a> {
    schema: &'a Value,
    chapters: Vec<(&'a str, &'a Value)>,
    /// In the order of the walk.
    sections: Vec<Section<'a>>,
}

/// A part of the schema that has keys.
struct Section<'a> {
    chapter: usize,
    title: String,
    about: &'a str,
    mapping: &'a Value,
}

/// A key, and all that the page says about it.
#[derive(PartialEq)]
struct Key {
    name: String,
    text: String,
    /// The list of its values, if they are explained.
    values: String,
}

impl<'a> Page<'a> {
    /// Adds the sections of all mappings that the keys and items of a part take.
    fn discover_below(&mut self, part: &'a Value, path: &str, chapter: usize) {
        let any = part.get("additionalProperties").map(|value| ("NAME", value));
        for (name, value) in any.into_iter().chain(properties(part)) {
            let path = format!("{path}.{name}");
            self.discover(value, path.trim_start_matches('.'), self.description(value), chapter);
        }
    }

    fn discover(&mut self, part: &'a Value, path: &str, about: &'a str, chapter: usize) {
        for form in self.forms(part) {
            if let Some(item) = form.get("items") {
                self.discover(item, path, about, chapter);
            }
            if self.is_chapter(form) || self.section_of(form).is_some() {
                continue;
            }
            if form.get("properties").is_some() {
                self.sections.push(Section { chapter, title: code(path), about, mapping: form });
            }
            self.discover_below(form, path, chapter);
        }
    }

    fn section(&self, section: &Section<'a>) -> String {
        let level = if self.is_chapter(section.mapping) { "##" } else { "###" };
        let mut text = format!("\n{level} {}\n\n", section.title);
        if !section.about.is_empty() {
            text += &(wrapped(section.about, "") + "\n");
        }
        let mut keys = self.keys(section.mapping);
        for other in self.sections.iter().take_while(|other| !ptr::eq(*other, section)) {
            let explained = self.keys(other.mapping);
            if keys.iter().filter(|key| explained.contains(key)).count() >= SHARED_MIN {
                let names = names(keys.iter().filter(|key| explained.contains(key)));
                let link = format!("[{}]({})", other.title, other.anchor());
                text += &wrapped(&format!("* {names}: as in {link}."), "  ");
                keys.retain(|key| !explained.contains(key));
            }
        }
        // Keys with the same text, such as the operations of a client, share an item.
        while !keys.is_empty() {
            let first = keys[0].text.clone();
            let alike = Vec::from_iter(keys.extract_if(.., |key| key.text == first));
            text += &wrapped(&format!("* {} {first}", names(alike.iter())), "  ");
            text += &alike[0].values;
        }
        text
    }

    fn keys(&self, mapping: &'a Value) -> Vec<Key> {
        properties(mapping).map(|(name, part)| self.key(name, part, mapping)).collect()
    }

    fn key(&self, name: &str, part: &'a Value, mapping: &Value) -> Key {
        let mut facts = self.kind(part);
        if list(&mapping["required"]).iter().any(|required| required == name) {
            facts += "; required";
        } else if is_real_default(&part["default"]) {
            facts += &format!("; default {}", value(&part["default"]));
        }
        let text = match self.description(part) {
            "" => format!("({facts})"),
            description => format!("({facts}): {description}"),
        };
        let variants = self.variants(part);
        let shown = if variants.len() > VALUES_MAX { &[] } else { &variants[..] };
        let items = shown.iter().map(|it| {
            wrapped(&format!("  * {}: {}", value(&it["const"]), self.description(it)), "    ")
        });
        Key { name: name.into(), text, values: items.collect() }
    }

    /// Returns the type of a part in words.
    fn kind(&self, part: &'a Value) -> String {
        let mut forms = self.forms(part);
        let mut words = Vec::new();
        if self.variants(part).len() > VALUES_MAX {
            forms.retain(|form| form.get("const").is_none());
            words.push("[name](names.md)".into());
        }
        // What follows `list of` would seem to be a part of it.
        forms.sort_by_key(|form| form.get("items").is_some());
        for word in forms.into_iter().flat_map(|form| self.words(form)) {
            if !words.contains(&word) {
                words.push(word);
            }
        }
        match words.split_last() {
            Some((last, [one])) if *last == format!("list of {one}") => {
                format!("{one} or a list of them")
            }
            Some((last, others @ [_, ..])) => format!("{} or {last}", others.join(", ")),
            _ => words.concat(),
        }
    }

    fn words(&self, form: &'a Value) -> Vec<String> {
        if let Some(section) = self.section_of(form) {
            return vec![format!("[mapping]({})", section.anchor())];
        }
        if let Some(title) = form["title"].as_str() {
            return vec![title.into()];
        }
        if let Some(values) = form.get("enum").or_else(|| form.get("const")) {
            return list(values).iter().filter(|it| !it.is_null()).map(value).collect();
        }
        // A template is a string, although YAML may take it for a number.
        vec![match list(&form["type"])[0].as_str() {
            Some("array") => format!("list of {}", self.inner_kind(&form["items"])),
            Some("object") => {
                format!("map of {}", self.inner_kind(&form["additionalProperties"]))
            }
            Some(name) => name.into(),
            None => "any value".into(),
        }]
    }

    fn inner_kind(&self, part: &'a Value) -> String {
        let kind = self.kind(part);
        if kind.contains(" or ") { format!("({kind})") } else { kind }
    }

    /// Returns the values of a part that have a description.
    fn variants(&self, part: &'a Value) -> Vec<&'a Value> {
        let mut forms = self.forms(part);
        forms.retain(|form| form.get("const").is_some() && form.get("description").is_some());
        forms
    }

    /// Returns the forms that a value may have, without references and alternatives.
    fn forms(&self, part: &'a Value) -> Vec<&'a Value> {
        let alternatives = self.alternatives(part);
        if alternatives.is_empty() || part.get("title").is_some() {
            return vec![part];
        }
        alternatives.into_iter().flat_map(|it| self.forms(it)).collect()
    }

    fn alternatives(&self, part: &'a Value) -> Vec<&'a Value> {
        let pointer = part["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
        let target = pointer.and_then(|pointer| self.schema.pointer(pointer));
        let lists = ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|key| part.get(key));
        lists.flat_map(list).chain(target).collect()
    }

    /// Returns the description of a part, or else that of its type.
    fn description(&self, part: &'a Value) -> &'a str {
        match (part["description"].as_str(), self.alternatives(part).first()) {
            (Some(own), _) => own,
            (None, Some(first)) => self.description(first),
            (None, None) => "",
        }
    }

    fn is_chapter(&self, part: &Value) -> bool {
        self.chapters.iter().any(|(_, mapping)| ptr::eq(*mapping, part))
    }

    fn section_of(&self, part: &Value) -> Option<&Section<'a>> {
        self.sections.iter().find(|section| ptr::eq(section.mapping, part))
    }
}

impl Section<'_> {
    fn anchor(&self) -> String {
        format!("#{}", self.title.to_lowercase().replace(' ', "-").replace(['`', '.'], ""))
    }
}

fn properties(part: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let properties = part["properties"].as_object().into_iter().flatten();
    properties.map(|(name, value)| (name.as_str(), value))
}

/// Returns the items of a list, or else the value alone.
fn list(value: &Value) -> &[Value] {
    value.as_array().map_or_else(|| std::slice::from_ref(value), Vec::as_slice)
}

/// Whether a default is a value. The empty ones only stand for a key that is absent.
fn is_real_default(default: &Value) -> bool {
    !list(&json!([null, "", 0, "0B", [], {}])).contains(default)
}

fn names<'a>(keys: impl Iterator<Item = &'a Key>) -> String {
    Vec::from_iter(keys.map(|key| format!("**`{}`**", key.name))).join(", ")
}

fn value(value: &Value) -> String {
    code(&in_line(value))
}

fn code(text: &str) -> String {
    format!("`{text}`")
}
