//! Compares a chain's code with this release's, and prepares the proposal that upgrades it.

use alloy::{primitives::Address, providers::Provider as _, signers::local::PrivateKeySigner};
use ande_client::{
    proposal::{Administered, Part},
    provider::provider,
    send::Call,
    sender::Sender,
    text::note,
};
use ande_contracts::{AndeAdmin, CREATE2_FACTORY, rollup};
use ande_primitives::GATE;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use crate::{
    implementations::{self, Link},
    l1::L1,
};

/// The difference between a chain's code and this release's.
#[derive(Debug)]
pub struct Upgrade {
    l1: L1,
    rollup: Option<Rollup>,
    /// The parts that run other code.
    pub replacements: Vec<Replacement>,
}

/// A node of the rollup. It can only keep a part from being upgraded, because the address of a
/// part's new code follows from that code.
#[derive(Clone, Debug)]
pub struct Rollup {
    /// The node's JSON-RPC endpoint.
    pub url: Url,
    /// The rollup's chain ID, from a source other than the node.
    pub chain_id: u64,
}

/// A part that does not run this release's code.
#[derive(Debug, Serialize)]
pub struct Replacement {
    #[serde(skip)]
    part: Part,
    /// The part's name in a sentence.
    pub name: &'static str,
    /// The implementation that the part runs.
    pub from: Address,
    /// This release's implementation.
    pub to: Address,
    /// Whether the part's chain has this release's implementation.
    pub deployed: bool,
    /// The call of the proposal.
    #[serde(skip)]
    pub call: AndeAdmin::Call,
}

impl Upgrade {
    /// Finds the parts that do not run this release's code. Without `rollup`, it skips the parts on
    /// the rollup.
    ///
    /// # Errors
    /// L1 or the rollup cannot be read.
    pub async fn find(
        l1_rpc: &Url,
        rollup: Option<Rollup>,
        contracts: &Administered,
    ) -> Result<Self> {
        let (l1, mut replacements) = (L1::connect(l1_rpc).await?, Vec::new());
        let node = rollup.as_ref().map(|it| provider(&it.url)).transpose()?;
        if let Some((node, Rollup { url, chain_id })) = node.as_ref().zip(rollup.as_ref()) {
            let served = node.get_chain_id().await;
            let served = served.wrap_err_with(|| format!("the node at {url} does not respond"))?;
            ensure!(
                served == *chain_id,
                "the node at {url} serves chain {served} instead of {chain_id}; pass another --node"
            );
        }
        for &(part, at) in &contracts.parts {
            let chain = if part.is_on_rollup() { node.as_ref() } else { Some(&l1.provider) };
            let (name, to) = (part.name(), part.release_address());
            let (Some(chain), Some(call)) = (chain, contracts.upgrade(part, to)) else { continue };
            let Link { implementation: from, admin } = Link::read(chain, part, at).await?;
            if part.is_on_rollup() && admin != GATE {
                note(&format!("skipping {name}, because the genesis has no proxy for that part"));
            } else if from != to && !part.is_release_code(&l1.provider, from).await? {
                let deployed = !chain.get_code_at(to).await?.is_empty();
                replacements.push(Replacement { part, name, from, to, deployed, call });
            }
        }
        Ok(Self { l1, rollup, replacements })
    }

    /// Returns whether all implementations that the proposal names exist.
    #[must_use]
    pub fn is_deployed(&self) -> bool {
        self.replacements.iter().all(|it| it.deployed)
    }

    /// Deploys the missing implementations. The payer gains no power over them.
    ///
    /// # Errors
    /// A transaction fails. A later call sends only what is still missing.
    pub async fn deploy(&mut self, payer: &PrivateKeySigner) -> Result<()> {
        for replacement in self.replacements.iter_mut().filter(|it| !it.deployed) {
            note(&format!("deploying the code of {} at {}", replacement.name, replacement.to));
            let part = replacement.part;
            if part.is_on_rollup() {
                let node = self.rollup.as_ref().wrap_err("no rollup node: pass --node")?;
                let input = [rollup::SALT.as_slice(), &part.code().initcode()].concat();
                let call = Call::raw(CREATE2_FACTORY, input.into()).chain_id(node.chain_id);
                let sent = Sender::with_key(payer.clone()).send(&node.url, call).await;
                sent.wrap_err("cannot deploy on the rollup, where the key also needs ether")?;
            } else {
                implementations::deploy_missing(&self.l1, payer, &[part]).await?;
            }
            replacement.deployed = true;
        }
        Ok(())
    }
}
