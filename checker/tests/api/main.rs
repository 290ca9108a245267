//! The library as its users call it. One binary, because each one is linked and run in turn.

mod ambiguity;
mod certificates;
mod clients;
mod cut_histories;
mod data;
mod formats;
mod fuzz_readers;
mod inputs;
mod meaning;
mod metamorphic;
mod objects;
mod online;
mod properties;
mod recordings;
mod registers;
mod transaction_certificates;
mod transactions;
mod violation_groups;
