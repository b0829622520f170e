//! The capabilities of a consensus contract, which follow from its `version()`.

use alloy::{eips::BlockId, primitives::Address};
use ande_contracts::AndeConsensus::versionCall;

use crate::{L1Client, L1Error};

/// Maximum number of characters shown of an unsupported version.
const MAX_SHOWN_CHARS: usize = 32;

/// The supported contract versions. A patch version changes no capability.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Version {
    V0_1,
    V0_2,
    V0_3,
    V0_4,
    V0_5,
}

impl Version {
    /// Returns `None` for an unsupported version.
    fn parse(version: &str) -> Option<Self> {
        let mut parts = version.split('.');
        match (parts.next(), parts.next(), parts.next()) {
            (Some("0"), Some("1"), Some(_)) => Some(Self::V0_1),
            (Some("0"), Some("2"), Some(_)) => Some(Self::V0_2),
            (Some("0"), Some("3"), Some(_)) => Some(Self::V0_3),
            (Some("0"), Some("4"), Some(_)) => Some(Self::V0_4),
            (Some("0"), Some("5"), Some(_)) => Some(Self::V0_5),
            _ => None,
        }
    }
}

/// Checks the `version()` of a consensus contract or a coordinator. The error is the reason why
/// that version is rejected.
pub(crate) fn check_version(version: &str) -> Result<(), String> {
    if Version::parse(version).is_some() {
        return Ok(());
    }
    let shown: String = version.chars().take(MAX_SHOWN_CHARS).collect();
    Err(format!("version {shown:?}, this software works with 0.1.x to 0.5.x"))
}

/// What a consensus contract can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsensusCapabilities(Version);

impl ConsensusCapabilities {
    /// The capabilities of the contract that this release deploys.
    pub const ALL: Self = Self(Version::V0_5);

    /// Returns the capabilities for the result of `version()`, or `None` if it is unsupported.
    #[must_use]
    pub fn from_version(version: &str) -> Option<Self> {
        Version::parse(version).map(Self)
    }

    /// Reads the capabilities of the contract at `consensus`.
    pub(crate) async fn read(
        client: &L1Client,
        consensus: Address,
        at: BlockId,
    ) -> Result<Self, L1Error> {
        let version = client.call(consensus, &versionCall {}, at).await?;
        Self::from_version(&version).ok_or_else(|| L1Error::WrongAnswer {
            address: consensus,
            call: "version()",
            reason: "unsupported contract version".to_owned(),
        })
    }

    /// Whether a jailed validator keeps its vote and loses only its turns to propose. Otherwise
    /// jail removes the validator from the validator sets.
    #[must_use]
    pub fn jail_keeps_votes(self) -> bool {
        self.0 >= Version::V0_2
    }

    /// Whether validators must confirm their presence after a halt.
    #[must_use]
    pub fn requires_presence(self) -> bool {
        self.0 >= Version::V0_2
    }

    /// Whether a confirmation of presence is still due after a relaunch that did not wait for it.
    #[must_use]
    pub fn accepts_late_presence(self) -> bool {
        self.0 >= Version::V0_4
    }

    /// Whether each validator set has its own schedule mode. Otherwise all sets have the configured
    /// mode, which is never the standing mode.
    #[must_use]
    pub fn has_schedule_mode_per_set(self) -> bool {
        self.0 >= Version::V0_3
    }

    /// Whether the owner of a permissioned chain can request the removal of a validator.
    #[must_use]
    pub fn has_removals(self) -> bool {
        self.0 >= Version::V0_5
    }

    /// The contract ignores the downtime of an epoch that has fewer skipped windows than this.
    #[must_use]
    pub fn min_skipped_windows(self) -> u32 {
        if self.0 >= Version::V0_4 { 1 } else { 2 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capabilities_follow_from_the_minor_version() {
        for (version, expected) in [
            ("0.1.0", (false, false, false, false, 2)),
            ("0.2.0", (true, true, false, false, 2)),
            ("0.3.1", (true, true, true, false, 2)),
            ("0.4.0", (true, true, true, true, 1)),
            ("0.5.0", (true, true, true, true, 1)),
        ] {
            let contract = ConsensusCapabilities::from_version(version).unwrap();
            let found = (
                contract.jail_keeps_votes(),
                contract.requires_presence(),
                contract.has_schedule_mode_per_set(),
                contract.accepts_late_presence(),
                contract.min_skipped_windows(),
            );
            assert_eq!(found, expected, "{version}");
            assert_eq!(contract.has_removals(), version == "0.5.0");
            check_version(version).unwrap();
        }
        for unsupported in ["", "0.4", "0.6.0", "0.10.0", "1.1.0"] {
            assert_eq!(ConsensusCapabilities::from_version(unsupported), None);
            check_version(unsupported).unwrap_err();
        }
    }
}
