//! A node's schedule of hard forks and parameter changes, merged from the genesis file and the fork
//! contract, and checked against the stored blocks.

use ande_config::NodeConfig;
use ande_execution::{EvmGenesis, EvmReader, Payload, state::StateOptions};
use ande_l1::{ContractForks, ForkContract, L1Error, L1Reader};
use ande_primitives::{
    Block, EpochSet, Height,
    forks::{
        Announcement, ChangeList, Fork, ForkOutlook, ForkSchedule, ParameterChange,
        ParameterSchedule, Voter, date,
    },
    with_causes,
};
use ande_store::{ChainReader, Store};
use ande_util::clock::now_ms;
use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::{data_dir::STATE_DIR, error::SyncError};

/// Key of [`Stored`] in the store.
const KEY: &str = "forks";

/// The fork schedule as the database stores it.
#[derive(Debug, Serialize, Deserialize)]
struct Stored {
    /// The schedule with which the state was computed.
    schedule: ForkSchedule,
    /// The last response of the fork contract.
    read: ContractForks,
}

impl Stored {
    fn decode(bytes: Option<Vec<u8>>) -> Result<Option<Self>, SyncError> {
        bytes.map(|it| serde_json::from_slice(&it)).transpose().map_err(SyncError::StoredForks)
    }
}

/// The sources of a node's schedule.
#[derive(Clone, Debug, Default)]
pub struct Forks {
    of_genesis: ForkSchedule,
    changes_of_genesis: Vec<ParameterChange>,
    /// The changes of both sources, accumulated.
    parameters: ParameterSchedule,
    /// The fork contract. `None` if the genesis names no contract or the chain has no L1.
    pub contract: Option<ForkContract>,
    /// The last response of the fork contract.
    pub read: ContractForks,
}

impl Forks {
    /// Merges the schedule of a genesis file with a response of the contract.
    pub fn new(genesis: &EvmGenesis, contract: Option<ForkContract>, read: ContractForks) -> Self {
        let mut forks = Self {
            of_genesis: genesis.forks().clone(),
            changes_of_genesis: genesis.parameters().to_vec(),
            contract,
            ..Self::default()
        };
        forks.adopt(read);
        forks
    }

    fn adopt(&mut self, read: ContractForks) {
        self.parameters =
            ParameterSchedule::new(self.changes_of_genesis.iter().chain(&read.changes));
        self.read = read;
    }

    /// Loads the schedule before the state is opened. If stored blocks were executed under other
    /// rules than the schedule gives them, rolls the state back, so that replaying those blocks
    /// validates them.
    ///
    /// # Errors
    /// [`SyncError::ForkChanged`] if the blocks cannot be valid or the state cannot go back that
    /// far, and [`SyncError::FeesReset`].
    pub(crate) async fn open(
        genesis: &EvmGenesis,
        kept: &StateOptions,
        config: &NodeConfig,
        store: &Store,
    ) -> Result<Self, SyncError> {
        let stored = Stored::decode(store.meta(KEY).await?)?;
        let (before, read) = stored.map(|it| (it.schedule, it.read)).unzip();
        let address = genesis.fork_contract().filter(|_| config.settles());
        let contract =
            address.map(|address| ForkContract { address, consensus: config.l1.consensus });
        let mut forks = Self::new(genesis, contract, read.unwrap_or_default());
        if forks.contract.is_some() {
            match forks.read_newer(&L1Reader::connect(config.l1.clone())?).await {
                Ok(_) => {}
                // The node has never read the contract, which may have locked in any fork. An
                // address without code is tolerated, because the deployment may not be final yet.
                Err(error) if forks.read.block == 0 && !matches!(error, L1Error::NoCode(_)) => {
                    return Err(SyncError::UnreadForks(error));
                }
                Err(error) => warn_unread(&error),
            }
        } else {
            (forks.read.announced, forks.read.horizon) = (None, None);
        }
        if let Some(tip) = store.tip().await? {
            check_resets(genesis, before.as_ref(), &tip.block)?;
        }
        fit_state(before, &forks.schedule(), kept, config, store).await?;
        forks.store(store).await?;
        Ok(forks)
    }

    /// Checks the fork times in the genesis file against the latest stored block, without changing
    /// the data directory. The node may be running.
    ///
    /// # Errors
    /// The node would not start with this genesis, or the database cannot be read.
    pub async fn check(genesis: &EvmGenesis, chain: &ChainReader) -> Result<(), SyncError> {
        let Some(tip) = chain.tip().await? else { return Ok(()) };
        // After a state sync only the fork contract may know of past forks.
        let (before, read) = match Stored::decode(chain.meta(KEY).await?)? {
            Some(Stored { schedule, read }) => (Some(schedule), read),
            None if genesis.fork_contract().is_some() => return Ok(()),
            None => (None, ContractForks::default()),
        };
        let forks = Self::new(genesis, None, read);
        check_resets(genesis, before.as_ref(), &tip.block)?;
        check_tip(before.as_ref(), &forks.schedule(), &tip.block)
    }

    /// Returns the merged schedule. If the genesis file and the contract give a fork different
    /// times, the earlier time applies, because blocks may have reached it.
    pub fn schedule(&self) -> ForkSchedule {
        self.schedule_with(&self.read)
    }

    /// Returns the values of the parameters by time.
    pub const fn parameters(&self) -> &ParameterSchedule {
        &self.parameters
    }

    /// Has the EVM execute blocks by this schedule.
    pub(crate) fn apply_to(&self, evm: &EvmReader) {
        evm.set_schedule(self.schedule(), &self.parameters);
    }

    /// Returns the outlook of a node whose newest block has the timestamp `head`.
    pub fn outlook(&self, head: u64, set: Option<&EpochSet>, voters: &[Voter]) -> ForkOutlook {
        let announced = self.read.announced.as_ref();
        let announced =
            announced.map(|it| Announcement { fork: it.name.clone(), earliest: it.earliest });
        // Without parameters, the contract holds blocks back only while a fork is announced.
        let horizon = self.read.horizon.or(announced.as_ref().map(|it| it.earliest));
        let mut outlook = ForkOutlook::new(self.schedule(), announced, head, voters, |weight| {
            set.is_some_and(|set| set.quorum.is_reached(weight, set.committee.total_weight()))
        });
        let changes = [&self.changes_of_genesis[..], &self.read.changes].concat();
        outlook.describe(&changes, &self.read.announced_change);
        outlook.with_horizon(horizon, now_ms() / 1_000)
    }

    fn schedule_with(&self, read: &ContractForks) -> ForkSchedule {
        let all = self.of_genesis.clone().with_parameters(&read.changes);
        read.locked_in.iter().fold(all, |all, (name, time)| {
            let earlier = all.time_of(name).map_or(*time, |other| other.min(*time));
            all.with(name, earlier)
        })
    }

    /// Returns a locked-in fork that `read` would move or remove. That happens only if the contract
    /// was replaced.
    fn taken_back(&self, read: &ContractForks) -> Option<(&str, u64)> {
        let (now, then) = (self.schedule(), self.schedule_with(read));
        let mut times = self
            .read
            .locked_in
            .iter()
            .filter_map(|(name, _)| Some((name.as_str(), now.time_of(name)?)));
        times.find(|(name, time)| then.time_of(name) != Some(*time))
    }

    /// Returns a locked-in change of parameters that a replaced contract and the genesis file both lack.
    fn change_taken_back(&self, read: &ContractForks) -> Option<&ParameterChange> {
        let is_kept = |it| read.changes.contains(it) || self.changes_of_genesis.contains(it);
        self.read.changes.iter().find(|change| !is_kept(change))
    }

    /// Reads the contract at the latest final L1 block. Returns whether that gave a newer response.
    pub(crate) async fn read_again(&mut self, reader: &L1Reader) -> bool {
        self.read_newer(reader).await.inspect_err(warn_unread).unwrap_or(false)
    }

    async fn read_newer(&mut self, reader: &L1Reader) -> Result<bool, L1Error> {
        let Some(contract) = self.contract else { return Ok(false) };
        let client = reader.client().by_majority();
        let read = contract.read(&client, &reader.final_block().await?, &self.read).await?;
        if read.block <= self.read.block {
            return Ok(false);
        }
        let fork =
            self.taken_back(&read).map(|(fork, time)| format!("set config.{fork}Time = {time}"));
        let change = self.change_taken_back(&read).map(ParameterChange::to_entry);
        if let Some(remedy) = fork.or(change.map(|it| format!("add {it} to config.parameters"))) {
            return Err(L1Error::WrongAnswer {
                address: contract.address,
                call: "state()",
                reason: format!(
                    "it lacks a change that the previous fork contract locked in; {remedy} in the \
                     genesis file"
                ),
            });
        }
        self.adopt(read);
        Ok(true)
    }

    /// Stores the schedule for the next start.
    ///
    /// # Errors
    /// The database cannot be written.
    pub(crate) async fn store(&self, store: &Store) -> Result<(), SyncError> {
        let stored = Stored { schedule: self.schedule(), read: self.read.clone() };
        let bytes = serde_json::to_vec(&stored).map_err(SyncError::StoredForks)?;
        Ok(store.put_meta(KEY, &bytes).await?)
    }
}

fn warn_unread(error: &L1Error) {
    warn!(
        error = with_causes(error),
        "config.forkContractAddress of the genesis cannot be read at a final block"
    );
}

fn changed(fork: &str, before: Option<&ForkSchedule>, now: &ForkSchedule, head: u64) -> SyncError {
    if let Some(list) = ChangeList::from_name(fork) {
        let time = now.time_of(fork).or_else(|| before?.time_of(fork)).unwrap_or_default();
        let change = format!("config.{} has changed at the time {}", list.key(), date(time));
        return SyncError::ForkChanged { change, head: date(head) };
    }
    let time = |forks: &ForkSchedule| forks.time_of(fork).map_or("not set".into(), date);
    let was = before.map(|before| format!(", and was {}", time(before)));
    let change = format!("config.{fork}Time is {}{}", time(now), was.unwrap_or_default());
    SyncError::ForkChanged { change, head: date(head) }
}

/// Rejects a schedule under which the header of the latest block is invalid.
fn check_tip(
    before: Option<&ForkSchedule>,
    now: &ForkSchedule,
    tip: &Block,
) -> Result<(), SyncError> {
    let head = tip.header.timestamp_ms / 1_000;
    // A header has a requests hash exactly from Prague on.
    let header = Payload::of_block(tip).decode_header();
    if header.is_ok_and(|it| it.requests_hash.is_some() != (now.at(head) >= Fork::Prague)) {
        return Err(changed(Fork::Prague.name(), before, now, head));
    }
    Ok(())
}

/// Rejects a newly scheduled fee entry that resets keys by omitting them, which is rarely intended.
/// An entry that the node has run with, or that blocks have reached, must keep that meaning.
fn check_resets(
    genesis: &EvmGenesis,
    before: Option<&ForkSchedule>,
    tip: &Block,
) -> Result<(), SyncError> {
    for (name, time) in genesis.forks().iter() {
        let keys = genesis.fees().reset_keys(time);
        if ChangeList::from_name(name) == Some(ChangeList::Fees)
            && !keys.is_empty()
            && time > tip.header.timestamp_ms / 1_000
            && before.is_some_and(|before| before.time_of(name).is_none())
        {
            return Err(SyncError::FeesReset { time, keys: keys.join(", ") });
        }
    }
    Ok(())
}

/// Rolls the state back to before the first block whose rules differ between the two schedules.
/// `before` is `None` after a state sync, and for data of a version that stored no schedule.
async fn fit_state(
    before: Option<ForkSchedule>,
    now: &ForkSchedule,
    kept: &StateOptions,
    config: &NodeConfig,
    store: &Store,
) -> Result<(), SyncError> {
    let Some(tip) = store.tip().await? else { return Ok(()) };
    let head = tip.block.header.timestamp_ms / 1_000;
    check_tip(before.as_ref(), now, &tip.block)?;
    let changed = |fork: &str| changed(fork, before.as_ref(), now, head);
    let dir = config.data_dir.join(STATE_DIR);
    let difference = before.as_ref().and_then(|before| before.first_difference(now));
    let Some((fork, time)) = difference.filter(|(_, time)| *time <= head && dir.exists()) else {
        return Ok(());
    };
    let to = last_before(store, time).await?.ok_or_else(|| changed(fork))?;
    warn!(
        fork,
        time,
        from = to.0 + 1,
        "the time of a past fork has changed: executing blocks again"
    );
    crate::rewind::try_rewind_state(dir, kept.clone(), to).await?.map_err(|error| {
        warn!(error = with_causes(&error), "cannot roll the state back that far");
        changed(fork)
    })
}

/// Finds the last block before `time` by binary search. The latest block must have reached `time`.
/// Returns `None` if the block was pruned.
async fn last_before(store: &Store, time: u64) -> Result<Option<Height>, SyncError> {
    let oldest = store.oldest().await?.0.max(1);
    let (mut low, mut high) = (oldest, store.latest().0);
    while low < high {
        let middle = low.midpoint(high);
        let Some(commit) = store.commit_at(Height(middle)).await? else { return Ok(None) };
        if commit.block.header.timestamp_ms / 1_000 < time {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    Ok((low > oldest || oldest == 1).then_some(Height(low - 1)))
}

#[cfg(test)]
pub(crate) mod tests {
    use std::path::Path;

    use alloy_primitives::Address;
    use ande_config::usable;
    use ande_execution::BridgeLink;
    use ande_membership::test_support::{chain, identity};
    use ande_primitives::forks::Parameter;
    use serde_json::{Value, json};

    use super::*;

    pub(crate) const GENESIS: &str = r#"{
        "config": {
            "chainId": 6174, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0,
            "berlinBlock": 0, "londonBlock": 0, "mergeNetsplitBlock": 0, "terminalTotalDifficulty": 0,
            "shanghaiTime": 0, "cancunTime": 0,
            "forkContractAddress": "0x00000000000000000000000000000000000000f0"
        },
        "gasLimit": "0x1c9c380", "difficulty": "0x0", "baseFeePerGas": "0x1", "alloc": {}
    }"#;

    #[test]
    fn no_contract_takes_a_fork_back() {
        let osaka = |time| ContractForks {
            locked_in: vec![(Fork::Osaka.name().to_owned(), time)],
            ..ContractForks::default()
        };
        let of_genesis = ForkSchedule::default().with(Fork::Osaka.name(), 100);
        let forgotten = Forks { of_genesis, read: osaka(900), ..Forks::default() };
        assert_eq!(forgotten.schedule().at(100), Fork::Osaka);
        assert_eq!(forgotten.taken_back(&ContractForks::default()), None);

        let replaced = Forks { read: osaka(100), ..Forks::default() };
        assert_eq!(replaced.taken_back(&osaka(100)), None);
        for other in [ContractForks::default(), osaka(900)] {
            assert_eq!(replaced.taken_back(&other), Some(("osaka", 100)));
        }
    }

    #[test]
    fn a_change_of_the_contract_and_its_copy_in_the_genesis_give_one_schedule() {
        let change = ParameterChange::from_keys(100, [(Parameter::BlockTime.key(), 500)]);
        let read = ContractForks { changes: vec![change.clone()], ..ContractForks::default() };
        let mut copied: Value = serde_json::from_str(GENESIS).unwrap();
        copied["config"]["parameters"] = json!([change.to_entry()]);
        let [plain, copied] =
            [GENESIS, &copied.to_string()].map(|it| EvmGenesis::from_json(it).unwrap());
        let all = [(&plain, read.clone()), (&copied, read), (&copied, ContractForks::default())]
            .map(|(genesis, read)| Forks::new(genesis, None, read));
        for forks in &all {
            assert_eq!(forks.schedule(), all[0].schedule());
            let at = |time| forks.parameters().at(time).get(Parameter::BlockTime);
            assert_eq!([99, 100].map(at), [None, Some(500)]);
            assert_eq!(forks.outlook(0, None, &[]).upgrades[0].changes, ["blockTimeMs = 500"]);
        }
        assert_eq!(all[0].change_taken_back(&ContractForks::default()), Some(&change));
        assert_eq!(all[1].change_taken_back(&ContractForks::default()), None);
    }

    #[test]
    fn an_announcement_that_an_earlier_release_stored_still_holds_blocks_back() {
        let stored = json!({ "schedule": {}, "read": { "block": 7, "locked_in": [], "announced": {
            "number": 1, "name": "osaka", "time": 500, "earliest": 600, "signalled": [],
        } } });
        let read = Stored::decode(Some(stored.to_string().into())).unwrap().unwrap().read;
        let outlook = Forks { read, ..Forks::default() }.outlook(0, None, &[]);
        assert_eq!([599, 600].map(|time| outlook.refusal(time).is_some()), [false, true]);
    }

    #[tokio::test]
    async fn only_a_node_that_has_read_the_contract_before_starts_without_it() {
        ande_net::http_client::install_tls();
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut config = NodeConfig::check(usable(), Path::new("/"), None).unwrap();
        config.l1.rpc_urls =
            vec![format!("http://{}", silent.local_addr().unwrap()).parse().unwrap()];
        config.l1.timeout = std::time::Duration::from_millis(50);
        let (genesis, kept) = (EvmGenesis::from_json(GENESIS).unwrap(), StateOptions::default());
        let unread = Forks::open(&genesis, &kept, &config, &store).await;
        std::assert_matches!(unread, Err(SyncError::UnreadForks(_)));

        let locked_in = vec![(Fork::Prague.name().to_owned(), 500)];
        let read = ContractForks { block: 7, locked_in, ..ContractForks::default() };
        Forks { read, ..Forks::default() }.store(&store).await.unwrap();
        let forks = Forks::open(&genesis, &kept, &config, &store).await.unwrap();
        assert_eq!(forks.schedule().at(500), Fork::Prague);
    }

    #[tokio::test]
    async fn only_a_newly_scheduled_fee_entry_is_rejected_for_resetting_keys() {
        const LATER: u64 = 9_000_000_000;
        let genesis = |second: Option<Value>| {
            let mut genesis: Value = serde_json::from_str(GENESIS).unwrap();
            let link = BridgeLink { l1_chain_id: 1, bridge: Address::repeat_byte(0xb0) };
            for (address, account) in link.accounts(ande_contracts::rollup::gate_accounts()) {
                genesis["alloc"][address.to_string()] = json!(account);
            }
            let first = json!({ "time": 0, "surplusTo": link.bridge });
            genesis["config"]["fees"] = [first].into_iter().chain(second).collect();
            EvmGenesis::from_json(&genesis.to_string()).unwrap()
        };
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        store.commit(&chain(1)[0]).await.unwrap();
        let chain = ChainReader::find(dir.path()).await.unwrap().unwrap();
        let check = async |ran_with: Option<Value>, entry: Value| {
            let of_genesis = genesis(ran_with).forks().clone();
            Forks { of_genesis, ..Forks::default() }.store(&store).await.unwrap();
            Forks::check(&genesis(Some(entry)), &chain).await
        };
        let resetting = json!({ "time": LATER, "minFee": 7 });
        let error = check(None, resetting.clone()).await.unwrap_err().to_string();
        assert!(error.contains("would reset surplusTo"), "{error}");
        check(Some(resetting.clone()), resetting).await.unwrap();
        check(None, json!({ "time": LATER, "minFee": 7, "version": 2 })).await.unwrap();
        check(None, json!({ "time": LATER, "surplusTo": Address::ZERO })).await.unwrap();
    }

    #[tokio::test]
    async fn a_fork_time_before_the_stored_blocks_is_found_without_opening_the_state() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        store.commit(&chain(1)[0]).await.unwrap();
        Forks::default().store(&store).await.unwrap();
        let chain = ChainReader::find(dir.path()).await.unwrap().unwrap();
        Forks::check(&EvmGenesis::from_json(GENESIS).unwrap(), &chain).await.unwrap();
        let prague = GENESIS.replace("\"cancunTime\"", "\"pragueTime\": 0, \"cancunTime\"");
        let checked = Forks::check(&EvmGenesis::from_json(&prague).unwrap(), &chain).await;
        std::assert_matches!(checked, Err(SyncError::ForkChanged { .. }));
    }
}
