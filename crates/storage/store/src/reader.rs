//! The chain in a data directory, read beside the node that may be running on it.

use std::{ops::RangeInclusive, path::Path};

use ande_primitives::{Commit, Epoch, EpochSet, Era, Height};
use sqlx::SqlitePool;

use crate::{
    ChainIdentity, ContractStart, EraStart, StoreError,
    blocks::read_range,
    chain::Tip,
    meta,
    schema::check_version,
    sets::{read_last_set, read_set},
    sql,
    store::DATABASE,
};

/// Reads blocks and certificates, and nothing else. Takes no lock and changes nothing.
#[derive(Debug)]
pub struct ChainReader {
    readers: SqlitePool,
    identity: ChainIdentity,
}

impl ChainReader {
    /// Opens the chain in `dir`.
    ///
    /// # Errors
    /// There is none, it is another one, or software newer than this wrote it.
    pub async fn open(dir: &Path, identity: ChainIdentity) -> Result<Self, StoreError> {
        match Self::find(dir).await? {
            Some(found) if found.identity == identity => Ok(found),
            Some(found) => Err(StoreError::WrongChain {
                path: dir.to_owned(),
                stored: Box::new(found.identity),
                given: Box::new(identity),
            }),
            None => Err(StoreError::NoChain { path: dir.to_owned() }),
        }
    }

    /// Opens the chain in `dir`, whichever it is; none when there is none.
    ///
    /// # Errors
    /// It cannot be read, or software newer than this wrote it.
    pub async fn find(dir: &Path) -> Result<Option<Self>, StoreError> {
        let database = dir.join(DATABASE);
        if !database.is_file() {
            return Ok(None);
        }
        let readers = sql::open_readers(&database).await?;
        if !check_version(&readers, &database).await? {
            return Ok(None);
        }
        let identity = meta::load_identity(&readers).await?;
        Ok(identity.map(|identity| Self { readers, identity }))
    }

    /// As [`Store::meta`](crate::Store::meta).
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn meta(&self, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        meta::user(&self.readers, key).await
    }

    /// As [`Store::contract_start`](crate::Store::contract_start).
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn contract_start(&self) -> Result<Option<ContractStart>, StoreError> {
        meta::load_contract(&self.readers).await
    }

    /// As [`Store::eras`](crate::Store::eras).
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn eras(&self) -> Result<Vec<EraStart>, StoreError> {
        meta::load_eras(&self.readers).await
    }

    /// As [`Store::set_in`](crate::Store::set_in).
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn set_in(&self, era: Era, epoch: Epoch) -> Result<Option<EpochSet>, StoreError> {
        read_set(&self.readers, era, epoch).await
    }

    /// As [`Store::last_set`](crate::Store::last_set).
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn last_set(&self) -> Result<Option<EpochSet>, StoreError> {
        read_last_set(&self.readers).await
    }

    /// The last height that is known to be finalized on L1. It can be above the tip.
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn finalized(&self) -> Result<Height, StoreError> {
        Ok(meta::load_settled(&self.readers).await?.finalized)
    }

    /// Which chain it is.
    #[must_use]
    pub const fn identity(&self) -> &ChainIdentity {
        &self.identity
    }

    /// The last commit, none before block 1.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn tip(&self) -> Result<Option<Commit>, StoreError> {
        Tip::load(&self.readers, &self.identity).await?.read_commit(&self.readers).await
    }

    /// As [`Store::commits`](crate::Store::commits).
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, StoreError> {
        read_range(&self.readers, range, max_bytes).await
    }

    /// Lets go of the database.
    pub async fn close(&self) {
        self.readers.close().await;
    }
}
