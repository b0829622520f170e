//! `ande validator sweep`: empties a voting key's accounts on the rollup, also through a remote
//! signer.

use std::path::PathBuf;

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559},
    primitives::{Address, Bytes, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_client::{
    address::parse_address,
    amount::format_tokens,
    pending_transaction::PendingTransaction,
    provider::provider,
    send::{Call, refused, send},
};
use ande_fees::{AndeFees, FUND};
use ande_primitives::Domain;
use ande_signing::{L1Transaction, Statement, StatementSigner};
use clap::Args;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde_json::json;
use url::Url;

use crate::{
    commands::bridge::Payer, config_file::local_url, deployment::ChainArgs, output::Output,
    voting_key,
};

#[derive(Debug, Args)]
pub(crate) struct SweepArgs {
    /// JSON-RPC endpoint of a rollup node [default: the configured node]
    #[arg(long, value_name = "URL")]
    node: Option<Url>,
    /// Chain ID of the rollup [default: that of the configuration]
    #[arg(long, value_name = "ID")]
    l2_chain_id: Option<u64>,
    /// Key file of the voting key [default: the configuration's validator key or signer]
    #[arg(long, value_name = "FILE")]
    signer_key: Option<PathBuf>,
    /// Recipient on the rollup [default: the paying account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    #[command(flatten)]
    payer: Payer,
    /// Only show the amounts
    #[arg(long)]
    dry_run: bool,
}

/// A voting key as an account on the rollup.
struct Account {
    key: Box<dyn StatementSigner>,
    rollup: DynProvider,
    /// Not taken from the node, which could name L1 and so get signatures that are valid there.
    chain_id: u64,
}

impl SweepArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let config = chain.node()?;
        let key: Box<dyn StatementSigner> = match (&self.signer_key, &config) {
            (Some(file), _) => Box::new(ande_keys::read_validator_key(file)?),
            (None, config) => voting_key::open(
                config.as_ref().wrap_err("no voting key: pass --config or --signer-key")?,
            )?,
        };
        let chain_id = self.l2_chain_id.or(config.as_ref().map(|it| it.chain.l2_chain_id));
        let chain_id = chain_id.wrap_err("no chain ID: pass --config or --l2-chain-id")?;
        let url = match (self.node, config) {
            (Some(url), _) => url,
            (None, config) => {
                let config = config.wrap_err("no rollup node: pass --node or --config")?;
                local_url(config.ops_listen).parse()?
            }
        };
        let (from, payer) = (key.validator(), self.payer.key()?);
        let to = self.to.or(payer.as_ref().map(PrivateKeySigner::address));
        let to = to.wrap_err("no recipient: pass --to, --key or --keystore")?;
        ensure!(
            !to.is_zero() && to != from,
            "{to} cannot be the recipient; pass another with --to"
        );
        let account = Account { key, rollup: provider(&url)?, chain_id };
        let (refunds, owed) =
            account.refunds().await.wrap_err_with(|| format!("cannot read {url}"))?;
        if !self.dry_run && !refunds.is_zero() {
            let input = AndeFees::withdrawCall { to }.abi_encode().into();
            account.send(account.prepare(FUND, input).await?, payer.as_ref()).await?;
        }
        let mut transfer = account.prepare(to, Bytes::new()).await?;
        transfer.value = account.rollup.get_balance(from).await?.saturating_sub(cost(&transfer));
        let ether = transfer.value;
        if !self.dry_run && !ether.is_zero() {
            account.send(transfer, None).await?;
        }
        let [refunds, ether, owed] = [refunds, ether, owed].map(format_tokens);
        let verb = if self.dry_run { "would pay" } else { "paid" };
        let mut text = format!(
            "{verb} {refunds} ether of refunds and {ether} ether of {from} to {to} on the rollup\n"
        );
        if owed != "0" {
            text +=
                &format!("the fee fund still owes {owed} ether: run this again once it has paid\n");
        }
        let done = json!({
            "dry_run": self.dry_run, "to": to, "refunds": refunds, "ether": ether, "owed": owed,
        });
        output.show(&done, |_| text)
    }
}

impl Account {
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
