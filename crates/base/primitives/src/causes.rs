//! Errors in one line. Most say only what failed and keep why in their source.

use std::{error::Error, iter::successors};

/// An error with all its causes.
#[must_use]
pub fn with_causes(error: &dyn Error) -> String {
    let causes = causes(error).map(|cause| format!(": {cause}"));
    std::iter::once(error.to_string()).chain(causes).collect()
}

/// The innermost cause, for errors whose outer ones repeat what the reader knows.
#[must_use]
pub fn root_cause(error: &dyn Error) -> &dyn Error {
    causes(error).last().map_or(error, |cause| cause)
}

fn causes(error: &dyn Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    successors(error.source(), |cause| (*cause).source())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("{0}")]
    struct Layer(&'static str, #[source] Option<Box<Layer>>);

    #[test]
    fn causes_follow_from_the_outside_to_the_root() {
        let root = Layer("disk full", None);
        let error = Layer("cannot save", Some(Layer("cannot write", Some(root.into())).into()));
        assert_eq!(with_causes(&error), "cannot save: cannot write: disk full");
        assert_eq!(root_cause(&error).to_string(), "disk full");
        assert_eq!(with_causes(root_cause(&error)), "disk full");
    }
}
