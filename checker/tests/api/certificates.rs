//! Tests certificates. The verifier must accept those of the checker and refuse all mutations.
//! Every model also has a right and a wrong proof written by hand.

mod anomalies;
mod cores;
mod files;
mod orders;
mod random_objects;
mod random_registers;
mod support;
mod transactions;
mod user_defined;
