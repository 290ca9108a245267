use crate::subject::Subject;

pub(crate) fn check(_: &dyn Subject) {}
