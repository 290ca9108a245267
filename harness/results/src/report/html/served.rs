//! The pages that only `faultline serve` has, and what it adds to those that are stored.

pub(crate) use super::comparison::{can_compare, choice, page as comparison};
pub(crate) use super::navigation::Navigation;
pub(crate) use super::runs::{Filter, archive_without_page, kept_runs, list, running_gate};
use super::{SCRIPT, escape, fingerprint, head, live};

/// Returns the Content-Security-Policy for all pages. A stored page may have the style of any
/// release, but it runs no script except today's, and loads nothing from elsewhere.
pub(crate) fn policy() -> String {
    format!(
        "default-src 'none'; base-uri 'none'; form-action 'self'; connect-src 'self'; \
         style-src 'unsafe-inline'; script-src {} {}",
        fingerprint(SCRIPT),
        fingerprint(live::SCRIPT)
    )
}

/// Whether the [`policy`] lets the script of a run's page run.
pub(crate) fn has_our_script(page: &str) -> bool {
    page.contains(&format!("<script>{SCRIPT}</script>"))
}

/// Builds a page that says why there is nothing else to show.
pub(crate) fn notice(title: &str, text: &str) -> String {
    head(title, "form-action 'none'")
        + &format!("<h1>{}</h1>\n<p>{}</p>\n</main></body></html>\n", escape(title), escape(text))
}
