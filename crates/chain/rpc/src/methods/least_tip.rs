//! The lowest tip that a node suggests (rule F12 of `docs/spec/fees.md`).

use ande_execution::{EvmReader, ReadError};
use ande_primitives::fees::Pricing;
use ande_util::clock::now_ms;

use crate::{RpcError, context::Context};

/// The lower bound of every suggestion. It changes with time, so it must not be cached by block.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeastTip {
    /// In wei per gas.
    pub(super) tip: u128,
    /// Whether the fee rules apply to the next block.
    pub(super) has_floor: bool,
}

impl LeastTip {
    pub(super) async fn read(context: &Context) -> Result<Self, RpcError> {
        let least = Self { tip: context.services.limits.min_tip, has_floor: false };
        if context.evm()?.fee_schedule().enabled().next().is_none() {
            return Ok(least);
        }
        context.read(move |evm| Ok(least.with_fees(evm, now_ms() / 1_000)?)).await
    }

    /// Raises the tip so that a transaction also survives the entries of `config.fees` that apply
    /// within their notice, or as soon as somebody deploys the fund.
    fn with_fees(mut self, evm: &EvmReader, now: u64) -> Result<Self, ReadError> {
        let schedule = evm.fee_schedule();
        let current = schedule.at(now).map(|params| (now, params));
        let coming = schedule.enabled().filter(|(time, it)| *time > now && time - now <= it.notice);
        for (time, params) in current.into_iter().chain(coming) {
            let fund = evm.next_fees(time)?.map(|fees| fees.fund);
            self.has_floor |= time == now && fund.is_some();
            self.tip =
                self.tip.max(Pricing::new(*params, &fund.unwrap_or_default(), now).suggested);
        }
        Ok(self)
    }
}
