//! Checks of whole files and runs. Those of single properties are tested in `history-checks`.

mod checked;
mod incidents;
mod progress;
