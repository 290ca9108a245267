//! The decision on one object.

use checker_base::report::Violation;

/// The decision on one object. `R` shows that it is not linearizable.
#[derive(Debug)]
pub(crate) enum Decision<R = Refutation> {
    /// Linearizable.
    Valid {
        /// A linearization: the places of the operations that took effect, in order. Only present
        /// if it was asked for and the algorithm gives one.
        order: Option<Vec<u32>>,
    },
    /// Not linearizable.
    Invalid(Box<R>),
    /// Unknown: the limit that was reached, and how far the search came.
    Unknown(String),
}

/// The proof that an object is not linearizable.
#[derive(Debug)]
pub(crate) struct Refutation {
    /// The places of the operations that are not linearizable by themselves, in order of
    /// invocation. It depends on the model which other operations a core may leave out.
    pub(crate) core: Vec<u32>,
    /// The explanation.
    pub(crate) violation: Violation,
}
