//! A node that an attacker controls gets nothing that is slashable or moves money.

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use ande_primitives::{Checkpoint, Domain, Epoch, Era, NodeKey, ValidatorKey, fees::FUND};
use ande_signing::remote_signer::{Call, L1Transaction, LinkError, Request, Response, Statement};
use serde_json::json;

use crate::harness::{CONSENSUS, Client, Signer, denied, domain, node_key, prevote, validator_key};

fn call(signature: &str, arguments: &[u8]) -> Bytes {
    [&keccak256(signature)[..4], arguments].concat().into()
}

fn unjail() -> L1Transaction {
    L1Transaction {
        chain_id: 1,
        nonce: 0,
        tip: U256::from(1),
        max_fee: U256::from(100_000_000_000u64),
        gas: 200_000,
        to: CONSENSUS,
        value: U256::ZERO,
        input: call("unjail(uint32)", B256::with_last_byte(1).as_slice()),
    }
}

#[tokio::test]
async fn two_different_votes_or_checkpoints_for_one_slot_get_one_signature() {
    let mut signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.active_client().await;
    let checkpoint = Checkpoint {
        era: Era(0),
        epoch: Epoch(0),
        batch_index: 1,
        attempt: 0,
        parent_batch_hash: B256::ZERO,
        content_hash: B256::repeat_byte(1),
        da_hash: B256::ZERO,
    };
    let first = node.vote(prevote(5, 1)).await.unwrap();
    assert!(matches!(node.call(Call::Checkpoint(checkpoint)).await, Response::Signature(_)));
    for _ in ["before a restart", "after it"] {
        assert_eq!(node.vote(prevote(5, 2)).await, None);
        assert_eq!(node.vote(prevote(4, 1)).await, None);
        assert_eq!(node.vote(prevote(5, 1)).await, Some(first));
        let other = Checkpoint { content_hash: B256::repeat_byte(2), attempt: 1, ..checkpoint };
        denied(node.call(Call::Checkpoint(other)).await, "another content");
        signer.kill().await;
        signer.start(&[]);
        node = signer.active_client().await;
    }
    assert!(
        matches!(node.call(Call::EarlierVotes).await, Response::Votes(it) if it == [prevote(5, 1)])
    );
}

#[tokio::test]
async fn a_bare_digest_gets_no_signature() {
    let signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.active_client().await;
    let digest = domain().vote_digest(&prevote(5, 2));
    let mut request = json!(Request::new(1, signer.validator, &domain(), Call::Status));
    for call in
        [json!({ "digest": digest }), json!({ "vote": digest }), json!({ "statement": digest })]
    {
        request["call"] = call;
        node.channel.send(&request).await.unwrap();
        denied(node.channel.receive().await.unwrap(), "not part of the protocol");
    }
    // Wrapped as an engine message, the digest gets a signature that is not the vote's.
    let wrapped = Call::Engine { tag: String::new(), message: digest.into() };
    let Response::Signature(signature) = node.call(wrapped).await else { panic!() };
    assert_ne!(signature.recover(digest), Ok(signer.validator));
}

#[tokio::test]
async fn of_all_l1_transactions_only_the_two_calls_get_a_signature() {
    let signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.client().await;
    let (thief, id) = (Address::repeat_byte(0xee), B256::with_last_byte(1));
    let to_thief = [id.as_slice(), thief.into_word().as_slice()].concat();
    let mut send = async |it| node.call(Call::Statement(Statement::Transaction(it))).await;
    for transaction in [
        L1Transaction { to: thief, value: U256::from(1), input: Bytes::new(), ..unjail() },
        L1Transaction { value: U256::from(1), ..unjail() },
        L1Transaction { to: thief, ..unjail() },
        L1Transaction { chain_id: 2, ..unjail() },
        L1Transaction { input: call("transferValidator(uint32,address)", &to_thief), ..unjail() },
        L1Transaction { input: call("requestExit(uint32)", id.as_slice()), ..unjail() },
    ] {
        denied(send(transaction).await, "signs only unjail and confirmPresence");
    }
    let to_a_builder = L1Transaction { tip: U256::MAX, max_fee: U256::MAX, ..unjail() };
    denied(send(to_a_builder).await, "daily_fee_limit_gwei");

    let confirm = call("confirmPresence(uint32)", id.as_slice());
    for transaction in [unjail(), L1Transaction { nonce: 1, input: confirm, ..unjail() }] {
        let digest = Statement::Transaction(transaction.clone()).digest(&domain());
        let Response::Signature(signature) = send(transaction).await else { panic!() };
        assert_eq!(signature.recover(digest), Ok(signer.validator));
    }
    denied(send(L1Transaction { nonce: 2, ..unjail() }).await, "daily_fee_limit_gwei");
}

#[tokio::test]
async fn on_the_rollup_only_the_payout_address_gets_money() {
    let (payout, thief) = (Address::repeat_byte(0xaa), Address::repeat_byte(0xee));
    let base = L1Transaction { chain_id: 6174, ..unjail() };
    let of_fund = |name: &str, to: Address| L1Transaction {
        to: FUND,
        input: call(name, to.into_word().as_slice()),
        ..base.clone()
    };
    let transfer =
        |to| L1Transaction { to, value: U256::from(1), input: Bytes::new(), ..base.clone() };
    let request = |it| Call::Statement(Statement::Transaction(it));

    let unnamed = Signer::with_key(Vec::new()).await;
    denied(unnamed.client().await.call(request(transfer(payout))).await, "set payout");

    let mut signer = Signer::blank();
    signer.init(&["--new-key", "--payout", &payout.to_string()]).await;
    signer.start(&[]);
    let mut node = signer.client().await;
    let withdrawal = of_fund("withdraw(address)", payout);
    for transaction in [
        base.clone(),
        transfer(thief),
        transfer(FUND),
        of_fund("withdraw(address)", thief),
        of_fund("collect(address)", thief),
        L1Transaction { value: U256::from(1), ..withdrawal.clone() },
        L1Transaction { to: payout, ..withdrawal.clone() },
    ] {
        denied(node.call(request(transaction)).await, "pays only one account");
    }
    let on_l1 = L1Transaction { chain_id: 1, ..transfer(payout) };
    denied(node.call(request(on_l1)).await, "signs only unjail");
    let to_a_builder = L1Transaction { max_fee: U256::MAX, ..transfer(payout) };
    denied(node.call(request(to_a_builder)).await, "daily_fee_limit_gwei");
    for transaction in [withdrawal, transfer(payout)] {
        assert!(matches!(node.call(request(transaction)).await, Response::Signature(_)));
    }
}

#[tokio::test]
async fn each_side_rejects_an_unknown_key() {
    let signer = Signer::with_key(Vec::new()).await;
    let stranger = NodeKey::from_seed(&[9; 32]);
    let channel = signer.dial(&stranger, signer.id).await.unwrap();
    let mut client = Client { channel, ..signer.client().await };
    // The connection may be reset before the client has read the TLS alert.
    let error = client.try_claim(1).await.unwrap_err();
    assert!(matches!(error, LinkError::NotAccepted | LinkError::Io(_)), "{error}");

    let error = signer.dial(&node_key(), stranger.id()).await.unwrap_err();
    assert!(matches!(error, LinkError::UnknownPeer(id) if id == signer.id), "{error}");

    // Clients that never finish a handshake do not keep the node out.
    let _silent: Vec<_> =
        (0..300).map(|_| std::net::TcpStream::connect(&signer.address).unwrap()).collect();
    signer.active_client().await;
}

#[tokio::test]
async fn only_the_lease_holder_votes_and_only_on_the_configured_chain() {
    let signer = Signer::with_key(Vec::new()).await;
    let mut standby = Client { process: 2, ..signer.client().await };
    let mut first = signer.active_client().await;
    assert!(matches!(standby.call(Call::Vote(prevote(1, 1))).await, Response::Standby(_)));
    for domain in [Domain::new(2, CONSENSUS, 6174), Domain::new(1, CONSENSUS, 7)] {
        first.domain = domain;
        denied(first.call(Call::Vote(prevote(1, 1))).await, "configured for another chain");
    }
    drop(first);
    let takeover = async { while !matches!(standby.claim().await, Response::Done) {} };
    tokio::time::timeout(crate::harness::DEADLINE, takeover).await.unwrap();
    assert!(standby.vote(prevote(1, 1)).await.is_some());
    let mut first = signer.client().await;
    assert!(matches!(first.call(Call::Vote(prevote(2, 1))).await, Response::Standby(_)));
}

#[tokio::test]
async fn the_key_leaves_only_when_the_operator_allows_it_and_then_signs_nothing() {
    let mut signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.active_client().await;
    node.vote(prevote(5, 1)).await.unwrap();
    denied(node.call(Call::Export).await, "allow-export");
    denied(node.call(Call::Forget).await, "only an exported key");
    let other = ValidatorKey::from_bytes(&[3; 32]).unwrap();
    denied(node.import(&other, Vec::new()).await, "already has the key");

    assert!(signer.run(&["allow-export"]).await.status.success());
    let mut node = signer.client().await;
    let Response::Key(bundle) = node.call(Call::Export).await else { panic!() };
    assert_eq!(bundle.key.key().unwrap().address(), signer.validator);
    signer.kill().await;
    signer.start(&[]);
    let mut node = signer.client().await;
    denied(node.call(Call::Vote(prevote(6, 1))).await, "has exported its key");
    denied(node.claim().await, "has exported its key");
    assert!(matches!(node.call(Call::Forget).await, Response::Done));
    assert!(!signer.dir().join("validator.key").exists());

    // The records have stayed, and the permission has not.
    assert!(matches!(node.import(&validator_key(), Vec::new()).await, Response::Done));
    assert_eq!(node.vote(prevote(5, 2)).await, None);
    denied(node.call(Call::Export).await, "allow-export");
}

#[tokio::test]
async fn a_key_without_records_skips_the_next_height() {
    let signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.client().await;
    assert!(matches!(node.try_claim(9).await, Ok(Response::Done)));
    assert_eq!(node.vote(prevote(9, 1)).await, None);
    assert!(node.vote(prevote(10, 1)).await.is_some());
}
