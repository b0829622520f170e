//! Builds the L1 call that queues a transaction, at the sponsor's or the user's expense.

use alloy::primitives::{Bytes, U256};
use ande_contracts::{AndeSequencerCoordinator, AndeSponsor};
use ande_primitives::MAX_FORCED_BYTES;
use ande_rpc::delay::{DelayProof, ProofError};
use eyre::{Result, ensure, eyre};

use super::{
    l1::{L1, Sponsor},
    transaction::Signed,
};
use crate::{
    amount::format_tokens,
    send::{Call, refused},
    text::note,
};

/// The default payment exceeds the current fee by this part (1 / n), which covers about six
/// transactions that reach the queue first.
const FEE_MARGIN_DIVISOR: u64 = 10;

/// The approximate L1 gas that a proof adds to a call, and that each of its signatures adds. The figures
/// follow from `contracts/GAS.md`.
const PROOF_GAS: usize = 229_000;
const SIGNATURE_GAS: usize = 10_600;

impl Sponsor {
    /// Checks a proof, and returns the call for which the sponsor pays the fee. Returns `None` if the
    /// proof's gas would cost more than that fee.
    pub async fn force_call(&self, proof: DelayProof) -> Result<Option<Call>> {
        let delay = self.verify(&proof).await?.map_err(|error| eyre!(rejection(error)))?;
        ensure!(
            !self.has_paid(&delay).await?,
            "the sponsor has already paid for nonce {} of {}; see `ande tx {}`",
            delay.nonce,
            delay.sender,
            delay.transaction
        );
        check_size(&proof.transaction)?;
        let base_fee = self.l1.latest().await?.base_fee_per_gas.unwrap_or_default();
        let gas = PROOF_GAS + SIGNATURE_GAS * (proof.votes.len() + proof.acceptances.len());
        let cost = U256::from(base_fee) * U256::from(gas);
        if cost > with_margin(self.l1.forced_queue().await?.1) {
            note(&format!(
                "not using the sponsor: the proof's gas would cost about {} ETH, which is more than \
                 the queue's fee",
                format_tokens(cost)
            ));
            return Ok(None);
        }
        let surcharge = self.contract.maxSurcharge().call().await.map_err(refused)?;
        if !surcharge.is_zero() {
            note(&format!(
                "the call carries {} ETH for a surcharge that applies only when L1 gas is very \
                 cheap; the sponsor returns the rest",
                format_tokens(surcharge)
            ));
        }
        let call = AndeSponsor::forceCall { proof: proof.into() };
        Ok(Some(Call::new(*self.contract.address(), &call).value(surcharge)))
    }
}

impl L1 {
    /// Checks a signed transaction, and returns the call that queues it for `payment`, by default
    /// for the current fee plus a margin.
    pub async fn force_call(&self, raw: Bytes, payment: Option<U256>) -> Result<Call> {
        check_size(&raw)?;
        let Signed { raw, .. } = Signed::decode(raw, self.domain.l2_chain_id())?;
        let (address, fee) = self.forced_queue().await?;
        let paid = payment.unwrap_or_else(|| with_margin(fee));
        ensure!(paid >= fee, "the queue's fee is {} ETH; raise --fee", format_tokens(fee));
        note(&format!("you pay the queue {} ETH, in addition to the gas", format_tokens(paid)));
        let call = AndeSequencerCoordinator::enqueueForcedCall { rawTx: raw };
        Ok(Call::new(address, &call).value(paid))
    }
}

fn with_margin(fee: U256) -> U256 {
    fee + fee / U256::from(FEE_MARGIN_DIVISOR)
}

fn check_size(raw: &Bytes) -> Result<()> {
    ensure!(
        raw.len() <= MAX_FORCED_BYTES,
        "the transaction has {} bytes, and the forced queue takes at most {MAX_FORCED_BYTES}",
        raw.len()
    );
    Ok(())
}

/// Says why a proof is invalid, and names the remedy.
pub fn rejection(error: ProofError) -> String {
    let remedy = match error {
        ProofError::OtherChain { .. } => "check --network, --sponsor and --l1-rpc",
        ProofError::ProofExpired(_) | ProofError::Premature(_) => {
            "add a newer block with `ande tx prove --receipts THIS_FILE`"
        }
        _ => "create a new one with `ande tx prove`",
    };
    format!("the proof is invalid: {error}; {remedy}")
}
