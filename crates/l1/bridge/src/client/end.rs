//! Checks whether the bridge can be ended, and what the end would discard.

use ande_client::text::note;
use ande_contracts::{AndeBridge, AndeConsensus, AndeSequencerCoordinator};
use ande_primitives::forks::date;
use eyre::{Result, ensure};

use super::l1_bridge::{Ending, L1Bridge};

impl L1Bridge {
    /// Fails unless the bridge has ended or can be ended now, and notes what an end would discard.
    /// Returns the last block that L1 has accepted.
    pub async fn check_end(&self, ending: &Ending) -> Result<u64> {
        let state = self.ask(&AndeBridge::stateCall {}).await?;
        let coordinator = self.read(state.consensus, &AndeConsensus::coordinatorCall {}).await?;
        // A broken coordinator must not be able to prevent the end.
        let tip = self.read(coordinator, &AndeSequencerCoordinator::tipCall {}).await;
        let posted_block = tip.map_or(ending.height, |tip| tip.endHeight);
        if !ending.has_ended {
            note(&format!("exit state: {}", ending.state_words()));
            if self.capabilities.has_admin() && state.strikeTime != 0 {
                note(
                    "the guardian's strike holds, so later blocks may be forged; the end disregards \
                     them",
                );
            } else {
                warn_of_newer_blocks(self, ending, state.lastRecorded, posted_block).await?;
            }
            let now = self.client.latest_block().await?.timestamp;
            ensure!(
                ending.ends_at != 0 && now >= ending.ends_at,
                "the bridge cannot be ended yet: {}",
                ending.time_words()
            );
        }
        Ok(posted_block)
    }
}

/// Names the blocks that the end would disregard although they could still become the exit state.
async fn warn_of_newer_blocks(
    bridge: &L1Bridge,
    ending: &Ending,
    last_recorded: u64,
    posted: u64,
) -> Result<()> {
    let records = bridge.ask(&AndeBridge::recordsCall { batchIndex: last_recorded }).await?;
    let waiting = records.first().filter(|newest| newest.height > ending.height);
    if let Some(newest) = waiting {
        note(&format!(
            "the record of block {} becomes ready at {}. The end would discard it: wait until then \
             for a newer exit state",
            newest.height,
            date(newest.readyAt)
        ));
    }
    if posted > waiting.map_or(ending.height, |newest| newest.height) {
        note(&format!(
            "L1 has accepted blocks up to {posted}, which no record covers and the end would \
             disregard. If the attesters still respond, `ande bridge record` records those blocks"
        ));
    }
    Ok(())
}
