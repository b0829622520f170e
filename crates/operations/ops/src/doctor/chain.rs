//! Checks of the L1 endpoints, the contracts and the validator's registration.

use alloy::primitives::{Address, B256, U256};
use ande_client::{send::quoted, text::plain};
use ande_config::NodeConfig;
use ande_contracts::AndeConsensus;
use ande_l1::{DeploymentError, L1Client, L1Error};
use ande_net::http_client::is_loopback;
use ande_preflight::PreflightError;
use ande_util::clock::now_ms;
use url::Url;

use super::{
    clock,
    files::Identities,
    finding::{Findings, whole},
    network::host,
};
use crate::{diagnosis::CLOCK_SKEW_MS, nodes::ask_one};

/// Runs the node's startup checks against each L1 endpoint. Returns whether at least one endpoint
/// serves this chain.
pub(super) async fn settlement(
    http: &reqwest::Client,
    config: &NodeConfig,
    genesis: B256,
    findings: &mut Findings,
) -> bool {
    let mut served = false;
    for url in &config.l1.rpc_urls {
        let mut one = config.clone();
        one.l1.rpc_urls = vec![url.clone()];
        match ande_preflight::check_settlement(&one, genesis).await {
            Ok(()) => served = true,
            Err(PreflightError::Deployment(rare @ DeploymentError::HaltTooSoon { .. })) => {
                served = true;
                let remedy = "shorten these settings on all validators, or have the contract \
                    owner raise haltTimeout";
                findings.warning("timing", rare.to_string(), remedy);
            }
            Err(PreflightError::UnsafeContract(risk)) => {
                served = true;
                findings.warning("unsafe-settings", risk, "see docs/operators/configure.md");
            }
            Err(error) => {
                // The endpoint serves this chain even though the settings do not fit.
                served |= matches!(
                    error,
                    PreflightError::Timing(_)
                        | PreflightError::UnsafeSettings(_)
                        | PreflightError::Deployment(
                            DeploymentError::NoFinalBlock(_)
                                | DeploymentError::NoBlobs
                                | DeploymentError::NoStaging
                        )
                );
                refused(url, &error, findings);
            }
        }
        clocks(http, config, url, findings).await;
    }
    served
}

fn refused(url: &Url, error: &PreflightError, findings: &mut Findings) {
    let (check, remedy) = match error {
        PreflightError::Timing(_) => (
            "timing",
            "correct the timing as the message says, or the chain will stall at every epoch \
             boundary",
        ),
        PreflightError::Deployment(DeploymentError::WrongChainId { .. })
        | PreflightError::Deployment(DeploymentError::L1(L1Error::WrongChainId { .. })) => {
            ("l1-chain-id", "correct l1.chain_id, or use an endpoint of the right chain")
        }
        PreflightError::Deployment(DeploymentError::NoCode(_)) => (
            "contract-missing",
            "correct l1.consensus and l1.coordinator, or check that the endpoint serves the right \
             chain",
        ),
        PreflightError::Deployment(
            DeploymentError::WrongContract { .. } | DeploymentError::DomainMismatch { .. },
        ) => ("contract-wrong", "correct l1.consensus and l1.coordinator; they may be swapped"),
        PreflightError::Deployment(
            DeploymentError::CoordinatorMismatch { .. } | DeploymentError::ConsensusMismatch { .. },
        ) => (
            "contracts-apart",
            "correct l1.consensus and l1.coordinator: both must come from the same deployment",
        ),
        PreflightError::Deployment(DeploymentError::L2ChainMismatch { .. }) => {
            ("l2-chain-id", "correct chain.l2_chain_id, or use the contracts of this chain")
        }
        PreflightError::Deployment(DeploymentError::GenesisMismatch { .. }) => (
            "genesis-mismatch",
            "use the genesis file that the contracts were deployed for: block 0 differs",
        ),
        PreflightError::Deployment(DeploymentError::NoFinalBlock(_)) => (
            "l1-finality",
            "wait until L1 finalizes a block; on an L1 without finality, set l1.finality to the \
             depth of its deepest possible reorg",
        ),
        PreflightError::Deployment(DeploymentError::NoBlobs) => (
            "l1-blobs",
            "try another endpoint first; if the L1 has no blobs, change the DA setting \
             (docs/chain-owners/data-availability.md)",
        ),
        PreflightError::Deployment(DeploymentError::NoStaging) => (
            "l1-blobs",
            "change the setting on one validator at a time \
             (docs/chain-owners/data-availability.md)",
        ),
        PreflightError::UnsafeSettings(_) => {
            ("unsafe-settings", "correct these settings before the launch")
        }
        _ => ("l1-unreachable", "correct l1.rpc_urls, or start the L1 node"),
    };
    findings.fault(check, format!("{}: {}", host(url), whole(error)), remedy);
}

/// Compares the local clock with the endpoint's clock and with the latest L1 block.
async fn clocks(http: &reqwest::Client, config: &NodeConfig, url: &Url, findings: &mut Findings) {
    if let Ok(answer) = http.post(url.clone()).body("{}").send().await
        && clock::compare(&answer, std::time::SystemTime::now(), &host(url), findings)
    {
        return;
    }
    let Ok(client) = client(config, url) else { return };
    let Ok(Some(block)) = client.block(alloy::eips::BlockNumberOrTag::Latest).await else { return };
    let now = now_ms() / 1_000;
    if block.timestamp > now.saturating_add(CLOCK_SKEW_MS / 1_000) {
        let behind = block.timestamp - now;
        let what = format!("the clock is {behind} s behind L1 block {}", block.number);
        clock::fault(what, findings);
    }
}

fn client(config: &NodeConfig, url: &Url) -> Result<L1Client, L1Error> {
    L1Client::new(std::slice::from_ref(url), config.l1.chain_id, config.l1.timeout)
}

/// Checks the registration of the configured validator key.
pub(super) async fn validator(
    http: &reqwest::Client,
    config: &NodeConfig,
    keys: &Identities,
    running: bool,
    findings: &mut Findings,
) {
    let (Some(signer), Some(node)) = (keys.validator, keys.node) else { return };
    let Some(view) = registered(config, signer, findings).await else { return };
    let id = view.id;
    let (status, remedy) = match ande_l1::ValidatorStatus::from(view.status) {
        ande_l1::ValidatorStatus::Active => ("", String::new()),
        ande_l1::ValidatorStatus::Jailed => {
            let remedy = "repair the node; it then unjails itself, or run `ande validator unjail`";
            ("jailed for downtime", remedy.to_owned())
        }
        ande_l1::ValidatorStatus::Exiting => (
            "leaving",
            "no action is needed if the exit is intended; otherwise register a new key".to_owned(),
        ),
        ande_l1::ValidatorStatus::Tombstoned => (
            "permanently removed (tombstoned) for double signing",
            "generate a new key, and find out why the old key signed twice".to_owned(),
        ),
        _ => ("gone", "register again with a new key".to_owned()),
    };
    if !status.is_empty() {
        findings.fault("validator-status", format!("validator {id} is {status}"), remedy);
    }
    if view.signer != signer {
        findings.warning(
            "key-replaced",
            format!("validator {id} has replaced the key {signer} by {}", view.signer),
            "restart with the new key once the last block before its epoch is safe, or \
             immediately after a halt",
        );
    }
    if view.p2pPeerId != node.0 {
        findings.fault(
            "node-id",
            format!(
                "validator {id} is registered with node {}, but keys.node is {node}",
                ande_primitives::NodeId(view.p2pPeerId)
            ),
            format!(
                "use the registered node key, or update the registration (once per hour): ande \
                 validator update --node-id {node} --endpoint {}",
                quoted(&plain(&view.rpcEndpoint))
            ),
        );
    }
    let endpoint = plain(&view.rpcEndpoint);
    if let Err(error) =
        ande_haproxy::Backend::from_endpoint("own", &endpoint, None, ande_haproxy::Trust::Operator)
    {
        findings.fault(
            "endpoint-form",
            format!("the registered endpoint \"{endpoint}\" cannot be used: {error}"),
            "register http(s)://host:port without a path: `ande validator update --endpoint`",
        );
        return;
    }
    let Ok(url) = Url::parse(&endpoint) else { return };
    let advertised = config.p2p.advertise.rsplit_once(':').map_or("", |(host, _)| host);
    if is_loopback(advertised) && !is_loopback(url.host_str().unwrap_or_default()) {
        findings.fault(
            "advertise-private",
            format!(
                "p2p.advertise = \"{}\" is a loopback address, which other machines cannot reach",
                config.p2p.advertise
            ),
            "set it to the address at which other nodes reach p2p.listen",
        );
    }
    match ask_one(http, url.as_str()).await {
        Ok(status) if !keys.are_of(&status) => findings.fault(
            "endpoint-of-other",
            format!(
                "a different node, \"{}\", responds at the registered endpoint {endpoint}",
                plain(&status.node.name)
            ),
            "correct the endpoint (`ande validator update --endpoint`) or the proxy in front of it",
        ),
        Err(error) if running => findings.fault(
            "endpoint-down",
            format!("the registered endpoint {endpoint} does not respond: {error}"),
            "open rpc.listen to other nodes, or `ande validator update --endpoint`",
        ),
        _ => {}
    }
}

async fn registered(
    config: &NodeConfig,
    signer: Address,
    findings: &mut Findings,
) -> Option<AndeConsensus::ValidatorView> {
    let client = L1Client::new(&config.l1.rpc_urls, config.l1.chain_id, config.l1.timeout).ok()?;
    let latest = alloy::eips::BlockId::latest();
    let by_signer = AndeConsensus::idOfSignerCall { signer };
    let id = client.call(config.l1.consensus, &by_signer, latest).await.ok()?;
    if id == 0 {
        findings.fault(
            "not-registered",
            format!(
                "the validator key {signer} is not registered: it cannot vote, and other \
                 validators connect only to registered nodes"
            ),
            "run `ande validator register`, or use the registered key",
        );
        return None;
    }
    client.call(config.l1.consensus, &AndeConsensus::getValidatorCall { id }, latest).await.ok()
}

/// Checks the L1 balance of the account that posts batches.
pub(super) async fn poster(
    config: &NodeConfig,
    keys: &Identities,
    least: U256,
    findings: &mut Findings,
) {
    let Some(poster) = keys.poster.filter(|_| config.batcher.enabled) else { return };
    let client = L1Client::new(&config.l1.rpc_urls, config.l1.chain_id, config.l1.timeout);
    let Ok(client) = client else { return };
    let Ok(balance) = client.balance(poster).await else { return };
    if balance < least {
        findings.fault(
            "poster-balance",
            format!("the batch poster {poster} has {balance} wei, below the minimum of {least}"),
            "fund this account on L1, or set keys.poster to a funded key",
        );
    }
}
