//! Assigns a transaction to a nonce: estimates gas and fees, journals it, and then broadcasts it.

use alloy::{
    primitives::utils::format_units,
    rpc::types::{TransactionInput, TransactionRequest},
};
use ande_store::{L1TxRow, L1TxState, StoreError};
use ande_util::{clock::now_ms, failpoint::failpoint};
use tracing::{info, warn};

use super::{
    FeePolicy, Fees, TxError, TxManager, TxRequest,
    draft::{Draft, same_call},
    fees::{asked_tip, base_fee, calldata_floor},
    manager::Slot,
    send::{Broadcast, classify, may_concern_blob_form},
    spare_gas,
};
use crate::{BlobForm, L1Error, Outgoing, SIZE_LIMIT_REMEDY, size_limit::is_too_large};

/// Journal purpose of the empty transactions that cancel a nonce.
const CANCEL: &str = "cancel";
/// Seconds without a new block after which the endpoints count as cut off from L1.
const STALE_HEAD_SECS: u64 = 60;

/// Why a transaction is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The transaction was not mined in time.
    Late,
    /// The endpoints rejected the transaction as underpriced, and may have a rival for its nonce.
    Underpriced,
    /// The same, but no mempool has a transaction with its nonce, so there is nothing to outbid.
    BelowMinimum,
}

impl TxManager {
    /// Journals and sends the first transaction of a fresh nonce.
    pub(super) async fn first(
        &self,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<L1TxRow, TxError> {
        let nonce = self.inner.client.mined_nonce(self.address()).await?;
        self.first_of(nonce, purpose, request).await
    }

    /// Journals and sends the first transaction of a given nonce.
    pub(super) async fn first_of(
        &self,
        nonce: u64,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<L1TxRow, TxError> {
        let gas = self.gas(request).await?;
        let fees = self.first_fees(gas, request.blobs.is_some()).await?;
        self.journal_and_offer(purpose, &Draft::new(request, nonce, gas, fees)).await
    }

    /// Fills a nonce gap with an empty transaction, in the mempool of the transactions that wait
    /// behind the gap.
    pub(super) async fn fill_gap(&self, waiting: &[L1TxRow]) -> Result<Slot, TxError> {
        let Some(last) = waiting.last() else { return Ok(Slot::new()) };
        let nonce = self.inner.client.mined_nonce(self.address()).await?;
        let draft = Draft { nonce, ..Draft::from_row(last)?.emptied(self.address()) };
        Ok(vec![self.journal_and_offer(CANCEL, &draft).await?])
    }

    /// Uses a pending nonce for `request`. Resumes the pending transaction if it is the same call,
    /// and replaces it otherwise.
    pub(super) async fn take_over(
        &self,
        nonce: u64,
        mut slot: Slot,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<Slot, TxError> {
        let Some(last) = slot.last() else { return Ok(slot) };
        if last.purpose == purpose && same_call(last, request)? {
            info!(purpose, nonce, hash = %last.hash, "L1 transaction resumed");
            self.offer(last).await?;
            return Ok(slot);
        }
        info!(purpose, nonce, replaced = %last.purpose, "reusing a pending nonce for another L1 transaction");
        let gas = self.gas(request).await?;
        let old = self.highest_fees(&slot)?;
        let fees = self.suggested(gas, request.blobs.is_some()).await?;
        if self.is_in_no_pool(&slot).await? {
            // Higher fees would not help, and would be paid once the endpoints work again.
            for row in slot.drain(..) {
                self.inner.journal.set_state(row.id, L1TxState::Dropped).await?;
            }
        }
        let fees = if slot.is_empty() { fees } else { fees.replacing(old) };
        let fees = fees.check(&self.inner.config.fees)?;
        let draft = Draft::new(request, nonce, gas, fees);
        slot.push(self.journal_and_offer(purpose, &draft).await?);
        Ok(slot)
    }

    pub(super) async fn suggested(&self, gas: u64, with_blobs: bool) -> Result<Fees, L1Error> {
        Fees::suggested(&self.inner.client, &self.inner.config.fees, gas, with_blobs).await
    }

    /// Like [`suggested`](Self::suggested), with at least the tip that the endpoint asks for.
    pub(super) async fn asked(&self, gas: u64, with_blobs: bool) -> Result<Fees, L1Error> {
        let (client, policy) = (&self.inner.client, self.inner.config.fees);
        let min_tip = asked_tip(client).await?.min(policy.max_fee / 2).max(policy.min_tip);
        Fees::suggested(client, &FeePolicy { min_tip, ..policy }, gas, with_blobs).await
    }

    /// Returns the fees of a transaction that replaces no other, if the policy allows them.
    pub(super) async fn first_fees(&self, gas: u64, with_blobs: bool) -> Result<Fees, TxError> {
        self.suggested(gas, with_blobs).await?.check(&self.inner.config.fees)
    }

    fn highest_fees(&self, slot: &[L1TxRow]) -> Result<Fees, TxError> {
        let mut highest = Fees { tip: 0, cap: 0, blob_cap: None };
        for row in slot {
            let fees = Draft::from_row(row)?.fees;
            highest = Fees {
                tip: highest.tip.max(fees.tip),
                cap: highest.cap.max(fees.cap),
                blob_cap: highest.blob_cap.max(fees.blob_cap),
            };
        }
        Ok(highest)
    }

    /// Returns the gas limit of a request: its own, or an estimate with a margin.
    ///
    /// # Errors
    /// [`TxError::WouldRevert`], [`TxError::InsufficientFunds`], or a failed request.
    pub async fn gas(&self, request: &TxRequest) -> Result<u64, TxError> {
        let floor = calldata_floor(&request.input);
        let gas = match request.gas_limit {
            Some(gas) => gas,
            None => {
                let call = self.call(request);
                match self.inner.client.estimate_gas(&call).await {
                    Ok(gas) => {
                        let latest = self.inner.client.latest_block().await?;
                        let margin = spare_gas(latest.is_amsterdam).max(gas / 5);
                        gas.saturating_add(margin).min(latest.max_transaction_gas().max(gas))
                    }
                    Err(L1Error::Reverted(reverted)) => {
                        return Err(TxError::WouldRevert(reverted));
                    }
                    Err(L1Error::Rpc { message, .. })
                        if matches!(classify(&message), Broadcast::InsufficientFunds(_)) =>
                    {
                        return Err(TxError::InsufficientFunds {
                            address: self.address(),
                            message,
                        });
                    }
                    Err(error) if is_too_large(&error) => {
                        return Err(TxError::Refused(format!("{error}; {SIZE_LIMIT_REMEDY}")));
                    }
                    Err(other) => return Err(other.into()),
                }
            }
        };
        Ok(gas.max(floor))
    }

    pub(super) fn call(&self, request: &TxRequest) -> TransactionRequest {
        TransactionRequest {
            from: Some(self.address()),
            to: Some(request.to),
            input: TransactionInput::new(request.input.clone()),
            value: Some(request.value).filter(|value| !value.is_zero()),
            // The contract checks the versioned hashes and never sees the blobs.
            blob_versioned_hashes: request.blobs.as_ref().map(|blobs| blobs.versioned_hashes()),
            ..Default::default()
        }
    }

    /// Writes the journal row durably, and only then broadcasts the transaction.
    pub(super) async fn journal_and_offer(
        &self,
        purpose: &str,
        draft: &Draft,
    ) -> Result<L1TxRow, TxError> {
        let (hash, raw) = draft.sign(self.inner.client.chain_id(), &self.inner.signer).await?;
        // Otherwise each attempt would leave another large rejected transaction in the journal.
        if let Some(limit) = self.inner.client.shared().limit_for(&raw).await {
            return Err(TxError::Refused(limit.with_remedy()));
        }
        let mut row = L1TxRow {
            id: 0,
            purpose: purpose.to_owned(),
            sender: self.address(),
            nonce: draft.nonce,
            hash,
            raw,
            state: L1TxState::Prepared,
            created_at_ms: now_ms(),
        };
        row.id = match self.inner.journal.put(&row).await {
            // The nonce came from an endpoint that is behind.
            Err(TxError::Journal(StoreError::NonceUsed { nonce, .. })) => {
                return Err(L1Error::UnknownBlock(format!("that used nonce {nonce}")).into());
            }
            put => put?,
        };
        failpoint("tx-after-journal").await;
        info!(
            purpose,
            nonce = row.nonce,
            hash = %row.hash,
            fee_cap = draft.fees.cap,
            gas = draft.gas,
            "L1 transaction journaled"
        );
        let outgoing = Outgoing { hash, raw: &row.raw, is_repeated: false };
        let answer = self.inner.client.broadcast(outgoing).await;
        // The user of an interrupted command needs the hash. Other chains include it at once.
        if self.inner.config.confirmations > 1
            && matches!(answer, Broadcast::Accepted | Broadcast::Unclear(_))
        {
            self.inner.client.report(&format!("sent {hash}"));
        }
        let needed = matches!(answer, Broadcast::InsufficientFunds(_)).then(|| draft.max_cost());
        self.inner.unaffordable.send_if_modified(|last| std::mem::replace(last, needed) != needed);
        self.note(&mut row, &answer).await?;
        Ok(row)
    }

    /// Sends a journaled transaction once more.
    pub(super) async fn offer(&self, row: &L1TxRow) -> Result<Broadcast, TxError> {
        let outgoing = Outgoing { hash: row.hash, raw: &row.raw, is_repeated: true };
        let answer = self.inner.client.broadcast(outgoing).await;
        self.note(&mut row.clone(), &answer).await?;
        Ok(answer)
    }

    async fn note(&self, row: &mut L1TxRow, answer: &Broadcast) -> Result<(), TxError> {
        match answer {
            Broadcast::Accepted => {
                if row.state == L1TxState::Prepared {
                    self.inner.journal.set_state(row.id, L1TxState::Broadcast).await?;
                    row.state = L1TxState::Broadcast;
                }
                failpoint("tx-after-broadcast").await;
                Ok(())
            }
            Broadcast::NonceTooLow | Broadcast::Underpriced => Ok(()),
            Broadcast::Unclear(reason) => {
                warn!(purpose = %row.purpose, reason, "L1 transaction may not have arrived, trying again");
                Ok(())
            }
            Broadcast::InsufficientFunds(message) => {
                self.inner.journal.set_state(row.id, L1TxState::Dropped).await?;
                let message = message.clone();
                Err(TxError::InsufficientFunds { address: self.address(), message })
            }
            Broadcast::Refused(reason) => {
                self.inner.journal.set_state(row.id, L1TxState::Dropped).await?;
                if may_concern_blob_form(reason)
                    && let Some(sidecar) = Draft::from_row(row)?.blobs
                {
                    let form =
                        if sidecar.is_eip4844() { BlobForm::Eip7594 } else { BlobForm::Eip4844 };
                    info!(
                        ?form,
                        "L1 rejected the proofs of the blobs, switching to the other form"
                    );
                    self.inner.blob_form.send_replace(Some(form));
                }
                Err(TxError::Refused(reason.clone()))
            }
        }
    }

    /// Replaces the transactions of a pending nonce with higher fees. If the fee limit forbids
    /// that, rebroadcasts the last one, which may have been dropped.
    pub(super) async fn bump(&self, slot: &mut Slot, cause: Cause) -> Result<(), TxError> {
        let Some(last) = slot.last() else { return Ok(()) };
        let (draft, purpose) = (Draft::from_row(last)?, last.purpose.clone());
        self.replace(slot, &purpose, draft, cause).await
    }

    /// Replaces the transactions of a pending nonce with an empty transaction.
    pub(super) async fn cancel(&self, slot: &mut Slot) -> Result<(), TxError> {
        let Some(last) = slot.last() else { return Ok(()) };
        let draft = Draft::from_row(last)?.emptied(self.address());
        info!(nonce = draft.nonce, cancelled = %last.purpose, "cancelling an L1 transaction");
        self.replace(slot, CANCEL, draft, Cause::Late).await
    }

    async fn replace(
        &self,
        slot: &mut Slot,
        purpose: &str,
        mut draft: Draft,
        cause: Cause,
    ) -> Result<(), TxError> {
        let Some(last) = slot.last().cloned() else { return Ok(()) };
        let old = self.highest_fees(slot)?;
        let suggested = self.suggested(draft.gas, draft.blobs.is_some()).await?;
        // Higher fees would not help, and would be paid once the endpoints work again.
        if last.purpose == purpose
            && old.cover(suggested)
            && (self.is_shut_out(&last).await? || self.waits_for_blocks(&last).await?)
        {
            return Ok(());
        }
        let policy = &self.inner.config.fees;
        let mut fees = self.asked(draft.gas, draft.blobs.is_some()).await?;
        if cause != Cause::BelowMinimum {
            fees = fees.replacing(old);
        } else if old.cover(fees) {
            let reason = "the fees that the endpoint suggests are too low for its own mempool; try \
                          again later, or use another endpoint";
            return if self.is_for_command() {
                Err(TxError::Refused(reason.into()))
            } else {
                Ok(())
            };
        }
        if cause == Cause::Underpriced && slot.len() > 1 {
            // The usual increase was not enough for a replacement.
            fees = fees.outbidding(old, base_fee(&self.inner.client.latest_block().await?));
        }
        match fees.check(policy) {
            Ok(fees) => {
                let cap = format_units(fees.cap, "gwei").unwrap_or_default();
                let cap = cap.trim_end_matches('0').trim_end_matches('.');
                self.inner.client.report(&format!("raising the fee to at most {cap} gwei per gas"));
                draft.fees = fees;
                let row = self.journal_and_offer(purpose, &draft).await?;
                slot.push(row);
            }
            Err(TxError::FeeLimit { needed, limit } | TxError::BlobFeeLimit { needed, limit }) => {
                warn!(purpose = %last.purpose, needed, limit, "fee limit reached, the L1 transaction waits");
                self.offer(&last).await?;
            }
            Err(other) => return Err(other),
        }
        Ok(())
    }

    /// Whether L1 has had no recent block, and no mempool rejects a rebroadcast as underpriced.
    async fn waits_for_blocks(&self, row: &L1TxRow) -> Result<bool, TxError> {
        let age =
            (now_ms() / 1_000).saturating_sub(self.inner.client.latest_block().await?.timestamp);
        Ok(age > STALE_HEAD_SECS && self.offer(row).await? != Broadcast::Underpriced)
    }

    /// Whether no mempool is known to hold a transaction of this nonce that would need replacing.
    pub(super) async fn is_in_no_pool(&self, slot: &[L1TxRow]) -> Result<bool, TxError> {
        match slot.last().filter(|_| slot.iter().all(|row| row.state == L1TxState::Prepared)) {
            Some(last) => self.is_shut_out(last).await,
            None => Ok(false),
        }
    }

    /// Whether no mempool has accepted the transaction or called it underpriced, even on a
    /// rebroadcast now.
    async fn is_shut_out(&self, row: &L1TxRow) -> Result<bool, TxError> {
        Ok(row.state == L1TxState::Prepared
            && matches!(self.offer(row).await?, Broadcast::Unclear(_)))
    }
}
