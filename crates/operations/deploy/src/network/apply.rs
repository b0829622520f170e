//! Sends the remaining transactions of a network, and writes its files.

use std::path::PathBuf;

use alloy::{
    primitives::{Address, B256},
    signers::local::PrivateKeySigner,
};
use ande_client::text::note;
use ande_config::{NetworkContracts, NetworkFile};
use eyre::{Context as _, Result, ensure, eyre};
use serde::Serialize;

use super::{genesis::missing_note, init::KEY_FILE, plan::Prepared, verify};
use crate::{
    deployer::{Deployer, require_balance},
    genesis::GENESIS_FILE,
    history,
    journal::JOURNAL_FILE,
    step::Step,
    write::write_durably,
};

/// A deployed network.
#[derive(Debug, Serialize)]
pub struct Applied {
    network_file: PathBuf,
    genesis_hash: B256,
    contracts: NetworkContracts,
    missing_predeploys: Vec<&'static str>,
    /// The number of transactions that this run sent.
    sent: usize,
    /// The name and the address of each contract.
    #[serde(skip)]
    pub deployed: Vec<(String, Address)>,
    /// The number of validators whose registration launches the chain.
    #[serde(skip)]
    pub validators: usize,
}

impl Prepared {
    /// Sends the remaining transactions, and writes `genesis.json` and `network.json`. Calls
    /// `read_key` only if a transaction remains, and reads `deployer.key` if that returns no key.
    ///
    /// # Errors
    /// A transaction fails, or the result differs from the file. A later call continues.
    pub async fn apply(
        mut self,
        read_key: impl FnOnce() -> Result<Option<PrivateKeySigner>>,
    ) -> Result<Applied> {
        let (before, count) = (self.done.len(), self.launch.steps.len());
        if !self.launch.genesis.missing.is_empty() {
            note(&missing_note(&self.launch.genesis.missing));
        }
        if before < count {
            let key = self.key(read_key()?)?;
            self.begin().await?;
            let deployer = Deployer { l1: &self.l1, key: &key, journal: self.journal.clone() };
            let announce =
                |nonce: u64, step: &Step| note(&format!("[{}/{count}] {}", nonce + 1, step.title));
            self.done = deployer.send((0, &self.launch.steps), before, announce).await?;
        } else if !self.file.with_file_name(NetworkFile::NAME).exists() {
            let (deployer, steps) = (self.launch.spec.deployer, (0, &self.launch.steps[..]));
            self.done = history::read_confirmed(&self.l1, &self.journal, deployer, steps).await?;
            ensure!(
                self.done.len() == count && self.done.iter().all(|it| it.fault.is_none()),
                "a reorg has changed the last transactions; run this command again"
            );
        }
        let network = self.finish().await?;
        Ok(Applied {
            network_file: self.file.with_file_name(NetworkFile::NAME),
            genesis_hash: network.genesis_hash,
            contracts: network.contracts,
            missing_predeploys: self.launch.genesis.missing.clone(),
            sent: count - before,
            deployed: self.launch.contracts().map(|it| (it.label.clone(), it.address)).collect(),
            validators: self.launch.spec.validators.owners.len(),
        })
    }

    fn key(&self, given: Option<PrivateKeySigner>) -> Result<PrivateKeySigner> {
        let deployer = self.launch.spec.deployer;
        let key = match given {
            Some(key) => key,
            None => ande_signing::keys::read_validator_key(&self.file.with_file_name(KEY_FILE))
                .map(|key| PrivateKeySigner::from_signing_key(key.signing_key().clone()))
                .wrap_err("pass the deployer's key with --key or --keystore")?,
        };
        ensure!(
            key.address() == deployer,
            "the key is that of {}, but the file names the deployer {deployer}",
            key.address()
        );
        Ok(key)
    }

    /// Writes the genesis before L1 gets its hash, and keeps a deployment from starting without
    /// the ether to finish.
    async fn begin(&self) -> Result<()> {
        let Self { file, launch, journal, done, .. } = self;
        let (network, genesis) =
            (file.with_file_name(NetworkFile::NAME), file.with_file_name(GENESIS_FILE));
        let is_foreign =
            genesis.exists() && done.is_empty() && !file.with_file_name(JOURNAL_FILE).exists();
        for (file, is_in_the_way) in [(&network, network.exists()), (&genesis, is_foreign)] {
            ensure!(!is_in_the_way, "{} is not from this deployment; move it away", file.display());
        }
        if done.is_empty() {
            let plan = self.plan().await?;
            require_balance(launch.spec.deployer, plan.balance, plan.required_balance)
                .map_err(|error| eyre!("{error}; `ande network plan` shows the remaining cost"))?;
        }
        journal.save()?;
        write_durably(&genesis, &launch.genesis.text)
    }

    /// Writes `network.json` once the deployment passes the checks of `verify`. An existing file
    /// stays, because the team may have scheduled forks or fees in it.
    async fn finish(&self) -> Result<NetworkFile> {
        let Self { file, l1, launch, journal, done, .. } = self;
        let (path, network) =
            (file.with_file_name(NetworkFile::NAME), launch.network_file(done[0].block)?);
        if path.exists() {
            let differences = verify::compare_network_file(&network, &NetworkFile::read(&path)?)?;
            ensure!(
                differences.is_empty(),
                "the contracts are deployed, but {} differs from the file; move it away to have it \
                 written again:\n  {}",
                path.display(),
                differences.join("\n  ")
            );
            note("the network was already deployed; nothing was sent");
            return Ok(network);
        }
        note("verifying the contracts");
        let differences = verify::compare_contracts(l1, launch, done[0].block).await?.differences;
        ensure!(
            differences.is_empty(),
            "the contracts differ from the file:\n  {}",
            differences.join("\n  ")
        );
        journal.replace(done.iter().map(|included| included.signed).collect())?;
        write_durably(&file.with_file_name(GENESIS_FILE), &launch.genesis.text)?;
        network.write(&path)?;
        Ok(network)
    }
}
