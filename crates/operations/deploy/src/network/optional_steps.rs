//! Recognizes a sponsor and a pool factory that a deployment has although its file does not ask for
//! them, which is true of every network that was launched before they became optional.
//!
//! Neither contract has power over the network, and no address in the genesis depends on them. Their
//! transactions are compared with their steps like all others, so nothing else can hide there.

use alloy::{
    consensus::Transaction as _,
    primitives::{Address, TxKind},
};
use ande_contracts::CREATE2_FACTORY;
use eyre::Result;

use super::{spec::Spec, sponsor::default_terms, steps::Addresses};
use crate::{
    history::{self, Journal},
    l1::L1,
};

/// Adds the optional steps that the deployer has sent to `spec`, and returns their contracts' names.
pub(super) async fn add_sent(
    l1: &L1,
    journal: &Journal,
    spec: &mut Spec,
) -> Result<Vec<&'static str>> {
    let deployer = spec.deployer;
    let used = l1.client.mined_nonce(deployer).await?;
    let recipient = async |nonce| {
        if nonce >= used {
            return Ok(None);
        }
        Ok(Some(history::find(l1, journal, deployer, nonce).await?.kind()))
    };
    add(spec, recipient).await
}

/// `recipient` returns the recipient of the deployer's transaction, if its nonce is used.
async fn add(
    spec: &mut Spec,
    recipient: impl AsyncFn(u64) -> Result<Option<TxKind>>,
) -> Result<Vec<&'static str>> {
    let (first, mut added) = (Addresses::new(spec).first_optional, Vec::new());
    if spec.sponsor.is_none() && recipient(first).await? == Some(TxKind::Create) {
        spec.sponsor = Some(default_terms());
        added.push("AndeSponsor");
    }
    // If L1 has the factory already, the deployer sends an empty transaction to itself instead.
    let is_factory = |to: Address| [CREATE2_FACTORY, spec.deployer].contains(&to);
    if !spec.has_pool_factory
        && let Some(TxKind::Call(to)) = recipient(first + u64::from(spec.sponsor.is_some())).await?
        && is_factory(to)
    {
        spec.has_pool_factory = true;
        added.push("AndePoolFactory");
    }
    Ok(added)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::network::{SPEC_FILE, init, launch::Launch, predeploys::Accounts, validate};

    const DEPLOYER: Address = Address::repeat_byte(0xde);
    /// The table that the template used to have.
    const SPONSOR: &str = "[sponsor]\ndelay_seconds = 300\ndaily_limit_ether = \"0.01\"\n";

    /// Reads the template with its required values, and with further tables.
    fn spec(tables: &str) -> Spec {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(SPEC_FILE);
        init(dir.path(), Some(DEPLOYER)).unwrap();
        let [multisig, guardian, attester] = [1, 2, 3].map(Address::repeat_byte);
        let owners = json!([4, 5, 6, 7].map(Address::repeat_byte));
        let attesters = format!("attesters = [{{ address = '{attester}', url = 'http://a:1' }}]");
        let text = ande_util::text_file::read_text(&file)
            .unwrap()
            .replace("\nid = 0", "\nid = 424242")
            .replace("proposers = []", &format!("proposers = ['{multisig}']"))
            .replace("guardian = \"\"", &format!("guardian = '{guardian}'"))
            .replace("owners = []", &format!("owners = {owners}"))
            .replace("attesters = []", &attesters);
        std::fs::write(&file, text + tables).unwrap();
        validate::read(&file).unwrap().1
    }

    fn launch(spec: Spec) -> Launch {
        Launch::new(spec, &Accounts::new(), false).unwrap()
    }

    async fn after(tables: &str, sent: &[TxKind]) -> Launch {
        let mut spec = spec(tables);
        add(&mut spec, async |nonce| Ok(sent.get(nonce as usize).copied())).await.unwrap();
        launch(spec)
    }

    fn recipients(launch: &Launch) -> Vec<TxKind> {
        launch.steps.iter().map(|step| step.to.into()).collect()
    }

    #[tokio::test]
    async fn the_template_deploys_neither_sponsor_nor_pool_factory() {
        let planned = launch(spec(""));
        let others = planned.network_file(0).unwrap().contracts.others;
        assert_eq!(Vec::from_iter(others.keys()), ["exit", "surplus", "token_factory"]);
        assert_eq!(after("", &recipients(&planned)).await.steps.len(), 15);
    }

    #[tokio::test]
    async fn a_deployment_with_unrequested_contracts_verifies_and_resumes() {
        let full = launch(spec(&format!("{SPONSOR}[pools]\nfactory = true\n")));
        let titles: Vec<_> = full.steps[14..16].iter().map(|step| &step.title).collect();
        assert_eq!(titles, ["deploy AndeSponsor", "deploy AndePoolFactory"]);
        let network = |launch: &Launch| json!(launch.network_file(0).unwrap());
        let mut sent = recipients(&full);
        for factory in [CREATE2_FACTORY, DEPLOYER] {
            sent[15] = factory.into();
            assert_eq!(network(&after(SPONSOR, &sent).await), network(&full));
        }
        for (tables, used, count) in [("", 14, 15), ("", 15, 16), ("", 17, 17), (SPONSOR, 16, 17)] {
            let resumed = after(tables, &sent[..used]).await;
            assert_eq!((resumed.steps.len(), resumed.genesis.hash), (count, full.genesis.hash));
            for (step, sent) in resumed.steps.iter().zip(&full.steps[..used]) {
                assert_eq!((step.to, &step.input), (sent.to, &sent.input));
            }
        }
    }
}
