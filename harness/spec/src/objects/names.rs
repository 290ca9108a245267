//! Names that live as long as the program. Operations and kinds of objects have such names, so that
//! they can be copied like numbers.

use std::collections::BTreeSet;
use std::sync::Mutex;

/// A name that lives as long as the program. (`serde` would borrow a plain reference from its
/// input.)
pub type LastingName = &'static str;

static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

/// Returns a copy of the name that is never freed. For names in files, which are few.
pub fn lasting(name: &str) -> LastingName {
    let mut names = NAMES.lock().expect("no thread panics while it holds the names");
    if let Some(known) = names.get(name) {
        return known;
    }
    let known: LastingName = Box::leak(name.into());
    names.insert(known);
    known
}
