//! Empties a voting key's accounts on the rollup, also through a remote signer.

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes, U256},
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_l1::{Terms, TxError, TxKey, TxManager, TxRequest};
use ande_primitives::{
    Domain,
    fees::{AndeFees, FUND},
};
use ande_signing::remote_signer::StatementSigner;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use url::Url;

use crate::{
    provider::client,
    send::{Call, explain, rollup_manager, send, submit},
};

/// A voting key as an account on the rollup.
#[derive(Debug)]
pub struct VotingAccount {
    manager: TxManager,
    url: Url,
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
    /// Connects to the rollup node at `url`. `chain_id` must come from the user, because the node
    /// could name L1 and so get signatures that are valid there.
    pub fn new(key: Box<dyn StatementSigner>, url: Url, chain_id: u64) -> Result<Self> {
        // A transaction's digest has no domain, and every signer of the chain serves this one.
        let key = TxKey::Remote(key.into(), Domain::new(0, Address::ZERO, chain_id));
        Ok(Self { manager: rollup_manager(client(&url, chain_id)?, key), url })
    }

    /// Pays the key's refunds and ether to `to`. `payer` supplies missing gas.
    pub async fn sweep(
        &self,
        to: Address,
        payer: Option<&PrivateKeySigner>,
        dry_run: bool,
    ) -> Result<Swept> {
        let from = self.manager.address();
        ensure!(
            !to.is_zero() && to != from,
            "{to} cannot be the recipient; pass another with --to"
        );
        let (refunds, owed) =
            self.refunds().await.wrap_err_with(|| format!("cannot read {}", self.url))?;
        if !dry_run && !refunds.is_zero() {
            let input = AndeFees::withdrawCall { to }.abi_encode().into();
            self.withdraw(&self.prepare(FUND, input).await?, payer).await?;
        }
        let transfer = self.prepare(to, Bytes::new()).await?;
        let (ether, fees) = self.manager.spendable(transfer.gas_limit.unwrap_or_default()).await?;
        if !dry_run && !ether.is_zero() {
            let terms = Terms { fees: Some(fees), ..Terms::default() };
            submit(&self.manager, &TxRequest { value: ether, ..transfer }, terms).await?;
        }
        Ok(Swept { refunds, ether, owed })
    }

    /// Returns what the fee fund has credited to the key, and what it still owes.
    async fn refunds(&self) -> Result<(U256, U256)> {
        let (rollup, account) = (self.manager.client(), self.manager.address());
        if rollup.code(FUND).await?.is_empty() {
            return Ok((U256::ZERO, U256::ZERO));
        }
        let found =
            rollup.call(FUND, &AndeFees::accountsCall { account }, BlockId::latest()).await?;
        Ok((U256::from(found.earned), U256::from(found.owed)))
    }

    async fn prepare(&self, to: Address, input: Bytes) -> Result<TxRequest> {
        let estimated = Call::raw(to, input.clone()).request(self.manager.address());
        let gas = self.manager.client().estimate_gas(&estimated).await?;
        // The estimate of a transfer has no ether, which a contract may need gas to accept.
        Ok(TxRequest { gas_limit: Some(gas.saturating_mul(2)), ..TxRequest::call(to, input) })
    }

    /// Tries without gas money first, so that `payer` sends none for a call that the signer rejects.
    async fn withdraw(&self, request: &TxRequest, payer: Option<&PrivateKeySigner>) -> Result<()> {
        let (manager, rollup) = (&self.manager, self.manager.client());
        let (_, fees) = manager.spendable(request.gas_limit.unwrap_or_default()).await?;
        let terms = Terms { fees: Some(fees), ..Terms::default() };
        match Box::pin(manager.send_once(request, terms)).await {
            Ok(receipt) => {
                ensure!(receipt.status(), "transaction {} reverted", receipt.transaction_hash);
                return Ok(());
            }
            Err(TxError::InsufficientFunds { .. }) => {}
            Err(error) => return Err(explain(manager, error).await),
        }
        let remedy = "the voting key has no gas: pass --key or --keystore of an account with ether \
                      on the rollup";
        let needed = manager.unaffordable().borrow().wrap_err(remedy)?;
        let missing = needed.saturating_sub(rollup.balance(manager.address()).await?);
        let gas_money = Call::raw(manager.address(), Bytes::new()).value(missing);
        let gas_money = gas_money.chain_id(rollup.chain_id());
        send(&self.url, &gas_money, payer.wrap_err(remedy)?).await.wrap_err(remedy)?;
        submit(manager, request, terms).await.map(drop)
    }
}
