//! `ande network apply`: sends the remaining transactions, and writes the network's files.

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::BlockId,
    primitives::{Address, Bytes, U256},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use ande_client::{
    pending_transaction::PendingTransaction,
    send::refused,
    text::{note, table},
};
use ande_config::NetworkFile;
use ande_l1::spare_gas;
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde_json::json;

use super::{
    KEY_FILE, Target,
    genesis::GENESIS_FILE,
    history::{self, JOURNAL_FILE, Signed},
    plan::{Prepared, ether, missing_note, require_success},
    verify, write_durably,
};
use crate::{commands::bridge::payer::Payer, deployment::signer, output::Output};

/// The arguments of `ande network apply`. Without a flag for the key, it reads `deployer.key`.
#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    payer: Payer,
}

impl ApplyArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let mut prepared = Prepared::new(&self.target).await?;
        let (before, count) = (prepared.done.len(), prepared.launch.steps.len());
        if !prepared.launch.genesis.missing.is_empty() {
            note(&missing_note(&prepared.launch.genesis.missing));
        }
        if before < count {
            let key = self.key(prepared.launch.spec.deployer)?;
            self.begin(&prepared).await?;
            for nonce in before..count {
                let title = prepared.launch.steps[nonce].title.clone();
                note(&format!("[{}/{count}] {title}", nonce + 1));
                prepared.complete(nonce as u64, &key).await.wrap_err_with(|| {
                    format!("stopped at transaction {} of {count} ({title})", nonce + 1)
                })?;
            }
        }
        let network = self.finish(&mut prepared).await?;
        let result = json!({
            "network_file": self.target.beside(NetworkFile::NAME),
            "genesis_hash": network.genesis_hash,
            "contracts": network.contracts,
            "missing_predeploys": prepared.launch.genesis.missing,
            "sent": count - before,
        });
        output.show(&result, |_| {
            let contracts = prepared.launch.contracts();
            let rows: Vec<_> =
                contracts.map(|it| vec![it.name.to_owned(), it.address.to_string()]).collect();
            format!(
                "{}\nThe network is deployed, and the deployer has no power over it. Publish {}, {} \
                 and {JOURNAL_FILE}.\nThe chain launches when all {} validators have registered.\n",
                table(&["CONTRACT", "ADDRESS"], &rows),
                self.target.file.display(),
                NetworkFile::NAME,
                prepared.launch.spec.validators.owners.len()
            )
        })
    }

    fn key(&self, deployer: Address) -> Result<PrivateKeySigner> {
        let key = match self.payer.key()? {
            Some(key) => key,
            None => ande_keys::read_validator_key(&self.target.beside(KEY_FILE))
                .map(|key| signer(&key))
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
    async fn begin(&self, prepared: &Prepared) -> Result<()> {
        let Prepared { launch, journal, done, .. } = prepared;
        let (network, genesis) =
            (self.target.beside(NetworkFile::NAME), self.target.beside(GENESIS_FILE));
        let is_foreign = genesis.exists() && done.is_empty() && !journal.path.exists();
        for (file, is_in_the_way) in [(&network, network.exists()), (&genesis, is_foreign)] {
            ensure!(!is_in_the_way, "{} is not from this deployment; move it away", file.display());
        }
        if done.is_empty() {
            let plan = prepared.plan().await?;
            require_balance(launch.spec.deployer, plan.balance, plan.required_balance)?;
        }
        journal.save()?;
        write_durably(&genesis, &launch.genesis.text)
    }

    /// Writes `network.json` once the deployment passes the checks of `verify`. An existing file
    /// stays, because the team may have scheduled forks or fees in it.
    async fn finish(&self, prepared: &mut Prepared) -> Result<NetworkFile> {
        let Prepared { l1, launch, journal, done } = prepared;
        let (path, network) =
            (self.target.beside(NetworkFile::NAME), launch.network_file(done[0].block)?);
        if path.exists() {
            let differences = verify::of_network_file(&network, &NetworkFile::read(&path)?)?;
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
        let differences = verify::of_contracts(l1, launch, done[0].block).await?.differences;
        ensure!(
            differences.is_empty(),
            "the contracts differ from the file:\n  {}",
            differences.join("\n  ")
        );
        journal.signed = done.iter().map(|included| included.signed).collect();
        journal.save()?;
        write_durably(&self.target.beside(GENESIS_FILE), &launch.genesis.text)?;
        network.write(&path)?;
        Ok(network)
    }
}

impl Prepared {
    /// Sends the transaction of a step, and waits until a block has used its nonce.
    async fn complete(&mut self, nonce: u64, key: &PrivateKeySigner) -> Result<()> {
        let sent = self.send(nonce, key).await;
        // A transaction of an earlier run can be included at any moment, and make this one fail.
        if sent.is_err() && self.l1.client.mined_nonce(key.address()).await? <= nonce {
            return sent;
        }
        let included = history::inspect(&self.l1, &self.launch, &self.journal, nonce).await?;
        require_success(&included)?;
        self.done.push(included);
        Ok(())
    }

    async fn send(&mut self, nonce: u64, key: &PrivateKeySigner) -> Result<()> {
        let transaction = self.transaction(nonce).await?;
        let (max_fee, tip) = (transaction.max_fee_per_gas, transaction.max_priority_fee_per_gas);
        let (from, most) = (key.address(), U256::from(max_fee) * U256::from(transaction.gas_limit));
        require_balance(from, self.l1.client.balance(from).await?, most)?;
        let signature = key.sign_hash_sync(&transaction.signature_hash())?;
        let transaction = TxEnvelope::from(transaction.into_signed(signature));
        self.journal.signed.push(Signed { nonce, hash: *transaction.tx_hash(), max_fee, tip });
        self.journal.save()?;
        let pending = PendingTransaction { chain: self.l1.provider.root(), from, transaction };
        pending.send().await.map(drop).wrap_err("running the command again is safe")
    }

    async fn transaction(&self, nonce: u64) -> Result<TxEip1559> {
        let Self { l1, launch, journal, .. } = self;
        let (step, deployer) = (&launch.steps[nonce as usize], launch.spec.deployer);
        let (to, input, rehearsed) = match step.shared() {
            // The addresses of the later contracts depend on this nonce being used.
            Some(shared) if l1.has_code(shared).await? => (Some(deployer), Bytes::new(), 0),
            _ => (step.to, step.input.clone(), launch.gas[nonce as usize]),
        };
        let request = TransactionRequest { to: Some(to.into()), ..TransactionRequest::default() };
        let request = request.from(deployer).input(input.clone().into());
        let estimate = l1.provider.estimate_gas(request).block(BlockId::latest()).await;
        // A failed transaction would use up the nonce. An endpoint that lags by a block can
        // estimate far too little, so the rehearsal sets a minimum.
        let gas = estimate.map_err(|error| refused(error.into()))?.max(rehearsed);
        ensure!(gas <= l1.max_gas, "it needs {gas} gas, but L1 allows {}", l1.max_gas);
        let fees = l1.provider.estimate_eip1559_fees().await?;
        let (mut max_fee, mut tip) = (fees.max_fee_per_gas, fees.max_priority_fee_per_gas);
        if let Some(earlier) = journal.of(nonce).next() {
            // A mempool replaces a transaction only for fees that are higher by a tenth.
            let raised = |fee: u128| fee.saturating_add(fee / 8 + 1);
            (max_fee, tip) = (max_fee.max(raised(earlier.max_fee)), tip.max(raised(earlier.tip)));
        }
        Ok(TxEip1559 {
            chain_id: launch.spec.l1_chain_id,
            nonce,
            gas_limit: (gas + spare_gas(l1.is_amsterdam)).min(l1.max_gas),
            max_fee_per_gas: max_fee,
            max_priority_fee_per_gas: tip,
            to: to.into(),
            input,
            ..TxEip1559::default()
        })
    }
}

fn require_balance(deployer: Address, balance: U256, required: U256) -> Result<()> {
    ensure!(
        balance >= required,
        "the deployer has too little ether: send at least {} ether to {deployer} on L1, and run \
         this command again; `ande network plan` shows the remaining cost",
        ether(required - balance)
    );
    Ok(())
}
