//! The [`Service`] type and its constructor. The other files of this module add its methods.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::{Application, PeerAddress, View};
use ande_primitives::{Domain, NodeId};
use bytes::Bytes;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};

use super::{
    shared::Shared,
    state::{Report, State},
};
use crate::{
    BftConfig,
    actors::{Inboxes, Mailboxes},
    height_sets::HeightSets,
    network::Progress,
    platform::Platform,
    shares::ShareLinks,
    signing::{EngineSigner, EngineVerifier},
};

/// Arguments of [`Service::new`].
pub(crate) struct Setup {
    pub app: Arc<dyn Application>,
    pub platform: Arc<dyn Platform>,
    pub config: BftConfig,
    pub domain: Domain,
    pub address: Address,
    pub height_sets: HeightSets,
    pub signer: EngineSigner,
    pub verifier: EngineVerifier,
    pub mailboxes: Mailboxes,
    pub links: Option<Arc<dyn ShareLinks>>,
    pub handed: mpsc::Receiver<(NodeId, Bytes)>,
    pub inboxes: Inboxes,
    pub faults: mpsc::UnboundedReceiver<String>,
    pub peers: watch::Receiver<Vec<PeerAddress>>,
    pub progress: watch::Sender<Option<Progress>>,
    pub view: watch::Sender<View>,
}

/// Serves Malachite's requests and passes blocks between the network and the application.
pub(crate) struct Service {
    pub(super) shared: Arc<Shared>,
    pub(super) state: State,
    platform: Arc<dyn Platform>,
    /// Shares that proposers sent directly to this node, for it to publish.
    pub(super) handed: mpsc::Receiver<(NodeId, Bytes)>,
    pub(super) inboxes: Inboxes,
    pub(super) faults: mpsc::UnboundedReceiver<String>,
    pub(super) reports: mpsc::UnboundedReceiver<Report>,
    pub(super) report: mpsc::UnboundedSender<Report>,
    /// Tasks that may be aborted at any time.
    pub(super) tasks: JoinSet<()>,
    /// Tasks that shutdown waits for: block commits and evidence reports.
    pub(super) commits: JoinSet<()>,
    pub(super) peers: watch::Receiver<Vec<PeerAddress>>,
    /// Tells the network which height it can verify messages for.
    pub(super) progress: watch::Sender<Option<Progress>>,
    /// Whether this node is paused.
    pub(super) paused: watch::Receiver<bool>,
    /// Whether Malachite has requested its first height.
    pub(super) asked: bool,
}

impl Service {
    pub(crate) fn new(setup: Setup) -> Self {
        let (report, reports) = mpsc::unbounded_channel();
        let Mailboxes { consensus, network, sync } = setup.mailboxes;
        let paused = setup.app.paused();
        let shared = Arc::new(Shared {
            app: setup.app,
            config: setup.config,
            domain: setup.domain,
            address: setup.address,
            height_sets: setup.height_sets,
            signer: setup.signer,
            verifier: setup.verifier,
            consensus,
            network,
            sync,
            links: setup.links,
            view: setup.view,
        });
        Self {
            shared,
            state: State::default(),
            platform: setup.platform,
            handed: setup.handed,
            inboxes: setup.inboxes,
            faults: setup.faults,
            reports,
            report,
            tasks: JoinSet::new(),
            commits: JoinSet::new(),
            peers: setup.peers,
            progress: setup.progress,
            paused,
            asked: false,
        }
    }

    /// Spawns a task that may be aborted at any time.
    pub(super) fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }

    /// Spawns CPU-bound work.
    pub(super) fn spawn_blocking(&mut self, work: impl FnOnce() + Send + 'static) {
        self.platform.spawn_blocking(&mut self.tasks, Box::new(work));
    }
}
