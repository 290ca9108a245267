//! The names in messages that are not those of nodes.

/// The client that sends `init` and `topology`.
pub(super) const STARTER: &str = "c0";

/// Whether a name is that of a client: c0, c1, …
pub(crate) fn is_client(name: &str) -> bool {
    let number = name.strip_prefix('c').unwrap_or_default();
    !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a name is that of a service.
pub(crate) fn is_service(name: &str) -> bool {
    ["lin-kv", "seq-kv", "lww-kv", "lin-tso"].contains(&name)
}
