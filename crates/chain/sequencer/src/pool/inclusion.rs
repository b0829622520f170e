//! Rejects clients' transactions when this node cannot get them into the chain permanently.

use std::time::Duration;

use ande_consensus_api::IngressClosed;
use ande_l1::L1View;
use ande_primitives::NodeId;
use tokio::sync::watch;

/// Rejects transactions in two cases. Validators accept gossip only from each other, so an
/// unregistered node cannot pass a transaction on. And a new era, which can begin a day after the
/// last batch or after the halt timeout, reorgs out unposted blocks, so no transaction is
/// acknowledged when posting has stalled for too long.
#[derive(Debug)]
pub(crate) struct Inclusion {
    pub(crate) l1: watch::Receiver<L1View>,
    pub(crate) me: NodeId,
    pub(crate) limit: Duration,
}

impl Inclusion {
    /// Returns why transactions are rejected, or `None` while they are accepted.
    pub(crate) fn closed(&self) -> Option<IngressClosed> {
        let view = self.l1.borrow();
        let halt_timeout = view.config.map(|config| config.halt_timeout);
        let limit = limit_before(halt_timeout, self.limit);
        if let Some(since) = since_last_batch(&view).filter(|since| *since > limit) {
            let (minutes, reads_l1) = (since.as_secs() / 60, view.is_up());
            return Some(IngressClosed::PostingStalled { minutes, reads_l1 });
        }
        let is_registered = view.validators.iter().any(|validator| validator.node_id == self.me);
        (!is_registered && !view.validators.is_empty()).then_some(IngressClosed::Unregistered)
    }

    /// Returns the error message for a client, or `None` while transactions are accepted.
    pub(crate) fn refusal(&self) -> Option<String> {
        let closed = self.closed()?;
        let advice = if closed == IngressClosed::Unregistered {
            "no validator would accept the transaction from it; send it to a validator's node"
        } else {
            "a new era could reorg the transaction out; send it again when batches are accepted"
        };
        Some(format!("{closed}, so {advice}"))
    }
}

/// The configured limit counts on a day. Where a halt can come sooner, a sixth of that time is left for posting.
fn limit_before(halt_timeout: Option<Duration>, configured: Duration) -> Duration {
    let short = halt_timeout.filter(|timeout| *timeout < Duration::from_secs(86_400));
    short.map_or(configured, |timeout| configured.min(timeout / 6 * 5))
}

fn since_last_batch(view: &L1View) -> Option<Duration> {
    Some(view.now().saturating_sub(Duration::from_secs(view.accepted_at?)))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use alloy_primitives::{Address, B256, U256};
    use ande_l1::{ConsensusCapabilities, ContractConfig, ValidatorInfo, ValidatorStatus};
    use ande_primitives::{QuorumFraction, ScheduleMode, ScheduleRules};

    use super::*;

    const HOUR: u64 = 3_600;

    fn refused(view: L1View) -> bool {
        let (_, l1) = watch::channel(view);
        let limit = Duration::from_secs(12 * HOUR);
        Inclusion { l1, me: NodeId(B256::ZERO), limit }.refusal().is_some()
    }

    #[test]
    fn a_short_halt_timeout_shortens_the_limit() {
        let view = |halt_hours: u64, minutes: u64| L1View {
            latest_time: minutes * 60,
            latest_seen: Some(Instant::now() + Duration::from_secs(HOUR)),
            accepted_at: Some(0),
            config: Some(ContractConfig {
                capabilities: ConsensusCapabilities::ALL,
                l2_chain_id: 1,
                rules: ScheduleRules::new(ScheduleMode::RoundRobin, 2, 2, 1).unwrap(),
                quorum: QuorumFraction::MAJORITY,
                min_validators: 1,
                max_validators: 1,
                min_stake: 1,
                auto_launch: true,
                halt_timeout: Duration::from_secs(halt_hours * HOUR),
            }),
            ..L1View::default()
        };
        for (halt_hours, minutes) in [(1, 50), (20, 720), (168, 720)] {
            assert!(!refused(view(halt_hours, minutes)) && refused(view(halt_hours, minutes + 1)));
        }
    }

    #[test]
    fn nodes_of_no_validator_take_nothing() {
        let of = |id| ValidatorInfo {
            id: u32::from(id),
            owner: Address::ZERO,
            signer: Address::repeat_byte(id),
            node_id: NodeId(B256::repeat_byte(id)),
            rpc_endpoint: String::new(),
            stake: U256::ZERO,
            weight: U256::ONE,
            status: ValidatorStatus::Active,
        };
        let view = |ids: &[u8]| L1View {
            validators: ids.iter().copied().map(of).collect(),
            ..L1View::default()
        };
        assert!(!refused(view(&[])), "nothing is known");
        assert!(!refused(view(&[1, 0])));
        assert!(refused(view(&[1, 2])));
    }

    #[test]
    fn transactions_are_refused_when_no_batch_was_accepted_for_too_long() {
        let view = |hours: u64| L1View {
            latest_time: hours * HOUR,
            // No time passes in this test.
            latest_seen: Some(Instant::now() + Duration::from_secs(HOUR)),
            accepted_at: Some(100 * HOUR),
            ..L1View::default()
        };
        assert!(!refused(L1View::default()), "nothing is known");
        assert!(!refused(view(112)));
        assert!(refused(view(113)));
        assert!(!refused(L1View { accepted_at: None, ..view(113) }), "no batch yet, or halted");
        assert!(refused(L1View { latest_seen: None, ..view(0) }), "only the stored time is known");
        let Some(then) = Instant::now().checked_sub(Duration::from_secs(2)) else { return };
        let still = L1View { latest_seen: Some(then), last_ok: Some(Instant::now()), ..view(112) };
        assert!(refused(still), "time goes on while the endpoints answer with the same block");
    }
}
