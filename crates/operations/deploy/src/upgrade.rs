//! Compares the code of a bridge with this release's, and prepares the proposal that upgrades it.

use alloy::{primitives::Address, signers::local::PrivateKeySigner};
use ande_client::{
    proposal::{BridgeContracts, Part},
    text::note,
};
use ande_contracts::AndeAdmin;
use eyre::Result;
use serde::Serialize;
use url::Url;

use crate::{
    implementations::{self, Link},
    l1::L1,
};

/// The difference between a bridge's code and this release's.
#[derive(Debug)]
pub struct Upgrade {
    l1: L1,
    /// The parts that run other code.
    pub replacements: Vec<Replacement>,
}

/// A part of the bridge that does not run this release's code.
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
    /// Whether L1 has this release's implementation.
    pub deployed: bool,
    /// The call of the proposal.
    #[serde(skip)]
    pub call: AndeAdmin::Call,
}

impl Upgrade {
    /// Finds the parts of a bridge that do not run this release's code.
    ///
    /// # Errors
    /// L1 cannot be read.
    pub async fn find(l1_rpc: &Url, bridge: &BridgeContracts) -> Result<Self> {
        let (l1, mut replacements) = (L1::connect(l1_rpc).await?, Vec::new());
        for part in Part::ALL {
            let (name, to) = (part.name(), implementations::address(part));
            let Some(call) = bridge.upgrade(part, to) else {
                note(&format!(
                    "skipping {name}, because the bridge names no such contract; if the bridge's \
                     code is broken, run this command again after its upgrade"
                ));
                continue;
            };
            let from = Link::read(&l1, part, call.target).await?.implementation;
            if from != to && !part.is_release_code(&l1.provider, from).await? {
                let deployed = l1.has_code(to).await?;
                replacements.push(Replacement { part, name, from, to, deployed, call });
            }
        }
        Ok(Self { l1, replacements })
    }

    /// Returns whether L1 has all implementations that the proposal names.
    #[must_use]
    pub fn is_deployed(&self) -> bool {
        self.replacements.iter().all(|it| it.deployed)
    }

    /// Deploys the implementations that L1 lacks. The payer gains no power over them.
    ///
    /// # Errors
    /// A transaction fails. A later call sends only what is still missing.
    pub async fn deploy(&mut self, payer: &PrivateKeySigner) -> Result<()> {
        for replacement in self.replacements.iter_mut().filter(|it| !it.deployed) {
            note(&format!("deploying the code of {} at {}", replacement.name, replacement.to));
            implementations::deploy_missing(&self.l1, payer, &[replacement.part]).await?;
            replacement.deployed = true;
        }
        Ok(())
    }
}
