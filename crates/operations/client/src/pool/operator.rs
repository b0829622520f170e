//! The calls by which the operator manages the pool's validator.

use alloy::primitives::{B256, U256};
use ande_contracts::{AndeConsensus::SignerRotationScheduled, AndePool};
use ande_signing::remote_signer::StatementSigner;
use eyre::{ContextCompat as _, Result, ensure};

use super::{contract::Stage, session::Session};
use crate::{
    amount::format_tokens, text::note, validator::NewKey, validators::RegisteredValidator,
};

impl Session {
    /// Fails unless the account can launch the pool now.
    pub async fn check_launch(&self) -> Result<()> {
        self.require_operator()?;
        self.pool.require(Stage::Open)?;
        self.require_admission().await
    }

    /// Registers a validator that votes with `voting`. Call [`Self::check_launch`] first.
    pub async fn launch(
        self,
        voting: &dyn StatementSigner,
        node_id: B256,
        endpoint: String,
    ) -> Result<Self> {
        let (proof, signature) = self.owner.consent(voting, node_id).await?;
        let call = AndePool::launchCall {
            signer: proof.signer,
            p2pPeerId: node_id,
            rpcEndpoint: endpoint,
            deadline: proof.deadline,
            signerSig: signature,
        };
        self.send(&call).await?;
        Ok(self)
    }

    /// Rotates the signer to a new key.
    pub async fn rotate(self, key: &NewKey) -> Result<Self> {
        let node_id = self.operated_validator()?.node.0;
        let (new, deployment) = (key.open()?, &self.owner.deployment);
        ensure!(
            deployment.consensus.idOfSigner(new.validator()).call().await? == 0,
            "{} is or was the key of a validator; generate a key with `ande keys new`",
            new.validator()
        );
        let domain = deployment.domain().await?;
        let (proof, signature) = self.owner.consent(&*new, node_id).await?;
        let call = AndePool::rotateSignerCall {
            newSigner: proof.signer,
            deadline: proof.deadline,
            signerSig: signature,
        };
        let receipt = self.send(&call).await?;
        if receipt.is_some() || self.owner.sender.is_external() {
            key.create_slashing_protection(domain)?;
        }
        if let Some(event) = receipt.and_then(|it| it.decoded_log::<SignerRotationScheduled>()) {
            note(&format!(
                "the new key votes from epoch {}; restart the node with it once the last block \
                 before that epoch is safe",
                event.fromEpoch
            ));
        }
        Ok(self)
    }

    /// Replaces the validator's node ID and endpoint.
    pub async fn update(self, node_id: B256, endpoint: String) -> Result<Self> {
        let call = AndePool::updateEndpointCall { p2pPeerId: node_id, rpcEndpoint: endpoint };
        self.send(&call).await?;
        Ok(self)
    }

    fn require_operator(&self) -> Result<()> {
        ensure!(
            self.account == self.pool.operator,
            "only the operator {} can do this, not {}; name it with --key, --keystore or --from",
            self.pool.operator,
            self.account
        );
        Ok(())
    }

    /// Returns the pool's validator, or fails unless the account is its operator.
    pub fn operated_validator(&self) -> Result<&RegisteredValidator> {
        self.require_operator()?;
        let validator = self.pool.validator.as_ref();
        validator.wrap_err_with(|| format!("there is no validator: {}", self.pool.outlook()))
    }

    /// Fails if the consensus contract would reject the pool or its stake.
    async fn require_admission(&self) -> Result<()> {
        let (consensus, pool) = (&self.owner.deployment.consensus, self.pool.address());
        ensure!(
            consensus.isAllowed(pool).call().await?,
            "registration is permissioned; ask the chain's owner to run `ande owner allow {pool}`"
        );
        let stake = self.pool.contract.stake().call().await?;
        let min_stake = U256::from(consensus.config().call().await?.minStake);
        ensure!(
            stake >= min_stake,
            "the pool has {} of the minimum stake of {} tokens; wait for deposits, or cancel it \
             with `ande pool exit`",
            format_tokens(stake),
            format_tokens(min_stake)
        );
        Ok(())
    }
}
