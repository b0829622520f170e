//! Stubs for a build without the feature `celestia`. A `[celestia]` section is an error.

use std::sync::Arc;

use ande_consensus_api::DataLayer;
use ande_primitives::Domain;
use ande_signing::keys::KeyFileError;
use zeroize::Zeroizing;

use super::OpenError;
use crate::{NodeConfig, celestia::RawCelestia, checker::Checker};

/// Uninhabited: this build cannot be configured with Celestia.
#[derive(Clone, Debug)]
pub enum CelestiaConfig {}

/// Rejects the `[celestia]` section.
pub(crate) fn check(checker: &mut Checker, _: RawCelestia, _: &Domain) -> Option<CelestiaConfig> {
    checker.problem(
        "[celestia] is not supported by this binary, which was built without Celestia: use the \
         packaged binaries, or build with `--features celestia`"
            .into(),
    );
    None
}

/// Is never called, because this build has no value of the type.
pub(crate) const fn namespace(_: &CelestiaConfig) -> String {
    String::new()
}

/// Returns `None`, because this build has no Celestia node to authenticate to.
///
/// # Errors
/// Never fails.
pub fn token(_: &NodeConfig) -> Result<Option<Zeroizing<String>>, KeyFileError> {
    Ok(None)
}

/// Returns `None`, because this build has no external DA layer.
///
/// # Errors
/// Never fails.
pub fn open(
    _: &NodeConfig,
    _: Option<Zeroizing<String>>,
) -> Result<Option<Arc<dyn DataLayer>>, OpenError> {
    Ok(None)
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;

    use super::*;
    use crate::checker::checked;

    #[test]
    fn the_section_is_refused_with_advice() {
        let raw = toml::from_str("url = \"http://127.0.0.1:26658\"").unwrap();
        let domain = Domain::new(31_337, Address::repeat_byte(1), 6174);
        let problems = checked(None, |checker| check(checker, raw, &domain)).unwrap_err();
        assert!(problems.to_string().contains("build with `--features celestia`"), "{problems}");
    }
}
