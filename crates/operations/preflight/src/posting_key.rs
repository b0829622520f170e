//! Rejects a separate posting key that has another role in the consensus contract.
//!
//! The check covers only roles that need the key's own signature. Otherwise another party could stop
//! a node by naming its posting key, for example as the guardian.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy_primitives::Address;
use ande_contracts::AndeConsensus;
use ande_l1::{L1Client, L1Error};
use tracing::debug;

use crate::error::PreflightError;

/// Delay between attempts while L1 cannot be read.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// Resolves only if `poster` has another role. A node runs this check in the background, so that it
/// still starts while L1 is unreachable.
pub async fn check_posting_key(
    client: L1Client,
    consensus: Address,
    poster: Address,
) -> PreflightError {
    loop {
        match role_of(&client, consensus, poster).await {
            Ok(Some(role)) => return PreflightError::UnsafePoster { poster, role },
            Ok(None) => return std::future::pending().await,
            Err(error) => debug!(%error, "cannot check the posting key yet"),
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Describes the role of an account, if it has one.
async fn role_of(
    client: &L1Client,
    consensus: Address,
    account: Address,
) -> Result<Option<String>, L1Error> {
    let at = BlockId::latest();
    let signs =
        client.call(consensus, &AndeConsensus::idOfSignerCall { signer: account }, at).await?;
    let owns =
        client.call(consensus, &AndeConsensus::idOfOwnerCall { owner_: account }, at).await?;
    let owner = client.call(consensus, &AndeConsensus::ownerCall {}, at).await?;
    Ok(match (signs, owns) {
        (0, 0) => (owner == account).then(|| "owns the consensus contract".to_owned()),
        (0, id) => Some(format!("owns the stake of validator {id}")),
        (id, _) => Some(format!("is or was the voting key of validator {id}")),
    })
}

#[cfg(test)]
mod tests {
    use ande_l1::test_support::{Plan, TestL1, TestValidator};

    use super::*;

    #[tokio::test]
    async fn voting_keys_and_owners_have_a_role_but_a_named_guardian_has_none() {
        let l1 = TestL1::start(Plan { rotation: 5, windows: 4, min_validators: 1 }).await;
        let [validator, heir, poster] = [1, 2, 3].map(|it| TestValidator::new(it, "http://a:1"));
        l1.register(&validator).await;
        l1.fund(heir.key.address()).await;
        let sent_by = |key| AndeConsensus::new(l1.consensus, l1.provider(key));
        let (old, new) = (sent_by(&validator.key), sent_by(&heir.key));
        let offer = old.transferValidator(1, heir.key.address()).send().await.unwrap();
        offer.get_receipt().await.unwrap();
        new.acceptValidator(1).send().await.unwrap().get_receipt().await.unwrap();
        let owner = AndeConsensus::new(l1.consensus, l1.bank());
        owner.setGuardian(poster.key.address()).send().await.unwrap().get_receipt().await.unwrap();

        for (account, expected) in [
            (validator.key.address(), Some("is or was the voting key of validator 1")),
            (heir.key.address(), Some("owns the stake of validator 1")),
            (owner.owner().call().await.unwrap(), Some("owns the consensus contract")),
            (poster.key.address(), None),
        ] {
            let role = role_of(&l1.client(), l1.consensus, account).await.unwrap();
            assert_eq!(role.as_deref(), expected);
        }
    }
}
