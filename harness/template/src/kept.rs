//! The variable `kept`, whose fields appear while a run sets its system up.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use minijinja::value::{Enumerator, Object, Value as Item};

/// The values that steps of `setup` keep. All scopes of a run share them.
#[derive(Debug)]
pub struct Kept(BTreeMap<String, OnceLock<Item>>);

impl Kept {
    /// Declares the names, which are undefined until they are set.
    pub fn new<'a>(names: impl Iterator<Item = &'a String>) -> Arc<Self> {
        Arc::new(Self(names.map(|name| (name.clone(), OnceLock::new())).collect()))
    }

    /// Sets a declared name that has no value yet.
    pub fn set(&self, name: &str, value: &str) {
        self.0[name].get_or_init(|| value.into());
    }
}

impl Object for Kept {
    fn get_value(self: &Arc<Self>, name: &Item) -> Option<Item> {
        self.0.get(name.as_str()?)?.get().cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        let set = self.0.iter().filter(|(_, value)| value.get().is_some());
        Enumerator::Values(set.map(|(name, _)| name.as_str().into()).collect())
    }
}
