//! Holds the storage of the account that is being read, because geth writes the address after the
//! storage.

use std::{
    fs::File,
    io::{BufReader, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
};

use alloy_primitives::{B256, hex};

use super::DumpError;

/// Number of slots that are held in memory. Further slots go to a temporary file.
const MAX_HELD_SLOTS: usize = 1 << 14;
/// The line and the key of a slot, the length of its value, and the value as the dump has it.
type RawSlot = [u8; 8 + 32 + 1 + 33];

pub(super) struct Slots {
    dir: PathBuf,
    held: Vec<RawSlot>,
    /// A temporary file and the number of slots in it.
    overflow: Option<(File, usize)>,
}

impl Slots {
    /// Temporary files go into `dir`.
    pub(super) fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), held: Vec::new(), overflow: None }
    }

    /// Adds a slot. `key` and `value` are hexadecimal.
    pub(super) fn push(&mut self, line: u64, key: &str, value: &str) -> Result<(), DumpError> {
        let invalid = |what| {
            DumpError::at(line, format!("a storage {what} is not hexadecimal of at most 32 bytes"))
        };
        let mut slot: RawSlot = [0; _];
        slot[..8].copy_from_slice(&line.to_be_bytes());
        decode_right_aligned(key, &mut slot[8..40]).ok_or_else(|| invalid("key"))?;
        slot[40] = decode_right_aligned(value, &mut slot[41..]).ok_or_else(|| invalid("value"))?;
        self.held.push(slot);
        if self.held.len() == MAX_HELD_SLOTS {
            let (mut file, count) = match self.overflow.take() {
                Some(overflow) => overflow,
                None => (tempfile::tempfile_in(&self.dir)?, 0),
            };
            file.write_all(self.held.as_flattened())?;
            self.overflow = Some((file, count + MAX_HELD_SLOTS));
            self.held.clear();
        }
        Ok(())
    }

    /// Passes line, key and value of each slot to `take`, and forgets the slots.
    pub(super) fn drain(
        &mut self,
        mut take: impl FnMut(u64, B256, &[u8]) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        let mut pass = |slot: &RawSlot| {
            let line = u64::from_be_bytes(std::array::from_fn(|index| slot[index]));
            take(line, B256::from_slice(&slot[8..40]), &slot[slot.len() - usize::from(slot[40])..])
        };
        if let Some((mut file, count)) = self.overflow.take() {
            file.rewind()?;
            let (mut file, mut slot) = (BufReader::new(file), [0; _]);
            for _ in 0..count {
                file.read_exact(&mut slot)?;
                pass(&slot)?;
            }
        }
        self.held.drain(..).try_for_each(|slot| pass(&slot))
    }
}

/// Decodes hexadecimal digits into the end of `out`. Returns the number of bytes.
fn decode_right_aligned(text: &str, out: &mut [u8]) -> Option<u8> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let length = digits.len().div_ceil(2);
    let start = out.len().checked_sub(length)?;
    let decoded = match digits.len() % 2 {
        0 => hex::decode_to_slice(digits, &mut out[start..]),
        _ => hex::decode_to_slice(format!("0{digits}"), &mut out[start..]),
    };
    decoded.ok().map(|()| length as u8)
}
