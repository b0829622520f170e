//! Empties a voting key's accounts on the rollup, also through a remote signer.

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559},
    primitives::{Address, Bytes, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_primitives::{
    Domain,
    fees::{AndeFees, FUND},
};
use ande_signing::remote_signer::{L1Transaction, Statement, StatementSigner};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use url::Url;

use crate::{
    pending_transaction::PendingTransaction,
    provider::provider,
    send::{Call, refused, send},
};

/// A voting key as an account on the rollup.
#[derive(Debug)]
pub struct VotingAccount {
    key: Box<dyn StatementSigner>,
    url: Url,
    rollup: DynProvider,
    /// Not taken from the node, which could name L1 and so get signatures that are valid there.
    chain_id: u64,
}

/// The amounts of a sweep, in wei.
#[derive(Debug)]
pub struct Swept {
    /// The refunds taken from the fee fund.
    pub refunds: U256,
    /// The key's balance, less the gas.
    pub ether: U256,
    /// The amount that the fee fund still owes.
    pub owed: U256,
}

impl VotingAccount {
    /// Connects to the rollup node at `url`. `chain_id` must come from the user.
    pub fn new(key: Box<dyn StatementSigner>, url: Url, chain_id: u64) -> Result<Self> {
        Ok(Self { key, rollup: provider(&url)?, url, chain_id })
    }

    /// Pays the key's refunds and ether to `to`. `payer` supplies missing gas.
    pub async fn sweep(
        &self,
        to: Address,
        payer: Option<&PrivateKeySigner>,
        dry_run: bool,
    ) -> Result<Swept> {
        let from = self.key.validator();
        ensure!(
            !to.is_zero() && to != from,
            "{to} cannot be the recipient; pass another with --to"
        );
        let (refunds, owed) =
            self.refunds().await.wrap_err_with(|| format!("cannot read {}", self.url))?;
        if !dry_run && !refunds.is_zero() {
            let input = AndeFees::withdrawCall { to }.abi_encode().into();
            self.send(self.prepare(FUND, input).await?, payer).await?;
        }
        let mut transfer = self.prepare(to, Bytes::new()).await?;
        transfer.value = self.rollup.get_balance(from).await?.saturating_sub(cost(&transfer));
        let ether = transfer.value;
        if !dry_run && !ether.is_zero() {
            self.send(transfer, None).await?;
        }
        Ok(Swept { refunds, ether, owed })
    }

    /// Returns what the fee fund has credited to the key, and what it still owes.
    async fn refunds(&self) -> Result<(U256, U256)> {
        if self.rollup.get_code_at(FUND).await?.is_empty() {
            return Ok((U256::ZERO, U256::ZERO));
        }
        let input = AndeFees::accountsCall { account: self.key.validator() }.abi_encode();
        let request = TransactionRequest::default().to(FUND).input(input.into());
        let found = AndeFees::accountsCall::abi_decode_returns(&self.rollup.call(request).await?)?;
        Ok((U256::from(found.earned), U256::from(found.owed)))
    }

    async fn prepare(&self, to: Address, input: Bytes) -> Result<TxEip1559> {
        let from = self.key.validator();
        let request = TransactionRequest::default().from(from).to(to).input(input.clone().into());
        let gas = self.rollup.estimate_gas(request).await.map_err(|error| refused(error.into()))?;
        let fees = self.rollup.estimate_eip1559_fees().await?;
        Ok(TxEip1559 {
            chain_id: self.chain_id,
            nonce: self.rollup.get_transaction_count(from).await?,
            // The estimate of a transfer has no ether, which a contract may need gas to accept.
            gas_limit: gas.saturating_mul(2),
            max_fee_per_gas: fees.max_fee_per_gas,
            max_priority_fee_per_gas: fees.max_priority_fee_per_gas,
            to: to.into(),
            input,
            ..TxEip1559::default()
        })
    }

    /// Signs first, so that `payer` sends no gas money for a transaction that the signer rejects.
    async fn send(&self, transaction: TxEip1559, payer: Option<&PrivateKeySigner>) -> Result<()> {
        let from = self.key.validator();
        // A transaction's digest has no domain, and every signer of the chain serves this one.
        let domain = Domain::new(0, Address::ZERO, transaction.chain_id);
        let statement = Statement::Transaction(L1Transaction {
            chain_id: transaction.chain_id,
            nonce: transaction.nonce,
            tip: U256::from(transaction.max_priority_fee_per_gas),
            max_fee: U256::from(transaction.max_fee_per_gas),
            gas: transaction.gas_limit,
            to: transaction.to.into_to().unwrap_or_default(),
            value: transaction.value,
            input: transaction.input.clone(),
        });
        let signature = self.key.sign(&domain, statement).await?.parts()?;
        let missing = cost(&transaction).saturating_sub(self.rollup.get_balance(from).await?);
        if !missing.is_zero() {
            let remedy = "the voting key has no gas: pass --key or --keystore of an account with \
                          ether on the rollup";
            let gas_money = Call::raw(from, Bytes::new()).value(missing).chain_id(self.chain_id);
            send(&self.rollup, &gas_money, payer.wrap_err(remedy)?).await.wrap_err(remedy)?;
        }
        let transaction = transaction.into_signed(signature).into();
        let receipt =
            PendingTransaction { chain: self.rollup.root(), from, transaction }.send().await?;
        let receipt = receipt.wrap_err("another transaction took the nonce; try again")?;
        ensure!(receipt.status(), "transaction {} reverted", receipt.transaction_hash);
        Ok(())
    }
}

/// Returns the most that a transaction's gas can cost.
fn cost(transaction: &TxEip1559) -> U256 {
    U256::from(transaction.gas_limit) * U256::from(transaction.max_fee_per_gas)
}
