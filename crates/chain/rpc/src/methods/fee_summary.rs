//! `ande_getFees`: the prices, the fee fund and the validators' accounts (rule F14).

use std::sync::Arc;

use alloy_primitives::{I256, U256};
use ande_execution::{CallError, EvmReader, NextFees};
use ande_l1::ValidatorStatus;
use ande_primitives::{
    Height,
    fees::{AndeFees, FUND, FeeSchedule, Pricing},
    forks::ChangeList,
};
use ande_util::clock::now_ms;

use super::{args::Args, fees};
use crate::{
    AnnouncedPrice, FeeFund, FeePricing, Fees, Finances, LastReport, RpcError, ScheduledChange,
    ValidatorFees,
    context::{Audience, Context},
    runway_days,
};

const TRANSFER_GAS: u64 = 21_000;

pub(crate) async fn get_fees(context: Arc<Context>, _: Args) -> Result<Fees, RpcError> {
    let validators = (context.services.l1.borrow().validators.iter())
        .filter(|it| it.status != ValidatorStatus::Exited)
        .map(|it| ValidatorFees { id: it.id, signer: it.signer, ..ValidatorFees::default() })
        .collect();
    let mut summary = summary(&context, validators).await?;
    if context.audience == Audience::Public {
        summary.validators.iter_mut().for_each(|validator| validator.poster = None);
    }
    if let Some(pricing) = &mut summary.pricing {
        pricing.suggested_tip = U256::from(fees::suggested_tip(&context).await?);
        let gas_price = U256::from(fees::suggested_price(&context).await?);
        pricing.transfer_cost = gas_price * U256::from(TRANSFER_GAS);
    }
    Ok(summary)
}

/// Reads the fees of the next block, and fills in the figures of these validators. The suggested tip
/// and the cost of a transfer stay zero, because sampling blocks is too expensive for each scrape.
pub(crate) async fn summary(
    context: &Context,
    mut validators: Vec<ValidatorFees>,
) -> Result<Fees, RpcError> {
    let (own, finances) =
        (context.services.info.signer, context.services.finances.borrow().clone());
    let own = validators.iter().position(|it| Some(it.signer) == own);
    if let Some(index) = own {
        validators[index].poster = finances.poster.clone();
    }
    let mut fees = Fees { block_number: context.heads().latest.0, validators, ..Fees::default() };
    let Some(evm) = &context.services.evm else { return Ok(fees) };
    let now = now_ms() / 1_000;
    fees.scheduled = scheduled(&evm.fee_schedule(), now);
    if evm.fee_schedule().enabled().next().is_none() {
        return Ok(fees);
    }
    let read = move |evm: &EvmReader| {
        let at = fees.block_number;
        if evm.account(at, FUND)?.has_code() {
            read_fund(evm, &mut fees, own, &finances)?;
        } else {
            fees.fund_missing = needs_fund(&evm.fee_schedule(), now);
        }
        Ok((fees, evm.next_fees(now)?))
    };
    let (mut fees, next) = context.read(read).await?;
    if let Some(next) = next {
        fees.pricing = Some(pricing(&next, now));
        fees.report = Some(last_report(context, &next, now).await?);
    }
    Ok(fees)
}

/// Whether a schedule has fees on at the Unix time `now` or later.
#[must_use]
pub fn needs_fund(schedule: &FeeSchedule, now: u64) -> bool {
    schedule.at(now).is_some() || schedule.enabled().any(|(time, _)| time > now)
}

fn scheduled(schedule: &FeeSchedule, now: u64) -> Vec<ScheduledChange> {
    let entry = |list: ChangeList, time| ScheduledChange {
        time,
        list: list.key().into(),
        min_fee: None,
        gas_limit: None,
    };
    let fees = schedule.fee_changes().map(|(_, time)| ScheduledChange {
        min_fee: schedule.at(time).map(|params| U256::from(params.min_fee)),
        ..entry(ChangeList::Fees, time)
    });
    let gas_limits = schedule.gas_limit_changes().map(|(_, time)| ScheduledChange {
        gas_limit: schedule.target_gas_limit(time),
        ..entry(ChangeList::GasLimits, time)
    });
    let mut all: Vec<_> = fees.chain(gas_limits).filter(|change| change.time > now).collect();
    all.sort_by_key(|change| change.time);
    all
}

/// Fills in the fund and the validators' accounts. `own` is the index of this node's validator.
fn read_fund(
    evm: &EvmReader,
    fees: &mut Fees,
    own: Option<usize>,
    finances: &Finances,
) -> Result<(), CallError> {
    let at = fees.block_number;
    let account = |account| evm.ask(FUND, at, &AndeFees::accountsCall { account });
    for validator in &mut fees.validators {
        let account = account(validator.signer)?;
        validator.refunds = Some(U256::from(account.refunds));
        validator.earned = Some(U256::from(account.earned));
        validator.owed = Some(U256::from(account.owed));
    }
    if let Some((index, recipient)) = own.zip(finances.fee_recipient) {
        fees.validators[index].tips = Some(U256::from(account(recipient)?.tips));
    }
    let available = U256::from(evm.ask(FUND, at, &AndeFees::availableCall {})?);
    fees.fund = Some(FeeFund {
        address: FUND,
        available,
        debt: U256::from(evm.ask(FUND, at, &AndeFees::debtCall {})?),
        income: U256::from(evm.ask(FUND, at, &AndeFees::incomeCall {})?),
        refunds: U256::from(evm.ask(FUND, at, &AndeFees::refundsCall {})?),
        surplus: I256::unchecked_from(evm.ask(FUND, at, &AndeFees::surplusCall {})?),
        daily_loss: finances.fund_daily_loss,
        runway_days: runway_days(available, finances.fund_daily_loss),
    });
    Ok(())
}

fn pricing(next: &NextFees, now: u64) -> FeePricing {
    let (NextFees { pricing, fund }, from) = (next, next.fund.announced.from);
    let announced = U256::from(Pricing::new(pricing.params, fund, from).price);
    FeePricing {
        floor: U256::from(pricing.floor),
        price: U256::from(pricing.price),
        suggested_tip: U256::ZERO,
        transfer_cost: U256::ZERO,
        congestion_ms: pricing.excess_ms,
        announced: (from > now).then_some(AnnouncedPrice { price: announced, from }),
    }
}

async fn last_report(context: &Context, next: &NextFees, now: u64) -> Result<LastReport, RpcError> {
    let (cursor, at) = (next.fund.cursor, context.heads().latest.0);
    let block = match context.sealed(Height(cursor.height)).await {
        Err(RpcError::Pruned(_)) => None,
        block => block?.filter(|_| cursor.next_block != 0),
    };
    let prices = context.read(move |evm| {
        let base_fee = evm.ask(FUND, at, &AndeFees::baseFeeCall {})?;
        Ok((U256::from(base_fee), U256::from(evm.ask(FUND, at, &AndeFees::blobFeeCall {})?)))
    });
    let (l1_base_fee, l1_blob_fee) = prices.await?;
    let last_block = cursor.next_block.saturating_add(next.pricing.params.report_blocks - 1);
    Ok(LastReport {
        l1_base_fee,
        l1_blob_fee,
        next_l1_block: cursor.next_block,
        age_seconds: block.map(|block| now.saturating_sub(block.header.timestamp)),
        is_due: context.services.l1.borrow().final_block >= last_block,
    })
}
