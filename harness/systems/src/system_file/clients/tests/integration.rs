//! Tests that start a real server.

mod built_in;
mod https;
pub(crate) mod real_server;
mod services;
pub(crate) mod sql;

use super::*;
