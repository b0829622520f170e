//! The engine's log as a file, before the engine opens it.
//!
//! What was not written through when the power failed may be missing, or be zeros. The engine would stop at that, and
//! would take a log that lost more for whole.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use ande_primitives::{Height, Signature};
use malachitebft_core_consensus::Input;
use malachitebft_engine::wal::decode_entry;
use tracing::warn;

use crate::{codec::Codec, context::Ctx, scheme::EngineSignature};

/// Version and height.
pub(crate) const HEADER: usize = 12;
/// A flag, the length and a checksum.
const ENTRY_HEADER: usize = 13;
/// More than the entry of a vote has, and less than two.
const VOTE_ENTRY: usize = 200;
/// Malachite's tag of a timeout, the only kind of entry that does not state a length.
const TIMEOUT_TAG: u8 = 2;

pub(crate) fn log_path(dir: &Path) -> PathBuf {
    dir.join("engine.wal")
}

/// The height of which the log in this directory says what a node voted for and is bound to. The log is cut where it was
/// not written whole. One that has lost what led to the node's `last_vote` is removed.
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
        warn!(path = %path.display(), "the engine's log is damaged, and is removed");
        return fs::remove_file(path).map(|()| None);
    };
    if end < log.len() {
        warn!(path = %path.display(), end, "the engine's log is cut where it was not written whole");
        let file = fs::File::options().write(true).open(&path)?;
        file.set_len(end as u64)?;
        file.sync_all()?;
    }
    Ok(Some(height))
}

/// The height of a log, and where its entries end.
pub(crate) fn usable(
    log: &[u8],
    last_vote: Option<(Height, Signature)>,
) -> Option<(Height, usize)> {
    let height = Height(u64::from_be_bytes(*log.get(4..HEADER)?.first_chunk()?));
    let of_height = last_vote.filter(|(voted, _)| *voted == height);
    let mut lacking = of_height.map(|(_, signature)| EngineSignature::of_vote(signature));
    let mut end = HEADER;
    while let Some(entry) = entry_at(log, end) {
        if let Ok(Input::<Ctx>::Vote(vote)) = decode_entry(&Codec, entry) {
            // The engine writes the next height before it removes the entries, and would take their timeouts for new ones.
            if vote.height.0 < height.0 {
                end = HEADER;
                break;
            }
            lacking.take_if(|signature| *signature == vote.signature);
        }
        end += ENTRY_HEADER + entry.len();
    }
    // The log is written through before a vote is signed, and again right after that vote's entry.
    (lacking.is_none() || log.len() - end <= VOTE_ENTRY).then_some((height, end))
}

/// The bytes of the entry that begins here, if a whole one does. The engine writes no empty or compressed one.
fn entry_at(log: &[u8], place: usize) -> Option<&[u8]> {
    let (header, rest) = log.get(place..)?.split_first_chunk::<ENTRY_HEADER>()?;
    let length = u64::from_be_bytes(*header[1..].first_chunk()?);
    let entry = rest.get(..usize::try_from(length).ok()?)?;
    let is_whole = header[0] == 0 && header.ends_with(&crc32fast::hash(entry).to_be_bytes());
    (is_whole && is_well_formed(entry)).then_some(entry)
}

/// Whether Malachite can decode the entry without aborting. It allocates the length that an entry states before it reads
/// the payload, and asserts that the round of a timeout fits 32 bits.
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
            signer: context::Address(key(index).address()),
        };
        let signature = EngineSignature::of_vote(Signature::from_bytes([index + 1; 65]));
        let mut entry = Vec::new();
        encode_entry(Input::<Ctx>::Vote(SignedMessage::new(vote, signature)), &Codec, &mut entry)
            .unwrap();
        let (length, checksum) = (entry.len() as u64, crc32fast::hash(&entry));
        [&[0][..], &length.to_be_bytes(), &checksum.to_be_bytes(), &entry].concat()
    }

    /// What validator 0 finds in a log, and what is left of it.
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
    fn a_height_has_nothing_of_the_one_before() {
        let log = [header(8), vote_of(1), vote_of(0)].concat();
        assert_eq!(recover(&log), (Some(Height(8)), Some(header(8))));
    }
}
