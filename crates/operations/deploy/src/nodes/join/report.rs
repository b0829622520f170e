//! The result of setting up a node: its addresses, and the operator's next steps.

use std::path::PathBuf;

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, U256},
};
use ande_client::{amount::format_tokens, send::quoted, text::note};
use ande_config::{NetworkFile, NodeConfig};
use ande_contracts::{AndeAttesters, AndeBridge, AndeConsensus};
use ande_l1::L1Client;
use ande_primitives::NodeId;
use eyre::{ContextCompat as _, Result};
use serde::Serialize;
use url::Url;

use super::role::Role;

/// The public parts of a node's keys.
#[derive(Debug, Default, Serialize)]
pub struct Keys {
    /// Address of the voting key.
    pub validator: Option<Address>,
    /// Identity on the peer network.
    pub node: Option<NodeId>,
    /// Address of the key that pays for posting batches.
    pub poster: Option<Address>,
    /// Address of the key that signs withdrawal roots.
    pub attester: Option<Address>,
}

/// Result of setting up a node.
#[derive(Debug, Serialize)]
pub struct Joined {
    /// Path of `node.toml`.
    pub config: PathBuf,
    /// Name of the network, which only a network file has.
    pub network: Option<String>,
    /// Chain ID of the rollup.
    pub l2_chain_id: u64,
    /// Chain ID of L1.
    pub l1_chain_id: u64,
    /// Hash of the rollup's genesis block, if a network file names it.
    pub genesis_hash: Option<B256>,
    /// Address of `AndeConsensus`.
    pub consensus: Address,
    /// Address of `AndeSequencerCoordinator`.
    pub coordinator: Address,
    /// The keys that the node's role needs.
    #[serde(flatten)]
    pub keys: Keys,
    /// What the operator does next, in order.
    pub next: Vec<NextStep>,
}

/// One thing that the operator must do.
#[derive(Debug, Serialize)]
pub struct NextStep {
    /// The instruction.
    pub what: String,
    /// The command that carries it out, if there is one.
    pub command: Option<String>,
}

impl Joined {
    /// Reads from L1 what the next steps need. `file` is the final path of `config`.
    pub(super) async fn new(
        network: Option<&NetworkFile>,
        config: &NodeConfig,
        role: &Role,
        keys: Keys,
        file: PathBuf,
    ) -> Result<Self> {
        let l1 = &config.l1;
        let client = L1Client::new(&l1.rpc_urls, l1.chain_id, l1.timeout)?;
        let flag = format!("--config {}", quoted(&file.to_string_lossy()));
        let mut next = Vec::new();
        if let (Role::Validator(validator), Some(poster)) = (role, keys.poster) {
            next = registration(&client, l1.consensus, poster, &flag, &validator.endpoint).await?;
        }
        if let (Some(network), Some(attester)) = (network, keys.attester) {
            check_committee(&client, network, attester).await?;
        }
        next.push(NextStep {
            what: "Start the node:".into(),
            command: Some(format!("ande-node {flag}")),
        });
        Ok(Self {
            config: file,
            network: network.map(|network| network.name.clone()),
            l2_chain_id: config.chain.l2_chain_id,
            l1_chain_id: l1.chain_id,
            genesis_hash: network.map(|network| network.genesis_hash),
            consensus: l1.consensus,
            coordinator: l1.coordinator,
            keys,
            next,
        })
    }
}

/// Returns the steps that fund and register a validator.
async fn registration(
    client: &L1Client,
    consensus: Address,
    poster: Address,
    config_flag: &str,
    endpoint: &Url,
) -> Result<Vec<NextStep>> {
    let at = BlockId::latest();
    let contract = client.call(consensus, &AndeConsensus::configCall {}, at).await?;
    let token = client.call(consensus, &AndeConsensus::stakeTokenCall {}, at).await?;
    let stake = format_tokens(U256::from(contract.minStake));
    let owner = match contract.permissioned {
        true => "the account that the chain's owner has allowed",
        false => "an account of yours",
    };
    let endpoint = quoted(endpoint.as_str().trim_end_matches('/'));
    Ok(vec![
        NextStep {
            what: format!("Send ether on L1 to {poster}, which pays for posting batches."),
            command: None,
        },
        NextStep {
            what: format!(
                "Register with the keystore of {owner}. That account owns the stake, and needs \
                 ether and at least {stake} tokens of {token}:"
            ),
            command: Some(format!(
                "ande validator register {config_flag} --endpoint {endpoint} --stake {stake} \
                 --keystore owner.json"
            )),
        },
    ])
}

/// Warns if the bridge would ignore the signatures of `attester`.
async fn check_committee(
    client: &L1Client,
    network: &NetworkFile,
    attester: Address,
) -> Result<()> {
    let at = BlockId::latest();
    let bridge = network
        .contracts
        .bridge
        .wrap_err("this network has no bridge, so it needs no attesters")?;
    let verifier = client.call(bridge, &AndeBridge::verifierCall {}, at).await?;
    let committee = client.call(verifier, &AndeAttesters::committeeCall {}, at).await?;
    if !committee.keys.contains(&attester) {
        note(&format!(
            "{attester} is not in the bridge's committee: have its members give this key a seat \
             (docs/chain-owners/repair.md), or replace attester.key with the key that the committee lists"
        ));
    }
    Ok(())
}
