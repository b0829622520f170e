//! Sends a command's calls with a key, or collects them for an account whose key is elsewhere.

use std::{cell::RefCell, path::PathBuf};

use alloy::{
    primitives::{Address, B256},
    providers::{DynProvider, Provider as _},
    rpc::types::{
        Log, TransactionReceipt,
        simulate::{SimBlock, SimCallResult, SimulatePayload},
    },
    signers::local::PrivateKeySigner,
};
use ande_contracts::Reverted;
use eyre::{Result, ensure};
use serde::Serialize;
use url::Url;

use crate::{
    provider::provider,
    send::{Call, safe_batch, send},
    text::note,
};

/// The account that makes a command's calls.
#[derive(Debug)]
pub enum Account {
    /// The key signs and sends each call.
    Key(Box<PrivateKeySigner>),
    /// The calls are printed. The address is that of the key, if one was given.
    DryRun(Option<Address>),
    /// A Safe or a hardware wallet sends the calls later.
    External {
        /// The Safe or the wallet.
        address: Address,
        /// The file for a Safe batch. Without it, the calls are printed.
        batch: Option<PathBuf>,
    },
}

/// Makes the calls of one command: [`Self::send`] takes each call, and [`Self::finish`] ends the
/// command.
#[derive(Debug)]
pub struct Sender {
    account: Account,
    steps: RefCell<Vec<Step>>,
}

/// A sent or planned transaction.
#[derive(Debug, Serialize)]
pub struct Step {
    /// The equivalent `cast` command, without the key.
    pub cast: String,
    /// Hash, once it is in a block.
    pub transaction: Option<B256>,
    /// Gas used.
    pub gas: Option<u64>,
    #[serde(skip)]
    call: Call,
    #[serde(skip)]
    url: Url,
}

impl Sender {
    /// Creates a sender that makes its calls as `account`.
    pub fn new(account: Account) -> Self {
        Self { account, steps: RefCell::default() }
    }

    /// Creates a sender that signs and sends each call with `key`.
    pub fn with_key(key: PrivateKeySigner) -> Self {
        Self::new(Account::Key(Box::new(key)))
    }

    /// Returns the account's address. Only a dry run without a key has none.
    pub fn address(&self) -> Option<Address> {
        match &self.account {
            Account::Key(key) => Some(key.address()),
            Account::DryRun(address) => *address,
            Account::External { address, .. } => Some(*address),
        }
    }

    /// Returns the key, if calls are sent.
    pub(crate) fn key(&self) -> Option<&PrivateKeySigner> {
        match &self.account {
            Account::Key(key) => Some(key),
            Account::DryRun(_) | Account::External { .. } => None,
        }
    }

    /// Returns whether calls are sent.
    pub const fn sends(&self) -> bool {
        matches!(self.account, Account::Key(_))
    }

    /// Returns whether a Safe or a hardware wallet will send the calls.
    pub(crate) const fn is_external(&self) -> bool {
        matches!(self.account, Account::External { .. })
    }

    /// Sends a call to the chain at `url` and returns its receipt, or only records the call.
    ///
    /// # Errors
    /// The simulation reverts, in which case nothing was sent, or sending fails.
    pub async fn send(&self, url: &Url, call: Call) -> Result<Option<TransactionReceipt>> {
        let cast = call.cast(url);
        let (cast, receipt) = match &self.account {
            // The command is only a record of the transaction, so API keys are removed.
            Account::Key(key) => {
                (ande_util::secrets::without_secrets(&cast), Some(send(url, &call, key).await?))
            }
            Account::DryRun(_) => (cast, None),
            // With `--from`, `cast` rejects a wallet that has selected another account.
            Account::External { address, .. } => (format!("{cast} --from {address}"), None),
        };
        let (transaction, gas) =
            receipt.as_ref().map(|it| (it.transaction_hash, it.gas_used)).unzip();
        self.steps.borrow_mut().push(Step { cast, transaction, gas, call, url: url.clone() });
        Ok(receipt)
    }

    /// Returns the steps. For a Safe or a hardware wallet it also simulates the calls, and writes
    /// the batch if one was requested.
    ///
    /// # Errors
    /// The calls are for more than one chain, or the batch cannot be written.
    pub async fn finish(self) -> Result<Vec<Step>> {
        let steps = self.steps.into_inner();
        let Account::External { address, batch } = self.account else { return Ok(steps) };
        let Some(Step { url, .. }) = steps.first() else {
            note("no transaction is needed");
            return Ok(steps);
        };
        ensure!(steps.iter().all(|step| step.url == *url), "the calls are for different chains");
        let chain = provider(url)?;
        let calls: Vec<Call> = steps.iter().map(|step| step.call.clone()).collect();
        warn_of_reverts(&chain, address, &calls).await;
        let Some(file) = batch else {
            note("append your wallet's flag, such as --ledger or --trezor, to each command");
            return Ok(steps);
        };
        let chain_id = chain.get_chain_id().await?;
        ensure!(
            !chain.get_code_at(address).await?.is_empty(),
            "there is no Safe at {address} on chain {chain_id}; for a hardware wallet, pass --dry-run"
        );
        safe_batch::write(&file, chain_id, address, &calls)?;
        note(&format!(
            "import {} into the Transaction Builder of the Safe {address} on chain {chain_id}",
            file.display()
        ));
        Ok(steps)
    }
}

/// Warns of a call that would revert. That is no error, because a Safe may collect signatures for a
/// call whose time has not come yet.
async fn warn_of_reverts(chain: &DynProvider, from: Address, calls: &[Call]) {
    let results = match simulate(chain, from, calls).await {
        Ok(results) => results,
        Err(error) => return note(&format!("cannot simulate the calls: {error}")),
    };
    if let Some((number, Err(reverted))) = (1..).zip(results).find(|(_, result)| result.is_err()) {
        note(&format!("call {number} would revert now: {reverted}"));
    }
}

/// Simulates calls one after the other, and returns the logs or the revert reason of each.
///
/// # Errors
/// The endpoint does not respond, or lacks `eth_simulateV1`.
pub(crate) async fn simulate(
    chain: &DynProvider,
    from: Address,
    calls: &[Call],
) -> Result<Vec<Result<Vec<Log>, Reverted>>> {
    let block = SimBlock::default().extend_calls(calls.iter().map(|call| call.request(from)));
    let blocks = chain.simulate(&SimulatePayload::default().extend(block)).await?;
    let results: Vec<_> = blocks.into_iter().flat_map(|block| block.calls).collect();
    ensure!(results.len() == calls.len(), "the endpoint did not simulate every call");
    let outcome = |result: SimCallResult| {
        // Some clients return the revert data only in the error.
        let data = result.error.and_then(|error| error.data).unwrap_or(result.return_data);
        if result.status { Ok(result.logs) } else { Err(Reverted::decode(data)) }
    };
    Ok(results.into_iter().map(outcome).collect())
}
