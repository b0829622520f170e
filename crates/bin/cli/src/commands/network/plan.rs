//! `ande network plan`: shows what `apply` would do.

use std::{fmt::Write as _, time::Duration};

use ande_client::send::ether;
use ande_client::{
    amount::{format_tokens, format_units},
    text::table,
};
use ande_deploy::network::{Plan, Prepared, Status, missing_note};
use eyre::Result;
use humantime::format_duration;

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
    text.push_str(&blocks(plan));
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

fn blocks(plan: &Plan) -> String {
    let block = Duration::from_millis(plan.block_time_ms);
    let window = block * plan.window_blocks;
    let [block, window, epoch] = [block, window, window * plan.epoch_windows].map(format_duration);
    let mut lines = vec![
        format!("under load every {block}, with windows of {window} and epochs of {epoch}"),
        format!("The owner can never raise the block time above {} ms.", plan.max_block_time_ms),
    ];
    if !plan.allows_execution_clients {
        lines.push(
            "Blocks share timestamps, so no external execution client can ever import them.".into(),
        );
        lines.push("To allow such a client, set chain.block_time_ms = 1000.".into());
    }
    format!("blocks        {}\n", lines.join("\n              "))
}
