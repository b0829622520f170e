//! Answers requests, one at a time.

use std::time::Instant;

use alloy_primitives::B256;
use ande_consensus_api::{ConsensusSigner as _, SignError, SlashingProtection as _};
use ande_primitives::{Domain, Signature};
use ande_signing::{
    remote_signer::{Call, Claim, KeyBundle, Request, Response, SecretKey, Statement, Status},
    slashing_protection::{DigestSigner as _, GuardedSigner},
};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use tracing::{debug, error, info, warn};

use crate::{
    config::Config,
    directory::{Directory, HolderFile},
    guards::Guards,
    key_store::KeyStore,
    lease::{ConnectionId, Lease, Verdict},
    transactions::SignedFees,
};

const NO_KEY: &str =
    "the signer has no key: run `ande signer move` on the node, or `ande-signer init --new-key`";

#[derive(Debug)]
pub(crate) struct Service {
    config: Config,
    domains: Vec<Domain>,
    directory: Directory,
    store: KeyStore,
    /// None until the signer has a key.
    guards: Option<Guards>,
    lease: Lease,
    holder_file: HolderFile,
    fees: SignedFees,
    /// The last failure of the disk or the token, until a claim finds that both work.
    fault: Option<String>,
    /// The reason why slashing protection rejected the last vote of the lease holder, if it did.
    rejected_vote: Option<String>,
}

impl Service {
    /// Locks the directory, and opens the key and its slashing protection.
    pub(crate) fn open(config: Config, directory: Directory) -> Result<Self> {
        let holder_file = directory.holder_file()?;
        let store = KeyStore::open(&config, &directory)?;
        let guards = store.load()?.map(|key| Guards::open(key, &config, &directory)).transpose()?;
        match &guards {
            Some(guards) => {
                info!(validator = %guards.key.address(), store = store.kind(), "key loaded")
            }
            None => info!("{NO_KEY}"),
        }
        Ok(Self {
            domains: config.domains().into_iter().map(|(domain, _)| domain).collect(),
            lease: Lease::resume(holder_file.read(), Instant::now()),
            fees: SignedFees::default(),
            fault: None,
            rejected_vote: None,
            config,
            directory,
            store,
            guards,
            holder_file,
        })
    }

    pub(crate) fn on_closed(&mut self, connection: ConnectionId) {
        self.lease.on_closed(connection);
    }

    pub(crate) async fn handle(&mut self, connection: ConnectionId, request: Request) -> Response {
        let error = match self.respond(connection, request).await {
            Ok(response) => return response,
            Err(error) => error,
        };
        if let Some(SignError::Refused { what, reason }) = error.downcast_ref() {
            warn!(what, reason, "rejected a request");
            return Response::Rejected { what: what.clone(), reason: reason.clone() };
        }
        let reason = format!("{error:#}");
        if error.is::<SignError>() && self.fault.replace(reason.clone()).is_none() {
            error!(reason, "cannot sign");
        }
        Response::Failed(reason)
    }

    async fn respond(&mut self, connection: ConnectionId, request: Request) -> Result<Response> {
        let has_lease = self.lease.is_held_by(request.process);
        let signed = |signature: Result<Signature, SignError>| signature.map(Response::Signature);
        Ok(match &request.call {
            Call::Status => Response::Status(self.status(&request)),
            Call::Claim(claim) => self.claim(connection, &request, claim).await?,
            Call::History => Response::History(self.guard(&request)?.history().await?),
            Call::EarlierVotes => Response::Votes(self.guard(&request)?.earlier_votes().await?),
            Call::SignedCheckpoints(batch) => {
                Response::Checkpoints(self.guard(&request)?.signed_checkpoints(batch).await?)
            }
            Call::CloseVotes(..)
            | Call::Vote(_)
            | Call::Checkpoint(_)
            | Call::Engine { .. }
            | Call::Statement(Statement::Acceptance(_))
                if !has_lease =>
            {
                self.standby()
            }
            Call::CloseVotes(era, height) => {
                self.guard(&request)?.close_votes(*era, *height).await?;
                Response::Done
            }
            Call::Vote(vote) => {
                let signature = self.guard(&request)?.sign_vote(vote).await;
                self.rejected_vote = match &signature {
                    Err(error @ SignError::Refused { .. }) => Some(error.to_string()),
                    _ => None,
                };
                signed(signature)?
            }
            Call::Checkpoint(it) => signed(self.guard(&request)?.sign_checkpoint(it).await)?,
            Call::Engine { tag, message } => {
                signed(self.guard(&request)?.sign_engine(tag, message).await)?
            }
            Call::Statement(statement) => Response::Signature(self.sign(&request, statement)?),
            Call::CheckImport => self.check_import(&request).map(|()| Response::Done)?,
            Call::Import(bundle) => self.import(&request, bundle).await.map(|()| Response::Done)?,
            Call::Export => Response::Key(self.export(&request)?),
            Call::Forget => self.forget().map(|()| Response::Done)?,
        })
    }

    fn status(&self, request: &Request) -> Status {
        let problem = match self.guards {
            Some(_) => self.usable(request).err(),
            None => self.domain(request).err(),
        };
        let active_node = self.lease.active_node(Instant::now()).map(str::to_owned);
        let rejection = active_node.as_ref().and(self.rejected_vote.as_ref()).map(|reason| {
            format!("the last vote was rejected: {reason}; see docs/runbooks/AndeSignerRejects.md")
        });
        let problem = problem.map(|problem| problem.to_string());
        Status {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            validator: self.guards.as_ref().map(|guards| guards.key.address()),
            key_store: self.store.kind().to_owned(),
            active_node,
            problem: problem.or_else(|| self.fault.clone()).or(rejection),
        }
    }

    fn standby(&self) -> Response {
        Response::Standby(self.lease.active_node(Instant::now()).unwrap_or("another node").into())
    }

    /// Grants or renews the lease, if the signer can sign.
    async fn claim(
        &mut self,
        connection: ConnectionId,
        request: &Request,
        claim: &Claim,
    ) -> Result<Response> {
        self.usable(request)?;
        let claimant = (request.process, connection);
        let verdict = self.lease.claim(claimant, claim, Instant::now());
        if verdict == Verdict::Denied {
            return Ok(self.standby());
        }
        let guards = self.guards.as_mut().wrap_err(NO_KEY)?;
        let guard = guards.get_or_create(request.domain, Some(claim.position))?;
        guard.prepare().await?;
        if self.fault.is_some() {
            guard.sign_engine("probe", &[]).await?;
            info!("the signer can sign again");
            self.fault = None;
        }
        if let Verdict::Free(reason) = verdict {
            self.holder_file.write(request.process).wrap_err("cannot record the lease")?;
            self.lease.grant(claimant, claim.clone(), Instant::now());
            self.rejected_vote = None;
            info!(node = ?claim.node, reason, "serving a node");
        }
        Ok(Response::Done)
    }

    fn sign(&mut self, request: &Request, statement: &Statement) -> Result<Signature> {
        let (guards, domain) = self.usable(request)?;
        let (key, digest) = (guards.key.clone(), statement.digest(domain));
        if let Statement::Transaction(transaction) = statement {
            let what = format!("a transaction to {}", transaction.to);
            let admitted = self.fees.admit(&self.config, transaction, Instant::now());
            admitted.map_err(|reason| SignError::Refused { what, reason })?;
        }
        let signature = key.sign_digest(digest)?;
        match statement {
            // Anybody can request acceptances, so they must not fill the log.
            Statement::Acceptance(_) => debug!(?statement, "signed a statement"),
            _ => info!(?statement, "signed a statement"),
        }
        Ok(signature)
    }

    fn check_import(&self, request: &Request) -> Result<()> {
        self.domain(request)?;
        if self.guards.is_some() {
            // The import of the signer's own key ends an interrupted move.
            return self.guards_of(request).map(drop);
        }
        Guards::inspect(request.validator, &self.config, &self.directory)?;
        self.directory.check_writable()?;
        self.store.check_import()
    }

    /// Stores the records before the key, so that no crash leaves a key without its records.
    async fn import(&mut self, request: &Request, bundle: &KeyBundle) -> Result<()> {
        let key = bundle.key.key()?;
        self.domain(request)?;
        let mut fresh = None;
        let guards = match &mut self.guards {
            Some(guards) => guards,
            None => fresh.insert(Guards::open(
                std::sync::Arc::new(key.clone()),
                &self.config,
                &self.directory,
            )?),
        };
        let own = guards.key.address();
        ensure!(own == key.address(), "the signer already has the key of validator {own}");
        for (domain, records) in &bundle.records {
            guards.get_or_create(*domain, None)?.import(records).await?;
        }
        if fresh.take().is_some() {
            self.store.import(&key)?;
            let stored = self.store.load()?.wrap_err("the key was not stored")?;
            self.guards = Some(Guards::open(stored, &self.config, &self.directory)?);
        }
        self.directory.clear_export()?;
        info!(validator = %own, "imported a key and its slashing protection");
        Ok(())
    }

    fn export(&self, request: &Request) -> Result<KeyBundle> {
        let guards = self.guards_of(request)?;
        ensure!(
            self.directory.is_export_allowed(),
            "the signer keeps its key: run `ande-signer allow-export` on its machine first"
        );
        let key = self.store.export()?;
        self.directory.record_export()?;
        warn!(validator = %key.address(), "exported the key; this signer signs nothing now");
        Ok(KeyBundle { key: SecretKey::from_key(&key), records: guards.export() })
    }

    /// Deletes an exported key. Its records stay, in case the key returns.
    fn forget(&mut self) -> Result<()> {
        if self.guards.is_some() {
            ensure!(self.directory.is_exported(), "the signer deletes only an exported key");
            self.store.delete()?;
            self.guards = None;
            info!("deleted the exported key");
        }
        Ok(self.directory.clear_export()?)
    }

    fn domain(&self, request: &Request) -> Result<&Domain> {
        let wanted: (u64, B256) = (request.l2_chain_id, request.domain);
        let domain = self.domains.iter().find(|it| (it.l2_chain_id(), it.separator()) == wanted);
        domain.wrap_err(
            "the signer is configured for another chain: l2_chain_id and [l1] in signer.toml must \
             have the values of node.toml",
        )
    }

    fn guards_of(&self, request: &Request) -> Result<&Guards> {
        let guards = self.guards.as_ref().wrap_err(NO_KEY)?;
        let (own, wanted) = (guards.key.address(), request.validator);
        ensure!(own == wanted, "the signer has the key of validator {own}, not of {wanted}");
        Ok(guards)
    }

    /// Checks that the signer may sign with the key and for the chain of a request.
    fn usable(&self, request: &Request) -> Result<(&Guards, &Domain)> {
        let found = (self.guards_of(request)?, self.domain(request)?);
        ensure!(
            !self.directory.is_exported(),
            "the signer has exported its key: run `ande signer move-back` again to finish"
        );
        Ok(found)
    }

    fn guard(&self, request: &Request) -> Result<&GuardedSigner> {
        let (guards, domain) = self.usable(request)?;
        guards.get(domain).wrap_err("no node has claimed the signer for this chain yet")
    }
}
