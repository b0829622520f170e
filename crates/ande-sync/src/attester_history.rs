//! What an attester remembers about its chain across restarts: that it validated every block, and
//! how far it has signed.

use ande_primitives::Height;
use ande_store::{Store, StoreError};

/// Metadata key that is set while every stored block was imported by an attester, or is trusted.
const VALIDATED: &str = "attester/validated";
/// Metadata key of the highest block that the attester has signed.
const SIGNED: &str = "attester/signed";

/// An attester's entries in the metadata of a store.
#[derive(Clone, Copy, Debug)]
pub struct AttesterHistory<'a>(pub &'a Store);

impl AttesterHistory<'_> {
    /// Whether an attester has validated or trusted all stored blocks.
    ///
    /// # Errors
    /// The store fails.
    pub async fn is_validated(self) -> Result<bool, StoreError> {
        Ok(self.0.meta(VALIDATED).await?.is_some_and(|value| value == [1]))
    }

    /// Notes whether the blocks stored so far and from now on are validated.
    ///
    /// # Errors
    /// The store fails.
    pub async fn set_validated(self, is_validated: bool) -> Result<(), StoreError> {
        if self.is_validated().await? == is_validated {
            return Ok(());
        }
        self.0.put_meta(VALIDATED, &[is_validated.into()]).await
    }

    /// The highest signed block, or 0. No new era can reorg that block out.
    ///
    /// # Errors
    /// The store fails.
    pub async fn signed(self) -> Result<Height, StoreError> {
        let bytes = self.0.meta(SIGNED).await?.and_then(|bytes| bytes.try_into().ok());
        Ok(Height(bytes.map_or(0, u64::from_be_bytes)))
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
}
