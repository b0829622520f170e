//! `ande network plan`: shows what `apply` would do.

use std::fmt::Write as _;

use ande_client::send::ether;
use ande_client::{
    amount::{format_tokens, format_units},
    text::table,
};
use ande_deploy::network::{Plan, Prepared, Status, missing_note};
use eyre::Result;

use super::Target;
use crate::output::Output;

pub(super) async fn run(target: &Target, output: Output) -> Result<()> {
    output.show(&Prepared::new(&target.file, &target.l1_rpc).await?.plan().await?, text)
}

fn text(plan: &Plan) -> String {
    let mut text = format!(
        "{}: chain {} on L1 chain {}\n\ngenesis hash  {}\npredeploys    {}\n",
        plan.name,
        plan.chain_id,
        plan.l1_chain_id,
        plan.genesis_hash,
        plan.predeploys.join(", ")
    );
    if !plan.missing_predeploys.is_empty() {
        let _ = writeln!(text, "{}", missing_note(&plan.missing_predeploys));
    }
    let rows = plan.transactions.iter().map(|it| {
        let status = match it.status {
            Status::Pending => "",
            Status::Exists => " (L1 has it; an empty transaction uses the nonce)",
            Status::Done => " (done)",
        };
        let contract = it.contract.map(|it| it.to_string()).unwrap_or_default();
        let title = format!("{}{status}", it.title);
        vec![(it.nonce + 1).to_string(), it.gas.to_string(), contract, title]
    });
    let _ = write!(
        text,
        "\n{}\ncost      {} ether: {} gas at {} gwei\ndeployer  {} has {} ether, and needs {} \
             in case fees rise\n\nWhom users trust\n",
        table(&["#", "GAS", "CONTRACT", "TRANSACTION"], &rows.collect::<Vec<_>>()),
        ether(plan.cost),
        plan.gas,
        format_units(plan.gas_price, 9),
        plan.deployer,
        format_tokens(plan.balance),
        ether(plan.required_balance),
    );
    for statement in &plan.trust {
        let _ = writeln!(text, "* {statement}");
    }
    text
}
