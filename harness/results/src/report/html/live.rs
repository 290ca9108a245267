//! The frame of a served page about something that may still be running.

use super::{escape, fingerprint, head, state_class};
use crate::state::State;

/// Fetches the page again until its title changes.
pub(super) const SCRIPT: &str = include_str!("script/live.js");

/// Builds a page with a banner. `about` is the text of the banner, and `body` the rest, as HTML.
pub(super) fn page(state: State, name: &str, about: &str, body: &str) -> String {
    let word = state.word();
    let content = format!(
        "<header class=\"{}\"><h1>{word} <span>{}</span></h1>{about}</header>\n{body}",
        state_class(state),
        escape(name)
    );
    let policy = format!("connect-src 'self'; script-src {}", fingerprint(SCRIPT));
    let head = head(&format!("{word}: {name}"), &policy);
    if state != State::Running {
        return format!("{head}{content}</main></body></html>\n");
    }
    format!(
        "{head}<p id=\"connection\" role=\"status\"></p><div id=\"live\">{content}</div></main>\
         <script>{SCRIPT}</script></body></html>\n"
    )
}
