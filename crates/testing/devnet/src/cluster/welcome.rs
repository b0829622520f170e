//! The summary that is printed once a cluster is healthy.

use std::{fmt::Write as _, path::PathBuf};

use alloy::signers::local::PrivateKeySigner;
use ande_client::rpc::Hex;
use ande_deploy::{
    Contracts,
    fees::Fees,
    genesis::{Executor, FUNDED_ACCOUNTS, account_key},
};
use eyre::Result;
use serde_json::json;

use super::Cluster;
use crate::{
    node::Node,
    portal::{self, PORTAL_MISSING},
    tools,
};

/// Recipient of the example transaction.
const RECEIVER: &str = "0x000000000000000000000000000000000000dEaD";

impl Cluster {
    /// Returns the endpoints and example commands that can be pasted into a shell.
    ///
    /// # Errors
    /// The first node does not respond.
    pub async fn welcome(&self) -> Result<String> {
        let rpc = self.public_endpoints().into_iter().next().unwrap_or_default();
        let front = if self.lb_rpc().is_some() { "load balancer" } else { "first node" };
        let nodes: Vec<String> = self.nodes.iter().map(Node::rpc_url).collect();
        // Without Foundry, the bare name lets the shell report what is missing.
        let cast = tools::foundry_binary("cast").unwrap_or_else(|_| PathBuf::from("cast"));
        let cast = cast.display();
        let mut text = format!(
            "\n\
             The network is ready. Ctrl-C stops it; the next start with the same --dir continues \
             the chain.\n\n  \
             JSON-RPC          {rpc} ({front}, chain id {chain_id})\n  \
             each node         {nodes}\n",
            chain_id = self.deployment.l2_chain_id,
            nodes = nodes.join(" "),
        );
        if !self.attesters.is_empty() {
            let portal = self.portal_url().unwrap_or_else(|| PORTAL_MISSING.to_owned());
            let _ = writeln!(text, "  portal            {portal}");
            let attesters: Vec<String> = self.attesters.iter().map(Node::rpc_url).collect();
            let _ = writeln!(text, "  attesters         {}", attesters.join(" "));
        }
        if self.config.settles {
            let _ = writeln!(text, "  L1 (anvil)        {}", self.l1_url());
        }
        if let (Executor::Evm, Some(node)) = (self.deployment.executor, self.nodes.first()) {
            let price: Hex = node.rpc()?.call("eth_gasPrice", json!([])).await?;
            let _ = writeln!(text, "  fees              {}", cost(self.deployment.fees, price.0));
        }
        let _ = write!(
            text,
            "  files and logs    {}\n\nSend a transaction:\n\n  {cast} send {}\n",
            self.config.dir.display(),
            self.send_words(&rpc)?,
        );
        let _ = write!(
            text,
            "\n\
             Inspect the chain (devnet.json lists all addresses):\n\n  \
             alias cast={cast}\n  \
             cast block latest --rpc-url {rpc}\n",
        );
        if self.config.settles {
            let Contracts { consensus, coordinator, .. } = self.contracts();
            let l1 = self.l1_url();
            let _ = write!(
                text,
                "  cast call {consensus} 'getActiveValidators()(address[])' --rpc-url {l1}\n  \
                 cast call {coordinator} 'tip()((uint64,uint64,uint64,uint64))' --rpc-url {l1}\n",
            );
        }
        text.push('\n');
        Ok(text)
    }

    /// Returns the address of the portal, if the nodes serve it.
    pub(super) fn portal_url(&self) -> Option<String> {
        self.config.nodes.portal_dir.as_ref()?;
        self.public_endpoints().first().map(|rpc| portal::url(rpc))
    }

    /// Returns the `cast send` arguments for a transaction that the nodes accept.
    fn send_words(&self, rpc: &str) -> Result<String> {
        Ok(match self.deployment.executor {
            Executor::Evm => {
                // Use the last funded account, because load and health checks use the first ones.
                let key = account_key(FUNDED_ACCOUNTS - 1)?.to_bytes();
                format!("--rpc-url {rpc} --private-key {key} {RECEIVER} --value 1ether")
            }
            // Without an executor, `cast` cannot look up balances, nonces or fees.
            Executor::None => format!(
                "--async --legacy --gas-limit 21000 --gas-price 2gwei --nonce 0 --chain {} \
                 --rpc-url {rpc} --private-key {} {RECEIVER} --value 1",
                self.deployment.l2_chain_id,
                PrivateKeySigner::random().to_bytes(),
            ),
        })
    }
}

/// Describes the cost of a transfer at this gas price, in wei.
fn cost(fees: Option<Fees>, gas_price: u64) -> String {
    let gwei = (u128::from(gas_price) * 21_000).div_ceil(1_000_000_000);
    let rule = match fees {
        Some(Fees::L1) => "the tip floor follows L1 prices".to_owned(),
        Some(Fees::MinTip(tip)) => format!("the minimum tip is {tip} wei per gas"),
        Some(Fees::Free) | None => "there is no minimum tip".to_owned(),
    };
    format!("a transfer costs {gwei} gwei now; {rule}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cost_of_a_transfer_is_in_gwei() {
        assert!(cost(Some(Fees::L1), 12_000_000).starts_with("a transfer costs 252 gwei now; "));
        assert!(cost(Some(Fees::Free), 0).starts_with("a transfer costs 0 gwei"));
    }
}
