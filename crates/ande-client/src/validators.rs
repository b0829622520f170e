//! Reads and formats the validators registered in the contract.

use alloy::primitives::{Address, U256};
use ande_client::{amount::format_tokens, send::refused, text::table};
use ande_contracts::AndeConsensus::ValidatorView;
use ande_forks::date;
use ande_primitives::NodeId;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use crate::deployment::Deployment;

/// Validators per request.
const PAGE: u32 = 100;

/// A validator as the contract records it.
#[derive(Debug, Serialize)]
pub(crate) struct RegisteredValidator {
    pub(crate) id: u32,
    pub(crate) status: &'static str,
    owner: Address,
    pub(crate) signer: Address,
    pub(crate) node: NodeId,
    pub(crate) endpoint: String,
    /// Whole tokens.
    stake: String,
    #[serde(skip)]
    pub(crate) stake_wei: U256,
    weight: String,
    join_epoch: u64,
    last_duty_epoch: u64,
    jailed_until: u64,
    unlock_time: u64,
}

/// The contract's `lastDutyEpoch` of a validator that exited before the launch.
const NO_DUTY: u64 = u32::MAX as u64;

/// All validators, whatever their status.
pub(crate) async fn list(deployment: &Deployment) -> Result<Vec<RegisteredValidator>> {
    let mut all: Vec<RegisteredValidator> = Vec::new();
    loop {
        let from = all.last().map_or(1, |last| last.id + 1);
        let page = deployment.consensus.getValidators(from, PAGE).call().await.map_err(refused)?;
        let full = page.len() == PAGE as usize;
        all.extend(page.iter().map(RegisteredValidator::of));
        if !full {
            return Ok(all);
        }
    }
}

/// Resolves a validator ID, signer address or owner address to the ID.
pub(crate) async fn find(deployment: &Deployment, who: &str) -> Result<u32> {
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

impl RegisteredValidator {
    pub(crate) fn of(view: &ValidatorView) -> Self {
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
        }
    }

    /// Describes how long an exiting validator must keep running.
    pub(crate) fn leaving(&self) -> Option<String> {
        let epoch = self.last_duty_epoch;
        (self.status == "exiting").then(|| match epoch {
            NO_DUTY => "immediately, because it had no duty: run `ande validator claim`".to_owned(),
            _ => format!(
                "after epoch {epoch}: keep the node running until its last block is finalized"
            ),
        })
    }

    /// Formats one line per field.
    pub(crate) fn lines(&self) -> String {
        let mut rows = vec![
            ("id", self.id.to_string()),
            ("status", self.status.to_owned()),
            ("owner", self.owner.to_string()),
            ("signer", self.signer.to_string()),
            ("node", self.node.to_string()),
            ("endpoint", self.endpoint.clone()),
            ("stake", format!("{} tokens", self.stake)),
            ("weight", self.weight.clone()),
            ("joins", format!("from epoch {}", self.join_epoch)),
        ];
        rows.extend(self.leaving().map(|words| ("leaves", words)));
        let is_locked = self.unlock_time != 0 && self.last_duty_epoch != NO_DUTY;
        rows.extend(is_locked.then(|| ("unlocked", date(self.unlock_time))));
        rows.iter().map(|(name, value)| format!("{name:10}{value}\n")).collect()
    }
}

/// Formats a table with one row per validator.
pub(crate) fn rows(all: &[RegisteredValidator]) -> String {
    let row = |it: &RegisteredValidator| {
        vec![
            it.id.to_string(),
            it.status.to_owned(),
            it.signer.to_string(),
            it.stake.clone(),
            it.weight.clone(),
            it.endpoint.clone(),
        ]
    };
    let rows: Vec<_> = all.iter().map(row).collect();
    table(&["ID", "STATUS", "SIGNER", "STAKE", "WEIGHT", "ENDPOINT"], &rows)
}
