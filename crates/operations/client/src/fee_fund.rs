//! Deploys the fee fund on the rollup, gives it ether and reads its accounts.

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, B256, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionReceipt,
    sol_types::SolCall as _,
};
use ande_contracts::CREATE2_FACTORY;
use ande_primitives::fees::{AndeFees, FUND};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use crate::{
    amount::format_tokens,
    base_fee,
    provider::provider,
    send::Call,
    sender::{Sender, Step},
};

/// The result of a command.
#[derive(Debug, Default, Serialize)]
pub struct Outcome {
    /// The sent or planned transactions.
    pub steps: Vec<Step>,
    /// The number of the withdrawal to L1, if the command started one.
    number: Option<u64>,
    /// Empty after a dry run.
    pub state: String,
}

/// A connection to the rollup, with the paying account.
#[derive(Debug)]
pub struct FeeFund {
    /// The rollup node.
    pub url: Url,
    provider: DynProvider,
    chain_id: u64,
    /// The paying account.
    pub sender: Sender,
    has_fund: bool,
}

impl FeeFund {
    /// Connects to the rollup node at `url`, which must serve the `trusted` chain ID. Without one,
    /// the node may only serve a development chain or `test_chain_id`.
    pub async fn open(
        url: Url,
        sender: Sender,
        trusted: Option<u64>,
        test_chain_id: u64,
    ) -> Result<Self> {
        let provider = provider(&url)?;
        let code = provider.get_code_at(FUND).await;
        let code = code.wrap_err_with(|| format!("the rollup node at {url} does not respond"))?;
        let chain_id = provider.get_chain_id().await?;
        match trusted {
            Some(trusted) => ensure!(
                chain_id == trusted,
                "the node at {url} serves chain {chain_id} instead of {trusted}; pass another --node"
            ),
            // A transaction for a test chain's ID can spend nothing on another chain.
            None => ensure!(
                chain_id == test_chain_id || ande_l1::is_development_chain_id(chain_id),
                "only the node says that the rollup is chain {chain_id}, and a dishonest node could \
                 have you pay on another chain: pass --network, --config, or --consensus with \
                 --l1-rpc"
            ),
        }
        Ok(Self { url, provider, chain_id, sender, has_fund: !code.is_empty() })
    }

    /// Sends a `withdraw` or `collect` call of the fund, and describes its payment to `to`.
    pub async fn pay_out(self, call: Call, to: Address) -> Result<Outcome> {
        let (mut done, receipt) = self.send(call).await?;
        if let Some(paid) = receipt.as_ref().and_then(|it| it.decoded_log::<AndeFees::PaidOut>()) {
            let (ether, number) = (format_tokens(paid.amount), paid.number);
            done.number = Some(number);
            done.state = format!(
                "withdrew {ether} ether to {to}; after the delay, run: ande bridge claim {number}"
            );
        } else if let Some(paid) = receipt.and_then(|it| it.decoded_log::<AndeFees::Withdrawn>()) {
            done.state = format!("paid {} ether to {to} on the rollup", format_tokens(paid.amount));
        }
        Ok(done)
    }

    /// Deploys the fund, unless it exists.
    pub async fn deploy(self) -> Result<Outcome> {
        if self.has_fund {
            let state = format!("the fee fund is already deployed at {FUND}");
            return Ok(Outcome { state, ..Outcome::default() });
        }
        ensure!(
            !self.provider.get_code_at(CREATE2_FACTORY).await?.is_empty(),
            "the chain lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its \
             presigned transaction (github.com/Arachnid/deterministic-deployment-proxy), which \
             needs \"unprotectedTransactions\": true in the genesis file's config, and run this \
             command again"
        );
        let input = [B256::ZERO.as_slice(), &AndeFees::BYTECODE].concat();
        let (mut done, receipt) = self.send(Call::raw(CREATE2_FACTORY, input.into())).await?;
        done.state.extend(receipt.map(|_| format!("deployed the fee fund at {FUND}")));
        Ok(done)
    }

    /// Raises a base fee of zero to one wei, on a chain whose fees are on.
    pub async fn raise_base_fee(self) -> Result<Outcome> {
        let done = |state: &str| Ok(Outcome { state: state.into(), ..Outcome::default() });
        if !base_fee::is_zero(&self.provider).await? {
            return done("the base fee is already above zero");
        }
        let fees: serde_json::Value =
            self.provider.raw_request("ande_getFees".into(), [(); 0]).await?;
        ensure!(
            !fees["pricing"].is_null(),
            "fees are off, and a base fee would end free gas permanently; wait until `ande fees` \
             shows a floor"
        );
        let key = self.sender.key().wrap_err(
            "the transactions must reach one block together, so this command needs --key or \
             --keystore, and has no dry run",
        )?;
        base_fee::raise(&self.provider, self.chain_id, key).await?;
        done("raised the base fee to 1 wei")
    }

    /// Gives the fund `amount` wei.
    pub async fn sponsor(self, amount: U256) -> Result<Outcome> {
        self.check_fund()?;
        let (mut done, receipt) =
            self.send(Call::new(FUND, &AndeFees::fundCall {}).value(amount)).await?;
        done.state
            .extend(receipt.map(|_| format!("gave the fee fund {} ether", format_tokens(amount))));
        Ok(done)
    }

    /// Fails unless the fund is deployed.
    pub fn check_fund(&self) -> Result<()> {
        ensure!(
            self.has_fund,
            "the chain at {} has no fee fund; run `ande fees deploy` first",
            self.url
        );
        Ok(())
    }

    /// Returns an account's earnings, and fails if it has none.
    pub async fn earned(&self, account: Address) -> Result<U256> {
        let input = AndeFees::accountsCall { account }.abi_encode();
        let call = RawCallBuilder::new_raw(&self.provider, input.into()).to(FUND);
        let found = AndeFees::accountsCall::abi_decode_returns(&call.call().await?)?;
        ensure!(
            found.earned != 0,
            "{account} has nothing to collect, and the fund owes it {} ether; the fund credits \
             refunds to the validator key",
            format_tokens(U256::from(found.owed))
        );
        Ok(U256::from(found.earned))
    }

    /// Passes the command's only call to the sender. A call that is not sent has no receipt.
    async fn send(self, call: Call) -> Result<(Outcome, Option<TransactionReceipt>)> {
        let receipt = self.sender.send(&self.url, call.chain_id(self.chain_id)).await?;
        Ok((Outcome { steps: self.sender.finish().await?, ..Outcome::default() }, receipt))
    }
}
