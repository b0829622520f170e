//! The money that depends on a validator key. A signer signs no transfers on L1, so that money is
//! out of reach while the key is in a signer, and lost if the key cannot leave a token.

use std::time::Duration;

use alloy::{
    network::TransactionBuilder as _,
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
};
use ande_client::{amount::format_tokens, deployment::signer, provider::provider, text::note};
use ande_config::NodeConfig;
use ande_contracts::AndeConsensus;
use ande_l1::L1Client;
use ande_primitives::ValidatorKey;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};

/// An L1 balance up to 0.01 ether counts as gas money for leaving jail.
const GAS_MONEY: U256 = U256::from_limbs([10_000_000_000_000_000, 0, 0, 0]);
/// Timeout for the key's pending transactions, and for the transfer of its ether.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Holdings {
    /// The ID of the validator that the key owns.
    owns: Option<u32>,
    /// The key's L1 balance, if it is more than gas money.
    pub(super) ether: Option<U256>,
    receives_tips: bool,
}

impl Holdings {
    pub(crate) async fn read(config: &NodeConfig, key: Address) -> Result<Self> {
        let receives_tips = tip_recipient(config, key).await?.is_none();
        let Some(contracts) = config.contracts() else {
            return Ok(Self { owns: None, ether: None, receives_tips });
        };
        let consensus = AndeConsensus::new(contracts.consensus, l1(config)?);
        let id = consensus.idOfOwner(key).call().await.wrap_err("cannot read L1")?;
        let balance = consensus.provider().get_balance(key).await.wrap_err("cannot read L1")?;
        let ether = Some(balance).filter(|balance| *balance > GAS_MONEY);
        Ok(Self { owns: Some(id).filter(|id| *id != 0), ether, receives_tips })
    }

    /// Describes each kind of money, with the way to move it.
    pub(crate) fn objections(&self) -> Vec<(String, &'static str)> {
        let stake = self.owns.map(|id| {
            let remedy = "give it another owner with `ande validator offer` and `accept`";
            (format!("the validator key owns the stake of validator {id}"), remedy)
        });
        let ether = self.ether.map(|balance| {
            let remedy =
                "send the ether to the posting key, as `ande signer move --move-ether` does";
            (format!("the validator key has {} ether on L1", format_tokens(balance)), remedy)
        });
        let tips = self.receives_tips.then(|| {
            let remedy = "set consensus.fee_recipient to another account";
            ("the validator key receives the tips of its blocks".to_owned(), remedy)
        });
        [stake, ether, tips].into_iter().flatten().collect()
    }
}

/// Returns the account that gets the tips of a validator key's blocks, unless the key itself does.
pub(super) async fn tip_recipient(config: &NodeConfig, key: Address) -> Result<Option<Address>> {
    let recipient = match (config.fee_recipient, config.contracts()) {
        (None, Some(contracts)) => {
            let consensus = AndeConsensus::new(contracts.consensus, l1(config)?);
            let id = consensus.idOfSigner(key).call().await.wrap_err("cannot read L1")?;
            if id == 0 {
                return Ok(None);
            }
            let owner = consensus.getValidator(id).call().await.wrap_err("cannot read L1")?.owner;
            let client = L1Client::new(&contracts.rpc_urls, contracts.chain_id, contracts.timeout)?;
            client.tip_recipient(owner).await?
        }
        (configured, _) => configured,
    };
    Ok(recipient.filter(|recipient| *recipient != key))
}

pub(super) fn l1(config: &NodeConfig) -> Result<DynProvider> {
    let url = config.contracts().and_then(|l1| l1.rpc_urls.first());
    provider(url.wrap_err("the chain has no L1")?)
}

/// Sends the L1 balance of a key that no node uses any more, once its pending transactions are mined.
pub(super) async fn move_ether(config: &NodeConfig, key: &ValidatorKey, to: Address) -> Result<()> {
    let (l1, from) = (l1(config)?, key.address());
    let transfer = async {
        while l1.get_transaction_count(from).pending().await?
            > l1.get_transaction_count(from).await?
        {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let request = TransactionRequest::default().with_from(from).with_to(to);
        let gas = l1.estimate_gas(request.clone().with_value(U256::from(1))).await?;
        let fees = l1.estimate_eip1559_fees().await?;
        let cost = U256::from(gas) * U256::from(fees.max_fee_per_gas);
        let value = l1.get_balance(from).await?.saturating_sub(cost);
        note(&format!("sending {} ether to the posting key {to}", format_tokens(value)));
        let request = request
            .with_value(value)
            .with_gas_limit(gas)
            .with_max_fee_per_gas(fees.max_fee_per_gas)
            .with_max_priority_fee_per_gas(fees.max_priority_fee_per_gas);
        let wallet = ProviderBuilder::new().wallet(signer(key)).connect_provider(l1.root().clone());
        let hash = *wallet.send_transaction(request).await?.tx_hash();
        loop {
            if let Some(receipt) = l1.get_transaction_receipt(hash).await? {
                ensure!(receipt.status(), "transaction {hash} reverted");
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(TRANSFER_TIMEOUT, transfer).await.wrap_err("L1 has not mined it")?
}
