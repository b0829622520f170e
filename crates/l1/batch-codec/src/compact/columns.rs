//! Values grouped by their kind, so that like stands beside like.
//!
//! ```text
//! packed = length of frame || zstd(count || length of each column || columns) || random bytes
//! ```
//!
//! Counts and lengths are LEB128. Columns have no names in the data: they stand in the order of their first
//! use, which the reader repeats.

use std::{collections::HashMap, io::Write as _};

use alloy_primitives::{Address, U256, map::AddressMap};

use crate::{CodecError, MAX_BODY_BYTES, codec::inflate};

/// Sizes decide where batches end: with another level or another release of Zstandard, validators
/// disagree.
const ZSTD_LEVEL: i32 = 9;
/// From so many bytes on a column gets entropy tables of its own.
const OWN_TABLES: usize = 200;
/// Above what a writer makes.
const MAX_COLUMNS: usize = 1 << 12;
/// The tag of a number is its length in bytes, or from here on stands for a power of ten and 1 to 8
/// bytes.
const ROUND: u8 = 33;
const EXPONENTS: std::ops::RangeInclusive<u8> = 3..=29;
/// Numbers of this length count as addresses.
const ADDRESS: u8 = 20;

/// What kind of values a column has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Column {
    Blocks,
    Pauses,
    Counts,
    Types,
    Nonces,
    Fees,
    Gas,
    Recipients,
    Values,
    Shapes,
    Opcodes,
    JumpPages,
    Pushed,
    Rest,
    /// By the number of the function, and the place among its arguments.
    Arguments(u8, u8),
}

/// With whether it has the tags of that column's numbers.
type Key = (Column, bool);
/// Asked a dozen times for each transaction.
type Places = HashMap<Key, usize, foldhash::fast::RandomState>;

#[derive(Clone, Default)]
pub(super) struct Writer {
    places: Places,
    columns: Vec<Vec<u8>>,
    addresses: AddressMap<u64>,
    /// What no compressor makes shorter.
    pub(super) random: Vec<u8>,
}

impl Writer {
    fn at(&mut self, key: Key) -> &mut Vec<u8> {
        let place = *self.places.entry(key).or_insert_with(|| {
            self.columns.push(Vec::new());
            self.columns.len() - 1
        });
        &mut self.columns[place]
    }

    pub(super) fn bytes(&mut self, column: Column, bytes: &[u8]) {
        self.at((column, false)).extend_from_slice(bytes);
    }

    pub(super) fn count(&mut self, column: Column, count: u64) {
        put_count(self.at((column, false)), count);
    }

    /// Bytes after their length.
    pub(super) fn string(&mut self, column: Column, bytes: &[u8]) {
        self.count(column, bytes.len() as u64);
        self.bytes(column, bytes);
    }

    /// 0 and its bytes for the first time; later its number, from 1.
    pub(super) fn address(&mut self, column: Column, address: Address) {
        let known = self.addresses.get(&address).copied();
        self.count(column, known.unwrap_or(0));
        if known.is_none() {
            self.addresses.insert(address, self.addresses.len() as u64 + 1);
            self.random.extend(address);
        }
    }

    pub(super) fn number(&mut self, column: Column, number: U256) {
        let (tag, digits) = rounded(number).unwrap_or((number.byte_len() as u8, number));
        self.at((column, true)).push(tag);
        let bytes = &digits.to_be_bytes::<32>()[32 - digits.byte_len()..];
        match tag {
            ADDRESS => self.address(column, Address::from_slice(bytes)),
            _ => self.bytes(column, bytes),
        }
    }

    /// All columns, the first with a count before its values.
    pub(super) fn pack(&self, count: u64) -> Result<Vec<u8>, CodecError> {
        let (mut first, mut columns) = (Vec::new(), self.columns.iter().map(Vec::as_slice));
        put_count(&mut first, count);
        first.extend(columns.next().unwrap_or_default());
        let columns: Vec<&[u8]> = std::iter::once(&first[..]).chain(columns).collect();
        let mut lengths = Vec::new();
        put_count(&mut lengths, columns.len() as u64);
        columns.iter().for_each(|column| put_count(&mut lengths, column.len() as u64));
        let size = lengths.len() + columns.iter().map(|column| column.len()).sum::<usize>();
        if size > MAX_BODY_BYTES {
            return Err(CodecError::BodyTooLong { got: size as u64, limit: MAX_BODY_BYTES });
        }
        let frame = compress(&lengths, &columns, size).map_err(|_| CodecError::Compression)?;
        let mut packed = Vec::new();
        put_count(&mut packed, frame.len() as u64);
        packed.extend(frame);
        packed.extend(&self.random);
        Ok(packed)
    }
}

fn compress(lengths: &[u8], columns: &[&[u8]], size: usize) -> std::io::Result<Vec<u8>> {
    let mut frame = zstd::Encoder::new(Vec::new(), ZSTD_LEVEL)?;
    frame.set_pledged_src_size(Some(size as u64))?;
    frame.write_all(lengths)?;
    let mut before = 0;
    for column in columns {
        if column.len().max(before) >= OWN_TABLES {
            frame.flush()?;
        }
        frame.write_all(column)?;
        before = column.len();
    }
    frame.finish()
}

/// Tag and leading digits of a number such as people type.
fn rounded(number: U256) -> Option<(u8, U256)> {
    let (mut digits, mut exponent) = (u128::try_from(number).ok().filter(|it| *it > 0)?, 0);
    let is_round = |exponent: u8, rest: u8| rest == 0 && exponent < *EXPONENTS.end();
    // Dividing 128 bits is slow.
    while digits > u64::MAX.into() && is_round(exponent, (digits % 10) as u8) {
        (digits, exponent) = (digits / 10, exponent + 1);
    }
    let mut digits = u64::try_from(digits).ok()?;
    while is_round(exponent, (digits % 10) as u8) {
        (digits, exponent) = (digits / 10, exponent + 1);
    }
    let digits = U256::from(digits);
    Some((
        ROUND + exponent.checked_sub(*EXPONENTS.start())? * 8 + digits.byte_len() as u8 - 1,
        digits,
    ))
}

pub(super) fn put_count(out: &mut Vec<u8>, count: u64) {
    out.extend_from_slice(unsigned_varint::encode::u64(count, &mut [0; 10]));
}

pub(super) fn take_count<T: TryFrom<u64>>(bytes: &mut &[u8]) -> Result<T, CodecError> {
    let count;
    (count, *bytes) = unsigned_varint::decode::u64(bytes)
        .map_err(|_| CodecError::Columns("a count is missing or malformed"))?;
    T::try_from(count).map_err(|_| CodecError::Columns("a count is too large"))
}

pub(super) fn take<'a>(bytes: &mut &'a [u8], length: usize) -> Result<&'a [u8], CodecError> {
    bytes.split_off(..length).ok_or(CodecError::Columns("bytes are missing"))
}

/// Reads what a [`Writer`] wrote, by the methods of the same names.
pub(super) struct Reader<'a> {
    places: Places,
    columns: Vec<&'a [u8]>,
    addresses: Vec<Address>,
    pub(super) random: &'a [u8],
}

/// Has `read` take everything out of packed columns.
pub(super) fn unpack<T>(
    mut packed: &[u8],
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, CodecError>,
) -> Result<T, CodecError> {
    let length = take_count(&mut packed)?;
    let body = inflate(take(&mut packed, length)?)?;
    let mut rest = &body[..];
    let count: usize = take_count(&mut rest)?;
    if count > MAX_COLUMNS {
        return Err(CodecError::Columns("too many columns"));
    }
    let lengths = (0..count).map(|_| take_count(&mut rest)).collect::<Result<Vec<usize>, _>>()?;
    let columns =
        lengths.into_iter().map(|length| take(&mut rest, length)).collect::<Result<_, _>>()?;
    let mut reader =
        Reader { places: Places::default(), columns, addresses: Vec::new(), random: packed };
    let content = read(&mut reader)?;
    let is_read = reader.columns.iter().chain([&rest, &reader.random]).all(|left| left.is_empty());
    is_read.then_some(content).ok_or(CodecError::Columns("bytes are left over"))
}

impl<'a> Reader<'a> {
    fn at(&mut self, key: Key) -> Result<&mut &'a [u8], CodecError> {
        let next = self.places.len();
        let place = *self.places.entry(key).or_insert(next);
        self.columns.get_mut(place).ok_or(CodecError::Columns("a column is missing"))
    }

    pub(super) fn bytes(&mut self, column: Column, length: usize) -> Result<&'a [u8], CodecError> {
        take(self.at((column, false))?, length)
    }

    pub(super) fn count<T: TryFrom<u64>>(&mut self, column: Column) -> Result<T, CodecError> {
        take_count(self.at((column, false))?)
    }

    pub(super) fn string(&mut self, column: Column) -> Result<&'a [u8], CodecError> {
        let length = self.count(column)?;
        self.bytes(column, length)
    }

    pub(super) fn address(&mut self, column: Column) -> Result<Address, CodecError> {
        if let Some(known) = self.count::<usize>(column)?.checked_sub(1) {
            return self
                .addresses
                .get(known)
                .copied()
                .ok_or(CodecError::Columns("an unknown address"));
        }
        let address = Address::from_slice(take(&mut self.random, ADDRESS.into())?);
        self.addresses.push(address);
        Ok(address)
    }

    pub(super) fn number(&mut self, column: Column) -> Result<U256, CodecError> {
        Ok(match take(self.at((column, true))?, 1)?[0] {
            ADDRESS => self.address(column)?.into_word().into(),
            length @ ..ROUND => U256::from_be_slice(self.bytes(column, length.into())?),
            tag => {
                let (exponent, length) =
                    ((tag - ROUND) / 8 + EXPONENTS.start(), (tag - ROUND) % 8 + 1);
                U256::from_be_slice(self.bytes(column, length.into())?)
                    * U256::from(10u128.pow(exponent.into()))
            }
        })
    }
}
