//! The creation code and the interfaces of the contracts of the production profile that have no
//! bindings.

use alloy::{primitives::Bytes, sol};
use eyre::{Context as _, Result};

/// A contract's name and its creation code in hex, as `cargo xtask gen` writes it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Code {
    pub(crate) name: &'static str,
    hex: &'static str,
}

macro_rules! code {
    ($name:literal) => {
        Code {
            name: $name,
            hex: include_str!(concat!("../../../base/contracts/code/", $name, ".hex")),
        }
    };
}

pub(crate) const TIMELOCK: Code = code!("AndeTimelock");
pub(crate) const STAKE_TOKEN: Code = code!("AndeStakeToken");
pub(crate) const CONSENSUS: Code = code!("AndeConsensusMainnet");
pub(crate) const EXTENSION: Code = code!("ConsensusExtension");
pub(crate) const DUTIES: Code = code!("ConsensusDuties");

impl Code {
    pub(crate) fn bytes(self) -> Result<Bytes> {
        self.hex
            .trim_end()
            .parse()
            .wrap_err_with(|| format!("the code of {} is corrupt", self.name))
    }
}

sol! {
    #[sol(rpc)]
    interface AndeTimelock {
        event RoleGranted(bytes32 indexed role, address indexed account, address indexed sender);
        event CallScheduled(
            bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data,
            bytes32 predecessor, uint256 delay
        );

        function runSetUp(address target, bytes[] calls, bool isLast);
        function deployer() returns (address);
        function getMinDelay() returns (uint256);
        function hasRole(bytes32 role, address account) returns (bool);
        function isOperationPending(bytes32 id) returns (bool);
    }
}

sol! {
    #[sol(rpc)]
    interface UpgradeableBeacon {
        function implementation() returns (address);
        function owner() returns (address);
    }

    #[sol(rpc)]
    interface Safe {
        function getThreshold() returns (uint256);
    }
}
