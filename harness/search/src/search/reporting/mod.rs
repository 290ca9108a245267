//! What a search tells its user: its `status` while it runs, and then its `summary` and `verdict`.

pub(super) mod causes;
pub(super) mod gaps;
pub(super) mod status;
pub(super) mod summary;
pub(super) mod verdict;
