//! The connection to L1, and the checks of `network.toml` that need it.

use std::time::Duration;

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
    providers::{DynProvider, Provider as _},
};
use ande_client::{amount::format_tokens, provider::provider, text::note};
use ande_config::RawData;
use ande_contracts::{AndeToken, CREATE2_FACTORY, CREATE2_FACTORY_CODE};
use ande_l1::{L1Block, L1Client, Timing, check_timing, unless_refused};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use url::Url;

use super::{
    rehearsal::max_transaction_gas,
    source::Source,
    spec::{Spec, Token},
};

/// Timeout for one L1 request.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The default of a node's `l1.poll_interval_ms`.
const NODE_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Code size of a key with an EIP-7702 delegation. A contract is longer.
const DELEGATION_BYTES: usize = 23;

/// An endpoint of the L1 that the file names.
pub(super) struct L1 {
    pub(super) provider: DynProvider,
    pub(super) client: L1Client,
    pub(super) is_amsterdam: bool,
    /// The highest gas limit of one transaction.
    pub(super) max_gas: u64,
    has_blobs: bool,
}

impl L1 {
    /// Connects, and checks the chain ID.
    pub(super) async fn connect(url: &Url, source: &Source, spec: &Spec) -> Result<Self> {
        let provider = provider(url)?;
        let served = provider.get_chain_id().await;
        let served = served.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?;
        if served != spec.l1_chain_id {
            let text = format!("differs from chain {served}, which --l1-rpc serves; correct one");
            source.problem("l1.chain_id", text);
        }
        source.check()?;
        let latest = provider.get_block(BlockId::latest()).await?;
        let latest = latest.wrap_err("the L1 endpoint returned no latest block")?;
        let (gas_limit, has_blobs) =
            (latest.header.gas_limit, latest.header.excess_blob_gas.is_some());
        let is_amsterdam = L1Block::from(latest).is_amsterdam;
        // The next block's gas limit can be lower by 1/1024.
        let max_gas = max_transaction_gas(is_amsterdam).min(gas_limit - gas_limit / 1_024);
        let client = L1Client::new(std::slice::from_ref(url), served, TIMEOUT)?;
        client.wait_out_rate_limits();
        Ok(Self { provider, client, is_amsterdam, max_gas, has_blobs })
    }

    pub(super) async fn has_code(&self, address: Address) -> Result<bool> {
        Ok(!self.client.code(address).await?.is_empty())
    }

    /// Checks that the network can work on this L1.
    ///
    /// # Errors
    /// Lists every wrong value with its line.
    pub(super) async fn check(&self, source: &Source, spec: &Spec) -> Result<()> {
        ensure!(
            self.client.code(CREATE2_FACTORY).await? == CREATE2_FACTORY_CODE.parse::<Bytes>()?,
            "L1 lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its presigned \
             transaction (github.com/Arachnid/deterministic-deployment-proxy)"
        );
        for (index, proposer) in spec.owner.proposers.iter().enumerate() {
            if self.client.code(*proposer).await?.len() <= DELEGATION_BYTES {
                let text = "is not a contract on L1; name a deployed multisig, such as a Safe";
                source.problem(&format!("owner.proposers[{index}]"), text);
            }
        }
        for (index, attester) in spec.bridge.iter().flat_map(|it| &it.committee.keys).enumerate() {
            if self.client.code(*attester).await?.len() > DELEGATION_BYTES {
                let text = "is a contract; name the key with which the attester's node signs";
                source.problem(&format!("bridge.attesters[{index}].address"), text);
            }
        }
        if let Token::Existing(token) = spec.token {
            self.check_token(source, spec, token).await?;
        }
        if !self.has_blobs && spec.settings.batch_data != RawData::Calldata {
            source.problem("batches.data", "must be \"calldata\", because this L1 has no blobs");
        }
        self.check_timing(source, spec).await?;
        source.check()
    }

    async fn check_token(&self, source: &Source, spec: &Spec, token: Address) -> Result<()> {
        let (key, latest) = ("stake_token.address", BlockId::latest());
        if !self.has_code(token).await? {
            source.problem(key, "is not a contract on L1; check the address");
            return Ok(());
        }
        let decimals = self.client.call(token, &AndeToken::decimalsCall {}, latest).await;
        let supply = self.client.call(token, &AndeToken::totalSupplyCall {}, latest).await;
        match (decimals, supply) {
            (Ok(18), Ok(supply)) if supply >= spec.launch_stake() => {}
            (Ok(18), Ok(supply)) => source.problem(
                key,
                format!(
                    "has a supply of {}, but the validators need {}; lower validators.min_stake",
                    format_tokens(supply),
                    format_tokens(spec.launch_stake())
                ),
            ),
            (Ok(decimals), Ok(_)) => {
                source.problem(key, format!("has {decimals} decimals; name a token with 18"));
            }
            (Err(error), _) | (_, Err(error)) => {
                source.problem(key, format!("must be an ERC-20 token: {error}"));
            }
        }
        note("the stake token must not rebase or charge a fee on transfers, which is not checked");
        Ok(())
    }

    /// Applies the check with which a node rejects epochs that are too short for L1's finality.
    async fn check_timing(&self, source: &Source, spec: &Spec) -> Result<()> {
        let (settings, finality) = (&spec.settings, spec.settings.l1_finality);
        let tag = finality.tag(self.client.latest_number().await?);
        if unless_refused(self.client.block(tag).await)?.flatten().is_none() {
            source.problem("l1.finality", "names a block that L1 lacks; use { depth = BLOCKS }");
        }
        let timing = Timing::at_best(
            Duration::from_millis(settings.block_time_ms),
            Duration::from_millis(settings.batch_interval_ms),
            NODE_POLL_INTERVAL,
        );
        let epoch = u64::from(spec.rotation_interval) * u64::from(spec.windows_per_epoch);
        if let Err(error) = check_timing(epoch, &timing.measured(&self.client, finality).await?) {
            source.problem("chain.windows_per_epoch", format!("is too low: {error}"));
        }
        Ok(())
    }
}
