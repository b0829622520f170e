//! Checks that the members of a future cluster can produce its blocks.

use alloy::primitives::Address;
use ande_client::provider::local_url;
use ande_config::{ClusterMember, NodeConfig};
use eyre::{Result, ensure, eyre};

use super::members::REQUEST_TIMEOUT;
use crate::{
    fitness::{Fitness, Role, retry_while_catching_up},
    nodes::{Asked, NodeStatus, ask_all, ask_one, direct_client},
};

/// Requires a majority of `voters` to be fit, because undoing a change needs a block. A voter whose
/// role is not [`Role::Voter`] must be fit itself.
pub async fn require_fit(
    config: &NodeConfig,
    voters: &[ClusterMember],
    role: impl Fn(Address) -> Role,
) -> Result<()> {
    let http = direct_client(REQUEST_TIMEOUT)?;
    let own = async || {
        let own = ask_one(&http, &local_url(config.rpc.listen)).await;
        own.map_err(|error| eyre!("the local node does not respond: {error}"))
    };
    let head = own().await?.known_height();
    retry_while_catching_up(async || {
        let (own, asked) =
            tokio::join!(own(), ask_all(&http, voters.iter().map(|it| it.endpoint.to_string())));
        let voters = voters.iter().map(|it| (it.signer, role(it.signer)));
        check(&own?, head, voters.zip(&asked))
    })
    .await
}

fn check<'a>(
    own: &NodeStatus,
    head: u64,
    voters: impl Iterator<Item = ((Address, Role), &'a Asked)>,
) -> Result<()> {
    let remedy = "run `ande doctor` on that machine, or pass --force to continue anyway";
    let (mut fit, mut unfit) = (0, Vec::new());
    for ((signer, role), Asked { url, answer, .. }) in voters {
        match Fitness::new(own, head).obstacle(answer, signer, role) {
            Some(why) => {
                ensure!(role == Role::Voter, "nothing was changed: {url} {why}; {remedy}");
                unfit.push(format!("{url} {why}"));
            }
            None => fit += 1,
        }
    }
    ensure!(fit > unfit.len(), "the chain would stall: {}; {remedy}", unfit.join("; "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::nodes::test_support::{asked, signer, status};

    #[test]
    fn a_member_that_is_behind_neither_leads_nor_joins_nor_counts_for_the_majority() {
        let behind = asked(3, json!({ "chain": { "latest": 7 } }));
        let all = [asked(1, json!({})), asked(2, json!({})), behind];
        let refusal = |ids: &[u8], role| {
            let voter = |id: &u8| {
                let role = if *id == 3 { role } else { Role::Voter };
                ((signer(*id), role), &all[usize::from(*id) - 1])
            };
            let checked = check(&status(1, json!({})), 100, ids.iter().map(voter));
            checked.err().map(|error| error.to_string())
        };
        assert_eq!(refusal(&[1, 2, 3], Role::Voter), None);
        for role in [Role::Leader, Role::Newcomer] {
            assert!(refusal(&[1, 2, 3], role).unwrap().contains("node-3/ is behind, at block 7"));
        }
        for ids in [&[1, 3][..], &[3]] {
            assert!(refusal(ids, Role::Voter).unwrap().contains("would stall"));
        }
    }
}
