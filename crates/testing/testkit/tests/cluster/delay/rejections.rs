//! The CLI and the contract reject the same proofs, for the same reasons.

use std::fs;

use alloy::{
    eips::BlockNumberOrTag,
    primitives::{B256, Bytes},
    rpc::types::{EIP1186AccountProofResponse, Header},
};
use ande_contracts::{AndeSponsor, Reverted};
use ande_deploy::{development::local_sponsor, genesis::L2_CHAIN_ID};
use ande_primitives::{CommitSignature, Domain, SignedAcceptance, ValidatorKey};
use ande_rpc::delay::{DelayProof, MAX_PROOF_BYTES};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, from_value, json};

use super::User;

const FORCE: &str = "force --proof bad.json --key my.key";

/// Checks forged and premature variants of a valid proof, and files that are no proofs.
pub(super) async fn invalid_proofs(
    cluster: &TestCluster,
    user: &User,
    valid: &DelayProof,
) -> Result<()> {
    let edited = |edit: &dyn Fn(&mut DelayProof)| {
        let mut proof = valid.clone();
        edit(&mut proof);
        proof
    };
    let (outsider, domain) = (ValidatorKey::from_bytes(&[7; 32])?, domain(valid));
    let mut forged = valid.acceptances[1];
    forged.signer = outsider.address();
    forged.signature = outsider.sign_digest(forged.acceptance.digest(&domain))?;
    let height = valid.acceptances[0].acceptance.height.0;
    let cases = [
        (edited(&|it| it.acceptances[1] = forged), "acceptance 1 is forged", "BadAcceptance"),
        (edited(&|it| it.acceptances[1] = it.acceptances[0]), "acceptance 1 is", "BadAcceptance"),
        (edited(&|it| it.transaction = B256::ZERO.into()), "acceptance 0 is", "BadAcceptance"),
        (edited(&|it| it.acceptances.truncate(1)), "1000 of 3000", "TooFewAcceptances"),
        (edited(&|it| it.votes[0] = forged.signature), "vote 0 is forged", "BadVote"),
        (at_block(cluster, valid, height + 1).await?, "premature", "Premature"),
    ];
    for (proof, words, error) in cases {
        fs::write(user.dir.join("bad.json"), serde_json::to_vec(&proof)?)?;
        let said = user.fails("verify bad.json", 3, words).await?;
        user.fails(FORCE, 1, words).await?;
        contract_rejects(cluster, proof, error, &said).await?;
    }
    // Forged and repeated receipts do not count towards a new proof.
    let misnamed = SignedAcceptance { signer: valid.acceptances[1].signer, ..forged };
    let padded =
        edited(&|it| it.acceptances = vec![forged, misnamed, it.acceptances[0], it.acceptances[0]]);
    fs::write(user.dir.join("bad.json"), serde_json::to_vec(&padded)?)?;
    user.fails("prove --receipts bad.json --out none.json --node $L2", 1, "1000 of 3000").await?;
    for (size, words) in [(MAX_PROOF_BYTES, "not a proof"), (MAX_PROOF_BYTES + 1, "exceeds")] {
        fs::write(user.dir.join("bad.json"), vec![b'['; size])?;
        user.fails("verify bad.json", 1, words).await?;
    }
    Ok(())
}

/// Checks a proof for which the sponsor has paid, and whose transaction is included.
pub(super) async fn used_proof(
    cluster: &TestCluster,
    user: &User,
    proof: DelayProof,
) -> Result<()> {
    // A different proof for the same nonce is a repetition too.
    let said = user.fails("force --proof direct.json --key my.key", 1, "already paid").await?;
    contract_rejects(cluster, proof, "AlreadySponsored", &said).await?;
    let again = "prove --receipts proof.json --out again.json --node $L2";
    user.fails(again, 1, "included or replaced").await.map(drop)
}

async fn contract_rejects(
    cluster: &TestCluster,
    proof: DelayProof,
    error: &str,
    cli_said: &str,
) -> Result<()> {
    let sponsor = AndeSponsor::new(local_sponsor()?, cluster.l1()?);
    let failure = sponsor.force(proof.into()).call().await.err();
    let data = failure.and_then(|it| it.as_revert_data()).wrap_err("the contract accepts it")?;
    let reverted = format!("{:?}", Reverted::decode(data));
    ensure!(reverted.contains(error), "expected {error}: {reverted}");
    cluster.say(&format!("contract: {error}; CLI: {}", cli_said.replace('\n', " ")));
    Ok(())
}

fn domain(proof: &DelayProof) -> Domain {
    Domain::new(proof.l1_chain_id, proof.consensus, L2_CHAIN_ID)
}

/// Returns the proof with the real certificate and state of another block.
async fn at_block(cluster: &TestCluster, proof: &DelayProof, height: u64) -> Result<DelayProof> {
    let (rpc, number) = (cluster.rpc(0)?, BlockNumberOrTag::Number(height));
    let certificate: Value = rpc.call("ande_getCertificate", json!([height])).await?;
    let votes: Vec<CommitSignature> = from_value(certificate["signatures"].clone())?;
    let execution: Header = rpc.call("eth_getBlockByNumber", json!([number, false])).await?;
    let sender = proof.acceptances[0].acceptance.sender;
    let account: EIP1186AccountProofResponse =
        rpc.call("eth_getProof", json!([sender, [], number])).await?;
    Ok(DelayProof {
        header: from_value(certificate["headerBytes"].clone())?,
        execution: Bytes::from(alloy::rlp::encode(&execution.inner)),
        round: from_value(certificate["vote"]["round"].clone())?,
        votes: votes.into_iter().map(|it| it.signature).collect(),
        account_proof: account.account_proof,
        ..proof.clone()
    })
}
