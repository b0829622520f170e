//! The signer of a node whose key is in another process.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes};
use ande_consensus_api::{ConsensusSigner, SignError, SlashingProtection, VoteHistory};
use ande_primitives::{BatchHeader, Checkpoint, Domain, Era, Height, NodeKey, Signature, Vote};
use async_trait::async_trait;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout_at},
};
use tracing::{info, warn};

use crate::remote_signer::{
    CLAIM_INTERVAL, Call, Claim, Endpoint, LEASE_TIMEOUT, LinkError, Position, Request, Response,
    SignerConfig, Statement, StatementSigner, link::Link, spare_time::SpareTime,
};

/// Delay before the lease holder repeats a failed request.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A node's relation to its signer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// The node holds the lease and votes.
    Active,
    /// The signer serves the node with this name.
    Standby(String),
    /// The signer cannot be reached or cannot sign, for this reason.
    Unavailable(String),
}

/// The facts about the signer that a node shows in its status and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignerState {
    /// The node's role.
    pub role: Role,
    /// Number of signatures that the node has received.
    pub signatures: u64,
    /// Total time that the node has waited for them.
    pub signing_time: Duration,
    /// Number of requests that the signer has rejected.
    pub rejections: u64,
}

/// Signs through a remote signer. It signs votes between the end of [`acquire`](Self::acquire) and
/// the end of [`hold`](Self::hold).
#[derive(Debug)]
pub struct RemoteSigner {
    link: Link,
    spare_time: SpareTime,
    endpoint: Endpoint,
    validator: Address,
    domain: Domain,
    node: String,
    process: u64,
    state: watch::Sender<SignerState>,
}

impl RemoteSigner {
    /// Prepares the connection of the node `name`, which proves `key`. It does not wait for the
    /// signer.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn new(
        config: &SignerConfig,
        key: &NodeKey,
        name: String,
        domain: Domain,
    ) -> Result<Self, LinkError> {
        let link = Link::open(config, key)?;
        Ok(Self {
            spare_time: SpareTime::spawn(link.clone()),
            link,
            endpoint: config.endpoint.clone(),
            validator: config.validator,
            domain,
            node: name,
            process: rand::random(),
            state: watch::Sender::new(SignerState {
                role: Role::Unavailable("the node has not asked its signer yet".into()),
                signatures: 0,
                signing_time: Duration::ZERO,
                rejections: 0,
            }),
        })
    }

    /// Watches the state.
    #[must_use]
    pub fn state(&self) -> watch::Receiver<SignerState> {
        self.state.subscribe()
    }

    /// Waits until the signer grants the lease. Call this once, and [`hold`](Self::hold) next.
    pub async fn acquire(&self, position: impl Fn() -> Position) {
        loop {
            let next = Instant::now() + CLAIM_INTERVAL;
            self.set_role(self.claim(position(), false).await);
            if self.is_active() {
                return;
            }
            sleep_until(next).await;
        }
    }

    /// Renews the lease until it is lost.
    pub async fn hold(&self, position: impl Fn() -> Position) {
        let mut renewed = Instant::now();
        let mut problem = None;
        let role = loop {
            sleep(if problem.is_some() { RETRY_DELAY } else { CLAIM_INTERVAL }).await;
            let (sent, expiry) = (Instant::now(), renewed + LEASE_TIMEOUT);
            // After a freeze of this process the lease may still be unclaimed, so ask once more.
            let deadline =
                if problem.is_some() { expiry } else { expiry.max(sent + CLAIM_INTERVAL) };
            match timeout_at(deadline, self.claim(position(), true)).await {
                Ok(Role::Active) => (renewed, problem) = (sent, None),
                Ok(standby @ Role::Standby(_)) => break standby,
                Ok(unavailable) => problem = Some(unavailable),
                Err(_) => break problem.unwrap_or_else(|| self.unreachable(&LinkError::Timeout)),
            }
        };
        self.set_role(role);
    }

    async fn claim(&self, position: Position, is_renewal: bool) -> Role {
        let claim = Claim { node: self.node.clone(), is_renewal, position };
        match self.send(&self.domain, Call::Claim(claim)).await {
            Ok(Response::Done) => Role::Active,
            Ok(Response::Standby(holder)) => Role::Standby(holder),
            Ok(Response::Failed(reason)) => Role::Unavailable(reason),
            Ok(other) => Role::Unavailable(other.into_error().to_string()),
            Err(error) => self.unreachable(&error),
        }
    }

    fn unreachable(&self, error: &LinkError) -> Role {
        Role::Unavailable(format!("no connection to the signer ({}): {error}", self.endpoint))
    }

    fn set_role(&self, role: Role) {
        if self.state.borrow().role == role {
            return;
        }
        match &role {
            Role::Active => info!("the signer serves this node, which votes now"),
            Role::Standby(holder) => info!(holder, "the signer serves another node; standing by"),
            Role::Unavailable(reason) => {
                warn!(reason, "this node does not vote without its signer")
            }
        }
        self.state.send_modify(|state| state.role = role);
    }

    async fn send(&self, domain: &Domain, call: Call) -> Result<Response, LinkError> {
        self.link.request(Request::new(self.process, self.validator, domain, call)).await
    }

    /// Sends a call, and repeats it after a failure for as long as this node holds the lease.
    async fn call(&self, domain: &Domain, call: Call) -> Response {
        loop {
            let response = self.send(domain, call.clone()).await.unwrap_or_else(|error| {
                Response::Failed(format!("no connection to the signer: {error}"))
            });
            if !(matches!(response, Response::Failed(_) | Response::Standby(_)) && self.is_active())
            {
                return response;
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Requests the signature of an acceptance once, at low priority.
    async fn accept(&self, domain: &Domain, call: Call) -> Result<Response, SignError> {
        self.check_lease()?;
        let request = Request::new(self.process, self.validator, domain, call);
        let response = self.spare_time.request(request).await;
        response.map_err(|error| {
            SignError::Unavailable(format!("no connection to the signer: {error}"))
        })
    }

    fn check_lease(&self) -> Result<(), SignError> {
        let lost = || SignError::Unavailable("this node does not hold its signer's lease".into());
        self.is_active().ok_or_else(lost)
    }

    async fn signature(&self, call: Call, digest: B256) -> Result<Signature, SignError> {
        self.check_lease()?;
        let began = Instant::now();
        let signature = self.call(&self.domain, call).await.signature(digest, self.validator);
        self.state.send_modify(|state| match &signature {
            Ok(_) => {
                state.signatures += 1;
                state.signing_time += began.elapsed();
            }
            Err(SignError::Refused { .. }) => state.rejections += 1,
            Err(_) => {}
        });
        signature
    }
}

#[async_trait]
impl ConsensusSigner for RemoteSigner {
    fn address(&self) -> Address {
        self.validator
    }

    fn domain(&self) -> &Domain {
        &self.domain
    }

    fn is_active(&self) -> bool {
        self.state.borrow().role == Role::Active
    }

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        match self.call(&self.domain, Call::EarlierVotes).await {
            Response::Votes(votes) => Ok(votes),
            other => Err(other.into_error()),
        }
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        self.signature(Call::Vote(*vote), self.domain.vote_digest(vote)).await
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        let digest = self.domain.checkpoint_digest(checkpoint);
        self.signature(Call::Checkpoint(*checkpoint), digest).await
    }

    async fn signed_checkpoints(&self, batch: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        match self.call(&self.domain, Call::SignedCheckpoints(Box::new(*batch))).await {
            Response::Checkpoints(checkpoints) => Ok(checkpoints),
            other => Err(other.into_error()),
        }
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        let call = Call::Engine { tag: tag.to_owned(), message: Bytes::copy_from_slice(message) };
        self.signature(call, self.domain.engine_digest(tag, message)).await
    }
}

#[async_trait]
impl SlashingProtection for RemoteSigner {
    async fn history(&self) -> Result<VoteHistory, SignError> {
        match self.call(&self.domain, Call::History).await {
            Response::History(history) => Ok(history),
            other => Err(other.into_error()),
        }
    }

    async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError> {
        match self.call(&self.domain, Call::CloseVotes(era, height)).await {
            Response::Done => Ok(()),
            other => Err(other.into_error()),
        }
    }
}

#[async_trait]
impl StatementSigner for RemoteSigner {
    fn validator(&self) -> Address {
        self.validator
    }

    async fn sign(&self, domain: &Domain, statement: Statement) -> Result<Signature, SignError> {
        let digest = statement.digest(domain);
        let response = match statement {
            Statement::Acceptance(_) => self.accept(domain, Call::Statement(statement)).await?,
            _ => self.call(domain, Call::Statement(statement)).await,
        };
        response.signature(digest, self.validator)
    }
}
