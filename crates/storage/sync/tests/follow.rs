//! A follower among sources of which most are of no use.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::disallowed_methods)]

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{
    Application as _, EnginePhase, Heads, OrderingEngine as _, Turn,
    conformance::{Judge, MemoryChain},
};
use ande_primitives::{
    Canonical as _, Certificate, Commit, CommitSignature, Committee, Domain, Epoch, EpochSet, Era,
    Height, Member, QuorumFraction, Round, ScheduleMode, ScheduleRules, ValidatorKey,
};
use ande_sync::follower::{FollowEngine, Sources, router};
use axum::{
    Router,
    body::Body,
    extract::{Path, Request},
    http::StatusCode,
    middleware::{Next, from_fn},
    routing::get,
};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use url::Url;

const CHAIN: u64 = 6174;
const LIMIT: Duration = Duration::from_secs(60);

fn domain() -> Domain {
    Domain::new(1, Address::ZERO, CHAIN)
}

fn key(seed: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[seed; 32]).unwrap()
}

/// A chain whose only validator has this key.
fn chain_of(seed: u8) -> MemoryChain {
    let chain = MemoryChain::new(CHAIN, true);
    chain.put_set(EpochSet {
        era: Era(0),
        epoch: Epoch(0),
        set_id: 1,
        seed: B256::ZERO,
        rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 100, 10).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        committee: Committee::new(vec![Member { signer: key(seed).address(), weight: 1, id: 1 }])
            .unwrap(),
        l1_block: 1,
    });
    chain
}

/// Adds certified blocks.
async fn grow(chain: &MemoryChain, seed: u8, blocks: u64) {
    for _ in 0..blocks {
        let start = chain.start_height().await.unwrap();
        chain.submit(Bytes::from(start.height.0.to_be_bytes().to_vec()).into());
        let (era, epoch, height) = (start.set.era, start.set.epoch, start.height);
        let block = chain.build(&Turn { start, round: Round(0) }, Instant::now()).await.unwrap();
        let block_hash = block.hash();
        let mut certificate =
            Certificate { era, epoch, height, round: Round(0), block_hash, signatures: Vec::new() };
        let digest = domain().vote_digest(&certificate.vote());
        let signature = key(seed).sign_digest(digest).unwrap();
        certificate.signatures.push(CommitSignature { signer: key(seed).address(), signature });
        chain.commit(Commit { block, certificate }).await.unwrap();
    }
}

async fn serve(routes: Router) -> Url {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, routes).await });
    url.parse().unwrap()
}

fn heads(chain: &MemoryChain) -> watch::Sender<Heads> {
    watch::Sender::new(Heads { latest: chain.tip(), ..Heads::default() })
}

fn follower(sources: Vec<Url>) -> FollowEngine {
    let validators = watch::Sender::default().subscribe();
    FollowEngine::new(Sources::new(sources, validators, domain()).unwrap())
}

async fn reached(copy: &MemoryChain, height: u64) {
    let mut changes = copy.changes();
    let there = async {
        while copy.tip() < Height(height) {
            changes.changed().await.unwrap()
        }
    };
    tokio::time::timeout(LIMIT, there).await.expect("the follower catches up");
}

/// As a node has it that was restored from batches: few blocks have votes.
#[tokio::test]
async fn blocks_without_votes_are_taken_when_a_later_one_has_some() {
    let chain = chain_of(1);
    grow(&chain, 1, 60).await;
    let restored = Arc::new(chain_of(1));
    for mut commit in chain.all() {
        if commit.block.height().0 % 20 != 0 {
            commit.certificate = Certificate::without_votes(&commit.block.header);
        }
        restored.commit(commit).await.unwrap();
    }
    // Its load balancer refuses once within the first run, and fails once after it.
    let refusals = Arc::new(Mutex::new(HashMap::from([
        ("/blocks/19", StatusCode::TOO_MANY_REQUESTS),
        ("/blocks/45", StatusCode::SERVICE_UNAVAILABLE),
    ])));
    let limit = from_fn(move |request: Request, next: Next| {
        let refusal = refusals.lock().remove(request.uri().path());
        async move {
            match refusal {
                Some(status) => Err(status),
                None => Ok(next.run(request).await),
            }
        }
    });
    let source =
        serve(router(restored.clone(), heads(&restored).subscribe(), None).layer(limit)).await;
    let copy = Arc::new(chain_of(1));
    // A validator takes them before its own engine starts.
    let catching_up = follower(vec![source]).catch_up(&*copy).await;
    catching_up.unwrap();
    assert_eq!(copy.all(), restored.all());

    // Votes that never come prove nothing.
    let unproved = Arc::new(chain_of(1));
    for commit in restored.all().into_iter().take(39) {
        unproved.commit(commit).await.unwrap();
    }
    let source = serve(router(unproved.clone(), heads(&unproved).subscribe(), None)).await;
    let copy = Arc::new(chain_of(1));
    follower(vec![source]).catch_up(&*copy).await.unwrap();
    assert_eq!(copy.tip(), Height(20));
}

#[tokio::test]
async fn catching_up_ends_although_blocks_come_while_other_sources_are_asked() {
    let chain = Arc::new(chain_of(1));
    let known = heads(&chain);
    let mut sources = Vec::new();
    for _ in 0..2 {
        sources.push(serve(router(chain.clone(), known.subscribe(), None)).await);
        let (chain, known) = (chain.clone(), known.clone());
        let busy = async move || {
            tokio::time::sleep(Duration::from_millis(200)).await;
            grow(&chain, 1, 1).await;
            known.send_modify(|heads| heads.latest = chain.tip());
            StatusCode::SERVICE_UNAVAILABLE
        };
        sources.push(serve(Router::new().route("/blocks/{height}", get(busy))).await);
    }
    let copy = Arc::new(chain_of(1));
    tokio::time::timeout(LIMIT, follower(sources).catch_up(&*copy)).await.unwrap().unwrap();
    assert!(copy.tip() > Height(0));
}

#[tokio::test]
async fn a_follower_takes_what_the_validators_certified_and_nothing_else() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 40).await;
    let known = heads(&chain);
    let honest = serve(router(chain.clone(), known.subscribe(), None)).await;
    // Another set signs the same heights.
    let forged = Arc::new(chain_of(2));
    grow(&forged, 2, 50).await;
    let forged = serve(router(forged.clone(), heads(&forged).subscribe(), None)).await;
    let old =
        serve(router(Arc::new(chain_of(1)), watch::Sender::default().subscribe(), None)).await;
    let endless = async |_: Path<u64>| {
        let zeros =
            futures::stream::repeat_with(|| Ok::<_, std::io::Error>(Bytes::from(vec![0; 1 << 20])));
        (StatusCode::OK, Body::from_stream(zeros))
    };
    let endless = serve(Router::new().route("/blocks/{height}", get(endless))).await;
    let slow = async |_: Path<u64>| {
        let drops = futures::stream::unfold((), async |()| {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Some((Ok::<_, std::io::Error>(Bytes::from_static(&[1])), ()))
        });
        (StatusCode::OK, Body::from_stream(drops))
    };
    let slow = serve(Router::new().route("/blocks/{height}", get(slow))).await;
    // Under the true votes: they cover the header, and only it names the transactions.
    let robbed: Vec<Commit> = chain.all();
    let robbed = async move |Path(height): Path<usize>| {
        let mut commit = robbed[height - 1].clone();
        commit.block.transactions = Vec::new().into();
        commit.to_canonical()
    };
    let robbed = serve(Router::new().route("/blocks/{height}", get(robbed))).await;
    let nobody = Url::parse("http://127.0.0.1:9").unwrap();

    let copy = Arc::new(chain_of(1));
    let engine = follower(vec![nobody, forged, robbed, endless, slow, old, honest]);
    let view = engine.view();
    let stop = CancellationToken::new();
    let following = tokio::spawn(Box::new(engine).run(copy.clone(), stop.clone()));
    let reached = async |height| reached(&copy, height).await;
    reached(40).await;
    // New blocks come as they are made.
    grow(&chain, 1, 3).await;
    known.send_modify(|heads| heads.latest = chain.tip());
    reached(43).await;
    assert_eq!(copy.all(), chain.all());
    assert!(view.borrow().heard >= Height(43));
    stop.cancel();
    following.await.unwrap().unwrap();
}

#[tokio::test]
async fn a_false_height_is_forgotten_although_no_block_comes() {
    const FALSE: Height = Height(1_000_000);
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 1).await;
    let (known, boasted) = (heads(&chain), heads(&chain));
    boasted.send_modify(|heads| heads.latest = FALSE);
    let boaster = serve(router(chain.clone(), boasted.subscribe(), None)).await;
    let honest = serve(router(chain.clone(), known.subscribe(), None)).await;
    let engine = follower(vec![boaster, honest]);
    let mut view = engine.view();
    tokio::spawn(Box::new(engine).run(Arc::new(chain_of(1)), CancellationToken::new()));
    for height in [FALSE, Height(1)] {
        let heard = view.wait_for(|view| view.heard == height);
        tokio::time::timeout(LIMIT, heard).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn the_height_that_one_validator_claims_is_not_believed() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 2).await;
    let boasted = watch::Sender::new(Heads { latest: Height(1_000_000), ..Heads::default() });
    let url = serve(router(chain.clone(), boasted.subscribe(), None)).await;
    let node_id = ande_primitives::NodeKey::from_seed(&[1; 32]).id();
    let validators = watch::channel(vec![ande_net::peer::PeerTarget { node_id, url }]).1;
    let engine = FollowEngine::new(Sources::new(Vec::new(), validators, domain()).unwrap());
    let (view, copy) = (engine.view(), Arc::new(chain_of(1)));
    tokio::spawn(Box::new(engine).run(copy.clone(), CancellationToken::new()));
    reached(&copy, 2).await;
    assert_eq!(view.borrow().heard, Height(0));
    assert!(!view.borrow().source_confirmed_head, "the node has not caught up with it");
}

#[tokio::test]
async fn the_head_of_an_idle_chain_is_confirmed_before_a_long_poll_ends() {
    let chain = Arc::new(chain_of(1));
    let idle = heads(&chain);
    let engine = follower(vec![serve(router(chain, idle.subscribe(), None)).await]);
    let mut view = engine.view();
    assert!(!view.borrow().source_confirmed_head);
    tokio::spawn(Box::new(engine).run(Arc::new(chain_of(1)), CancellationToken::new()));
    let confirmed = view.wait_for(|view| view.source_confirmed_head);
    tokio::time::timeout(Duration::from_secs(8), confirmed).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_follower_says_when_no_source_is_of_use() {
    let wiped = router(Arc::new(chain_of(1)), watch::Sender::default().subscribe(), None);
    let cases = [vec![], vec![serve(Router::new()).await], vec![serve(wiped).await]];
    let cut_off = cases.map(async |sources| {
        let copy = Arc::new(chain_of(1));
        grow(&copy, 1, 2).await;
        let engine = follower(sources);
        let mut view = engine.view();
        tokio::spawn(Box::new(engine).run(copy, CancellationToken::new()));
        view.wait_for(|view| view.phase == EnginePhase::CutOff).await.map(drop).unwrap();
    });
    tokio::time::timeout(LIMIT, futures::future::join_all(cut_off)).await.unwrap();
}

#[tokio::test]
async fn a_follower_without_the_set_hears_how_far_it_is_behind() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 40).await;
    let source = serve(router(chain.clone(), heads(&chain).subscribe(), None)).await;
    let engine = follower(vec![source]);
    let mut view = engine.view();
    let without_set = Arc::new(MemoryChain::new(CHAIN, true));
    tokio::spawn(Box::new(engine).run(without_set, CancellationToken::new()));
    let waits = view.wait_for(|view| view.phase == EnginePhase::WaitingForSet);
    assert_eq!(tokio::time::timeout(LIMIT, waits).await.unwrap().unwrap().heard, Height(40));
}

#[tokio::test]
async fn a_follower_that_cannot_execute_a_block_shows_why_and_how_far_it_is_behind() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 40).await;
    let known = watch::Sender::new(Heads { latest: Height(1), ..Heads::default() });
    let engine = follower(vec![serve(router(chain.clone(), known.subscribe(), None)).await]);
    let (mut view, copy) = (engine.view(), Arc::new(chain_of(1)));
    copy.set_judge(Judge::NotYet);
    tokio::spawn(Box::new(engine).run(copy.clone(), CancellationToken::new()));
    for height in [Height(1), Height(40)] {
        known.send_modify(|heads| heads.latest = height);
        let shown = view.wait_for(|view| view.heard == height && view.refusal.is_some());
        tokio::time::timeout(LIMIT, shown).await.unwrap().unwrap();
    }
    copy.set_judge(Judge::Honestly);
    reached(&copy, 40).await;
    assert_eq!(view.borrow().refusal, None);
}

#[tokio::test]
async fn a_follower_whose_sources_have_pruned_its_next_block_names_state_sync() {
    let pruned = Router::new().route("/blocks/{height}", get(async || StatusCode::GONE));
    let engine = follower(vec![serve(pruned).await]);
    let mut view = engine.view();
    tokio::spawn(Box::new(engine).run(Arc::new(chain_of(1)), CancellationToken::new()));
    let cut_off = view.wait_for(|view| view.phase == EnginePhase::CutOff);
    let refusal = tokio::time::timeout(LIMIT, cut_off).await.unwrap().unwrap().refusal.clone();
    assert!(refusal.unwrap().contains("ande snapshot fetch"));
}

#[tokio::test]
async fn a_source_that_brings_every_block_late_is_left() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 90).await;
    let known = watch::Sender::new(Heads::default());
    // It always says that it has the next one too.
    let boast = from_fn(async |request: Request, next: Next| {
        let mut answer = next.run(request).await;
        let latest: u64 = answer.headers()["x-ande-height"].to_str().unwrap().parse().unwrap();
        answer.headers_mut().insert("x-ande-height", (latest + 1).into());
        answer
    });
    let late = serve(router(chain.clone(), known.subscribe(), None).layer(boast)).await;
    let good = serve(router(chain.clone(), heads(&chain).subscribe(), None)).await;
    // Too slow for this test, and never so slow that the wait for a block ends.
    tokio::spawn(async move {
        loop {
            known.send_modify(|heads| heads.latest = heads.latest.next());
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    });
    let copy = Arc::new(chain_of(1));
    tokio::spawn(Box::new(follower(vec![late, good])).run(copy.clone(), CancellationToken::new()));
    reached(&copy, 90).await;
}

#[tokio::test]
async fn blocks_are_served_with_what_caches_need() {
    let chain = Arc::new(chain_of(1));
    grow(&chain, 1, 2).await;
    let known =
        watch::Sender::new(Heads { latest: Height(2), safe: Height(1), finalized: Height(1) });
    let url = serve(router(chain.clone(), known.subscribe(), None)).await;
    ande_net::http_client::install_tls();
    let ask = async |path: &str| reqwest::get(url.join(path).unwrap()).await.unwrap();
    for (height, cached) in [(1, "immutable"), (2, "max-age=10")] {
        let answer = ask(&format!("/blocks/{height}")).await;
        assert_eq!(answer.headers()["x-ande-height"], "2");
        assert!(answer.headers()["cache-control"].to_str().unwrap().contains(cached), "{height}");
        let commit = Commit::from_canonical(&answer.bytes().await.unwrap()).unwrap();
        assert_eq!(commit, chain.all()[height - 1]);
    }
    for (path, status) in [("/blocks/0", 404), ("/blocks/3", 404), ("/blocks/x", 400)] {
        assert_eq!(ask(path).await.status().as_u16(), status, "{path}");
    }
    // Who waits gets the block when it is there.
    let (waited, ()) = tokio::join!(ask("/blocks/3?wait=10"), async {
        grow(&chain, 1, 1).await;
        known.send_modify(|heads| heads.latest = Height(3));
    });
    assert_eq!(waited.status().as_u16(), 200);
}
