//! Who the other validators are and where their nodes listen.
//!
//! The contract gives a validator's node identity and RPC endpoint; the node itself, asked there,
//! gives the address of its consensus port in an answer signed by that identity. Answers are
//! stored, so that a cluster restarts while some members are down.
//!
//! Anybody can register the identity of another node. So all registered endpoints are asked, and the
//! registration counts whose validator key the node names.
//!
//! The contract forgets nobody. Who has left with the stake stays a peer only while the node answers.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::Address;
use ande_consensus::PeerAddress;
use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_peer::{Hello, PeerClient, PeerTarget, history_warning};
use ande_primitives::NodeId;
use ande_store::Store;
use futures::future::join_all;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

/// Pause between questions to nodes whose address is unknown.
const ASK_INTERVAL: Duration = Duration::from_secs(1);
/// Pause between questions to nodes whose address is known: they may move.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// Pause between the greetings of a node without a vote: there may be many such nodes.
const LISTEN_INTERVAL: Duration = Duration::from_secs(30);
/// Pause between questions to silent nodes of who has left.
const LEFT_INTERVAL: Duration = Duration::from_secs(60);

/// What a registration says of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Claim {
    target: PeerTarget,
    signer: Address,
    has_left: bool,
}

/// Follows the validator list and publishes what the rest of the node needs of it.
#[derive(Debug)]
pub struct PeerDirectory {
    me: NodeId,
    client: Arc<PeerClient>,
    store: Store,
    targets: watch::Sender<Vec<PeerTarget>>,
    addresses: watch::Sender<Vec<PeerAddress>>,
    book: watch::Sender<BTreeMap<NodeId, Hello>>,
    allowed: watch::Sender<Arc<HashSet<NodeId>>>,
}

impl PeerDirectory {
    /// An empty directory of the node `me`.
    #[must_use]
    pub fn new(me: NodeId, client: Arc<PeerClient>, store: Store) -> Self {
        Self {
            me,
            client,
            store,
            targets: watch::channel(Vec::new()).0,
            addresses: watch::channel(Vec::new()).0,
            book: watch::channel(BTreeMap::new()).0,
            allowed: watch::channel(Arc::default()).0,
        }
    }

    /// Where we call the other validators.
    #[must_use]
    pub fn targets(&self) -> watch::Receiver<Vec<PeerTarget>> {
        self.targets.subscribe()
    }

    /// Consensus addresses of those that answered once.
    #[must_use]
    pub fn addresses(&self) -> watch::Receiver<Vec<PeerAddress>> {
        self.addresses.subscribe()
    }

    /// What the others last said of themselves.
    #[must_use]
    pub fn book(&self) -> watch::Receiver<BTreeMap<NodeId, Hello>> {
        self.book.subscribe()
    }

    /// Identities whose requests this node answers.
    #[must_use]
    pub fn allowed(&self) -> watch::Receiver<Arc<HashSet<NodeId>>> {
        self.allowed.subscribe()
    }

    /// Runs until `shutdown`.
    pub async fn run(
        self: Arc<Self>,
        mut l1: watch::Receiver<L1View>,
        shutdown: CancellationToken,
    ) {
        let mut known: HashMap<NodeId, String> = match self.store.peers().await {
            Ok(peers) => peers.into_iter().collect(),
            Err(error) => {
                warn!(%error, "stored peer addresses cannot be read");
                HashMap::new()
            }
        };
        let (mut answered, mut ask_all_at) = (HashSet::new(), Instant::now());
        let mut is_left_behind = false;
        loop {
            let claims = self.claims_of(&l1.borrow_and_update().validators);
            let ids = claims.iter().map(|claim| claim.target.node_id).collect();
            self.allowed.send_if_modified(|old| replace(old, Arc::new(ids)));
            let mut asked = present(&claims, &answered);
            self.publish(&asked, &known);
            if Instant::now() >= ask_all_at {
                (asked, ask_all_at) = (claims.clone(), Instant::now() + LEFT_INTERVAL);
            }
            answered = self.ask(&targets_of(&asked), &mut known).await;
            let present = present(&claims, &answered);
            self.publish(&present, &known);
            let warning = history_warning(self.book.borrow().values(), self.store.latest());
            if let Some(warning) = warning.as_ref().filter(|_| !is_left_behind) {
                warn!("{warning}");
            }
            is_left_behind = warning.is_some();
            let complete = present.iter().all(|claim| known.contains_key(&claim.target.node_id));
            let pause = if complete { REFRESH_INTERVAL } else { ASK_INTERVAL };
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = tokio::time::sleep(pause) => {}
                () = self.list_changed(&mut l1, &claims) => {}
            }
        }
    }

    /// Keeps the targets current until `shutdown`, for a node without a vote. One that `greets` hears now
    /// and then what the validators say of themselves.
    pub async fn list(
        self: Arc<Self>,
        mut l1: watch::Receiver<L1View>,
        greets: bool,
        shutdown: CancellationToken,
    ) {
        loop {
            let claims = self.claims_of(&l1.borrow_and_update().validators);
            let targets = targets_of(&present(&claims, &HashSet::new()));
            self.targets.send_if_modified(|old| replace(old, targets.clone()));
            let listen = async {
                self.greet(&targets).await;
                tokio::time::sleep(LISTEN_INTERVAL).await;
            };
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = listen, if greets => {}
                () = self.list_changed(&mut l1, &claims) => {}
            }
        }
    }

    /// Fills the book with what these validators say now.
    pub async fn hear(&self, validators: &[ValidatorInfo]) {
        self.greet(&targets_of(&present(&self.claims_of(validators), &HashSet::new()))).await;
    }

    /// Resolves when the validator list differs from `claims`.
    async fn list_changed(&self, l1: &mut watch::Receiver<L1View>, claims: &[Claim]) {
        loop {
            if l1.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
            if self.claims_of(&l1.borrow_and_update().validators) != claims {
                return;
            }
        }
    }

    fn claims_of(&self, validators: &[ValidatorInfo]) -> Vec<Claim> {
        let claim = |validator: &ValidatorInfo| {
            let target = PeerTarget::new(validator.node_id, &validator.rpc_endpoint)
                .inspect_err(|error| debug!(id = validator.id, %error, "unusable endpoint"))
                .ok()?;
            let has_left = validator.status == ValidatorStatus::Exited
                || validator.status == ValidatorStatus::Tombstoned && validator.stake.is_zero();
            Some(Claim { target, signer: validator.signer, has_left })
        };
        validators.iter().filter(|it| it.node_id != self.me).filter_map(claim).collect()
    }

    /// One claim for each node: the one that it confirms, or else the first of who has not left.
    fn believed<'a>(&self, claims: &'a [Claim]) -> Vec<&'a Claim> {
        let book = self.book.borrow();
        let mut believed: Vec<&Claim> = claims.iter().collect();
        believed.sort_by_key(|claim| {
            let named = book.get(&claim.target.node_id).and_then(|hello| hello.signer);
            (claim.target.node_id, named != Some(claim.signer), claim.has_left)
        });
        believed.dedup_by_key(|claim| claim.target.node_id);
        believed
    }

    fn publish(&self, claims: &[Claim], known: &HashMap<NodeId, String>) {
        let believed = self.believed(claims);
        let targets = believed.iter().map(|claim| claim.target.clone()).collect();
        self.targets.send_if_modified(|old| replace(old, targets));
        let address = |claim: &&Claim| {
            let (node_id, signer) = (claim.target.node_id, claim.signer);
            Some(PeerAddress { node_id, signer, address: known.get(&node_id)?.clone() })
        };
        let addresses = believed.iter().filter_map(address).collect();
        self.addresses.send_if_modified(|old| replace(old, addresses));
    }

    /// What nodes say of themselves; it is in the book as soon as each has answered.
    async fn greet(&self, targets: &[PeerTarget]) -> Vec<Hello> {
        let greetings = targets.iter().map(|target| async move {
            let peer = target.node_id;
            let hello = self.client.hello(&target.url, peer).await;
            let hello =
                hello.inspect_err(|error| debug!(%peer, %error, "peer did not greet")).ok()?;
            self.book.send_modify(|book| drop(book.insert(peer, hello.clone())));
            Some(hello)
        });
        join_all(greetings).await.into_iter().flatten().collect()
    }

    /// Notes where nodes listen; those that answered.
    async fn ask(
        &self,
        targets: &[PeerTarget],
        known: &mut HashMap<NodeId, String>,
    ) -> HashSet<NodeId> {
        let hellos = self.greet(targets).await;
        let answered = hellos.iter().map(|hello| hello.node_id).collect();
        for hello in hellos {
            let node_id = hello.node_id;
            if known.get(&node_id) == Some(&hello.p2p_address) {
                continue;
            }
            info!(peer = %node_id, address = hello.p2p_address, "peer listens");
            if let Err(error) = self.store.put_peer(node_id, &hello.p2p_address).await {
                warn!(%error, "a peer address cannot be stored");
            }
            known.insert(node_id, hello.p2p_address);
        }
        answered
    }
}

/// The claims of who has not left, or has answered all the same.
fn present(claims: &[Claim], answered: &HashSet<NodeId>) -> Vec<Claim> {
    let is_present = |claim: &&Claim| !claim.has_left || answered.contains(&claim.target.node_id);
    claims.iter().filter(is_present).cloned().collect()
}

/// All that is claimed, each once.
fn targets_of(claims: &[Claim]) -> Vec<PeerTarget> {
    let mut seen = HashSet::new();
    claims
        .iter()
        .map(|claim| &claim.target)
        .filter(|target| seen.insert(*target))
        .cloned()
        .collect()
}

/// Replaces a value; tells whether it differed.
fn replace<T: PartialEq>(old: &mut T, new: T) -> bool {
    let changed = *old != new;
    *old = new;
    changed
}
