//! `ande validator list`: all registered validators, and how often the others have objected to each.

use std::collections::BTreeMap;

use ande_client::{
    text::{note, table},
    validators::{RegisteredValidator, list},
};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{deployment::ChainArgs, forecast::annotate, nodes::NodeArgs, output::Output};

#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    nodes: NodeArgs,
}

#[derive(Debug, Serialize)]
struct Listed {
    #[serde(flatten)]
    registered: RegisteredValidator,
    /// `None` unless the node of another validator returned a count.
    objections: Option<u64>,
}

impl ListArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let mut all = list(&deployment).await?;
        annotate(chain, &deployment, &mut all).await;
        let objections = self.objections(chain).await.unwrap_or_else(|error| {
            note(&format!("cannot show the objections: {error:#}"));
            BTreeMap::new()
        });
        let all = Vec::from_iter(all.into_iter().map(|registered| Listed {
            objections: objections.get(&registered.id).copied(),
            registered,
        }));
        output.show(&all, |all| text(all))
    }

    /// Returns the median of the other validators' counts by id.
    async fn objections(&self, chain: &ChainArgs) -> Result<BTreeMap<u32, u64>> {
        if !self.nodes.are_known(chain)? {
            return Ok(BTreeMap::new());
        }
        let mut counts = BTreeMap::<u32, Vec<u64>>::new();
        for asked in self.nodes.ask_validators(chain).await? {
            let status = asked.answer.as_ref().inspect_err(|reason| {
                note(&format!("no objections were read from {}: {reason}", asked.shown_url()));
            });
            for other in status.iter().flat_map(|it| it.validators.iter().flatten()) {
                if let Some(count) = other.objections {
                    counts.entry(other.id).or_default().push(count);
                }
            }
        }
        counts.values_mut().for_each(|counts| counts.sort_unstable());
        Ok(counts.into_iter().map(|(id, counts)| (id, counts[(counts.len() - 1) / 2])).collect())
    }
}

fn text(all: &[Listed]) -> String {
    let row = |Listed { registered: it, objections }: &Listed| {
        vec![
            it.id.to_string(),
            it.status.to_owned(),
            it.signer.to_string(),
            it.stake.clone(),
            it.weight.clone(),
            it.endpoint.clone(),
            objections.map_or_else(|| "-".to_owned(), |count| count.to_string()),
        ]
    };
    let heads = ["ID", "STATUS", "SIGNER", "STAKE", "WEIGHT", "ENDPOINT", "OBJECTIONS"];
    let outlooks: String = all.iter().map(|it| it.registered.outlook()).collect();
    table(&heads, &Vec::from_iter(all.iter().map(row))) + &outlooks
}
