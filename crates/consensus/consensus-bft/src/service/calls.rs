//! Wake calls and passes, two messages that ANDE adds to Tendermint.
//!
//! A wake call announces that there is work for a height, or that its proposer is building. A pass
//! announces that the proposer gives up its turn.

use std::{sync::Arc, time::Duration};

use ande_primitives::{Height, Round};

use super::{Service, delays::call_interval, shared::Shared, state::Report};
use crate::{
    signed_part::UNSIGNED,
    wire::{Pass, ProposalPart, StreamKey, Wake},
};

/// Minimum and maximum delay before this node sends a wake call to a silent proposer.
const CALL_DELAY_RANGE: [Duration; 2] = [Duration::from_millis(10), Duration::from_millis(100)];
/// Round number that marks wake calls and passes. No block stream has this round.
const CALL_ROUND: Round = Round(u32::MAX);

impl Service {
    /// Sends a wake call unless another validator starts the height shortly after work arrives.
    pub(super) fn call_if_silent(&mut self, height: Height) {
        let mut active = self.state.active_height.subscribe();
        let (shared, nonce) = (self.shared.clone(), self.next_nonce());
        let [least, most] = CALL_DELAY_RANGE;
        let delay = (shared.config.timing.now().block_time / 10).clamp(least, most);
        self.spawn(async move {
            let heard = active.wait_for(|active| *active >= height);
            if tokio::time::timeout(delay, heard).await.is_err() {
                announce(&shared, height, nonce, 0).await;
            }
        });
    }

    /// Sends a wake call if the proposer is still silent after `delay`, even if other validators
    /// are active. A Byzantine validator may have woken this node but not the proposer, whose round
    /// would then expire while the proposer is idle.
    pub(super) fn call_if_unheard(&mut self, height: Height, delay: Duration) {
        if self.state.called_for.replace(height) != Some(height) {
            let report = self.report.clone();
            self.spawn(async move {
                tokio::time::sleep(delay).await;
                let _ = report.send(Report::Unheard(height));
            });
        }
    }

    pub(super) fn on_unheard(&mut self, height: Height) {
        let is_open = self.state.lowest() == height;
        if is_open && !self.state.proposers.is_heard(height) && !*self.paused.borrow() {
            let (shared, nonce) = (self.shared.clone(), self.next_nonce());
            self.spawn(async move { announce(&shared, height, nonce, 0).await });
        }
    }
}

/// Publishes a wake call for `height`, or a pass if `handed_over` is above zero.
pub(super) async fn announce(shared: &Shared, height: Height, nonce: u32, handed_over: u32) {
    let key = StreamKey { height, round: CALL_ROUND, nonce };
    let part = if handed_over == 0 {
        let wake = Wake { height, signature: UNSIGNED };
        let signature = shared.signer.sign_part(&wake).await;
        signature.map(|signature| ProposalPart::Wake(Wake { signature, ..wake }))
    } else {
        let pass = Pass { height, rounds: handed_over, signature: UNSIGNED };
        let signature = shared.signer.sign_part(&pass).await;
        signature.map(|signature| ProposalPart::Pass(Pass { signature, ..pass }))
    };
    if let Some(part) = part {
        shared.publish(key, part);
    }
}

/// Repeats the wake call until the task is dropped, so that peers do not mistake a slow build for
/// an offline proposer.
pub(super) async fn keep_calling(shared: Arc<Shared>, height: Height, nonce: u32) {
    loop {
        tokio::time::sleep(call_interval(&shared.config.timing.now())).await;
        announce(&shared, height, nonce, 0).await;
    }
}
