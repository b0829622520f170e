//! Repairs the consensus WAL before Malachite opens it.
//!
//! After a power failure, data that was not synced may be missing or zeroed. Malachite would stop
//! at a torn entry, and would treat a WAL that lost whole entries as complete.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ande_consensus_api::SeenVotes;
use ande_primitives::{Domain, EpochSet, Height, Signature};
use malachitebft_core_consensus::Input;
use malachitebft_engine::wal::decode_entry;
use tracing::warn;

use crate::{
    codec::Codec,
    context::Ctx,
    height_sets::HeightSets,
    scheme::EngineSignature,
    signing::{EarlierVotes, EngineVerifier},
};

/// Size of the file header: version and height.
pub(crate) const HEADER: usize = 12;
/// Size of an entry header: a flag, the length and a checksum.
const ENTRY_HEADER: usize = 13;
/// A size above that of one vote entry and below that of two.
const VOTE_ENTRY: usize = 200;
/// Malachite's tag of a timeout, the only kind of entry that does not state a length.
const TIMEOUT_TAG: u8 = 2;

pub(crate) fn log_path(dir: &Path) -> PathBuf {
    dir.join("engine.wal")
}

/// Repairs the WAL in `dir` and returns the height for which it records this node's votes and
/// locks. Truncates the WAL at an incomplete entry. Removes a WAL that has lost the entries that
/// led to the node's `last_vote`.
///
/// # Errors
/// The file cannot be read or changed.
pub fn recover_log(
    dir: &Path,
    last_vote: Option<(Height, Signature)>,
) -> io::Result<Option<Height>> {
    let path = log_path(dir);
    let log = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        log => log?,
    };
    let Some((height, end)) = usable(&log, last_vote) else {
        warn!(path = %path.display(), "the consensus WAL is damaged; removing it");
        return fs::remove_file(path).map(|()| None);
    };
    if end < log.len() {
        warn!(path = %path.display(), end, "truncating the consensus WAL at an incomplete entry");
        let file = fs::File::options().write(true).open(&path)?;
        file.set_len(end as u64)?;
        file.sync_all()?;
    }
    Ok(Some(height))
}

/// Returns the height of a WAL and the end of its complete entries, or `None` if it is unusable.
#[must_use]
pub fn usable(log: &[u8], last_vote: Option<(Height, Signature)>) -> Option<(Height, usize)> {
    let height = Height(u64::from_be_bytes(*log.get(4..HEADER)?.first_chunk()?));
    // A power failure while the file was created can leave zeros, which Malachite cannot open.
    if log[..HEADER] == [0; HEADER] {
        return None;
    }
    let of_height = last_vote.filter(|(voted, _)| *voted == height);
    let mut lacking = of_height.map(|(_, signature)| EngineSignature::of_vote(signature));
    let mut end = HEADER;
    while let Some(entry) = entry_at(log, end) {
        if let Ok(Input::<Ctx>::Vote(vote)) = decode_entry(&Codec, entry) {
            // Malachite writes the next height before it removes the old entries, and would replay
            // their timeouts at the new height.
            if vote.height.0 < height.0 {
                end = HEADER;
                break;
            }
            lacking.take_if(|signature| *signature == vote.signature);
        }
        end += ENTRY_HEADER + entry.len();
    }
    // The WAL is synced before a vote is signed, and again right after that vote's entry. So only
    // the entry of the last vote can be missing.
    (lacking.is_none() || log.len() - end <= VOTE_ENTRY).then_some((height, end))
}

/// Reads the WAL in `dir`. An unreadable WAL is empty here, and [`recover_log`] reports the error.
#[must_use]
pub fn read_log(dir: &Path) -> Vec<u8> {
    fs::read(log_path(dir)).unwrap_or_default()
}

/// Records in `seen` the votes that a WAL has for `height`, whose validator set is `set`.
/// When all validators restart together, they can then report those votes to each other before
/// their engines run.
pub fn note_logged_votes(
    log: &[u8],
    domain: Domain,
    (height, set): (Height, Arc<EpochSet>),
    seen: &SeenVotes,
) {
    let sets = HeightSets::default();
    sets.insert(height, set);
    let verifier =
        EngineVerifier::new(domain, sets).informing(EarlierVotes::default(), seen.clone());
    let mut place = HEADER;
    while let Some(entry) = entry_at(log, place) {
        place += ENTRY_HEADER + entry.len();
        match decode_entry(&Codec, entry) {
            Ok(Input::<Ctx>::Vote(it)) => verifier.is_vote_by(&it, &it.signature, it.signer.0),
            Ok(Input::Proposal(it)) => verifier.is_proposal_by(&it, &it.signature, it.proposer.0),
            _ => continue,
        };
    }
}

/// Returns the payload of the entry at offset `place`, if that entry is complete. Malachite writes
/// no empty or compressed entries.
fn entry_at(log: &[u8], place: usize) -> Option<&[u8]> {
    let (header, rest) = log.get(place..)?.split_first_chunk::<ENTRY_HEADER>()?;
    let length = u64::from_be_bytes(*header[1..].first_chunk()?);
    let entry = rest.get(..usize::try_from(length).ok()?)?;
    let is_whole = header[0] == 0 && header.ends_with(&crc32fast::hash(entry).to_be_bytes());
    (is_whole && is_well_formed(entry)).then_some(entry)
}

/// Whether Malachite can decode the entry without aborting. It allocates the length that an entry
/// states before it reads the payload, and asserts that the round of a timeout fits 32 bits.
pub(crate) fn is_well_formed(entry: &[u8]) -> bool {
    match entry {
        [TIMEOUT_TAG, _step, round @ ..] => {
            round.try_into().is_ok_and(|round| i64::from_be_bytes(round) <= u32::MAX.into())
        }
        [_tag, rest @ ..] => rest
            .split_first_chunk()
            .is_some_and(|(length, payload)| u64::from_be_bytes(*length) == payload.len() as u64),
        [] => false,
    }
}

#[cfg(test)]
mod tests {
    use malachitebft_core_types::{NilOrVal, Round, SignedMessage, VoteType};
    use malachitebft_engine::wal::encode_entry;

    use super::*;
    use crate::{context, test_support::key};

    fn header(height: u64) -> Vec<u8> {
        [&[0; 4][..], &height.to_be_bytes()].concat()
    }

    /// The entry of a vote at height 7.
    fn vote_of(index: u8) -> Vec<u8> {
        let vote = context::Vote {
            kind: VoteType::Precommit,
            height: context::Height(7),
            round: Round::new(0),
            value: NilOrVal::Nil,
            signer: crate::validator_address::Address(key(index).address()),
        };
        let signature = EngineSignature::of_vote(Signature::from_bytes([index + 1; 65]));
        let mut entry = Vec::new();
        encode_entry(Input::<Ctx>::Vote(SignedMessage::new(vote, signature)), &Codec, &mut entry)
            .unwrap();
        let (length, checksum) = (entry.len() as u64, crc32fast::hash(&entry));
        [&[0][..], &length.to_be_bytes(), &checksum.to_be_bytes(), &entry].concat()
    }

    /// Recovers a WAL as validator 0. Returns its height and the remaining bytes.
    fn recover(log: &[u8]) -> (Option<Height>, Option<Vec<u8>>) {
        let dir = tempfile::tempdir().unwrap();
        fs::write(log_path(dir.path()), log).unwrap();
        let height =
            recover_log(dir.path(), Some((Height(7), Signature::from_bytes([1; 65])))).unwrap();
        (height, fs::read(log_path(dir.path())).ok())
    }

    #[test]
    fn a_log_ends_where_it_was_not_written_whole() {
        let (whole, other) = ([header(7), vote_of(1), vote_of(0)].concat(), vote_of(2));
        for written in 0..other.len() - 1 {
            for rest in [Vec::new(), vec![0; 600], [vec![0; 600], vote_of(3)].concat()] {
                let log = [&whole, &other[..written], &rest].concat();
                assert_eq!(recover(&log), (Some(Height(7)), Some(whole.clone())), "{written}");
            }
        }
    }

    #[test]
    fn the_last_vote_may_be_missing_but_nothing_before_it() {
        let (whole, own) = ([header(7), vote_of(1)].concat(), vote_of(0));
        for rest in [Vec::new(), vec![0; own.len()]] {
            assert_eq!(
                recover(&[&whole[..], &rest].concat()),
                (Some(Height(7)), Some(whole.clone()))
            );
        }
        for place in HEADER..whole.len() {
            let mut log = [&whole[..], &own].concat();
            log[place] ^= 1;
            assert_eq!(recover(&log), (None, None), "{place}");
            log[place + 1..].fill(0);
            assert_eq!(recover(&log), (None, None), "{place}");
        }
        assert_eq!(recover(&whole[..HEADER - 1]), (None, None));
    }

    #[test]
    fn a_wal_whose_header_never_reached_the_disk_is_removed() {
        assert_eq!(recover(&[0; HEADER]), (None, None));
    }

    #[test]
    fn a_height_has_nothing_of_the_one_before() {
        let log = [header(8), vote_of(1), vote_of(0)].concat();
        assert_eq!(recover(&log), (Some(Height(8)), Some(header(8))));
    }
}
