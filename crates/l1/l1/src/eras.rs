//! Where eras begin, read from the events that begin them.

use std::collections::BTreeMap;

use alloy::{primitives::Address, rpc::types::Filter, sol_types::SolEvent as _};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_primitives::{Era, Height};
use ande_store::EraStart;

use crate::{Coordinators, L1Block, L1Client, L1Error, LogSpan};

/// A backward search through the logs. After a long absence it takes thousands of requests, so it
/// resumes where a request failed.
pub(crate) struct EraSearch {
    /// The eras to find: those after the first era, up to and including the second.
    pub(crate) wanted: (Era, Era),
    found: BTreeMap<Era, EraStart>,
    /// Last block that was not searched.
    end: Option<u64>,
    span: LogSpan,
}

impl EraSearch {
    /// For the eras after `known` up to `now`, which is the era at a final block.
    pub(crate) fn new((known, now): (Era, Era), block: &L1Block) -> Self {
        let (found, span) = Default::default();
        Self { wanted: (known, now), found, end: Some(block.number), span }
    }

    /// Whether there is nothing more to search.
    pub(crate) const fn is_exhausted(&self) -> bool {
        self.end.is_none()
    }

    /// Finds where the eras begin. A halt or an escape batch begins an era, and both events name
    /// the last height in a certified batch.
    ///
    /// # Errors
    /// L1 cannot be read, or the event of an era is missing.
    pub(crate) async fn run(
        &mut self,
        client: &L1Client,
        (consensus, coordinators): (Address, &Coordinators),
    ) -> Result<Vec<EraStart>, L1Error> {
        let Self { wanted: (known, now), found, end, span } = self;
        let wanted = now.0.saturating_sub(known.0) as usize;
        let filter = Filter::new()
            .address([vec![consensus], coordinators.all()].concat())
            .event_signature(vec![
                AndeConsensus::Halted::SIGNATURE_HASH,
                Coordinator::EscapeBatch::SIGNATURE_HASH,
            ]);
        // The search finds the most recent eras first.
        while found.len() < wanted
            && let Some(logs) = span.back(client, &filter, end).await?
        {
            for log in logs {
                let begun = if log.address() == consensus {
                    AndeConsensus::Halted::decode_log(&log.inner)
                        .ok()
                        .map(|event| (event.newEra, event.lastHeight, 0))
                } else {
                    Coordinator::EscapeBatch::decode_log(&log.inner).ok().map(|event| {
                        (event.header.era, event.header.endHeight, event.header.forcedUpTo)
                    })
                };
                let (Some((era, last, forced_up_to)), Some(l1_block)) = (begun, log.block_number)
                else {
                    continue;
                };
                if era > known.0 && era <= now.0 {
                    let (era, first) = (Era(era), Height(last).next());
                    found.insert(era, EraStart { era, first, forced_up_to, l1_block });
                }
            }
        }
        if found.len() < wanted {
            return Err(L1Error::WrongAnswer {
                address: consensus,
                call: "era()",
                reason: format!(
                    "era {now}, but there are {} events after era {known}; a majority of l1.rpc_urls must keep the logs of the contracts",
                    found.len()
                ),
            });
        }
        Ok(found.values().copied().collect())
    }
}

/// A halt does not restore forced transactions that an earlier escape batch consumed.
pub(crate) fn keep_consumed(before: Option<&EraStart>, starts: &mut [EraStart]) {
    let mut consumed = before.map_or(0, |start| start.forced_up_to);
    for start in starts {
        consumed = consumed.max(start.forced_up_to);
        start.forced_up_to = consumed;
    }
}
