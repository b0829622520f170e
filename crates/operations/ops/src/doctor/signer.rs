//! Checks of a remote signer.

use ande_client::text::printable;
use ande_config::{NodeConfig, ValidatorSource};

use super::finding::Findings;
use crate::signer::{Holdings, status_of};

/// Asks the signer whether it can sign for this node, and looks for a copy of its key.
pub(super) async fn check(config: &NodeConfig, findings: &mut Findings) {
    let Some(ValidatorSource::Signer { former_file, .. }) = &config.keys.validator else { return };
    if let Some(key) = former_file.as_ref().filter(|key| key.file.exists()) {
        findings.warning(
            "signer-key-copy",
            format!("the node has a signer, but also the key file {}", key.file.display()),
            "run `ande signer move` again to finish the move, or delete the file",
        );
    }
    let remedy = "see docs/runbooks/AndeSignerDown.md";
    match status_of(config).await {
        Err(error) => findings.fault("signer", printable(&format!("{error:#}")), remedy),
        Ok(status) => match status.problem {
            Some(problem) => findings.fault("signer", printable(&problem), remedy),
            None if status.validator.is_none() => findings.fault(
                "signer",
                "the signer has no key",
                "run `ande signer move` on the node that has the key",
            ),
            None => {}
        },
    }
}

/// Reports money that only the key in the signer could move.
pub(super) async fn funds(config: &NodeConfig, findings: &mut Findings) {
    let Some(signer) = config.keys.signer() else { return };
    let Ok(holdings) = Holdings::read(config, signer.validator).await else { return };
    for (what, remedy) in holdings.objections() {
        findings.warning("signer-funds", what, remedy);
    }
}
