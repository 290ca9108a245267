//! The conformance suite: every model agrees with an independent oracle.
//!
//! Each [`Subject`] brings a reference server and a brute-force oracle. Histories go through files
//! and the public readers. `FAULTLINE_CASES` sets the number of histories for each subject, and
//! `-- --nocapture` prints the results.

mod case;
mod certificates;
mod explanations;
mod formats;
mod mutation;
mod mutation_score;
mod random;
mod schedule;
mod subject;
mod verdicts;

use checker::Model;

use crate::subject::Subject;

/// Enrols the `subjects()` of each module in every property of the suite.
macro_rules! enrol {
    ($($module:ident),* $(,)?) => {
        mod subjects {
            $(pub(crate) mod $module;)*
        }

        fn all() -> Vec<Box<dyn Subject>> {
            [$(subjects::$module::subjects()),*].into_iter().flatten().collect()
        }

        $(mod $module {
            fn each(property: fn(&dyn crate::Subject)) {
                crate::subjects::$module::subjects().iter().for_each(|subject| property(&**subject));
            }

            #[test]
            fn verdicts_are_those_of_the_oracle() {
                each(crate::verdicts::check);
            }

            #[test]
            fn every_format_gives_the_same_verdict() {
                each(crate::formats::check);
            }

            #[test]
            fn verifier_accepts_true_certificates_only() {
                each(crate::certificates::check);
            }

            #[test]
            fn explanations_name_the_operations_at_fault() {
                each(crate::explanations::check);
            }

            #[test]
            fn mutants_of_the_mutation_score_get_the_verdict_of_the_oracle() {
                each(crate::mutation_score::check);
            }
        })*
    };
}

enrol! {
    custom,
    delivery,
    lease,
    measurements,
    objects,
    sessions,
    staleness,
    stream,
    totals,
    transactions,
}

#[test]
fn every_model_is_enrolled() {
    let enrolled: Vec<_> = all().iter().map(|subject| subject.model()).collect();
    let models = Model::all().chain([Model::Described]);
    let missing: Vec<_> = models.filter(|model| !enrolled.contains(model)).collect();
    assert!(missing.is_empty(), "no subject for {missing:?}");
}
