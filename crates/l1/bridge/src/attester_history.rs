//! The facts that an attester keeps across restarts: whether it has validated every block, how
//! far it has checked the posted data and signed, and since when it has been waiting for a deposit.

use alloy_primitives::B256;
use ande_config::AttesterConfig;
use ande_primitives::{Commit, Height};
use ande_store::{ChainReader, Store, StoreError};

/// Metadata key that is set while every stored block was imported by an attester, or is trusted.
const VALIDATED: &str = "attester/validated";
/// Metadata key of the highest block that the attester has signed.
const SIGNED: &str = "attester/signed";
/// Metadata key of the last batch whose posted data the attester has checked.
const CHECKED: &str = "attester/checked";
/// Metadata key of a number of bridge messages, and of the L1 time by which they had been sent.
const AWAITED: &str = "attester/awaited";

/// The stored blocks cannot be checked, or an attester must not use them.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The database failed.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// An attester's data directory has blocks that it has not validated as an attester.
    #[error(
        "this attester has not validated the stored blocks, which come from state sync, a snapshot, \
         a restore or a run without attester.key: start with an empty data directory, or confirm \
         with another attester that block {height} has this hash and set attester.trusted_block = \
         \"{hash}\""
    )]
    Untrusted {
        /// Height of the latest stored block.
        height: Height,
        /// Hash of its Ethereum header.
        hash: B256,
    },
}

/// An attester's entries in the metadata of a store.
#[derive(Clone, Copy, Debug)]
pub struct AttesterHistory<'a>(pub &'a Store);

impl AttesterHistory<'_> {
    /// Ensures that an attester's stored blocks were all validated by an attester, or are trusted by
    /// the operator. Any other node notes that its further blocks are not validated in that way.
    ///
    /// # Errors
    /// The stored blocks are not trusted, or the store fails.
    pub async fn check(self, attester: Option<&AttesterConfig>) -> Result<(), HistoryError> {
        let is_validated = is_set(self.0.meta(VALIDATED).await?);
        if let Some(attester) = attester.filter(|_| !is_validated) {
            require_trusted(attester, self.0.tip().await?)?;
        }
        if is_validated != attester.is_some() {
            self.0.put_meta(VALIDATED, &[attester.is_some().into()]).await?;
        }
        Ok(())
    }

    /// Like [`check`](Self::check), for a tool that only reads a node's database.
    ///
    /// # Errors
    /// The stored blocks are not trusted, or the database cannot be read.
    pub async fn inspect(
        chain: &ChainReader,
        attester: Option<&AttesterConfig>,
    ) -> Result<(), HistoryError> {
        match attester {
            Some(attester) if !is_set(chain.meta(VALIDATED).await?) => {
                require_trusted(attester, chain.tip().await?)
            }
            _ => Ok(()),
        }
    }

    /// The highest signed block, or 0. No new era can reorg that block out.
    ///
    /// # Errors
    /// The store fails.
    pub async fn signed(self) -> Result<Height, StoreError> {
        self.number(SIGNED).await.map(Height)
    }

    /// The last batch whose posted data was checked, or 0.
    pub(crate) async fn checked(self) -> Result<u64, StoreError> {
        self.number(CHECKED).await
    }

    /// Durably notes that the posted data is checked up to batch `index`.
    pub(crate) async fn note_checked(self, index: u64) -> Result<(), StoreError> {
        self.0.put_meta(CHECKED, &index.to_be_bytes()).await
    }

    async fn number(self, key: &str) -> Result<u64, StoreError> {
        let bytes = self.0.meta(key).await?.and_then(|bytes| bytes.try_into().ok());
        Ok(bytes.map_or(0, u64::from_be_bytes))
    }

    /// Durably notes a block before its signature is revealed.
    ///
    /// # Errors
    /// The store fails.
    pub async fn note_signed(self, height: Height) -> Result<(), StoreError> {
        if height <= self.signed().await? {
            return Ok(());
        }
        self.0.put_meta(SIGNED, &height.0.to_be_bytes()).await
    }

    /// Returns for how many seconds at least one of the bridge's `sent` messages has been missing
    /// from the `arrived` ones, at L1 time `now`. A steady flow of messages that all arrive does
    /// not add up, because the wait restarts once the messages of its start have arrived.
    ///
    /// # Errors
    /// The store fails.
    pub(crate) async fn wait_for_messages(
        self,
        sent: u64,
        arrived: u64,
        now: u64,
    ) -> Result<u64, StoreError> {
        let bytes = self.0.meta(AWAITED).await?.and_then(|bytes| bytes.try_into().ok());
        let stored = bytes.map_or(0, u128::from_be_bytes);
        let (count, since) = ((stored >> 64) as u64, stored as u64);
        // An L1 reorg can remove messages that were counted.
        if arrived < count.min(sent) {
            return Ok(now.saturating_sub(since));
        }
        if count != sent {
            let awaited = u128::from(sent) << 64 | u128::from(now);
            self.0.put_meta(AWAITED, &awaited.to_be_bytes()).await?;
        }
        Ok(0)
    }
}

fn is_set(flag: Option<Vec<u8>>) -> bool {
    flag.is_some_and(|value| value == [1])
}

/// Requires that the operator trusts the newest stored block, if there is one.
fn require_trusted(attester: &AttesterConfig, tip: Option<Commit>) -> Result<(), HistoryError> {
    let Some(tip) = tip else { return Ok(()) };
    let (height, hash) = (tip.block.height(), tip.block.header.execution_hash);
    if attester.trusted_block == Some(hash) {
        return Ok(());
    }
    Err(HistoryError::Untrusted { height, hash })
}
