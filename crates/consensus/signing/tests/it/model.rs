//! Replays the traces of `model/signing.qnt` on real signers and files.

#[path = "../../../../../model/traces.rs"]
mod traces;

use std::collections::BTreeMap;

use alloy_primitives::B256;
use ande_consensus_api::{ConsensusSigner as _, HighWater, SignError, SlashingProtection as _};
use ande_primitives::{Checkpoint, Era, Height, Signature, Vote};
use ande_signing::slashing_protection::GuardedSigner;
use serde::Deserialize;
use tempfile::TempDir;

use crate::common::{checkpoint, domain, key, vote};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Step {
    event: Event,
    /// The high-water marks of the validators from id 1 on.
    high_water: Vec<Slot>,
}

#[derive(Deserialize)]
#[serde(tag = "tag", content = "value")]
enum Event {
    Create,
    SignVote { askers: Vec<u8>, vote: ModelVote, signers: Vec<u8>, crashes: bool },
    SignCheckpoint { id: u8, checkpoint: ModelCheckpoint, signs: bool },
    Crash(u8),
    LoseWal(u8),
    LoseFile { id: u8, era: u32, height: u64 },
    MoveKey(u8),
    Advance,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
struct Slot {
    era: u32,
    height: u64,
    round: u32,
    kind: u8,
}

impl From<HighWater> for Slot {
    fn from(HighWater { era, height, round, kind }: HighWater) -> Self {
        Self { era: era.0, height: height.0, round: round.0, kind: kind as u8 }
    }
}

#[derive(Deserialize)]
struct ModelVote {
    slot: Slot,
    block: u8,
}

impl ModelVote {
    fn real(&self) -> Vote {
        let Slot { era, height, round, kind } = self.slot;
        let block = B256::repeat_byte(self.block);
        Vote { era: Era(era), ..vote(height, round, kind.try_into().unwrap(), block) }
    }
}

#[derive(Deserialize)]
struct ModelCheckpoint {
    era: u32,
    batch: u64,
    attempt: u32,
    content: u8,
    data: u8,
}

impl ModelCheckpoint {
    fn real(&self) -> Checkpoint {
        let Self { era, batch, attempt, content, data } = *self;
        Checkpoint { era: Era(era), ..checkpoint(batch, attempt, 0, content, data) }
    }
}

struct Validator {
    id: u8,
    signer: GuardedSigner,
    dir: TempDir,
}

impl Validator {
    fn open(id: u8, dir: TempDir, unknown: Option<(Era, Height)>) -> Self {
        let path = dir.path().join("guard");
        let signer = GuardedSigner::open_or_close(key(id), domain(), &path, unknown).unwrap();
        Self { id, signer, dir }
    }

    fn with_new_file(id: u8, unknown: Option<(Era, Height)>) -> Self {
        Self::open(id, tempfile::tempdir().unwrap(), unknown)
    }

    /// Continues with a copy of the file as it is now, so that the old signer cannot write anything
    /// when it is dropped. A child process of another test could also still hold the old lock.
    fn crash(&mut self) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::copy(self.dir.path().join("guard"), dir.path().join("guard")).unwrap();
        *self = Self::open(self.id, dir, None);
    }

    async fn high_water(&self) -> Option<HighWater> {
        self.signer.history().await.unwrap().high_water
    }

    /// Whether the result is this validator's signature of `digest`, rather than a rejection.
    fn has_signed(&self, digest: B256, result: Result<Signature, SignError>) -> bool {
        match result {
            Err(SignError::Refused { .. }) => false,
            result => result.unwrap().recover(digest).unwrap() == self.signer.address(),
        }
    }
}

#[tokio::test]
async fn signers_sign_and_reject_what_the_model_does() {
    let mut validators = BTreeMap::new();
    for (Step { event, high_water }, place) in traces::steps("signing") {
        match event {
            Event::Create => {
                let ids = (1..).take(high_water.len());
                validators = ids.map(|id| (id, Validator::with_new_file(id, None))).collect();
            }
            Event::SignVote { askers, vote, signers, crashes } => {
                for id in askers {
                    let (validator, vote) = (validators.get_mut(&id).unwrap(), vote.real());
                    let result = validator.signer.sign_vote(&vote).await;
                    let signed = validator.has_signed(domain().vote_digest(&vote), result);
                    assert_eq!(signed, signers.contains(&id), "validator {id} at {place}");
                    if signed && crashes {
                        validator.crash();
                    }
                }
            }
            Event::SignCheckpoint { id, checkpoint, signs } => {
                let (validator, checkpoint) = (&validators[&id], checkpoint.real());
                let result = validator.signer.sign_checkpoint(&checkpoint).await;
                let signed = validator.has_signed(domain().checkpoint_digest(&checkpoint), result);
                assert_eq!(signed, signs, "{place}");
            }
            Event::Crash(id) => validators.get_mut(&id).unwrap().crash(),
            Event::LoseWal(id) => {
                let validator = validators.get_mut(&id).unwrap();
                validator.crash();
                if let Some(high) = validator.high_water().await {
                    validator.signer.close_votes(high.era, high.height).await.unwrap();
                }
            }
            Event::LoseFile { id, era, height } => {
                let unknown = Some((Era(era), Height(height)));
                validators.insert(id, Validator::with_new_file(id, unknown));
            }
            Event::MoveKey(id) => {
                let moved = Validator::with_new_file(id, None);
                moved.signer.import(&validators[&id].signer.export()).await.unwrap();
                validators.insert(id, moved);
            }
            Event::Advance => {}
        }
        for (validator, expected) in validators.values().zip(high_water) {
            let found = validator.high_water().await.map(Slot::from).unwrap_or_default();
            assert_eq!(found, expected, "validator {} at {place}", validator.id);
        }
    }
}
