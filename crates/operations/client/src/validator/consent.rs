//! The proof by which a voting key consents to vote for an owner's validator.

use alloy::primitives::{Address, B256, Bytes, U256};
use ande_primitives::SignerKey;
use ande_signing::remote_signer::{Statement, StatementSigner};
use eyre::Result;

use crate::{deployment::Deployment, provider::l1_time, send::refused};

/// Validity period of a proof: 30 days, because a Safe's owners or a timelock need days. Only the
/// owner that the proof names can use it, and only once.
const VALID_SECONDS: u64 = 30 * 86_400;

/// Builds and signs the proof that `key` consents to vote for `owner` on the node with ID `node`.
pub(crate) async fn sign_consent(
    deployment: &Deployment,
    key: &dyn StatementSigner,
    owner: Address,
    node: B256,
) -> Result<(SignerKey, Bytes)> {
    let consensus = &deployment.consensus;
    let now = l1_time(consensus.provider()).await?;
    let proof = SignerKey {
        owner,
        signer: key.validator(),
        p2p_peer_id: node,
        nonce: consensus.nonces(owner).call().await.map_err(refused)?,
        deadline: U256::from(now.saturating_add(VALID_SECONDS)),
    };
    let signature = key.sign(&deployment.domain().await?, Statement::Consent(proof)).await?;
    Ok((proof, Bytes::copy_from_slice(signature.as_bytes())))
}
