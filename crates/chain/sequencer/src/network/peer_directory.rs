//! Who the other validators are and where their nodes listen.
//!
//! The contract gives a validator's node identity and RPC endpoint; the node itself, asked there,
//! gives the address of its consensus port in an answer signed by that identity. Answers are
//! stored, so that a cluster restarts while some members are down.
//!
//! Anybody can register the identity of another node. So all registered endpoints are asked, and the
//! registration counts whose validator key the node names.
//!
//! There are three classes of validators:
//!
//! | Class | Gets |
//! |---|---|
//! | member of a validator set in use | gossip, shares, checkpoints, relayed transactions, and all of the next class |
//! | registered, without a seat | greetings, and a connection on the consensus network to catch up |
//! | exited or tombstoned, without a seat | nothing |

mod roster;

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use alloy_primitives::Address;
use ande_consensus_api::PeerAddress;
use ande_l1::{L1View, ValidatorInfo};
use ande_net::peer::{Hello, MemberClaims, MemberWeights, PeerClient, PeerTarget};
use ande_primitives::{Height, NodeId};
use ande_store::Store;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use self::roster::{Registration, Roster, current_set};

/// Pause between questions while a node has not responded since the start. Readiness waits for it.
const ASK_INTERVAL: Duration = Duration::from_secs(1);
/// Pause between questions once all nodes have responded: they may move.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// Pause between the greetings of a node without a vote: there may be many such nodes.
const LISTEN_INTERVAL: Duration = Duration::from_secs(30);
/// Interval at which the endpoint policy is evaluated again: DNS answers change.
const POLICY_INTERVAL: Duration = Duration::from_secs(15);

/// The facts that this node needs about its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Validator,
    Follower { greets: bool },
}

/// Follows the validator list and publishes what the rest of the node needs of it.
#[derive(Debug)]
pub struct PeerDirectory {
    me: NodeId,
    signer: Option<Address>,
    client: Arc<PeerClient>,
    store: Store,
    /// The last known consensus address of each node.
    known: Mutex<HashMap<NodeId, String>>,
    targets: watch::Sender<Vec<PeerTarget>>,
    weights: watch::Sender<MemberWeights>,
    addresses: watch::Sender<Vec<PeerAddress>>,
    book: watch::Sender<BTreeMap<NodeId, Hello>>,
    allowed: watch::Sender<Arc<HashSet<NodeId>>>,
    unseated: watch::Sender<bool>,
}

impl PeerDirectory {
    /// An empty directory of the node `me`, whose validator key is `signer`. Where a contract names the endpoints, the
    /// directory controls the [policy](PeerClient::policy) of `client`.
    #[must_use]
    pub fn new(me: NodeId, signer: Option<Address>, client: Arc<PeerClient>, store: Store) -> Self {
        if !store.identity().consensus.is_zero() {
            client.policy().restrict();
        }
        Self {
            me,
            signer,
            client,
            store,
            known: Mutex::default(),
            targets: watch::Sender::default(),
            weights: watch::Sender::default(),
            addresses: watch::Sender::default(),
            book: watch::Sender::default(),
            allowed: watch::Sender::default(),
            unseated: watch::Sender::default(),
        }
    }

    /// The endpoints of the other members.
    #[must_use]
    pub fn targets(&self) -> watch::Receiver<Vec<PeerTarget>> {
        self.targets.subscribe()
    }

    /// The weights of the members' endpoints.
    #[must_use]
    pub fn weights(&self) -> watch::Receiver<MemberWeights> {
        self.weights.subscribe()
    }

    /// Consensus addresses of the peers that answered once, with or without a seat.
    #[must_use]
    pub fn addresses(&self) -> watch::Receiver<Vec<PeerAddress>> {
        self.addresses.subscribe()
    }

    /// The latest hello of each peer, with or without a seat.
    #[must_use]
    pub fn book(&self) -> watch::Receiver<BTreeMap<NodeId, Hello>> {
        self.book.subscribe()
    }

    /// Identities whose signed requests this node answers: the other members.
    #[must_use]
    pub fn allowed(&self) -> watch::Receiver<Arc<HashSet<NodeId>>> {
        self.allowed.subscribe()
    }

    /// Whether this node is registered without a seat, so that the members reject its signed requests.
    #[must_use]
    pub fn unseated(&self) -> watch::Receiver<bool> {
        self.unseated.subscribe()
    }

    /// Runs until `shutdown`.
    pub async fn run(self: Arc<Self>, l1: watch::Receiver<L1View>, shutdown: CancellationToken) {
        match self.store.peers().await {
            Ok(peers) => self.known.lock().extend(peers),
            Err(error) => warn!(%error, "stored peer addresses cannot be read"),
        }
        shutdown.run_until_cancelled(self.track(l1, Role::Validator)).await;
    }

    /// Keeps the targets current until `shutdown`, for a node without a vote. One that `greets` hears now
    /// and then what the validators say of themselves.
    pub async fn list(
        self: Arc<Self>,
        l1: watch::Receiver<L1View>,
        greets: bool,
        shutdown: CancellationToken,
    ) {
        shutdown.run_until_cancelled(self.track(l1, Role::Follower { greets })).await;
    }

    /// Fills the book with what these validators say now.
    pub async fn hear(&self, validators: &[ValidatorInfo]) {
        let Some(roster) = self.roster(validators).await else { return };
        self.adapt_policy(&roster).await;
        join_all(self.endpoints(&roster).into_iter().map(|target| self.greet(target))).await;
    }

    /// Evaluates the greetings of the members that decide the next height. None while no validator set is stored.
    pub async fn with_claims<T>(
        &self,
        l1: &watch::Receiver<L1View>,
        evaluate: impl FnOnce(MemberClaims<'_>, Height) -> T,
    ) -> Option<T> {
        let latest = self.store.latest();
        let set = current_set(&self.store).await.ok()??;
        let (l1, book) = (l1.borrow(), self.book.borrow());
        let claims = MemberClaims::new(&set, |member| book.get(&l1.endpoint_of(member)?.node_id));
        Some(evaluate(claims, latest))
    }

    /// Serves one roster after the other. A slow peer does not delay a change of the roster.
    async fn track(&self, mut l1: watch::Receiver<L1View>, role: Role) -> ! {
        let (mut roster, view) = (Roster::default(), l1.clone());
        loop {
            self.publish(&roster, role);
            let serve = async {
                self.adapt_policy(&roster).await;
                self.publish(&roster, role);
                tokio::select! {
                    never = self.keep_adapting(&roster, role) => never,
                    never = self.keep_greeting(&roster, role, &view) => never,
                }
            };
            roster = tokio::select! {
                never = serve => match never {},
                next = self.next_roster(&mut l1, &roster) => next,
            };
        }
    }

    /// Resolves when the roster differs from `current`. The L1 reader stores new sets before it publishes its view.
    async fn next_roster(&self, l1: &mut watch::Receiver<L1View>, current: &Roster) -> Roster {
        loop {
            let validators = l1.borrow_and_update().validators.clone();
            if let Some(next) = self.roster(&validators).await.filter(|next| next != current) {
                return next;
            }
            tokio::select! {
                Ok(()) = l1.changed() => {}
                // A `[[cluster]]` can reach its next set while its list of validators stays the same.
                () = tokio::time::sleep(REFRESH_INTERVAL) => {}
            }
        }
    }

    async fn roster(&self, validators: &[ValidatorInfo]) -> Option<Roster> {
        let roster = Roster::read(validators, self.me, &self.store).await;
        roster.inspect_err(|error| warn!(%error, "cannot read the validator sets")).ok()
    }

    async fn keep_adapting(&self, roster: &Roster, role: Role) -> ! {
        loop {
            tokio::time::sleep(POLICY_INTERVAL).await;
            self.adapt_policy(roster).await;
            self.publish(roster, role);
        }
    }

    async fn adapt_policy(&self, roster: &Roster) {
        // The operator wrote the endpoints of a `[[cluster]]`.
        if self.store.identity().consensus.is_zero() || roster.registrations.is_empty() {
            return;
        }
        // By validator key: anybody can register this node's identity with a private endpoint.
        let own = roster.registrations.iter().find(|it| Some(it.signer) == self.signer);
        let members: Vec<_> =
            roster.members().map(|it| (it.target.url.clone(), it.stake)).collect();
        self.client.policy().adapt(own.map(|it| &it.target.url), &members).await;
    }

    async fn keep_greeting(&self, roster: &Roster, role: Role, l1: &watch::Receiver<L1View>) -> ! {
        if role == (Role::Follower { greets: false }) {
            std::future::pending::<!>().await;
        }
        let (endpoints, mut has_warned) = (self.endpoints(roster), false);
        loop {
            join_all(endpoints.iter().map(|target| self.locate(target, roster, role))).await;
            if role != Role::Validator {
                tokio::time::sleep(LISTEN_INTERVAL).await;
                continue;
            }
            let warning = self.with_claims(l1, |claims, latest| claims.history_warning(latest));
            let warning = warning.await.flatten();
            if let Some(warning) = warning.as_ref().filter(|_| !has_warned) {
                warn!("{warning}");
            }
            has_warned = warning.is_some();
            let complete = endpoints.iter().all(|it| self.book.borrow().contains_key(&it.node_id));
            tokio::time::sleep(if complete { REFRESH_INTERVAL } else { ASK_INTERVAL }).await;
        }
    }

    /// Greets a node, and publishes where it listens.
    async fn locate(&self, target: &PeerTarget, roster: &Roster, role: Role) {
        let Some(Hello { node_id, p2p_address: address, .. }) = self.greet(target).await else {
            return;
        };
        if role == Role::Validator
            && self.known.lock().insert(node_id, address.clone()).as_ref() != Some(&address)
        {
            info!(peer = %node_id, address, "learned the consensus address of a peer");
            let store = self.store.clone();
            // In its own task, so that a change of the roster does not cancel the write.
            tokio::spawn(async move {
                if let Err(error) = store.put_peer(node_id, address).await {
                    warn!(%error, "a peer address cannot be stored");
                }
            });
        }
        self.publish(roster, role);
    }

    /// Requests a node's hello, and stores it in the book.
    async fn greet(&self, target: &PeerTarget) -> Option<Hello> {
        let peer = target.node_id;
        let hello = self.client.hello(&target.url, peer).await;
        let hello = hello
            .inspect_err(|error| debug!(%peer, %error, "the hello request to a peer failed"))
            .ok()?;
        self.book.send_modify(|book| drop(book.insert(peer, hello.clone())));
        Some(hello)
    }

    fn others<'a>(&self, roster: &'a Roster) -> impl Iterator<Item = &'a Registration> + use<'a> {
        let me = self.me;
        roster.registrations.iter().filter(move |it| it.target.node_id != me)
    }

    /// Every registered endpoint of another node, once.
    fn endpoints<'a>(&self, roster: &'a Roster) -> Vec<&'a PeerTarget> {
        let mut seen = HashSet::new();
        self.others(roster).map(|it| &it.target).filter(|target| seen.insert(*target)).collect()
    }

    /// One registration for each node: the one that the node confirms, or else the first with a seat.
    fn believed<'a>(&self, roster: &'a Roster) -> Vec<&'a Registration> {
        let book = self.book.borrow();
        let mut believed: Vec<_> = self.others(roster).collect();
        believed.sort_by_key(|it| {
            let named = book.get(&it.target.node_id).and_then(|hello| hello.signer);
            (it.target.node_id, named != Some(it.signer), !it.is_member)
        });
        believed.dedup_by_key(|it| it.target.node_id);
        believed
    }

    fn publish(&self, roster: &Roster, role: Role) {
        let believed = self.believed(roster);
        let members: HashSet<_> =
            self.others(roster).filter(|it| it.is_member).map(|it| it.target.node_id).collect();
        let targets = believed.iter().map(|it| &it.target).filter(|target| {
            members.contains(&target.node_id) && self.client.policy().check(&target.url).is_ok()
        });
        publish(&self.weights, roster.weights.clone());
        publish(&self.targets, targets.cloned().collect());
        if !roster.registrations.is_empty() {
            let peers: HashSet<_> = believed.iter().map(|it| it.target.node_id).collect();
            self.book.send_if_modified(|book| {
                let before = book.len();
                book.retain(|node_id, _| peers.contains(node_id));
                book.len() != before
            });
        }
        if role != Role::Validator {
            return;
        }
        let known = self.known.lock();
        let address = |it: &&Registration| {
            let (node_id, signer) = (it.target.node_id, it.signer);
            Some(PeerAddress { node_id, signer, address: known.get(&node_id)?.clone() })
        };
        publish(&self.addresses, believed.iter().filter_map(address).collect());
        publish(&self.allowed, Arc::new(members));
        publish(&self.unseated, roster.is_unseated);
    }
}

/// Notifies the receivers only of a different value.
fn publish<T: PartialEq>(channel: &watch::Sender<T>, new: T) {
    channel.send_if_modified(|old| {
        let changed = *old != new;
        *old = new;
        changed
    });
}
