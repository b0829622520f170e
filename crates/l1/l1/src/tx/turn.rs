//! Several transactions under way, which take effect in order.

use ande_store::L1TxState;
use tokio::sync::MutexGuard;

use super::{TxError, TxManager, TxOutcome, TxRequest, draft::is_of_the_other_pool};

/// The key, for one caller alone.
#[derive(Debug)]
pub struct TxTurn<'a> {
    pub(super) manager: &'a TxManager,
    pub(super) _held: MutexGuard<'a, ()>,
}

/// What became of a transaction that was to wait behind others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Queued {
    /// It is journaled and sent.
    Yes,
    /// No pool has taken those before it so far.
    NotYet,
    /// Others hold the nonces, or pools would not take it beside them.
    No,
}

impl TxTurn<'_> {
    /// As [`TxManager::send`].
    ///
    /// # Errors
    /// The same.
    pub async fn send(&self, purpose: &str, request: &TxRequest) -> Result<TxOutcome, TxError> {
        self.manager.send_in_turn(purpose, request).await
    }

    /// Sends a transaction behind those of the purposes `before`, if these have the lowest open nonces to themselves.
    /// It does not wait: [`send`](Self::send) resumes it. A call that depends on the others must name its gas.
    ///
    /// # Errors
    /// See [`TxError`].
    pub async fn queue(
        &self,
        before: &[String],
        purpose: &str,
        request: &TxRequest,
    ) -> Result<Queued, TxError> {
        let manager = self.manager;
        let lowest = manager.client().mined_nonce(manager.address()).await?;
        let open = manager.inner.journal.open(manager.address(), lowest..=u64::MAX).await?;
        let mut slots = open.chunk_by(|one, other| one.nonce == other.nonce);
        let mut last = &open[..0];
        for (nonce, expected) in (lowest..).zip(before) {
            let Some(slot) = slots.next() else { return Ok(Queued::NotYet) };
            if slot.iter().any(|row| row.nonce != nonce || row.purpose != *expected) {
                return Ok(Queued::No);
            }
            if slot.iter().all(|row| row.state == L1TxState::Prepared) {
                return Ok(Queued::NotYet);
            }
            last = slot;
        }
        match slots.next().and_then(<[_]>::last) {
            Some(row) if row.purpose != purpose => return Ok(Queued::No),
            Some(row) if row.state == L1TxState::Prepared => drop(manager.offer(row).await?),
            Some(_) => {}
            None if is_of_the_other_pool(last, request)? => return Ok(Queued::No),
            None => drop(manager.first_of(lowest + before.len() as u64, purpose, request).await?),
        }
        Ok(Queued::Yes)
    }
}
