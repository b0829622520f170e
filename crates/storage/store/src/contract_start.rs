//! A chain that ran before there was a contract for it, or goes on without: from where on the contract counts,
//! and until where.

use std::path::Path;

use alloy_primitives::B256;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_primitives::{Canonical, Era, Height, Term};
use sqlx::SqlitePool;

use crate::{
    ChainIdentity, EraStart, Store, StoreError,
    chain::Tip,
    lock::DirLock,
    meta::{self, Settled},
    sql,
    store::{DATABASE, create_dir, prepare},
};

/// The first height whose validators a contract names, where others made the chain before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ContractStart {
    /// That height.
    pub first: Height,
    /// Its era.
    pub era: Era,
    /// Term that the contract gives the block before.
    pub term: Term,
    /// Hash of that block's consensus header.
    pub parent: B256,
}

impl Canonical for ContractStart {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = 80;
}

impl Store {
    /// Where the contract began, if this chain ran before and the store was there.
    #[must_use]
    pub fn contract_start(&self) -> Option<&ContractStart> {
        self.inner.contract_start.as_ref()
    }
}

/// Gives the chain in a data directory to the contract of `now`, from the next height on. What is there is as
/// final as it gets. Interrupted, it has done all or nothing.
///
/// # Errors
/// The directory is in use or belongs to another chain than `before`; [`StoreError::EraInUse`] when the chain has
/// had that era.
pub async fn begin_contract(
    dir: &Path,
    before: &ChainIdentity,
    now: &ChainIdentity,
    era: Era,
    term: Term,
) -> Result<(), StoreError> {
    rebind(dir, before, now, async |writer| {
        let tip = Tip::load(writer, before).await?;
        let first = tip.height.next();
        let start = ContractStart { first, era, term, parent: tip.hash };
        Ok(Change { era, first, last: tip.height, start: Some(start) })
    })
    .await
}

/// Takes the chain in a data directory back from its contract, which no longer counts from `first` on. Interrupted,
/// it has done all or nothing.
///
/// # Errors
/// As [`begin_contract`].
pub async fn end_contract(
    dir: &Path,
    before: &ChainIdentity,
    first: Height,
    era: Era,
) -> Result<(), StoreError> {
    let last = Height(first.0.saturating_sub(1));
    let change = Change { era, first, last, start: None };
    rebind(dir, before, &before.without_contracts(), async |_| Ok(change)).await
}

/// Who names the validators from a height on.
struct Change {
    era: Era,
    first: Height,
    /// What is as final as it gets.
    last: Height,
    /// None where no contract does.
    start: Option<ContractStart>,
}

async fn rebind(
    dir: &Path,
    before: &ChainIdentity,
    now: &ChainIdentity,
    change: impl AsyncFnOnce(&SqlitePool) -> Result<Change, StoreError>,
) -> Result<(), StoreError> {
    create_dir(dir)?;
    let _lock = DirLock::take(dir)?;
    let database = dir.join(DATABASE);
    let writer = sql::open_writer(&database).await?;
    let bound = async {
        prepare(&writer, dir, &database, before).await?;
        bind(&writer, now, change(&writer).await?).await
    };
    let bound = bound.await;
    writer.close().await;
    bound
}

async fn bind(
    writer: &SqlitePool,
    identity: &ChainIdentity,
    Change { era, first, last, start }: Change,
) -> Result<(), StoreError> {
    let mut eras = meta::load_eras(writer).await?;
    eras.retain(|start| start.first < first);
    extend(&mut eras, first, era)?;
    let failed = || StoreError::sql("bind the database to the chain's current phase");
    let mut tx = writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
    meta::store_identity(&mut *tx, identity).await?;
    if let Some(start) = start {
        meta::store_contract(&mut *tx, &start).await?;
    }
    meta::store_eras(&mut *tx, &eras).await?;
    meta::store_settled(&mut *tx, Settled { safe: last, finalized: last }).await?;
    tx.commit().await.map_err(failed())
}

/// Adds the eras up to `era`, which all begin with the same height. Those between are nobody's.
///
/// # Errors
/// [`StoreError::EraInUse`] when the last one is not below.
pub(crate) fn extend(eras: &mut Vec<EraStart>, first: Height, era: Era) -> Result<(), StoreError> {
    let last = eras.last().map_or(Era(0), |start| start.era);
    if era <= last {
        return Err(StoreError::EraInUse { last, got: era });
    }
    let start = |era| EraStart { era: Era(era), first, forced_up_to: 0, l1_block: 0 };
    eras.extend((last.0 + 1..=era.0).map(start));
    Ok(())
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;
    use ande_primitives::{
        Committee, Epoch, EpochSet, Member, QuorumFraction, ScheduleMode, ScheduleRules,
    };

    use super::*;
    use crate::ChainReader;

    fn set(era: u32, epoch: u64, rules: ScheduleRules) -> EpochSet {
        EpochSet {
            era: Era(era),
            epoch: Epoch(epoch),
            set_id: 1,
            seed: B256::ZERO,
            rules,
            quorum: QuorumFraction::MAJORITY,
            committee: Committee::new(vec![Member {
                signer: Address::repeat_byte(1),
                weight: 1,
                id: 1,
            }])
            .unwrap(),
            l1_block: 0,
        }
    }

    #[tokio::test]
    async fn a_chain_goes_to_its_contract_once_and_with_a_new_era() {
        let dir = tempfile::tempdir().unwrap();
        let contracts = ChainIdentity {
            l1_chain_id: 1,
            consensus: Address::repeat_byte(1),
            coordinator: Address::repeat_byte(2),
            l2_chain_id: 6174,
            genesis_hash: B256::repeat_byte(3),
        };
        let before = contracts.without_contracts();
        let store = Store::open(dir.path(), before).await.unwrap();
        let first = Height(1);
        let begun = EraStart { era: Era(1), first, forced_up_to: 0, l1_block: 0 };
        store
            .put_eras(&[begun, EraStart { era: Era(2), first: Height(50), ..begun }])
            .await
            .unwrap();
        store.close().await;

        let begin =
            async |era| begin_contract(dir.path(), &before, &contracts, Era(era), Term(0)).await;
        // Eras that were planned and did not begin count for nothing.
        let refused = begin(0).await.unwrap_err();
        assert!(matches!(refused, StoreError::EraInUse { last: Era(0), .. }), "{refused}");
        begin(4).await.unwrap();
        let again = begin(5).await.unwrap_err();
        assert!(matches!(again, StoreError::WrongChain { .. }), "{again}");

        let store = Store::open(dir.path(), contracts).await.unwrap();
        let start = store.contract_start().unwrap();
        assert_eq!((start.first, start.era, start.parent), (first, Era(4), before.genesis_hash));
        assert_eq!(store.era_of(first), Era(4));
        assert_eq!(store.eras().len(), 4);
        store.close().await;

        let end = async |era| end_contract(dir.path(), &contracts, Height(7), Era(era)).await;
        let refused = end(4).await.unwrap_err();
        assert!(matches!(refused, StoreError::EraInUse { last: Era(4), .. }), "{refused}");
        end(9).await.unwrap();
        let reader = ChainReader::find(dir.path()).await.unwrap().unwrap();
        assert_eq!(*reader.identity(), before);
        assert_eq!(
            reader.eras().await.unwrap().last().map(|it| (it.era.0, it.first.0)),
            Some((9, 7))
        );
    }

    /// Members of a configuration have one epoch without end, and those of a contract many.
    #[tokio::test]
    async fn each_era_counts_its_own_epochs() {
        let dir = tempfile::tempdir().unwrap();
        let identity = ChainIdentity {
            l1_chain_id: 0,
            consensus: Address::ZERO,
            coordinator: Address::ZERO,
            l2_chain_id: 6174,
            genesis_hash: B256::ZERO,
        };
        let store = Store::open(dir.path(), identity).await.unwrap();
        let rules = |windows| ScheduleRules::new(ScheduleMode::Ranked, 5, windows, 0).unwrap();
        store.put_set(&set(0, 0, rules(ScheduleRules::ENDLESS))).await.unwrap();
        store.put_eras_up_to(Height(60), Era(1)).await.unwrap();
        store.put_set(&set(1, 2, rules(6))).await.unwrap();
        for (height, found) in [(59, Some((0, 0))), (60, Some((1, 2))), (90, None)] {
            let set = store.set_at(Height(height)).await.unwrap();
            assert_eq!(set.map(|set| (set.era.0, set.epoch.0)), found, "height {height}");
        }
    }
}
