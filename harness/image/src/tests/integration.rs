//! Tests with a real registry, and with the tools that build images.

mod registry;
mod tools;
