//! The links at the top of a served page, which lead back to where it belongs.

use faultline_search::runner::RUNS;

use super::{address, escape};
use crate::old_archives::{Kind, OldArchive};

/// The links of one page.
pub(crate) struct Navigation {
    /// The way from the page to the list. All links are relative, so that a proxy may add a prefix.
    root: String,
    /// The items of the bar, as HTML.
    items: Vec<String>,
}

impl Navigation {
    /// Begins with the link from the page at this path to the list.
    pub(crate) fn from_address(path: &str) -> Self {
        let depth = path.matches('/').count().saturating_sub(1);
        let root = if depth == 0 { "./".into() } else { "../".repeat(depth) };
        let items = vec![format!("<a href=\"{root}\">All results</a>")];
        Self { root, items }
    }

    /// Adds the links to the campaign or search that the page belongs to.
    pub(crate) fn within(mut self, archive: &OldArchive) -> Self {
        let link = format!("{}{}", self.root, address_of(archive));
        let kind = archive.kind.name();
        self.items.push(format!("<a href=\"{link}\">{kind} <b>{}</b></a>", escape(&archive.name)));
        self.items.push(format!("<a href=\"{link}{RUNS}/\">its runs</a>"));
        self
    }

    /// Adds the link to the gate that the page belongs to.
    pub(crate) fn within_gate(mut self, name: &str) -> Self {
        let link = format!("{}runs/{}/", self.root, address(name));
        self.items.push(format!("<a href=\"{link}\">gate <b>{}</b></a>", escape(name)));
        self
    }

    /// Adds the name of the page itself.
    pub(crate) fn at(mut self, name: &str) -> Self {
        self.items.push(format!("<span>{}</span>", escape(name)));
        self
    }

    pub(crate) fn added_to(&self, page: &str) -> String {
        page.replacen("<main>", &format!("<main><nav>{}</nav>", self.items.join(" · ")), 1)
    }
}

/// Returns the address of a campaign or search, from the list.
pub(super) fn address_of(archive: &OldArchive) -> String {
    let directory = match archive.kind {
        Kind::Campaign | Kind::Audit => "campaigns",
        Kind::Search => "searches",
    };
    format!("{directory}/{}/", address(&archive.name))
}
