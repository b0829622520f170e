//! The keeper records the slash of a delegation pool's validator, against real anvil.

use alloy_primitives::{B256, U256, utils::parse_ether};
use ande_consensus_api::{Evidence, SignedVote};
use ande_contracts::{AndePool, AndeToken};
use ande_l1::test_support::{TestValidator, eventually};
use ande_primitives::{Epoch, Era, Height, Round, SignerKey, Vote, VoteKind};

use crate::common::{Cluster, ROTATION, WINDOWS, config, log};

#[tokio::test]
async fn a_node_records_the_slash_of_a_pool() {
    log();
    let mut cluster = Cluster::start(1, config()).await;
    let (l1, domain) = (&cluster.l1, cluster.chain.domain.clone());
    let (operator, offender) = (TestValidator::new(8, "").key, TestValidator::new(9, ""));
    l1.fund(operator.address()).await;
    let (provider, bond) = (l1.provider(&operator), parse_ether("1000").unwrap());
    let (term, commission) = (U256::from(86_400), U256::ZERO);
    let pool = AndePool::deploy(provider, l1.consensus, operator.address(), bond, term, commission);
    let pool = pool.await.unwrap();
    let token = AndeToken::new(l1.token, l1.bank());
    token.transfer(*pool.address(), bond).send().await.unwrap().get_receipt().await.unwrap();
    let (signer, node, deadline) = (offender.key.address(), offender.node.id().0, U256::MAX);
    let owner = *pool.address();
    let proof = SignerKey { owner, signer, p2p_peer_id: node, nonce: U256::ZERO, deadline };
    let consent = offender.key.sign_digest(domain.signer_key_digest(&proof)).unwrap();
    let (endpoint, consent) = ("http://127.0.0.1:1".into(), consent.as_bytes().to_vec().into());
    let launch = pool.launch(signer, node, endpoint, deadline, consent);
    launch.send().await.unwrap().get_receipt().await.unwrap();

    // The first batch freezes the first validator set with the pool's validator.
    cluster.blocks(4).await;
    let (store, epoch) = (cluster.nodes[0].store(), Epoch(2));
    eventually("the set is final", async || {
        cluster.l1.mine(1).await;
        store.set(epoch).await.unwrap()
    })
    .await;
    let [first, second] = [1, 2].map(|hash| {
        let vote = Vote {
            era: Era(0),
            epoch,
            height: Height(epoch.0 * u64::from(ROTATION * WINDOWS)),
            round: Round(0),
            kind: VoteKind::Precommit,
            block_hash: B256::repeat_byte(hash),
        };
        SignedVote { vote, signature: offender.key.sign_digest(domain.vote_digest(&vote)).unwrap() }
    });
    store.put_evidence(&Evidence { signer, first, second }).await.unwrap();
    let metrics = &cluster.nodes[0].running.as_ref().unwrap().metrics;
    eventually("the validator is slashed", async || {
        (metrics.evidence_reported.get() == 1).then_some(())
    })
    .await;
    eventually("the slash is recorded", async || {
        pool.slashRecorded().call().await.unwrap().then_some(())
    })
    .await;
}
