//! Where eras begin, read from the events that begin them.

use std::collections::BTreeMap;

use alloy::{primitives::Address, rpc::types::Filter, sol_types::SolEvent as _};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_primitives::{Era, Height};
use ande_store::EraStart;

use crate::{Coordinators, L1Block, L1Client, L1Error, LogSpan};

/// A search back through the logs. After a long absence it takes thousands of questions, so it goes on where one failed.
pub(crate) struct EraSearch {
    /// The eras after the first, up to the second.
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

    /// Their beginnings. A halt and an escape batch begin an era; both events name the last height that a certified
    /// batch has.
    ///
    /// # Errors
    /// The chain cannot be asked, or has no event of one of them.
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
        // The last ones are the nearest.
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
                    "era {now}, but there are {} events after era {known}; most of l1.rpc_urls must keep the logs of the contracts",
                    found.len()
                ),
            });
        }
        Ok(found.values().copied().collect())
    }
}

/// A halt gives back no entry that an escape batch consumed before it.
pub(crate) fn keep_consumed(before: Option<&EraStart>, starts: &mut [EraStart]) {
    let mut consumed = before.map_or(0, |start| start.forced_up_to);
    for start in starts {
        consumed = consumed.max(start.forced_up_to);
        start.forced_up_to = consumed;
    }
}
