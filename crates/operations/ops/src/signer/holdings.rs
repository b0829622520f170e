//! The money that depends on a validator key. A signer signs no transfers on L1, so that money is
//! out of reach while the key is in a signer, and lost if the key cannot leave a token.

use alloy::{
    primitives::{Address, Bytes, U256},
    providers::Provider as _,
};
use ande_client::{
    amount::format_tokens,
    deployment::signer,
    provider::client,
    send::{Call, l1_manager, submit},
    text::note,
};
use ande_config::NodeConfig;
use ande_contracts::AndeConsensus;
use ande_l1::{L1Client, Terms, TxRequest};
use ande_primitives::ValidatorKey;
use eyre::{ContextCompat as _, Result, WrapErr as _};

/// An L1 balance up to 0.01 ether counts as gas money for leaving jail.
const GAS_MONEY: U256 = U256::from_limbs([10_000_000_000_000_000, 0, 0, 0]);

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
        let consensus = AndeConsensus::new(contracts.consensus, l1(config)?.provider());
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
            let consensus = AndeConsensus::new(contracts.consensus, l1(config)?.provider());
            let id = consensus.idOfSigner(key).call().await.wrap_err("cannot read L1")?;
            if id == 0 {
                return Ok(None);
            }
            let owner = consensus.getValidator(id).call().await.wrap_err("cannot read L1")?.owner;
            l1(config)?.tip_recipient(owner).await?
        }
        (configured, _) => configured,
    };
    Ok(recipient.filter(|recipient| *recipient != key))
}

pub(super) fn l1(config: &NodeConfig) -> Result<L1Client> {
    let l1 = config.contracts().and_then(|l1| Some((l1.rpc_urls.first()?, l1.chain_id)));
    let (url, chain_id) = l1.wrap_err("the chain has no L1")?;
    client(url, chain_id)
}

/// Sends the L1 balance of a key that no node uses any more, once its pending transactions are mined.
pub(super) async fn move_ether(config: &NodeConfig, key: &ValidatorKey, to: Address) -> Result<()> {
    let manager = l1_manager(l1(config)?, &signer(key)).await?;
    manager.wait_for_pending().await?;
    let probe = Call::raw(to, Bytes::new()).value(U256::from(1)).request(key.address());
    let gas = manager.client().estimate_gas(&probe).await?;
    let (value, fees) = manager.spendable(gas).await?;
    note(&format!("sending {} ether to the posting key {to}", format_tokens(value)));
    let request = TxRequest { value, gas_limit: Some(gas), ..TxRequest::call(to, Bytes::new()) };
    submit(&manager, &request, Terms { fees: Some(fees), ..Terms::default() }).await.map(drop)
}
