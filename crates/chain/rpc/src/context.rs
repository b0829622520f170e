//! What every method gets: the services, and what is derived from them once.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy::eips::BlockNumberOrTag;
use alloy_primitives::{B256, keccak256};
use ande_consensus_api::Heads;
use ande_execution::IndexedReceipts;
use ande_net::{http_server::AnswerBudget, peer::MemberClaims};
use ande_primitives::{Commit, EpochSet, Height, Member, NodeId};
use ande_util::telemetry::BuildLabels;
use tokio::sync::watch;

use crate::{
    Namespace, RpcError, RpcServices,
    chain::{Body, Feed, HeaderCache, Reference},
    fee_cache::FeeCache,
    filter_table::Filters,
    reads::{BlockCache, CACHE_BYTES, Quota, ReadPool, TRIE_REBUILDS},
    views::RecentBlocks,
};

/// Time for which a process that replaced its predecessor relies on the predecessor's head, so that
/// a restart in place does not take the node out of the load balancer.
const SUCCESSOR_GRACE: Duration = Duration::from_secs(10);

/// The readers of a listener's responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Audience {
    /// Anybody. Responses name no L1 providers, private addresses or posting accounts.
    Public,
    /// The node's operator.
    Operator,
}

/// The services with what is derived from them once.
pub(crate) struct Context {
    pub(crate) services: RpcServices,
    pub(crate) audience: Audience,
    pub(crate) genesis_hash: B256,
    pub(crate) started: Instant,
    /// Bounds clients that wait for their transaction to be in a block.
    pub(crate) sync_waits: Quota,
    /// Bounds small reads of the state.
    pub(crate) state_reads: ReadPool,
    /// Bounds reads that may keep a core busy.
    pub(crate) heavy_reads: ReadPool,
    /// Bounds reads of old tries.
    pub(crate) trie_rebuilds: ReadPool,
    /// Bounds the calls that keep a whole block in memory while they wait for `heavy_reads`.
    pub(crate) block_reads: Quota,
    /// Bounds the subscriptions of all clients.
    pub(crate) subscriptions: Quota,
    /// The async threads, on which requests and subscriptions take turns.
    pub(crate) turns: Quota,
    /// Bounds the answers that wait for their clients.
    pub(crate) budget: AnswerBudget,
    /// What is served here.
    pub(crate) namespaces: BTreeSet<Namespace>,
    /// Headers read lately.
    pub(crate) headers: HeaderCache,
    /// Blocks read lately.
    pub(crate) bodies: BlockCache<Body>,
    /// The receipts of blocks read lately, in their stored form.
    pub(crate) receipt_cache: BlockCache<Arc<IndexedReceipts>>,
    /// Blocks as they come.
    pub(crate) feed: Feed,
    /// Filters of polling clients.
    pub(crate) filters: Filters,
    /// The last blocks, as the status shows them.
    pub(crate) recent: RecentBlocks,
    /// Tips paid lately.
    pub(crate) fees: FeeCache,
    heads: watch::Receiver<Heads>,
}

/// A block is shown when its state is here: certified blocks are stored a moment before they are applied.
fn shown(mut heads: Heads, services: &RpcServices) -> Heads {
    if let Some(evm) = &services.evm {
        let applied = Height(evm.head().number);
        heads.latest = heads.latest.min(applied);
        heads.safe = heads.safe.min(applied);
        heads.finalized = heads.finalized.min(applied);
    }
    heads
}

impl Context {
    pub(crate) fn new(
        services: RpcServices,
        namespaces: BTreeSet<Namespace>,
        audience: Audience,
    ) -> Arc<Self> {
        let info = &services.info;
        let build = BuildLabels::new(info.version, info.git_sha);
        services.metrics.build_info.set(&build, 1);
        let limits = &services.limits;
        let heads = services.store.heads();
        let stored = *heads.borrow();
        let blocks_at_once = limits.blocks_at_once();
        Arc::new(Self {
            sync_waits: Quota::places(limits.sync_waits),
            state_reads: ReadPool::new(limits.state_reads),
            heavy_reads: ReadPool::new(limits.heavy_reads),
            trie_rebuilds: ReadPool::new(TRIE_REBUILDS),
            block_reads: Quota::threads(blocks_at_once),
            subscriptions: Quota::places(limits.total_subscriptions),
            turns: Quota::threads(limits.heavy_reads),
            budget: AnswerBudget::new(limits.unsent_bytes),
            namespaces,
            audience,
            headers: HeaderCache::default(),
            bodies: BlockCache::new(CACHE_BYTES, blocks_at_once, Body::size),
            receipt_cache: BlockCache::new(CACHE_BYTES, blocks_at_once, |it| it.size()),
            feed: Feed::after(shown(stored, &services).latest),
            filters: Filters::new(limits.filters, limits.filter_lifetime),
            recent: RecentBlocks::default(),
            fees: FeeCache::default(),
            heads,
            genesis_hash: keccak256(&info.genesis),
            started: Instant::now(),
            services,
        })
    }

    /// The heads that clients see.
    pub(crate) fn heads(&self) -> Heads {
        let stored = *self.heads.borrow();
        shown(stored, &self.services)
    }

    /// Tells of stored blocks, which may not be applied yet.
    pub(crate) fn stored_heads(&self) -> watch::Receiver<Heads> {
        self.heads.clone()
    }

    /// Height behind a tag; none above the latest block.
    pub(crate) fn height_of_tag(&self, tag: BlockNumberOrTag) -> Option<Height> {
        let heads = self.heads();
        match tag {
            // Nothing is shown before it is certified, so pending is the latest block.
            BlockNumberOrTag::Latest | BlockNumberOrTag::Pending => Some(heads.latest),
            BlockNumberOrTag::Safe => Some(heads.safe),
            BlockNumberOrTag::Finalized => Some(heads.finalized),
            BlockNumberOrTag::Earliest => Some(Height(0)),
            BlockNumberOrTag::Number(number) => {
                Some(Height(number)).filter(|height| *height <= heads.latest)
            }
        }
    }

    /// Height behind a number, a tag, or the hash of an Ethereum or consensus header.
    pub(crate) async fn height_of(&self, reference: Reference) -> Result<Option<Height>, RpcError> {
        let hash = match reference {
            Reference::Block(tag) => return Ok(self.height_of_tag(tag)),
            Reference::Hash(hash) => hash,
        };
        if hash == self.genesis_hash {
            return Ok(Some(Height(0)));
        }
        let store = &self.services.store;
        match store.height_of_block(hash).await? {
            Some(height) => Ok(Some(height)),
            None => Ok(store.height_of_header(hash).await?),
        }
    }

    /// A stored block with its certificate; none for genesis and beyond the tip.
    ///
    /// # Errors
    /// The block is too old to be kept here.
    pub(crate) async fn commit_at(&self, height: Height) -> Result<Option<Commit>, RpcError> {
        let store = &self.services.store;
        let found = store.commit_at(height).await?;
        if found.is_some() || height == Height(0) || height > store.latest() {
            return Ok(found);
        }
        let oldest = store.oldest().await?;
        Err(RpcError::Pruned(format!(
            "block {height} is not kept here, the oldest one is {oldest}"
        )))
    }

    /// The set of the height being decided, or the last one known.
    pub(crate) async fn current_set(&self) -> Result<Option<Arc<EpochSet>>, RpcError> {
        // An engine that waits for its first set shows height 0.
        let height = self.services.view.borrow().height.max(self.heads().latest);
        let store = &self.services.store;
        match store.set_at(height).await? {
            Some(set) => Ok(Some(set)),
            None => Ok(store.last_set().await?),
        }
    }

    /// The highest height that honest nodes certainly have: the last batch on the settlement
    /// chain, what this node has, and what [enough stake](MemberClaims) claims. One liar can therefore not make a node
    /// believe that it is behind. A follower also believes the sources that its operator configured.
    pub(crate) fn known_height(&self, set: Option<&EpochSet>) -> Height {
        let latest = self.heads().latest;
        let posted = self.services.l1.borrow().tip.map_or(Height(0), |tip| tip.end_height);
        let claimed = set.map_or(Height(0), |set| self.with_claims(set, |claims| claims.height()));
        latest.max(posted).max(claimed).max(self.services.view.borrow().heard)
    }

    /// Whether a block source or a quorum of `set` has told this node its height since the start.
    /// Until then, [`Self::known_height`] may be far too low.
    pub(crate) fn knows_head(&self, set: Option<&EpochSet>) -> bool {
        let services = &self.services;
        let has_greeted_quorum = |set: &EpochSet| {
            let greeted: BTreeSet<_> = services.peers.borrow().keys().copied().collect();
            let weight = self.weight_with(set, |node| greeted.contains(node));
            set.quorum.is_reached(weight, set.committee.total_weight())
        };
        let is_confirmed = services.view.borrow().source_confirmed_head;
        is_confirmed
            || (services.info.is_successor && self.started.elapsed() < SUCCESSOR_GRACE)
            || set.is_some_and(has_greeted_quorum)
    }

    /// Returns the weight in `set` of this node's validator and of the members whose node `counts`.
    pub(crate) fn weight_with(&self, set: &EpochSet, counts: impl Fn(&NodeId) -> bool) -> u64 {
        let l1 = self.services.l1.borrow();
        let is_counted = |member: &&Member| {
            Some(member.signer) == self.services.info.signer
                || l1.endpoint_of(member).is_some_and(|it| counts(&it.node_id))
        };
        set.committee.members().iter().filter(is_counted).map(|member| member.weight).sum()
    }

    /// Evaluates the greetings of the other members of a set.
    pub(crate) fn with_claims<T>(
        &self,
        set: &EpochSet,
        evaluate: impl FnOnce(MemberClaims<'_>) -> T,
    ) -> T {
        let (l1, peers) = (self.services.l1.borrow(), self.services.peers.borrow());
        evaluate(MemberClaims::new(set, |member| {
            let node = l1.endpoint_of(member)?.node_id;
            peers.get(&node).filter(|_| node != self.services.info.node_id)
        }))
    }

    /// Name of the node that proposes now: its own word for itself, or its signer's address.
    pub(crate) fn proposer_name(&self) -> Option<String> {
        let proposer = self.services.view.borrow().proposer?;
        if Some(proposer) == self.services.info.signer {
            return Some(self.services.info.name.clone());
        }
        let node = self.services.l1.borrow().validator_of(proposer).map(|info| info.node_id);
        let peers = self.services.peers.borrow();
        let name = node.and_then(|node| peers.get(&node)?.plain_name().map(str::to_owned));
        Some(name.unwrap_or_else(|| proposer.to_string()))
    }
}
