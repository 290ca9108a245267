//! The files of a run and the primitives that every layer uses: console output, safe file access,
//! seeded random numbers and the history recorder.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod bounded_file;
pub mod calls;
pub mod child;
pub mod console;
pub mod harness_mutant;
pub mod lock;
pub mod output_file;
pub mod proc;
pub mod random;
pub mod recorder;
pub mod run_directory;
pub mod sanitize;
pub mod script_files;

/// Gives a type that reads itself from YAML the schema of what it accepts.
#[macro_export]
macro_rules! schema {
    ($type:ty, $schema:expr) => {
        impl schemars::JsonSchema for $type {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($type).into()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                let schema: fn(&mut schemars::SchemaGenerator) -> schemars::Schema = $schema;
                schema(generator)
            }
        }
    };
}
