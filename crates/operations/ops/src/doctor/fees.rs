//! Checks that scheduled fees can take effect.

use ande_client::provider::local_url;
use ande_config::{Genesis, NodeConfig};
use ande_primitives::fees::FUND;
use serde_json::json;

use super::finding::Findings;
use crate::nodes::call_node;

/// Warns if fees are scheduled and the running node's state lacks the fund's code (rule F13).
pub(super) async fn fund(http: &reqwest::Client, config: &NodeConfig, findings: &mut Findings) {
    let Ok(Genesis::Evm(genesis, _)) = Genesis::read(config) else { return };
    if ande_preflight::coming_fees(genesis.fees()).next().is_none() {
        return;
    }
    let url = local_url(config.rpc.listen);
    // Other checks report a node that does not respond.
    let code = call_node(http, &url, "eth_getCode", json!([FUND, "latest"])).await;
    if code.is_ok_and(|code| code == "0x") {
        findings.warning(
            "fund-missing",
            format!("config.fees has no effect, because the fee fund {FUND} has no code"),
            "deploy the fund with `ande fees deploy`, unless this node is still catching up",
        );
    }
}
