//! The forks of a chain: which hold, what other programs are told of them (EIP-7910), and what those need.

use std::{collections::BTreeSet, sync::Arc};

use alloy_eips::{
    eip2935, eip4788, eip7002, eip7251,
    eip7910::{EthConfig, EthForkConfig, SystemContract},
};
use alloy_primitives::{Address, Bytes};
use ande_primitives::forks::{Fork, ForkSchedule, ParameterSchedule};
use ande_util::clock::now_ms;
use revm::precompile::Precompiles;

use super::{EvmReader, chain_config::of_blobs};

/// The contracts that blocks call, with their code. The call of one that is not there does nothing.
#[must_use]
pub fn system_contracts() -> [(Address, &'static Bytes); 4] {
    [
        (eip4788::BEACON_ROOTS_ADDRESS, &eip4788::BEACON_ROOTS_CODE),
        (eip2935::HISTORY_STORAGE_ADDRESS, &eip2935::HISTORY_STORAGE_CODE),
        (
            eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
            &eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_CODE,
        ),
        (
            eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
            &eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_CODE,
        ),
    ]
}

impl EvmReader {
    /// When each fork begins.
    #[must_use]
    pub fn forks(&self) -> Arc<ForkSchedule> {
        self.chain.forks.lock().clone()
    }

    /// Replaces the schedule of the genesis file. Blocks that were executed stay as they are.
    pub fn set_schedule(&self, forks: ForkSchedule, parameters: &ParameterSchedule) {
        *self.chain.fees.lock() = self.chain.genesis.fees().with_parameters(parameters);
        *self.chain.forks.lock() = Arc::new(forks);
    }

    /// The rules of a block that is built now.
    #[must_use]
    pub fn next_fork(&self) -> Fork {
        self.chain.spec((now_ms() / 1_000).max(self.chain.tip_header().timestamp)).fork
    }

    /// The rules of the newest block, and those to come that this program knows.
    #[must_use]
    pub fn config(&self) -> EthConfig {
        let (forks, genesis) = (self.forks().known(), &self.chain.genesis);
        let blobs = of_blobs(&genesis.config).into_iter().filter_map(|(_, time)| time);
        // Forks that hold from the genesis on do not count (EIP-6122).
        let times = forks.forks().map(|(_, time)| time).chain(blobs);
        let times: BTreeSet<u64> = times.filter(|at| *at > genesis.header().timestamp).collect();
        let head = self.head().timestamp;
        let (past, coming): (Vec<u64>, Vec<u64>) = times.iter().partition(|time| **time <= head);
        let from = |time: &u64| self.fork_config(*time, &times);
        EthConfig {
            current: from(past.last().unwrap_or(&0)),
            next: coming.first().map(from),
            last: coming.last().map(from),
        }
    }

    fn fork_config(&self, activation_time: u64, times: &BTreeSet<u64>) -> EthForkConfig {
        let genesis = &self.chain.genesis;
        let mut fork_id = crc32fast::Hasher::new();
        fork_id.update(genesis.hash().as_slice());
        times.range(..=activation_time).for_each(|time| fork_id.update(&time.to_be_bytes()));
        let time = activation_time.max(genesis.header().timestamp);
        let (spec, blobs) = (self.chain.spec(time), genesis.config.blob_schedule_blob_params());
        let (precompiles, of_fork) = match spec.fork {
            Fork::Cancun => (Precompiles::cancun(), &blobs.cancun),
            Fork::Prague => (Precompiles::prague(), &blobs.prague),
            Fork::Osaka => (Precompiles::osaka(), &blobs.osaka),
        };
        let of_prague = SystemContract::prague(Some(spec.deposit_contract));
        let of_prague = of_prague.into_iter().filter(|_| spec.fork >= Fork::Prague);
        EthForkConfig {
            activation_time,
            blob_schedule: *blobs.active_scheduled_params_at_timestamp(time).unwrap_or(of_fork),
            chain_id: spec.chain_id,
            fork_id: fork_id.finalize().to_be_bytes().into(),
            precompiles: precompiles
                .addresses()
                .filter_map(|address| precompiles.get(address))
                .map(|precompile| (precompile.id().name().to_owned(), *precompile.address()))
                .collect(),
            system_contracts: of_prague.chain(SystemContract::cancun()).collect(),
        }
    }

    /// What external execution clients need for the rules of a fork, and this chain does not have.
    #[must_use]
    pub fn missing_for_clients(&self, fork: Fork) -> Vec<String> {
        let config = &self.chain.genesis.config;
        let mut missing: Vec<String> = [Fork::Cancun]
            .into_iter()
            .chain(Fork::TIMED)
            .filter(|it| *it <= fork && !config.blob_schedule.contains_key(it.name()))
            .map(|fork| format!("config.blobSchedule.{fork} in the genesis"))
            .collect();
        if fork >= Fork::Prague {
            if config.deposit_contract_address.is_none() {
                missing.push("config.depositContractAddress in the genesis".to_owned());
            }
            let [_, _, of_requests @ ..] = system_contracts();
            for (address, _) in of_requests {
                if self.account(self.head().number, address).is_ok_and(|it| !it.has_code()) {
                    missing.push(format!("the system contract at {address}"));
                }
            }
        }
        missing
    }
}
