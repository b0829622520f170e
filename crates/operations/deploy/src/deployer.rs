//! Sends the steps of a deployment, one at a time.

use alloy::{
    primitives::{Address, Bytes, U256},
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
};
use ande_client::{
    send::{ether, explain, local_key},
    text::note,
};
use ande_l1::{L1Error, Terms, TxError, TxManager, TxRequest, spare_gas};
use eyre::{Context as _, Result, bail, ensure};

use crate::{
    history::{self, Included},
    journal::{Journal, Signed},
    l1::L1,
    step::Step,
};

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

    /// Sends the steps that have the nonces from `first` on, except the `done` first ones, and waits
    /// until all are confirmed. `announce` gets each nonce beforehand.
    pub(crate) async fn send(
        &self,
        (first, steps): (u64, &[Step]),
        mut done: usize,
        announce: impl Fn(u64, &Step),
    ) -> Result<Vec<Included>> {
        let (l1, journal, count) = (self.l1, self.journal.clone(), first + steps.len() as u64);
        let record = move |nonce, hash| {
            journal.add(Signed { nonce, hash, block: None }).map_err(std::io::Error::other)
        };
        // Each step follows in the next block. If a reorg removes one, the manager sends it again.
        let key = local_key(self.key)?;
        let manager = TxManager::for_command(l1.client.clone(), key, 1, Box::new(record));
        loop {
            for (nonce, step) in (first..).zip(steps).skip(done) {
                announce(nonce, step);
                Box::pin(self.complete(&manager, nonce, step)).await.wrap_err_with(|| {
                    format!("stopped at transaction {} of {count} ({})", nonce + 1, step.title)
                })?;
            }
            let all = (first, steps);
            let included =
                history::read_confirmed(l1, &self.journal, manager.address(), all).await?;
            included.iter().try_for_each(require_no_fault)?;
            done = included.len();
            if done == steps.len() {
                return Ok(included);
            }
            note("a reorg has removed the last transactions; sending them again");
        }
    }

    /// Sends those of the account's first steps whose nonces are unused. An earlier run may have had
    /// other arguments, so a used nonce only needs to have created the contracts of its step.
    pub(crate) async fn resume(&self, steps: &[Step]) -> Result<()> {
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
    pub(crate) async fn append(&self, steps: &[Step]) -> Result<()> {
        let used = self.l1.client.mined_nonce(self.key.address()).await?;
        self.send_unless_pending(used, steps).await
    }

    /// Without a journal, a pending transaction may not be ours to replace.
    async fn send_unless_pending(&self, first: u64, steps: &[Step]) -> Result<()> {
        let account = self.key.address();
        if steps.is_empty() {
            return Ok(());
        }
        ensure!(
            self.l1.client.pending_nonce(account).await? <= first,
            "another transaction from {account} is pending: try again once it is included"
        );
        self.send((first, steps), 0, |_, _| {}).await.map(drop)
    }

    /// Sends the transaction of a step, and waits until a block has used its nonce.
    async fn complete(&self, manager: &TxManager, nonce: u64, step: &Step) -> Result<()> {
        let (l1, deployer) = (self.l1, self.key.address());
        let terms = Terms { nonce: Some(nonce), ..Terms::default() };
        let sent = loop {
            match self.request(manager, nonce, step).await {
                Ok(request) => break manager.send_once(&request, terms).await,
                // The estimate ran on a state from which a reorg had removed an earlier step.
                Err(TxError::WouldRevert(_)) if l1.client.mined_nonce(deployer).await? < nonce => {}
                Err(error) => break Err(error),
            }
        };
        match sent {
            Ok(receipt) => {
                let (hash, block) = (receipt.transaction_hash, receipt.block_number);
                self.journal.add(Signed { nonce, hash, block })?;
                if receipt.status() {
                    return Ok(());
                }
            }
            // A transaction of an earlier run can be included at any moment, and make this one fail.
            Err(_) if l1.client.mined_nonce(deployer).await? > nonce => {}
            Err(TxError::Unconfirmed { hash, reason, .. }) => {
                bail!("{hash} is not included, and {reason}; running the command again is safe")
            }
            Err(error) => {
                let error = explain(manager, error).await;
                bail!("{error:#}; running the command again is safe");
            }
        }
        require_no_fault(&history::inspect(l1, &self.journal, deployer, nonce, step).await?)
    }

    /// Returns the transaction of a step, once all earlier steps are in a block.
    async fn request(
        &self,
        manager: &TxManager,
        nonce: u64,
        step: &Step,
    ) -> Result<TxRequest, TxError> {
        let (l1, deployer) = (self.l1, self.key.address());
        manager.wait_for_nonce(nonce).await?;
        let (to, input, rehearsed) = match step.shared() {
            // The addresses of the later contracts depend on this nonce being used.
            Some(shared) if !l1.client.code(shared).await?.is_empty() => {
                (Some(deployer), Bytes::new(), 0)
            }
            _ => (step.to, step.input.clone(), step.gas),
        };
        let call = TransactionRequest { to: Some(to.into()), ..TransactionRequest::default() };
        let call = call.from(deployer).value(step.value).input(input.clone().into());
        // A failed transaction would use up the nonce. After a reorg the estimate can be far too
        // low, so the rehearsal sets a minimum.
        let gas = match l1.client.estimate_gas(&call).await {
            Err(L1Error::Reverted(reverted)) => return Err(TxError::WouldRevert(reverted)),
            estimate => estimate?.max(rehearsed),
        };
        if gas > l1.max_gas {
            return Err(TxError::Refused(format!(
                "it needs {gas} gas, but L1 allows {}",
                l1.max_gas
            )));
        }
        let gas_limit = Some((gas + spare_gas(l1.is_amsterdam)).min(l1.max_gas));
        Ok(TxRequest { to: to.into(), input, value: step.value, gas_limit, blobs: None })
    }
}

fn require_no_fault(included: &Included) -> Result<()> {
    let Some(fault) = &included.fault else { return Ok(()) };
    bail!("{fault}; run this command again, which continues or names the remedy")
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
