//! Transactions that a validator's owner sends to the contracts.

use alloy::{
    primitives::{Address, B256, Bytes, U256},
    providers::Provider as _,
    rpc::types::TransactionReceipt,
    sol_types::SolCall,
};
use ande_contracts::{AndeConsensus, AndeToken};
use ande_l1::is_development_chain_id;
use ande_primitives::{SignerKey, forks::date};
use ande_signing::remote_signer::StatementSigner;
use eyre::{ContextCompat as _, Result, ensure};

use super::{consent::sign_consent, new_key::NewKey};
use crate::{
    amount::format_tokens,
    deployment::Deployment,
    removal::{check_successor, open_removal, require_removals},
    send::{Call, refused},
    sender::Sender,
    text::note,
    validators::{RegisteredValidator, find},
};

/// A contract call whose only argument is the validator ID.
#[derive(Clone, Copy, Debug)]
pub enum Duty {
    /// Leave the validator set.
    Exit,
    /// Withdraw the unlocked stake.
    Claim,
    /// Leave jail.
    Unjail,
    /// Keep the seat after a halt, or after the owner's request to remove the validator.
    ConfirmPresence,
}

/// An account that owns a validator or is about to register one.
#[derive(Debug)]
pub struct Owner {
    /// The consensus contract.
    pub deployment: Deployment,
    /// The account that makes the calls.
    pub sender: Sender,
    /// The validator's owner, which differs from the sender for a pool.
    pub address: Address,
}

impl Owner {
    /// Makes a call for the account's validator.
    pub async fn duty(self, duty: Duty) -> Result<Self> {
        let id = match duty {
            Duty::Exit | Duty::Claim => self.own().await?,
            // The contract also accepts these calls from the signer.
            Duty::Unjail | Duty::ConfirmPresence => self.owned_or_signed().await?,
        };
        match duty {
            Duty::Exit => self.send(&AndeConsensus::requestExitCall { id }).await?,
            Duty::Claim => self.send(&AndeConsensus::claimExitCall { id }).await?,
            Duty::Unjail => self.send(&AndeConsensus::unjailCall { id }).await?,
            Duty::ConfirmPresence => self.send(&AndeConsensus::confirmPresenceCall { id }).await?,
        };
        Ok(self)
    }

    /// Approves the owner's open request to remove the validator `who`. The signer can call too.
    pub async fn approve_removal(&self, who: &str) -> Result<()> {
        require_removals(&self.deployment).await?;
        let removed = find(&self.deployment, who).await?;
        let open = open_removal(&self.deployment).await?.filter(|it| it.validator == removed);
        let open = open.wrap_err_with(|| {
            format!(
                "the chain's owner has no open request to remove validator {removed}; see `ande \
                 validator list`"
            )
        })?;
        let id = self.owned_or_signed().await?;
        self.send(&AndeConsensus::approveRemovalCall { id, number: open.number }).await.map(drop)
    }

    /// Approves the stake and registers a validator that votes with `voting`, or on a local L1
    /// with the owner's own key.
    pub async fn register(
        &self,
        node: B256,
        endpoint: String,
        stake: U256,
        voting: Option<&dyn StatementSigner>,
    ) -> Result<()> {
        ensure!(
            voting.is_some() || !self.sender.is_external(),
            "a Safe or a hardware wallet cannot vote: name the voting key with --config or \
             --signer-key"
        );
        self.require_apart(voting.map_or(self.address, StatementSigner::validator)).await?;
        self.send_registration(node, endpoint, stake, voting).await
    }

    /// Works like [`Self::register`], for a caller that has checked the choice of the owner.
    pub async fn send_registration(
        &self,
        node: B256,
        endpoint: String,
        stake: U256,
        voting: Option<&dyn StatementSigner>,
    ) -> Result<()> {
        check_successor(&self.deployment, self.address, stake).await?;
        self.approve(stake).await?;
        let Some(voting) = voting.filter(|key| key.validator() != self.address) else {
            let call = AndeConsensus::registerValidatorCall {
                p2pPeerId: node,
                rpcEndpoint: endpoint,
                stake,
            };
            return self.send(&call).await.map(drop);
        };
        let (proof, signature) = self.consent(voting, node).await?;
        let call = AndeConsensus::registerValidatorWithSignerCall {
            signer: proof.signer,
            p2pPeerId: node,
            rpcEndpoint: endpoint,
            stake,
            deadline: proof.deadline,
            signerSig: signature,
        };
        self.send(&call).await.map(drop)
    }

    /// Approves the stake and adds it.
    pub async fn top_up(&self, amount: U256) -> Result<()> {
        let id = self.own().await?;
        self.approve(amount).await?;
        self.send(&AndeConsensus::topUpCall { id, amount }).await.map(drop)
    }

    /// Rotates the signer key. Returns the first epoch of the new key if the call was sent.
    pub async fn rotate(&self, new: &NewKey) -> Result<Option<u64>> {
        let domain = self.deployment.domain().await?;
        let consensus = &self.deployment.consensus;
        let id = self.own().await?;
        let node = consensus.getValidator(id).call().await.map_err(refused)?.p2pPeerId;
        let (proof, signature) = self.consent(&*new.open()?, node).await?;
        let call = AndeConsensus::rotateSignerCall {
            id,
            newSigner: proof.signer,
            deadline: proof.deadline,
            signerSig: signature,
        };
        let Some(receipt) = self.send(&call).await? else {
            let is_unused = consensus.idOfSigner(proof.signer).call().await.map_err(refused)? == 0;
            if is_unused && self.sender.is_external() {
                new.create_slashing_protection(domain)?;
            }
            return Ok(None);
        };
        // The contract accepts only an unused key.
        new.create_slashing_protection(domain)?;
        note(
            "once the old key has stopped voting, take its last refunds with `ande validator sweep`",
        );
        note(&format!(
            "{} still owns the stake: keep its key, and pass it with --key or --keystore",
            self.address
        ));
        let scheduled = receipt.decoded_log::<AndeConsensus::SignerRotationScheduled>();
        Ok(scheduled.map(|event| event.fromEpoch))
    }

    /// Signs a key's proof of consent, and notes its deadline if the call is sent later.
    pub(crate) async fn consent(
        &self,
        key: &dyn StatementSigner,
        node: B256,
    ) -> Result<(SignerKey, Bytes)> {
        self.require_apart(key.validator()).await?;
        let (proof, signature) = sign_consent(&self.deployment, key, self.address, node).await?;
        if !self.sender.sends() {
            let deadline = date(proof.deadline.saturating_to());
            note(&format!("the voting key's proof of consent expires at {deadline}"));
        }
        Ok((proof, signature))
    }

    /// Fails if the sending account is the voting key `voting`, unless L1 is a development chain.
    /// That key is on a machine that is always online.
    pub async fn require_apart(&self, voting: Address) -> Result<()> {
        if self.sender.address() != Some(voting) {
            return Ok(());
        }
        ensure!(
            is_development_chain_id(self.deployment.consensus.provider().get_chain_id().await?),
            "{voting} would both vote and control the stake, so a break-in or a lost disk on the \
             node would cost the whole stake: create a separate key with `ande keys new --keystore \
             owner.json`, send it the stake and some ether, and pass --keystore owner.json with the \
             node's --config"
        );
        Ok(())
    }

    /// Lets another account become the owner.
    pub async fn offer(&self, to: Address) -> Result<()> {
        let id = self.own().await?;
        self.send(&AndeConsensus::transferValidatorCall { id, newOwner: to }).await.map(drop)
    }

    /// Becomes the owner of a validator that was offered.
    pub async fn accept(&self, who: &str) -> Result<()> {
        let id = find(&self.deployment, who).await?;
        let validator = self.deployment.consensus.getValidator(id).call().await.map_err(refused)?;
        self.require_apart(validator.signer).await?;
        self.send(&AndeConsensus::acceptValidatorCall { id }).await.map(drop)
    }

    /// Replaces node id and endpoint.
    pub async fn update(&self, node: B256, endpoint: String) -> Result<()> {
        let id = self.own().await?;
        let call = AndeConsensus::updateEndpointCall { id, p2pPeerId: node, rpcEndpoint: endpoint };
        self.send(&call).await.map(drop)
    }

    /// Passes a call of the consensus contract to the sender.
    async fn send(&self, call: &impl SolCall) -> Result<Option<TransactionReceipt>> {
        let Deployment { url, consensus, .. } = &self.deployment;
        self.sender.send(url, Call::new(*consensus.address(), call)).await
    }

    /// Approves the stake for the contract, unless the allowance is already sufficient.
    async fn approve(&self, stake: U256) -> Result<()> {
        let consensus = &self.deployment.consensus;
        let token = consensus.stakeToken().call().await.map_err(refused)?;
        self.allow((self.address, *consensus.address()), token, stake).await
    }

    /// Lets `spender` take `amount` of a token from `account`, unless its allowance is sufficient.
    pub(crate) async fn allow(
        &self,
        (account, spender): (Address, Address),
        token: Address,
        amount: U256,
    ) -> Result<()> {
        let erc20 = AndeToken::new(token, self.deployment.consensus.provider());
        let balance = erc20.balanceOf(account).call().await.map_err(refused)?;
        ensure!(
            balance >= amount,
            "{account} has {} tokens of {token}, but the stake is {}; send it the difference",
            format_tokens(balance),
            format_tokens(amount)
        );
        if erc20.allowance(account, spender).call().await.map_err(refused)? >= amount {
            return Ok(());
        }
        let call = AndeToken::approveCall { spender, value: amount };
        self.sender.send(&self.deployment.url, Call::new(token, &call)).await.map(drop)
    }

    /// Returns the ID of the account's validator, if it owns one.
    pub async fn validator(&self) -> Result<Option<u32>> {
        let id = self.deployment.consensus.idOfOwner(self.address).call().await;
        Ok(Some(id.map_err(refused)?).filter(|id| *id != 0))
    }

    /// Reads the account's validator from the contract.
    pub async fn registered(&self) -> Result<Option<RegisteredValidator>> {
        let Some(id) = self.validator().await? else { return Ok(None) };
        let view = self.deployment.consensus.getValidator(id).call().await.map_err(refused)?;
        Ok(Some(RegisteredValidator::from(&view)))
    }

    /// Returns the ID of the validator that the account owns, or else of the one that it votes for.
    async fn owned_or_signed(&self) -> Result<u32> {
        match self.validator().await? {
            Some(id) => Ok(id),
            None => find(&self.deployment, &self.address.to_string()).await,
        }
    }

    /// Returns the ID of the account's validator, or fails if it owns none.
    async fn own(&self) -> Result<u32> {
        self.validator().await?.wrap_err_with(|| {
            format!(
                "{} owns no validator; name the owner with --key, --keystore or --from, or run \
                 `ande validator register` first",
                self.address
            )
        })
    }
}
