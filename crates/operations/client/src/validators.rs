//! Reads the validators registered in the contract.

use alloy::primitives::{Address, U256};
use ande_contracts::AndeConsensus::ValidatorView;
use ande_primitives::NodeId;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use crate::provider::call_bounded;
use crate::{
    amount::format_tokens, deployment::Deployment, forecast::Expected, removal::OpenRemoval,
    send::refused,
};

/// Validators per request.
const PAGE: u32 = 100;

/// A validator as the contract records it.
#[derive(Debug, Serialize)]
pub struct RegisteredValidator {
    /// The ID that the contract assigned, from 1.
    pub id: u32,
    /// The contract's `ValidatorStatus` in lower case.
    pub status: &'static str,
    /// The account that controls the stake.
    pub owner: Address,
    /// The voting key.
    pub signer: Address,
    /// The ID of the validator's node.
    pub node: NodeId,
    /// The registered JSON-RPC URL, escaped for printing.
    pub endpoint: String,
    /// Whole tokens.
    pub stake: String,
    /// The stake in token wei.
    #[serde(skip)]
    pub stake_wei: U256,
    /// The voting weight as a decimal number.
    pub weight: String,
    /// The first epoch in which the validator can have a seat.
    pub join_epoch: u64,
    pub(crate) last_duty_epoch: u64,
    pub(crate) jailed_until: u64,
    unlock_time: u64,
    /// The validator's pending events. [`Forecast`](crate::forecast::Forecast) fills this in.
    pub expected: Vec<Expected>,
    /// The owner's request to remove the validator, which the forecast also fills in.
    pub removal: Option<OpenRemoval>,
}

/// The contract's `lastDutyEpoch` of a validator that exited before the launch.
const NO_DUTY: u64 = u32::MAX as u64;

/// All validators, whatever their status.
pub async fn list(deployment: &Deployment) -> Result<Vec<RegisteredValidator>> {
    let mut all: Vec<RegisteredValidator> = Vec::new();
    loop {
        let from = all.last().map_or(1, |last| last.id + 1);
        let page =
            call_bounded(deployment.consensus.getValidators(from, PAGE)).await.map_err(refused)?;
        let full = page.len() == PAGE as usize;
        all.extend(page.iter().map(RegisteredValidator::from));
        if !full {
            return Ok(all);
        }
    }
}

/// Resolves a validator ID, signer address or owner address to the ID.
pub async fn find(deployment: &Deployment, who: &str) -> Result<u32> {
    if let Ok(id) = who.parse() {
        return Ok(id);
    }
    let Ok(address) = who.parse::<Address>() else {
        bail!("{who:?} is neither a validator ID nor an address");
    };
    let consensus = &deployment.consensus;
    let by_signer = consensus.idOfSigner(address).call().await.map_err(refused)?;
    let by_owner = consensus.idOfOwner(address).call().await.map_err(refused)?;
    let id = if by_signer == 0 { by_owner } else { by_signer };
    ensure!(id != 0, "{address} is not the signer or owner of any validator");
    Ok(id)
}

/// `ValidatorStatus` of the contract.
const fn status(status: u8) -> &'static str {
    match status {
        0 => "none",
        1 => "active",
        2 => "jailed",
        3 => "exiting",
        4 => "tombstoned",
        5 => "exited",
        _ => "unknown",
    }
}

impl From<&ValidatorView> for RegisteredValidator {
    fn from(view: &ValidatorView) -> Self {
        Self {
            id: view.id,
            status: status(view.status),
            owner: view.owner,
            signer: view.signer,
            node: NodeId(view.p2pPeerId),
            // The endpoint is untrusted input.
            endpoint: view.rpcEndpoint.escape_debug().to_string(),
            stake: format_tokens(view.stake),
            stake_wei: view.stake,
            weight: view.weight.to_string(),
            join_epoch: view.joinEpoch,
            last_duty_epoch: view.lastDutyEpoch,
            jailed_until: view.jailedUntil,
            unlock_time: u64::try_from(view.unlockTime).unwrap_or(u64::MAX),
            expected: Vec::new(),
            removal: None,
        }
    }
}

impl RegisteredValidator {
    /// Whether future validator sets can contain the validator.
    pub fn stays(&self) -> bool {
        matches!(self.status, "active" | "jailed")
    }

    /// Describes what the validator waits for, one line each.
    pub fn outlook(&self) -> String {
        let line = |it: &Expected| format!("validator {} {}\n", self.id, it.describe());
        let removal = self.removal.iter().map(|removal| format!("{}\n", removal.describe()));
        self.expected.iter().map(line).chain(removal).collect()
    }

    /// Returns the Unix time at which the stake unlocks, if the validator must wait for it.
    pub fn locked_until(&self) -> Option<u64> {
        Some(self.unlock_time).filter(|time| *time != 0 && self.last_duty_epoch != NO_DUTY)
    }

    /// Describes how long an exiting validator must keep running.
    pub fn leaving(&self) -> Option<String> {
        let epoch = self.last_duty_epoch;
        (self.status == "exiting").then(|| match epoch {
            NO_DUTY => "immediately, because it had no duty: run `ande validator claim`".to_owned(),
            _ => format!(
                "after epoch {epoch}: keep the node running until its last block is finalized"
            ),
        })
    }
}
