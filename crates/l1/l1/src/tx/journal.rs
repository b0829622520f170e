//! The record of a manager's signed transactions: in the node's database, or in a command's memory.

use std::{
    fmt, io,
    ops::RangeInclusive,
    sync::{Mutex, MutexGuard, PoisonError},
};

use alloy::primitives::{Address, B256};
use ande_store::{L1TxRow, L1TxState, Store, StoreError};

use super::TxError;

/// Gets the nonce and the hash of each transaction of a command before it is broadcast. An error
/// prevents the broadcast.
pub type Recorder = Box<dyn Fn(u64, B256) -> io::Result<()> + Send + Sync>;

/// The methods behave like those of [`Store`] for L1 transactions.
pub(super) enum Journal {
    Stored(Store),
    /// The ID of a row is its position, counted from 1.
    InMemory(Mutex<Vec<L1TxRow>>, Recorder),
}

impl Journal {
    pub(super) async fn put(&self, row: &L1TxRow) -> Result<i64, TxError> {
        match self {
            Self::Stored(store) => Ok(store.put_l1_tx(row).await?),
            Self::InMemory(rows, record) => {
                record(row.nonce, row.hash).map_err(TxError::Record)?;
                let mut rows = lock(rows);
                let id = rows.last().map_or(1, |last| last.id + 1);
                rows.push(L1TxRow { id, ..row.clone() });
                Ok(id)
            }
        }
    }

    pub(super) async fn set_state(&self, id: i64, state: L1TxState) -> Result<(), StoreError> {
        match self {
            Self::Stored(store) => store.set_l1_tx_state(id, state).await,
            Self::InMemory(rows, _) => {
                let mut rows = lock(rows);
                let row = rows.iter_mut().find(|row| row.id == id);
                row.ok_or(StoreError::UnknownL1Tx(id))?.state = state;
                Ok(())
            }
        }
    }

    /// Returns the transactions with these nonces that are prepared, broadcast or mined, by nonce
    /// and oldest first.
    pub(super) async fn open(
        &self,
        sender: Address,
        nonces: RangeInclusive<u64>,
    ) -> Result<Vec<L1TxRow>, StoreError> {
        match self {
            Self::Stored(store) => store.open_l1_txs(sender, nonces).await,
            Self::InMemory(rows, _) => {
                let is_open = |row: &&L1TxRow| {
                    use L1TxState::{Broadcast, Mined, Prepared};
                    nonces.contains(&row.nonce)
                        && matches!(row.state, Prepared | Broadcast | Mined { .. })
                };
                let mut open: Vec<_> = lock(rows).iter().filter(is_open).cloned().collect();
                open.sort_by_key(|row| row.nonce);
                Ok(open)
            }
        }
    }

    /// Returns the database of a node's manager. A command resumes nothing, so it has none.
    pub(super) const fn store(&self) -> Option<&Store> {
        match self {
            Self::Stored(store) => Some(store),
            Self::InMemory(..) => None,
        }
    }
}

fn lock(rows: &Mutex<Vec<L1TxRow>>) -> MutexGuard<'_, Vec<L1TxRow>> {
    rows.lock().unwrap_or_else(PoisonError::into_inner)
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Journal").field("store", &self.store()).finish_non_exhaustive()
    }
}
