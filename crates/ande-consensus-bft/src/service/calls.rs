//! Calls: there is work for a height, or its proposer is at work or hands over.

use std::{sync::Arc, time::Duration};

use ande_primitives::{Height, Round};

use super::{Service, Shared, delays::call_interval, state::Report};
use crate::{
    signing::{Format, UNSIGNED},
    wire::{Pass, ProposalPart, StreamKey, Wake},
};

/// Shortest and longest silence before a proposer is called.
const CALL_PATIENCE: [Duration; 2] = [Duration::from_millis(10), Duration::from_millis(100)];
/// A round number no stream has: marks calls.
const CALL_ROUND: Round = Round(u32::MAX);

impl Service {
    /// Calls the proposer if nobody is seen at work at a height shortly after there is work for it.
    pub(super) fn call_if_silent(&mut self, height: Height) {
        let mut active = self.state.active_height.subscribe();
        let (shared, nonce) = (self.shared.clone(), self.next_nonce());
        let [least, most] = CALL_PATIENCE;
        let patience = (shared.config.block_time / 10).clamp(least, most);
        self.spawn(async move {
            let heard = active.wait_for(|active| *active >= height);
            if tokio::time::timeout(patience, heard).await.is_err() {
                announce(&shared, height, nonce, 0).await;
            }
        });
    }

    /// Calls the proposer if it is not heard after so long, whoever else is at work. Those who made this node start the
    /// height may have kept that from the proposer, so that its round ends while it rests.
    pub(super) fn call_if_unheard(&mut self, height: Height, patience: Duration) {
        if self.state.called_for.replace(height) != Some(height) {
            let report = self.report.clone();
            self.spawn(async move {
                tokio::time::sleep(patience).await;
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

/// Says that there is work for a height, and that we are at it or hand it over.
pub(super) async fn announce(shared: &Shared, height: Height, nonce: u32, handed_over: u32) {
    let key = StreamKey { height, round: CALL_ROUND, nonce };
    let legacy = shared.verifier.legacy.any().then_some(Format::Legacy);
    for format in std::iter::once(Format::Current).chain(legacy) {
        let part = if handed_over == 0 {
            let wake = Wake { height, signature: UNSIGNED };
            let signature = shared.signer.sign_part(&wake, format).await;
            signature.map(|signature| ProposalPart::Wake(Wake { signature, ..wake }))
        } else {
            let pass = Pass { height, rounds: handed_over, signature: UNSIGNED };
            let signature = shared.signer.sign_part(&pass, format).await;
            signature.map(|signature| ProposalPart::Pass(Pass { signature, ..pass }))
        };
        let Some(part) = part else { return };
        shared.publish(key, part);
    }
}

/// Says again and again that we are at work: a block that takes long must not look like a node that
/// is gone.
pub(super) async fn keep_calling(shared: Arc<Shared>, height: Height, nonce: u32) {
    loop {
        tokio::time::sleep(call_interval(&shared.config)).await;
        announce(&shared, height, nonce, 0).await;
    }
}
