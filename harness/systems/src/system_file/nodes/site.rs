//! Where the programs of a node run: its network namespace, memory, user and container.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use faultline_os::processes::Memory;
use faultline_spec::template::{Scope, Template};
use netns::Namespace;

use super::container::seen_from;
use super::program::is_of_project;
use crate::launch::Program;

/// What all programs of a node have in common.
#[derive(Clone, Debug, Default)]
pub(crate) struct Site {
    /// The node's own program, without path and arguments.
    pub(crate) base: Program,
    pub(crate) namespace: Option<Arc<Namespace>>,
    pub(crate) memory: Option<Arc<Memory>>,
    pub(crate) replacement: Option<Replacement>,
}

/// The binary of `--node-bin`. It runs wherever the node would run its own program, so that a
/// sidecar or a command of `initialize` is of the same build.
#[derive(Clone, Debug)]
pub(crate) struct Replacement {
    /// The program as the system file names it.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
}

impl Site {
    /// Returns the names for templates with the paths that programs see here.
    pub(crate) fn scope(&self, scope: &Scope) -> Scope {
        self.base.container.as_ref().map_or_else(|| scope.clone(), |it| seen_from(it, scope))
    }

    /// Fills in a command. Words that become empty are left out, but an image gets those that are
    /// written as `""`: no wrapper script could add them.
    pub(crate) fn words(&self, command: &[Template], scope: &Scope) -> Result<Vec<String>, String> {
        let scope = self.scope(scope);
        let mut words = Vec::new();
        for template in command {
            let word = template.render(&scope)?;
            let keeps_empty = template.source().is_empty() && self.base.container.is_some();
            if !word.is_empty() || keeps_empty {
                words.push(word);
            }
        }
        Ok(words)
    }

    pub(crate) fn environment(
        &self,
        variables: &BTreeMap<String, Template>,
        scope: &Scope,
    ) -> Result<Vec<(String, String)>, String> {
        let scope = self.scope(scope);
        variables.iter().map(|(name, value)| Ok((name.clone(), value.render(&scope)?))).collect()
    }

    /// Returns the program that runs a command here. `find` looks for a program of the host.
    pub(crate) fn program(
        &self,
        words: &[String],
        find: impl FnOnce(&str) -> Result<PathBuf, String>,
    ) -> Result<Program, String> {
        let [name, arguments @ ..] = words else { return Err("the command is empty".into()) };
        let replacement = self.replacement.as_ref().filter(|it| it.name == *name);
        let path = match replacement {
            Some(replacement) => replacement.path.clone(),
            None if self.base.container.is_some() => name.into(),
            None => find(name)?,
        };
        let mut program = Program { path, arguments: arguments.to_vec(), ..self.base.clone() };
        let Some(root) = &self.base.root else { return Ok(program) };
        let unavailable = |error| format!("cannot provide its working directory: {error}");
        program.start_in(Path::new(".")).map_err(unavailable)?;
        let needs_copy = match replacement {
            Some(replacement) => is_of_project(&replacement.path.to_string_lossy()),
            None => name.contains('/') && Path::new(name).is_relative(),
        };
        if needs_copy {
            program.path = root.program(&program.path).map_err(unavailable)?;
        }
        Ok(program)
    }
}
