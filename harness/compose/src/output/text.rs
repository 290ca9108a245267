//! YAML text with comments, which no serializer writes.

use faultline_base::sanitize;
use faultline_spec::yaml::in_line;

const WIDTH: usize = 100;

#[derive(Default)]
pub(super) struct Text {
    pub(super) text: String,
    /// The number of TODO comments.
    pub(super) todos: usize,
    /// The current indentation.
    indent: usize,
}

impl Text {
    pub(super) fn line(&mut self, line: &str) {
        let indent = if line.is_empty() { 0 } else { self.indent };
        self.text += &format!("{:indent$}{line}\n", "");
    }

    /// Writes a line, and indents what `content` writes.
    pub(super) fn nested(&mut self, line: &str, content: impl FnOnce(&mut Self)) {
        self.line(line);
        self.indent += 2;
        content(self);
        self.indent -= 2;
    }

    /// Writes an item of a list that is a mapping with one key.
    pub(super) fn item(&mut self, key: &str, content: impl FnOnce(&mut Self)) {
        self.nested(&format!("- {key}:"), |text| {
            text.indent += 2;
            content(text);
            text.indent -= 2;
        });
    }

    pub(super) fn field(&mut self, key: &str, value: &str) {
        self.value(&format!("{}:", scalar(key)), value);
    }

    /// Writes a list on one line if it fits, and nothing if it is empty.
    pub(super) fn list(&mut self, key: &str, items: &[String]) {
        let line = format!("{key}: {}", in_line(&items.into()));
        if self.indent + line.len() > WIDTH || items.iter().any(|item| item.contains('\n')) {
            self.nested(&format!("{key}:"), |text| items.iter().for_each(|it| text.value("-", it)));
        } else if !items.is_empty() {
            self.line(&line);
        }
    }

    /// Writes a mapping, unless it is empty.
    pub(super) fn mapping(&mut self, key: &str, entries: &[(String, String)]) {
        if !entries.is_empty() {
            self.nested(&format!("{key}:"), |text| {
                entries.iter().for_each(|(key, value)| text.field(key, value));
            });
        }
    }

    /// Writes a sentence, wrapped.
    pub(super) fn comment(&mut self, sentence: &str) {
        let mut line = String::from("#");
        for word in sanitize::shortened(sentence, usize::MAX).split(' ') {
            if line.len() > 1 && self.indent + line.len() + 1 + word.len() > WIDTH {
                self.line(&std::mem::replace(&mut line, "#".into()));
            }
            line.extend([" ", word]);
        }
        self.line(&line);
    }

    /// Writes a TODO comment, followed by example lines that the user can uncomment.
    pub(super) fn todo(&mut self, sentence: &str, example: &str) {
        self.todos += 1;
        self.comment(&format!("TODO: {sentence}."));
        example.lines().for_each(|line| self.line(&format!("# {line}")));
    }

    /// Writes a string after a key or a dash; a script or a file as a block.
    fn value(&mut self, start: &str, value: &str) {
        let is_plain = value.chars().all(|c| c == '\n' || c == ' ' || c.is_ascii_graphic());
        let is_padded = value.starts_with([' ', '\n']) || value.ends_with("\n\n");
        if !value.contains('\n') || !is_plain || is_padded {
            return self.line(&format!("{start} {}", scalar(value)));
        }
        // `|-` strips the final line end that a block would otherwise add.
        let indicator = if value.ends_with('\n') { "|" } else { "|-" };
        let header = format!("{start} {indicator}");
        self.nested(&header, |text| value.lines().for_each(|line| text.line(line)));
    }
}

pub(super) fn scalar(text: &str) -> String {
    in_line(&text.into())
}
