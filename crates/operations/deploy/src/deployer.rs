//! Sends the steps of a deployment, one at a time.

use std::time::Duration;

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::BlockId,
    primitives::{Address, B256, Bytes, U256},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use ande_client::{amount::format_units, pending_transaction::PendingTransaction, send::refused};
use ande_l1::spare_gas;
use eyre::{Context as _, Result, bail, ensure};

use crate::{
    history::{self, Included, Journal, Signed},
    l1::L1,
    step::Step,
};

/// Interval at which an endpoint on this machine is polled for a receipt.
const LOCAL_POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The account that sends the steps.
pub(crate) struct Deployer<'a> {
    pub(crate) l1: &'a L1,
    pub(crate) key: &'a PrivateKeySigner,
    pub(crate) journal: Journal,
}

impl<'a> Deployer<'a> {
    /// Creates a deployer that writes no journal.
    pub(crate) fn new(l1: &'a L1, key: &'a PrivateKeySigner) -> Self {
        Self { l1, key, journal: Journal::default() }
    }

    /// Sends the steps with the nonces from `first` on. `announce` gets each nonce beforehand.
    pub(crate) async fn send(
        &mut self,
        first: u64,
        steps: &[Step],
        announce: impl Fn(u64, &Step),
    ) -> Result<Vec<Included>> {
        let (mut done, count) = (Vec::new(), first + steps.len() as u64);
        for (nonce, step) in (first..).zip(steps) {
            announce(nonce, step);
            done.push(Box::pin(self.complete(nonce, step)).await.wrap_err_with(|| {
                format!("stopped at transaction {} of {count} ({})", nonce + 1, step.title)
            })?);
        }
        Ok(done)
    }

    /// Sends those of the account's first steps whose nonces are unused. An earlier run may have had
    /// other arguments, so a used nonce only needs to have created the contracts of its step.
    pub(crate) async fn resume(&mut self, steps: &[Step]) -> Result<()> {
        let account = self.key.address();
        let used = self.l1.client.mined_nonce(account).await?;
        let (done, remaining) = steps.split_at(steps.len().min(usize::try_from(used)?));
        for contract in done.iter().flat_map(|step| &step.contracts) {
            ensure!(
                self.l1.has_code(contract.address).await?,
                "{account} has been used for other transactions; choose an unused owner key"
            );
        }
        self.send_unless_pending(used, remaining).await
    }

    /// Sends steps whose nonces do not matter.
    pub(crate) async fn append(&mut self, steps: &[Step]) -> Result<()> {
        let used = self.l1.client.mined_nonce(self.key.address()).await?;
        self.send_unless_pending(used, steps).await
    }

    /// Without a journal, a pending transaction may not be ours to replace.
    async fn send_unless_pending(&mut self, first: u64, steps: &[Step]) -> Result<()> {
        let account = self.key.address();
        ensure!(
            steps.is_empty()
                || self.l1.provider.get_transaction_count(account).pending().await? <= first,
            "another transaction from {account} is pending: try again once it is included"
        );
        self.send(first, steps, |_, _| {}).await.map(drop)
    }

    /// Sends the transaction of a step, and waits until a block has used its nonce.
    async fn complete(&mut self, nonce: u64, step: &Step) -> Result<Included> {
        let (l1, deployer) = (self.l1, self.key.address());
        // A transaction of an earlier run can be included at any moment, and make this one fail.
        if let Err(error) = self.sign_and_send(nonce, step).await
            && l1.client.mined_nonce(deployer).await? <= nonce
        {
            return Err(error);
        }
        let included = history::inspect(l1, &self.journal, deployer, nonce, step).await?;
        if let Some(fault) = &included.fault {
            bail!("{fault}; run this command again, which continues or names the remedy");
        }
        Ok(included)
    }

    async fn sign_and_send(&mut self, nonce: u64, step: &Step) -> Result<()> {
        let (from, transaction) = (self.key.address(), self.transaction(nonce, step).await?);
        let (max_fee, tip) = (transaction.max_fee_per_gas, transaction.max_priority_fee_per_gas);
        let most = U256::from(max_fee) * U256::from(transaction.gas_limit) + step.value;
        require_balance(from, self.l1.client.balance(from).await?, most)?;
        let signature = self.key.sign_hash_sync(&transaction.signature_hash())?;
        let transaction = TxEnvelope::from(transaction.into_signed(signature));
        let hash = *transaction.tx_hash();
        self.journal.signed.push(Signed { nonce, hash, max_fee, tip });
        self.journal.save()?;
        let pending = PendingTransaction { chain: self.l1.provider.root(), from, transaction };
        tokio::select! {
            sent = pending.send() => sent.map(drop).wrap_err("running the command again is safe"),
            // A local chain mines at once, and the usual polling would slow every devnet's start.
            () = self.wait_for_receipt(hash), if self.l1.provider.client().is_local() => Ok(()),
        }
    }

    async fn wait_for_receipt(&self, hash: B256) {
        while !matches!(self.l1.provider.get_transaction_receipt(hash).await, Ok(Some(_))) {
            tokio::time::sleep(LOCAL_POLL_INTERVAL).await;
        }
    }

    async fn transaction(&self, nonce: u64, step: &Step) -> Result<TxEip1559> {
        let (l1, journal, deployer) = (self.l1, &self.journal, self.key.address());
        let (to, input, rehearsed) = match step.shared() {
            // The addresses of the later contracts depend on this nonce being used.
            Some(shared) if l1.has_code(shared).await? => (Some(deployer), Bytes::new(), 0),
            _ => (step.to, step.input.clone(), step.gas),
        };
        let request = TransactionRequest { to: Some(to.into()), ..TransactionRequest::default() };
        let request = request.from(deployer).value(step.value).input(input.clone().into());
        let estimate = l1.provider.estimate_gas(request).block(BlockId::latest()).await;
        // A failed transaction would use up the nonce. An endpoint that lags by a block can
        // estimate far too little, so the rehearsal sets a minimum.
        let gas = estimate.map_err(|error| refused(error.into()))?.max(rehearsed);
        ensure!(gas <= l1.max_gas, "it needs {gas} gas, but L1 allows {}", l1.max_gas);
        let fees = l1.provider.estimate_eip1559_fees().await?;
        let (mut max_fee, mut tip) = (fees.max_fee_per_gas, fees.max_priority_fee_per_gas);
        if let Some(earlier) = journal.signed_for(nonce).next() {
            // A mempool replaces a transaction only for fees that are higher by a tenth.
            let raised = |fee: u128| fee.saturating_add(fee / 8 + 1);
            (max_fee, tip) = (max_fee.max(raised(earlier.max_fee)), tip.max(raised(earlier.tip)));
        }
        Ok(TxEip1559 {
            chain_id: l1.client.chain_id(),
            nonce,
            gas_limit: (gas + spare_gas(l1.is_amsterdam)).min(l1.max_gas),
            max_fee_per_gas: max_fee,
            max_priority_fee_per_gas: tip,
            to: to.into(),
            value: step.value,
            input,
            ..TxEip1559::default()
        })
    }
}

pub(crate) fn require_balance(deployer: Address, balance: U256, required: U256) -> Result<()> {
    ensure!(
        balance >= required,
        "the deployer has too little ether: send at least {} ether to {deployer} on L1, and run \
         this command again",
        ether(required - balance)
    );
    Ok(())
}

/// Formats wei as ether, rounded up to six decimals.
pub fn ether(wei: U256) -> String {
    format_units(wei.div_ceil(U256::from(10u64.pow(12))), 6)
}
