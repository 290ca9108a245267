//! Interns short names (functions, nodes, errors) as one byte.

use super::error_kind::error_kind;

/// A table of at most 255 names. Number 0 means that there is no name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Names {
    names: Vec<Box<str>>,
}

/// No name.
pub(crate) const NONE: u8 = 0;
/// The most names that a table holds.
const NAMES_MAX: usize = 255;
/// Beyond so many names, errors that differ in numbers only share one, to leave room for others.
const EXACT_MAX: usize = 224;

impl Names {
    /// Returns the number of a name and adds the name if it is new. Returns nothing if the table is
    /// full.
    pub(crate) fn id(&mut self, name: &str) -> Option<u8> {
        if let Some(id) = self.known(name.as_bytes()) {
            return Some(id);
        }
        let id = u8::try_from(self.names.len() + 1).ok()?;
        self.names.push(name.into());
        Some(id)
    }

    /// Returns the number of a name, or that of `…` if the table is full. For names that are shown
    /// and never compared.
    pub(crate) fn id_or_other(&mut self, name: &str) -> u8 {
        if self.names.len() < EXACT_MAX || self.known(name.as_bytes()).is_some() {
            return self.id(name).unwrap_or(NONE);
        }
        let kind = error_kind(name);
        // The last four entries are for `…` and the errors that checks interpret.
        let has_room = self.names.len() < NAMES_MAX - 4 || self.known(kind.as_bytes()).is_some();
        let other = match name {
            "mismatch" | "unframed: mismatch" => name,
            _ if name.starts_with(super::UNFRAMED) => super::UNFRAMED,
            _ => "…",
        };
        self.id(if has_room { &kind } else { other }).unwrap_or(NONE)
    }

    /// Returns the number of a name that is already in the table.
    #[inline]
    pub(crate) fn known(&self, name: &[u8]) -> Option<u8> {
        let place = self.names.iter().position(|known| is_same(known.as_bytes(), name))?;
        Some(place as u8 + 1)
    }

    /// Returns the name of a number.
    pub(crate) fn name(&self, id: u8) -> Option<&str> {
        self.names.get((id as usize).checked_sub(1)?).map(AsRef::as_ref)
    }

    /// Lists all names in the order of their numbers, from 1.
    pub(crate) fn all(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(AsRef::as_ref)
    }
}

/// Compares names byte by byte. They are so short that a call of `memcmp` takes longer.
#[inline]
pub(crate) fn is_same(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a == b)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_table_refuses_names_and_merges_errors() {
        let mut names = Names::default();
        for number in 0..254 {
            assert_eq!(names.id(&number.to_string()), Some(number + 1));
        }
        assert_eq!(names.id_or_other("one more"), 255);
        assert_eq!(names.id_or_other("another"), 255);
        assert_eq!(names.name(255), Some("…"));
        assert_eq!(names.id("too many"), None);
        assert_eq!(names.id("7"), Some(8));
        assert_eq!(names.name(NONE), None);
    }

    #[test]
    fn errors_with_varying_numbers_leave_room_for_others() {
        let mut names = Names::default();
        let mut name_of = |error: &str| {
            let id = names.id_or_other(error);
            names.name(id).unwrap().to_string()
        };
        let many: Vec<_> = (0..1_000).map(|n| name_of(&format!("error 22: had {n}"))).collect();
        assert_eq!([&many[0], &many[999]], ["error 22: had 0", "error 22: had …"]);
        assert_eq!(name_of("error 10: not supported"), "error 10: not supported");
    }
}
