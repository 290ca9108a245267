//! Tests of several checks together.

mod roles;
mod slow_host;
