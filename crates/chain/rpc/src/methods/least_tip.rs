//! The lowest tip that a node suggests (rule F12 of `docs/spec/fees.md`).

use ande_execution::{EvmReader, ReadError};
use ande_primitives::fees::Pricing;
use ande_util::clock::now_ms;

use crate::{
    RpcError,
    context::Context,
    fee_cache::{FeeInputs, LeastTip},
};

impl LeastTip {
    pub(super) async fn read(context: &Context) -> Result<Self, RpcError> {
        let least = Self { tip: context.services.limits.min_tip, has_floor: false };
        let evm = context.evm()?;
        let (now, schedule) = (now_ms() / 1_000, evm.fee_schedule());
        if schedule.enabled().next().is_none() {
            return Ok(least);
        }
        let inputs = FeeInputs { head: evm.head().number, now, schedule };
        if let Some((known, least)) = &*context.fees.least.lock()
            && *known == inputs
        {
            return Ok(*least);
        }
        let least = context.read(move |evm| Ok(least.with_fees(evm, now)?)).await?;
        *context.fees.least.lock() = Some((inputs, least));
        Ok(least)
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
