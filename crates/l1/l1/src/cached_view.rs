//! Caches parts of the [`L1View`] in the database, so that a node can start while L1 is
//! unreachable.

use alloy::primitives::Address;
use ande_store::{ChainReader, Store, StoreError};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::{ForcedView, L1View, ValidatorStatus};

/// Metadata keys. The validator list is cached because validator sets contain no endpoints.
const VALIDATORS: &str = "validators";
const ACCEPTED_AT: &str = "accepted_at";
const OWNER: &str = "contract_owner";

/// Stores the cached fields that differ between two views.
///
/// # Errors
/// The database cannot be written, or the list of validators is too long for it.
pub(crate) async fn save(store: &Store, before: &L1View, now: &L1View) -> Result<(), StoreError> {
    if now.accepted_at != before.accepted_at {
        store.put_meta(ACCEPTED_AT, json!(now.accepted_at).to_string().as_bytes()).await?;
    }
    if now.owner != before.owner {
        store.put_meta(OWNER, json!(now.owner).to_string().as_bytes()).await?;
    }
    if now.validators != before.validators {
        let present: Vec<_> =
            now.validators.iter().filter(|it| it.status != ValidatorStatus::Exited).collect();
        store.put_meta(VALIDATORS, json!(present).to_string().as_bytes()).await?;
    }
    Ok(())
}

/// Loads the view that the node uses until its first successful read of L1.
///
/// # Errors
/// The database cannot be read.
pub(crate) async fn load(store: &Store) -> Result<L1View, StoreError> {
    let entries = store.forced_end().await?.up_to;
    Ok(L1View {
        validators: read(store, VALIDATORS).await?,
        accepted_at: read(store, ACCEPTED_AT).await?,
        owner: read(store, OWNER).await?,
        forced: ForcedView::known(entries),
        ..L1View::default()
    })
}

/// The owner of the consensus contract when the node last read L1; none if it never has.
///
/// # Errors
/// The database cannot be read.
pub async fn stored_owner(chain: &ChainReader) -> Result<Option<Address>, StoreError> {
    Ok(chain.meta(OWNER).await?.and_then(|text| serde_json::from_slice(&text).ok()))
}

async fn read<T: DeserializeOwned + Default>(store: &Store, name: &str) -> Result<T, StoreError> {
    let text = store.meta(name).await?;
    Ok(text.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use ande_store::ChainIdentity;

    use super::*;

    #[tokio::test]
    async fn the_time_of_the_last_batch_and_the_owner_are_cached() {
        let dir = tempfile::tempdir().unwrap();
        let identity = ChainIdentity {
            l1_chain_id: 1,
            consensus: Address::ZERO,
            coordinator: Address::ZERO,
            l2_chain_id: 2,
            genesis_hash: B256::ZERO,
        };
        let store = Store::open(dir.path(), identity).await.unwrap();
        for accepted_at in [Some(7), None] {
            let before = load(&store).await.unwrap();
            save(&store, &before, &L1View { accepted_at, ..L1View::default() }).await.unwrap();
            assert_eq!(load(&store).await.unwrap().accepted_at, accepted_at);
        }
        let chain = ChainReader::find(dir.path()).await.unwrap().unwrap();
        assert_eq!(stored_owner(&chain).await.unwrap(), None);
        let owner = Some(Address::repeat_byte(7));
        save(&store, &L1View::default(), &L1View { owner, ..L1View::default() }).await.unwrap();
        assert_eq!(stored_owner(&chain).await.unwrap(), owner);
    }
}
