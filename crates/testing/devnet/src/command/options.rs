//! Command line of the devnet.

use std::{path::PathBuf, time::Duration};

use ande_config::Mode;
use ande_deploy::{
    fees::Fees,
    genesis::{Executor, L2_CHAIN_ID, LOCAL_GAS_LIMIT},
    nodes::node_config::NodeSettings,
};
use ande_preflight::REACHABLE_GAS_LIMIT;
use ande_primitives::forks::Fork;
use clap::Args;
use eyre::{Result, ensure};

use crate::{
    anvil::{L1_CHAIN_ID, L1_FINAL_AFTER},
    cluster::ClusterConfig,
    deployment::Deployment,
    local_contracts::ATTESTERS,
    portal::{self, PORTAL_DIR},
    ports::Ports,
    process::OnOrphan,
    staking::STAKE,
    tools::checkout,
};

/// Name of the directory.
const DIR: &str = "devnet";
const MAX_VALIDATORS: usize = 32;

/// Options of a local network: L1, contracts, validators, attesters and load balancer.
#[derive(Clone, Debug, Args)]
pub struct Options {
    /// Consensus mode, which determines the quorum and the proposer schedule. Modes other than
    /// `contract` run without an L1 unless you pass `--settle`. [default: contract]
    #[arg(long, value_enum)]
    pub mode: Option<Mode>,
    /// Post batches to L1 in any mode. The contract registers the nodes as validators of one
    /// operator, who can open registration to others later.
    #[arg(long)]
    pub settle: bool,
    /// L1 chain ID. Choose another for tests that often run `cast call` or `forge script`: on 31337
    /// these commands can occasionally make anvil 1.7.1 hang. [default: 31337]
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u32).range(1..))]
    pub l1_chain_id: Option<u32>,
    /// Number of L1 blocks after which a block is final, rounded up to an even number. L1 makes one
    /// block per second. Raise it to try how an application waits for deposits. [default: 2]
    #[arg(long, value_name = "BLOCKS", value_parser = clap::value_parser!(u16).range(2..=1_000))]
    pub l1_final_after: Option<u16>,
    /// Number of validators. Tolerating one failure takes four validators in mode contract, and
    /// three in the modes with a majority quorum. [default: 4 in mode contract, 1 in mode single
    /// with --settle, otherwise 3]
    #[arg(long)]
    pub validators: Option<usize>,
    /// Number of attesters, a majority of whom must sign a root before the bridge pays. A chain has
    /// a bridge if it has an L1 and the EVM. [default: 3]
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u8).range(1..=32))]
    pub attesters: Option<u8>,
    /// Block time under load, for example 200ms or 2s. [default: 1s]
    #[arg(long, value_parser = humantime::parse_duration)]
    pub block_time: Option<Duration>,
    /// Blocks per proposer window. [default: 10]
    #[arg(long)]
    pub rotation: Option<u32>,
    /// Windows per epoch; the validator set is fixed for an epoch. [default: 6]
    #[arg(long)]
    pub epoch_windows: Option<u32>,
    /// Executor of the nodes. [default: evm]
    #[arg(long, value_enum)]
    pub executor: Option<Executor>,
    /// Hard fork that a new chain starts with: cancun, prague or osaka. To activate a later fork on
    /// an existing chain, set its timestamp in genesis.json. [default: osaka]
    #[arg(long, value_name = "NAME")]
    pub fork: Option<Fork>,
    /// Fees of a new chain: `l1` for a tip floor that follows L1 prices, `free` for free gas, or a
    /// fixed minimum tip such as 0.01gwei. [default: l1 with a bridge and Osaka, otherwise only the
    /// base fee]
    #[arg(long, value_name = "l1|free|TIP")]
    pub fees: Option<Fees>,
    /// Directory of the network. A restart with the same directory continues the chain with its
    /// original options. [default: devnet in the checkout, or else in the current directory]
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Offset added to every port. [default: 0]
    #[arg(long)]
    pub port_offset: Option<u16>,
    /// Generate a load of this many transactions per second.
    #[arg(long, value_name = "TPS")]
    pub load: Option<u32>,
    /// Stop once the network has been healthy for this long, for example 60s.
    #[arg(long, value_parser = humantime::parse_duration)]
    pub exit_after: Option<Duration>,
}

impl Options {
    /// Builds the cluster configuration. Omitted options come from the chain in the directory, or
    /// are the defaults for a new chain.
    ///
    /// # Errors
    /// The options are invalid, or the directory is corrupt.
    pub fn cluster(&self) -> Result<ClusterConfig> {
        let dir = self.dir.clone();
        let dir = dir.unwrap_or_else(|| checkout().unwrap_or_default().join(DIR));
        let stored = Deployment::load(&dir)?;
        let stored = stored.as_ref();
        let mode = self.mode.or(stored.map(|chain| chain.mode)).unwrap_or_default();
        let settles =
            mode == Mode::Contract || self.settle || stored.is_some_and(Deployment::settles);
        ensure!(settles || self.l1_chain_id.is_none(), "--l1-chain-id needs --settle in this mode");
        let l1_chain_id = self.l1_chain_id.map(u64::from);
        let l1_chain_id =
            l1_chain_id.or(stored.and_then(Deployment::settles_on)).unwrap_or(L1_CHAIN_ID);
        ensure!(
            l1_chain_id != L2_CHAIN_ID,
            "--l1-chain-id {L2_CHAIN_ID} is the rollup's chain ID; choose another"
        );
        // The contract has no registered validators without a vote.
        let decides_alone = settles && mode == Mode::Single;
        let usual = if mode == Mode::Contract {
            4
        } else if decides_alone {
            1
        } else {
            3
        };
        let validators =
            self.validators.or(stored.map(|chain| chain.validators.len())).unwrap_or(usual);
        ensure!(
            (1..=MAX_VALIDATORS).contains(&validators),
            "--validators must be 1 to {MAX_VALIDATORS}"
        );
        ensure!(
            !decides_alone || validators == 1,
            "mode single with --settle has one validator; omit --validators"
        );
        let rotation = self.rotation.or(stored.map(|chain| chain.rotation)).unwrap_or(10);
        ensure!(rotation > 0, "--rotation must be at least 1");
        let windows_per_epoch =
            self.epoch_windows.or(stored.map(|chain| chain.windows_per_epoch)).unwrap_or(6);
        ensure!(windows_per_epoch > 0, "--epoch-windows must be at least 1");
        let block_time = self
            .block_time
            .or(stored.map(|chain| Duration::from_millis(chain.block_time_ms)))
            .unwrap_or(Duration::from_secs(1));
        let shortest = Duration::from_millis(100);
        ensure!(block_time >= shortest, "--block-time must be at least {shortest:?}");
        let executor =
            self.executor.or(stored.map(|chain| chain.executor)).unwrap_or(Executor::Evm);
        let has_bridge = settles && executor == Executor::Evm;
        let nodes = NodeSettings {
            heartbeat: Duration::from_secs(10).max(block_time),
            portal_dir: (has_bridge && portal::installed().is_some())
                .then(|| format!("../{PORTAL_DIR}")),
            ..NodeSettings::local()
        };
        if settles && stored.is_none() {
            nodes.check_epochs(u64::from(rotation) * u64::from(windows_per_epoch), block_time)?;
        }
        ensure!(
            has_bridge || self.attesters.is_none(),
            "--attesters needs a bridge, which needs an L1 (--settle) and --executor evm"
        );
        let attesters = (self.attesters.map(usize::from))
            .or(stored.map(|chain| chain.ports.attesters.len()))
            .unwrap_or(if has_bridge { ATTESTERS } else { 0 });
        let fork = self.fork.unwrap_or(Fork::LATEST);
        let fees = match stored {
            Some(chain) => Fees::kept(chain.fees, self.fees)?,
            None => self.new_fees(executor, has_bridge && fork >= Fork::Osaka)?,
        };
        let ports = match (self.port_offset, stored) {
            (None, Some(chain)) if chain.ports.attesters.len() == attesters => chain.ports.clone(),
            (offset, _) => {
                Ports::documented_with_attesters(validators, attesters, offset.unwrap_or(0))?
            }
        };
        Ok(ClusterConfig {
            dir,
            mode,
            settles,
            stakes: vec![STAKE; validators],
            ports,
            l1_chain_id,
            l2_chain_id: L2_CHAIN_ID,
            executor,
            fork,
            gas_limit: if has_bridge { REACHABLE_GAS_LIMIT } else { LOCAL_GAS_LIMIT },
            fees,
            fee_schedule: None,
            enforces_lists: mode == Mode::Contract && fees == Some(Fees::L1),
            accounts: None,
            block_time,
            rotation,
            windows_per_epoch,
            l1_block_time_secs: 1,
            l1_final_after: self.l1_final_after.unwrap_or(L1_FINAL_AFTER),
            l1_behind: Duration::ZERO,
            keeps_l1: true,
            nodes,
            load_balancer: true,
            on_orphan: OnOrphan::Terminate,
        })
    }

    /// Returns the fee policy of a new chain.
    fn new_fees(&self, executor: Executor, can_follow_l1: bool) -> Result<Option<Fees>> {
        ensure!(self.fees.is_none() || executor == Executor::Evm, "--fees needs --executor evm");
        ensure!(
            self.fees != Some(Fees::L1) || can_follow_l1,
            "--fees l1 needs --fork osaka and a bridge, which needs an L1 (--settle)"
        );
        Ok(self.fees.or(can_follow_l1.then_some(Fees::L1)))
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::{Address, B256};
    use ande_primitives::NodeId;
    use clap::{CommandFactory as _, Parser};

    use super::*;
    use crate::deployment::Registered;

    #[derive(Parser)]
    struct Devnet {
        #[command(flatten)]
        options: Options,
    }

    fn parse(words: &[&str]) -> Options {
        Devnet::parse_from([&["devnet"], words].concat()).options
    }

    #[test]
    fn command_line_is_consistent() {
        Devnet::command().debug_assert();
        let dir = tempfile::tempdir().unwrap();
        let new = ["--dir", dir.path().to_str().unwrap()];
        let refused = |words: &[&str]| {
            let options = parse(&[&new, words].concat());
            options.cluster().map(|_| ()).map_err(|error| error.to_string())
        };
        assert_eq!(refused(&[]), Ok(()));
        assert!(refused(&["--validators", "0"]).is_err());
        assert_eq!(parse(&new).cluster().unwrap().l1_chain_id, 31337);
        assert!(refused(&["--l1-chain-id", "6174"]).unwrap_err().contains("the rollup's"));
        assert!(
            refused(&["--l1-chain-id", "900", "--mode", "raft"]).unwrap_err().contains("--settle")
        );
        let short = ["--block-time", "500ms", "--rotation", "2", "--epoch-windows", "2"];
        assert!(refused(&short).unwrap_err().contains("an epoch of 4 blocks lasts 2000 ms"));
        let raft = [&short[..], &["--mode", "raft"]].concat();
        assert_eq!(refused(&raft), Ok(()));
        assert!(refused(&[&raft[..], &["--settle"]].concat()).is_err());
        assert_eq!(refused(&["--mode", "single", "--settle"]), Ok(()));
        assert!(refused(&["--mode", "single", "--settle", "--validators", "2"]).is_err());
    }

    #[test]
    fn every_new_chain_with_an_l1_and_the_evm_has_attesters() {
        let dir = tempfile::tempdir().unwrap();
        let attesters = |words: &[&str]| {
            let options = parse(&[&["--dir", dir.path().to_str().unwrap()], words].concat());
            options.cluster().ok().map(|config| config.ports.attesters.len())
        };
        assert_eq!(attesters(&[]), Some(3));
        assert_eq!(attesters(&["--attesters", "1"]), Some(1));
        assert_eq!(attesters(&["--executor", "none"]), Some(0));
        for mode in ["single", "rotating", "health", "raft"] {
            assert_eq!(attesters(&["--mode", mode, "--settle"]), Some(3));
            assert_eq!(attesters(&["--mode", mode]), Some(0));
            assert_eq!(attesters(&["--mode", mode, "--attesters", "1"]), None);
        }
    }

    #[test]
    fn a_new_chain_with_a_bridge_has_fees_from_osaka_on_and_a_reachable_gas_limit() {
        let dir = tempfile::tempdir().unwrap();
        let chosen = |words: &[&str]| {
            let options = parse(&[&["--dir", dir.path().to_str().unwrap()], words].concat());
            options.cluster().ok().map(|it| (it.fees, it.gas_limit == REACHABLE_GAS_LIMIT))
        };
        assert_eq!(chosen(&[]), Some((Some(Fees::L1), true)));
        assert_eq!(chosen(&["--mode", "raft", "--settle"]), Some((Some(Fees::L1), true)));
        assert_eq!(chosen(&["--fork", "prague"]), Some((None, true)));
        assert_eq!(chosen(&["--mode", "raft"]), Some((None, false)));
        assert_eq!(chosen(&["--fees", "3wei"]), Some((Some(Fees::MinTip(3)), true)));
        for lacking in [["--fork", "prague"], ["--mode", "raft"], ["--executor", "none"]] {
            assert_eq!(chosen(&[&lacking[..], &["--fees", "l1"]].concat()), None);
        }
    }

    #[test]
    fn a_new_chain_in_mode_contract_with_fees_enforces_inclusion_lists() {
        let dir = tempfile::tempdir().unwrap();
        let enforces = |words: &[&str]| {
            let options = parse(&[&["--dir", dir.path().to_str().unwrap()], words].concat());
            options.cluster().unwrap().enforces_lists
        };
        assert!(enforces(&[]));
        assert!(!enforces(&["--fees", "free"]) && !enforces(&["--mode", "raft", "--settle"]));
    }

    #[test]
    fn a_restart_keeps_what_is_not_given() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().to_str().unwrap();
        let made = Deployment {
            mode: Mode::Contract,
            l1_chain_id: 900,
            l2_chain_id: L2_CHAIN_ID,
            token: Address::ZERO,
            consensus: Address::ZERO,
            coordinator: Address::ZERO,
            executor: Executor::None,
            genesis_hash: B256::ZERO,
            fees: None,
            rotation: 7,
            windows_per_epoch: 3,
            block_time_ms: 250,
            ports: Ports::documented(1, 100).unwrap(),
            validators: vec![Registered {
                id: 1,
                address: Address::ZERO,
                node_id: NodeId(B256::repeat_byte(1)),
            }],
        };
        made.save(dir.path()).unwrap();
        let config = parse(&["--dir", path]).cluster().unwrap();
        assert_eq!((config.rotation, config.windows_per_epoch), (7, 3));
        assert_eq!(config.block_time, Duration::from_millis(250));
        assert_eq!(config.stakes.len(), 1);
        assert_eq!(config.l1_chain_id, 900);
        assert_eq!(config.ports, made.ports);
        assert_eq!(config.fees, None);
        let error = parse(&["--dir", path, "--fees", "free"]).cluster().unwrap_err().to_string();
        assert!(error.contains("created without --fees"), "{error}");
        let given = parse(&["--dir", path, "--rotation", "8"]);
        assert_eq!(given.cluster().unwrap().rotation, 8, "refused later, with a clear error");
    }
}
