//! The interface of a check, and the table of all checks.
