//! `--transfers`: ETH and token transfers on one node and a cluster, with anvil as the yardstick of the same run.

use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};

use alloy::{
    network::{EthereumWallet, TransactionBuilder as _},
    primitives::{Address, U256},
    providers::{Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
};
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_devnet::SignedTransaction;
use eyre::{ContextCompat as _, Result};

use crate::{
    drive::{Drive, Outcome, drive},
    options::Options,
    process::{Usage, load_average},
    report::{Report, Row},
    signed::{Sender, Work, sign_all, sign_move},
    target::{Kind, Target},
    token,
};

/// Transactions that are sent before the clock starts. They need a blob even if they fall into three
/// batches, because L1 stalls for seconds when its first blob makes it load the KZG setup.
const WARM_UP: usize = 4_000;

/// Measures anvil, one node and a cluster with the same load, one after the other.
pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let mut report = Report { load_before: load_average()?, ..Report::default() };

    let works: &[bool] = if options.transfers_only { &[false] } else { &[false, true] };
    for token in works {
        for &batch in &options.batch {
            for kind in kinds(options) {
                let name = kind.name();
                let what = if *token { "token" } else { "transfer" };
                say(&format!("{name}: {} {what}s, {batch} per request", options.transactions()));
                let dir = dir.join(format!("{name}-{what}-{batch}"));
                std::fs::create_dir_all(&dir)?;
                let target = kind.start(&dir, options).await?;
                let plan = options.drive(&target, batch, None)?;
                let outcome =
                    measure(&target, &plan, options, *token, options.transactions()).await;
                target.stop().await?;
                report.rows.push(Row::new(&name, what, batch, None, &outcome?)?);
            }
        }
    }
    if let (Some(&batch), true) = (options.batch.last(), options.sustained() > 0) {
        let kind = Kind::Nodes(options.validators);
        let name = kind.name();
        let rate = match (options.percent, options.percent_of_anvil) {
            (Some(percent), _) => report.part_of_burst(&name, percent),
            (_, Some(percent)) => report.part_of_burst(&Kind::Anvil.name(), percent),
            (None, None) => Some(options.rate()),
        };
        let rate = rate.wrap_err("no burst")?;
        say(&format!("{name}: {rate} tx/s for {} s, {batch} per request", options.sustained()));
        let dir = dir.join("sustained");
        std::fs::create_dir_all(&dir)?;
        let target = kind.start(&dir, options).await?;
        let plan = options.drive(&target, batch, Some(rate))?;
        let count = usize::try_from(u64::from(rate) * options.sustained())?;
        let outcome = measure(&target, &plan, options, false, count).await;
        let settled = left_to_post(&target).await;
        target.stop().await?;
        let (outcome, (time, cpu)) = (outcome?, settled?);
        report.settled_after_ms = Some(time.as_millis());
        report.settling_us = Some(cpu.as_secs_f64() * 1e6 / count as f64);
        report.memory_growth_percent = outcome.memory_growth;
        report.rows.push(Row::new(&name, "transfer", batch, Some(rate), &outcome)?);
    }
    report.block_time = options.block_time();
    report.load_after = load_average()?;
    options.print(&report)
}

/// Returns the time until all blocks are posted, and the nodes' CPU time meanwhile.
async fn left_to_post(target: &Target) -> Result<(Duration, Duration)> {
    let before = Usage::of_all(&target.pids())?.cpu;
    let time = target.settled().await?;
    Ok((time, Usage::of_all(&target.pids())?.cpu.saturating_sub(before)))
}

/// Signs and sends `count` transactions, and returns the outcome.
async fn measure(
    target: &Target,
    plan: &Drive,
    options: &Options,
    token: bool,
    count: usize,
) -> Result<Outcome> {
    let mut senders = warm_up(target, plan, options).await?;
    let work = if token {
        let address = deploy_token(target).await?;
        senders[0].nonce += 1;
        let shares = share_out(&mut senders, address)?;
        drive(&Drive { rate: None, ..plan.clone() }, Arc::new(shares)).await?;
        Work::Token(address)
    } else {
        Work::Transfer
    };
    let transactions = sign_all(&mut senders, L2_CHAIN_ID, work, count, 1)?;
    drive(plan, Arc::new(transactions)).await?.without_refusals()
}

/// Sends some transfers, waits until they are posted, and returns their senders.
pub(crate) async fn warm_up(
    target: &Target,
    plan: &Drive,
    options: &Options,
) -> Result<Vec<Sender>> {
    let mut senders = target.senders(options.senders).await?;
    let first = sign_all(&mut senders, L2_CHAIN_ID, Work::Transfer, WARM_UP, 0)?;
    drive(&Drive { rate: None, ..plan.clone() }, Arc::new(first)).await?;
    target.settled().await?;
    Ok(senders)
}

/// Deploys the token of the token transfers.
async fn deploy_token(target: &Target) -> Result<Address> {
    let endpoint = *target.endpoints()?.first().wrap_err("no endpoint")?;
    let provider = ProviderBuilder::new()
        .wallet(EthereumWallet::from(account_key(0)?))
        .connect_http(format!("http://{endpoint}").parse()?);
    let mut code = token::bytecode()?;
    code.extend(U256::from(u128::MAX).to_be_bytes::<32>());
    let request = TransactionRequest::default().with_deploy_code(code);
    let receipt = provider.send_transaction(request).await?.get_receipt().await?;
    receipt.contract_address.wrap_err("the token was not created")
}

/// Signs transfers that give every account tokens from the deployer's balance.
fn share_out(senders: &mut [Sender], token: Address) -> Result<Vec<SignedTransaction>> {
    let accounts: Vec<Address> = senders.iter().map(|sender| sender.key.address()).collect();
    let owner = senders.first_mut().wrap_err("no account")?;
    accounts.iter().map(|to| sign_move(owner, L2_CHAIN_ID, token, *to, 1_000_000)).collect()
}

/// Returns the targets to compare.
fn kinds(options: &Options) -> Vec<Kind> {
    let anvil = (!options.without_anvil).then_some(Kind::Anvil);
    let nodes = BTreeSet::from([1, options.validators]);
    anvil.into_iter().chain(nodes.into_iter().map(Kind::Nodes)).collect()
}
