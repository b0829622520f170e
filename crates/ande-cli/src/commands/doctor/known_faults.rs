//! Warnings about the known faults of contracts from earlier releases. Deployed contracts never
//! change, and a node works with them, so none of these findings is a fault of the node.

use alloy::eips::BlockId;
use ande_config::NodeConfig;
use ande_contracts::AndeConsensus;
use ande_l1::L1Client;

use super::finding::Findings;
use crate::output::plain;

/// Prefixes of the `version()` of consensus contracts up to release v0.2.0.
const FAULTY_VERSIONS: [&str; 3] = ["0.1.", "0.2.", "0.3."];
const PAGE: &str = "docs/operators/upgrading.md#contracts-deployed-with-v020";

/// Names the faults of a consensus contract from v0.2.0 or earlier.
pub(super) async fn consensus(config: &NodeConfig, findings: &mut Findings) {
    let l1 = &config.l1;
    let Ok(client) = L1Client::new(&l1.rpc_urls, l1.chain_id, l1.timeout) else { return };
    let version = client.call(l1.consensus, &AndeConsensus::versionCall {}, BlockId::latest());
    let Ok(version) = version.await else { return };
    if !FAULTY_VERSIONS.iter().any(|faulty| version.starts_with(faulty)) {
        return;
    }
    let contract =
        format!("the consensus contract (version {}) is from v0.2.0 or earlier", plain(&version));
    findings.warning(
        "old-consensus-quorum",
        format!(
            "{contract}, where a minority of the stake can become the quorum: a relaunch after a \
             halt drops validators that have not confirmed yet; the owner can give all validators \
             the same weight with maxWeightBps; with the production weight cap, three minimum \
             stakes outvote one large stake; and the keys of a halted validator set can still \
             shorten the notice for a new coordinator"
        ),
        format!(
            "the contract cannot be replaced, so only a new chain removes these faults; until \
             then, set maxWeightBps to 0, keep registration closed and watch for halts: {PAGE}"
        ),
    );
    findings.warning(
        "old-consensus-rewards",
        format!(
            "{contract}, where a validator with one proposer window per epoch is never jailed and \
             earns rewards without a node, and a quorum can collect a whole reward program at once"
        ),
        format!("fund only short reward programs, and watch for absent validators: {PAGE}"),
    );
}

/// Names the faults of a bridge from v0.2.0.
pub(super) fn bridge(findings: &mut Findings) {
    findings.warning(
        "old-bridge-theft",
        "the bridge is from v0.2.0 and has no attesters, so a forged root pays unless the guardian \
         pauses in time: forging costs the validators no stake; the owner can have recorded a root \
         before the launch, where nodes do not see it; and after a false alarm nobody can pause \
         for three times its length",
        format!(
            "the bridge cannot be replaced in place: users should withdraw, and the owner should \
             stop deposits and move to a new chain: {PAGE}"
        ),
    );
    findings.warning(
        "old-bridge-loss",
        "the bridge is from v0.2.0 and has no exit, so funds can be lost: a successor that rejects \
         ether locks everything; a forged message destroys the honest withdrawal with the same \
         number, and after a theft the last holders bear the whole loss; without an owner nobody \
         can release funds; a token's crosschainTransfer burns tokens for an invalid recipient; \
         and any successor ends token deposits",
        format!(
            "never renounce ownership, name only AndeLastState as the successor, and withdraw \
             tokens only with `withdraw`: {PAGE}"
        ),
    );
}
