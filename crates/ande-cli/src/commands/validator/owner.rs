//! Transactions that a validator's owner sends to the contracts.

use std::path::{Path, PathBuf};

use alloy::{
    contract::{CallBuilder, CallDecoder},
    eips::BlockId,
    primitives::{Address, B256, Bytes, U256},
    providers::Provider,
    signers::local::PrivateKeySigner,
};
use ande_config::NodeConfig;
use ande_contracts::{AndeConsensus::SignerRotationScheduled, AndeToken};
use ande_primitives::{Domain, SignerKey, ValidatorKey};
use ande_store::GuardedSigner;
use clap::Args;
use eyre::{ContextCompat as _, Result, ensure};

use crate::{
    amount::format_tokens,
    deployment::{ChainArgs, Deployment, signer},
    output::note,
    password::Password,
    send::{Step, cast_line, refused, send, send_for_receipt},
    validators::{RegisteredValidator, find},
};

/// Validity period of a signer key's proof of consent.
const PROOF_SECONDS: u64 = 3_600;

/// Source of the owner key. The key itself is never an argument, because all local users can see
/// arguments.
#[derive(Debug, Args)]
pub(crate) struct OwnerKey {
    /// Key file of the owner [default: the configuration's validator key]
    #[arg(long, value_name = "FILE", env = "ANDE_OWNER_KEY_FILE", hide_env_values = true)]
    key: Option<PathBuf>,
    /// Keystore of the owner, as written by `ande keys` or a wallet
    #[arg(
        long,
        value_name = "FILE",
        env = "ANDE_OWNER_KEYSTORE",
        hide_env_values = true,
        conflicts_with = "key"
    )]
    keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
    /// Print the transactions as `cast` commands instead of sending them
    #[arg(long)]
    dry_run: bool,
}

/// The validator key of a node.
pub(super) fn node_key(node: &NodeConfig) -> Result<ValidatorKey> {
    let key = node.keys.validator.as_ref();
    let key = key.wrap_err(
        "this node is a follower and has no keys.validator: generate one with `ande keys new`",
    )?;
    Ok(ande_keys::read_configured_key(key)?)
}

impl OwnerKey {
    fn read(&self, chain: &ChainArgs) -> Result<ValidatorKey> {
        match (&self.key, &self.keystore) {
            (Some(file), _) => Ok(ande_keys::read_validator_key(file)?),
            (None, Some(keystore)) => self.password.open(keystore),
            (None, None) => {
                let node =
                    chain.node()?.wrap_err("no owner key: pass --key, --keystore or --config")?;
                node_key(&node)
            }
        }
    }
}

/// A contract call whose only argument is the validator ID.
#[derive(Clone, Copy)]
pub(super) enum Duty {
    Exit,
    Claim,
    Unjail,
    ConfirmPresence,
}

/// An account that owns a validator or is about to register one.
pub(super) struct Owner {
    pub(super) deployment: Deployment,
    signer: PrivateKeySigner,
    pub(super) address: Address,
    pub(super) dry_run: bool,
}

impl Owner {
    pub(super) async fn open(chain: &ChainArgs, key: &OwnerKey) -> Result<Self> {
        let signer = signer(&key.read(chain)?);
        let address = signer.address();
        Ok(Self { deployment: chain.open().await?, signer, address, dry_run: key.dry_run })
    }

    pub(super) async fn duty(self, duty: Duty) -> Result<(Self, Vec<Step>)> {
        let id = match duty {
            Duty::Exit | Duty::Claim => self.own().await?,
            // The contract also accepts these calls from the signer.
            Duty::Unjail | Duty::ConfirmPresence if let Some(id) = self.validator().await? => id,
            Duty::Unjail | Duty::ConfirmPresence => {
                find(&self.deployment, &self.address.to_string()).await?
            }
        };
        let cast = |signature: &str| self.cast(signature, &[id.to_string()]);
        let consensus = &self.deployment.consensus;
        let step = match duty {
            Duty::Exit => self.act(consensus.requestExit(id), cast("requestExit(uint32)")).await?,
            Duty::Claim => self.act(consensus.claimExit(id), cast("claimExit(uint32)")).await?,
            Duty::Unjail => self.act(consensus.unjail(id), cast("unjail(uint32)")).await?,
            Duty::ConfirmPresence => {
                self.act(consensus.confirmPresence(id), cast("confirmPresence(uint32)")).await?
            }
        };
        Ok((self, vec![step]))
    }

    /// Approves the stake and registers a validator that votes with `voting`, or with the owner's
    /// own key.
    pub(super) async fn register(
        &self,
        node: B256,
        endpoint: String,
        stake: U256,
        voting: Option<&ValidatorKey>,
    ) -> Result<Vec<Step>> {
        let consensus = &self.deployment.consensus;
        let mut steps = self.approve(stake).await?;
        let Some(voting) = voting.filter(|key| key.address() != self.address) else {
            let words = [node.to_string(), endpoint.clone(), stake.to_string()];
            let cast = self.cast("registerValidator(bytes32,string,uint256)", &words);
            let call = consensus.registerValidator(node, endpoint, stake);
            steps.push(self.act(call, cast).await?);
            return Ok(steps);
        };
        let (proof, signature) = self.agreement(&self.domain().await?, voting, node).await?;
        let words = [
            proof.signer.to_string(),
            node.to_string(),
            endpoint.clone(),
            stake.to_string(),
            proof.deadline.to_string(),
            signature.to_string(),
        ];
        let cast = self.cast(
            "registerValidatorWithSigner(address,bytes32,string,uint256,uint256,bytes)",
            &words,
        );
        let call = consensus.registerValidatorWithSigner(
            proof.signer,
            node,
            endpoint,
            stake,
            proof.deadline,
            signature,
        );
        steps.push(self.act(call, cast).await?);
        Ok(steps)
    }

    /// Approves the stake and adds it.
    pub(super) async fn top_up(&self, stake: U256) -> Result<Vec<Step>> {
        let id = self.own().await?;
        let cast = self.cast("topUp(uint32,uint256)", &[id.to_string(), stake.to_string()]);
        let call = self.deployment.consensus.topUp(id, stake);
        let mut steps = self.approve(stake).await?;
        steps.push(self.act(call, cast).await?);
        Ok(steps)
    }

    /// Rotates the signer key. Also returns the first epoch of the new key.
    pub(super) async fn rotate(&self, file: &Path) -> Result<(Step, Option<u64>)> {
        let (new, domain) = (&ande_keys::read_validator_key(file)?, self.domain().await?);
        let consensus = &self.deployment.consensus;
        let id = self.own().await?;
        let node = consensus.getValidator(id).call().await.map_err(refused)?.p2pPeerId;
        let (proof, signature) = self.agreement(&domain, new, node).await?;
        let words = [
            id.to_string(),
            proof.signer.to_string(),
            proof.deadline.to_string(),
            signature.to_string(),
        ];
        let cast = self.cast("rotateSigner(uint32,address,uint256,bytes)", &words);
        if self.dry_run {
            return Ok((Step::planned(cast), None));
        }
        let call = consensus.rotateSigner(id, proof.signer, proof.deadline, signature);
        let receipt = send_for_receipt(call, &self.signer).await?;
        // The contract accepts only a key that has never voted, so the slashing protection file can
        // be created here. A node cannot know that: if it creates the file itself, it does not sign
        // at the current height, where the chain may be waiting for this key.
        let guard = ande_keys::guard_beside(file);
        match GuardedSigner::open(new.clone(), domain, &guard) {
            Ok(_) => note(&format!(
                "the slashing protection file of the new key is {}: move it together with the \
                 key, and keep no copy",
                guard.display()
            )),
            Err(error) => note(&format!(
                "{error}; start the node once with the new key before its epoch, to create its \
                 slashing protection file"
            )),
        }
        note(&format!(
            "{} still owns the stake: keep its key, and pass it with --key or --keystore",
            self.address
        ));
        let scheduled = receipt.decoded_log::<SignerRotationScheduled>();
        Ok((Step::done(&cast, &receipt), scheduled.map(|event| event.fromEpoch)))
    }

    /// Returns the signing domain of this contract.
    async fn domain(&self) -> Result<Domain> {
        let consensus = &self.deployment.consensus;
        let l2_chain_id = consensus.config().call().await.map_err(refused)?.l2ChainId;
        let l1_chain_id = consensus.provider().get_chain_id().await?;
        let domain = Domain::new(l1_chain_id, *consensus.address(), l2_chain_id);
        let theirs = consensus.domainSeparator().call().await.map_err(refused)?;
        ensure!(theirs == domain.separator(), "the contract uses a different signing domain");
        Ok(domain)
    }

    /// Builds and signs a key's proof of consent to vote for this owner on `node`.
    async fn agreement(
        &self,
        domain: &Domain,
        new: &ValidatorKey,
        node: B256,
    ) -> Result<(SignerKey, Bytes)> {
        let consensus = &self.deployment.consensus;
        let latest = consensus.provider().get_block(BlockId::latest()).await?;
        let now = latest.wrap_err("the L1 endpoint returned no latest block")?.header.timestamp;
        let proof = SignerKey {
            owner: self.address,
            signer: new.address(),
            p2p_peer_id: node,
            nonce: consensus.nonces(self.address).call().await.map_err(refused)?,
            deadline: U256::from(now.saturating_add(PROOF_SECONDS)),
        };
        let signature = new.sign_digest(domain.signer_key_digest(&proof))?;
        let signature = Bytes::copy_from_slice(signature.as_bytes());
        Ok((proof, signature))
    }

    /// Lets another account become the owner.
    pub(super) async fn offer(&self, to: Address) -> Result<Step> {
        let id = self.own().await?;
        let cast =
            self.cast("transferValidator(uint32,address)", &[id.to_string(), to.to_string()]);
        self.act(self.deployment.consensus.transferValidator(id, to), cast).await
    }

    /// Becomes the owner of a validator that was offered.
    pub(super) async fn accept(&self, who: &str) -> Result<Step> {
        let id = find(&self.deployment, who).await?;
        let cast = self.cast("acceptValidator(uint32)", &[id.to_string()]);
        self.act(self.deployment.consensus.acceptValidator(id), cast).await
    }

    /// Replaces node id and endpoint.
    pub(super) async fn update(&self, node: B256, endpoint: String) -> Result<Vec<Step>> {
        let id = self.own().await?;
        let words = [id.to_string(), node.to_string(), endpoint.clone()];
        let cast = self.cast("updateEndpoint(uint32,bytes32,string)", &words);
        let call = self.deployment.consensus.updateEndpoint(id, node, endpoint);
        Ok(vec![self.act(call, cast).await?])
    }

    /// Sends a call, or only describes it in a dry run.
    async fn act<P: Provider, D: CallDecoder>(
        &self,
        call: CallBuilder<P, D>,
        cast: String,
    ) -> Result<Step> {
        if self.dry_run { Ok(Step::planned(cast)) } else { send(call, &self.signer, cast).await }
    }

    /// Approves the stake for the contract, unless the allowance is already sufficient.
    async fn approve(&self, stake: U256) -> Result<Vec<Step>> {
        let consensus = &self.deployment.consensus;
        let token = consensus.stakeToken().call().await.map_err(refused)?;
        let token = AndeToken::new(token, consensus.provider());
        let balance = token.balanceOf(self.address).call().await.map_err(refused)?;
        ensure!(
            balance >= stake,
            "{} has {} tokens of {}, but the stake is {}",
            self.address,
            format_tokens(balance),
            token.address(),
            format_tokens(stake)
        );
        let allowed = token.allowance(self.address, *consensus.address()).call().await;
        if allowed.map_err(refused)? >= stake {
            return Ok(Vec::new());
        }
        let words = [consensus.address().to_string(), stake.to_string()];
        let signature = "approve(address,uint256)";
        let cast = cast_line(*token.address(), signature, &words, &self.deployment.url);
        Ok(vec![self.act(token.approve(*consensus.address(), stake), cast).await?])
    }

    /// Returns the ID of the account's validator, if it owns one.
    pub(super) async fn validator(&self) -> Result<Option<u32>> {
        let id = self.deployment.consensus.idOfOwner(self.address).call().await;
        Ok(Some(id.map_err(refused)?).filter(|id| *id != 0))
    }

    /// Reads the account's validator from the contract.
    pub(super) async fn registered(&self) -> Result<Option<RegisteredValidator>> {
        let Some(id) = self.validator().await? else { return Ok(None) };
        let view = self.deployment.consensus.getValidator(id).call().await.map_err(refused)?;
        Ok(Some(RegisteredValidator::of(&view)))
    }

    /// Returns the ID of the account's validator, or fails if it owns none.
    async fn own(&self) -> Result<u32> {
        self.validator().await?.wrap_err_with(|| {
            format!("{} owns no validator; run `ande validator register` first", self.address)
        })
    }

    fn cast(&self, signature: &str, words: &[String]) -> String {
        let to = *self.deployment.consensus.address();
        cast_line(to, signature, words, &self.deployment.url)
    }
}
