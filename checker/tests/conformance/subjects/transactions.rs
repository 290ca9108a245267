use crate::subject::Subject;

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    Vec::new()
}
