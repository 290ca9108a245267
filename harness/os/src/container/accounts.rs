//! The users of an image.

use std::path::Path;

use anyhow::{Context, bail};
use faultline_base::bounded_file::read_lossy;

use super::paths::on_host;
use crate::processes::User;

/// The largest `/etc/passwd` or `/etc/group`.
const MIB_MAX: u64 = 16;

/// A user of an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    pub user: User,
    pub home: String,
}

impl Account {
    /// Finds `user` or `user:group`, each a name or a number, in an unpacked image.
    pub fn find(image: &Path, wanted: &str) -> anyhow::Result<Self> {
        let read = |name: &str| match on_host(image, name)? {
            path if path.is_file() => read_lossy(&path, MIB_MAX)
                .with_context(|| format!("cannot read the image's {name}")),
            _ => Ok(String::new()),
        };
        Self::parse(&read("/etc/passwd")?, &read("/etc/group")?, wanted)
    }

    fn parse(users: &str, groups: &str, wanted: &str) -> anyhow::Result<Self> {
        let (name, group) = wanted.split_once(':').unwrap_or((wanted, ""));
        let name = if name.is_empty() { "0" } else { name };
        let user = entry(users, name).unwrap_or_default();
        let Some(id) = number(&user, name) else { bail!("the image has no user `{name}`") };
        let group = match group {
            "" => user.get(3).and_then(|group| group.parse().ok()).unwrap_or(0),
            name => number(&entry(groups, name).unwrap_or_default(), name)
                .with_context(|| format!("the image has no group `{name}`"))?,
        };
        let home = user.get(5).filter(|home| !home.is_empty()).unwrap_or(&"/");
        Ok(Self { user: User { id, group }, home: home.to_string() })
    }
}

/// Returns the fields of the line with this name or number.
fn entry<'a>(file: &'a str, name: &str) -> Option<Vec<&'a str>> {
    let place = if name.parse::<u32>().is_ok() { 2 } else { 0 };
    let mut entries = file.lines().map(|line| line.split(':').collect::<Vec<_>>());
    entries.find(|fields| fields.get(place) == Some(&name))
}

/// A number needs no entry, and neither does root.
fn number(entry: &[&str], name: &str) -> Option<u32> {
    match entry.get(2).unwrap_or(&name).parse() {
        Ok(number) => Some(number),
        Err(_) if name == "root" => Some(0),
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_and_groups_are_names_or_numbers() {
        let users = "root:x:0:0:root:/root:/bin/sh\ndb:x:999:998::/var/lib/db:/bin/sh\n";
        let find = |wanted| match Account::parse(users, "staff:x:50:\n", wanted) {
            Ok(Account { user, home }) => format!("{}:{} {home}", user.id, user.group),
            Err(error) => error.to_string(),
        };
        for (wanted, found) in [
            ("", "0:0 /root"),
            ("db", "999:998 /var/lib/db"),
            ("999", "999:998 /var/lib/db"),
            ("db:staff", "999:50 /var/lib/db"),
            ("1001", "1001:0 /"),
            ("1001:7", "1001:7 /"),
            ("bd", "the image has no user `bd`"),
            ("db:stuff", "the image has no group `stuff`"),
        ] {
            assert_eq!(find(wanted), found);
        }
    }
}
