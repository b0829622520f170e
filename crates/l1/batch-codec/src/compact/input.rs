//! The input of a transaction in columns: a head, then words of 32 bytes.
//!
//! The head of a call is its selector, or all of it where no whole words follow. The head of a creation is code,
//! whose constants stand apart from its instructions.

use alloy_primitives::U256;
use ande_primitives::MAX_TRANSACTION_BYTES;

use super::columns::{
    Column::{self, Arguments, JumpPages, Opcodes, Pushed, Rest, Shapes},
    Reader, Writer,
};
use crate::CodecError;

const WORD: usize = 32;
const SELECTOR: usize = 4;
/// So many functions, and arguments of each, have columns of their own; the others share the next.
const FUNCTIONS: usize = 63;
const PLACES: usize = 15;
const PUSH0: u8 = 0x5f;

/// The selectors of a batch in the order of their first use.
#[derive(Clone, Default)]
pub(super) struct Functions(Vec<[u8; SELECTOR]>);

impl Functions {
    fn columns(&mut self, head: &[u8]) -> impl Iterator<Item = Column> + use<> {
        let selector = head.try_into().unwrap_or_default();
        let number = self.0.iter().position(|known| *known == selector).unwrap_or(self.0.len());
        if number == self.0.len() && number < FUNCTIONS {
            self.0.push(selector);
        }
        (0..).map(move |place| Arguments(number as u8, PLACES.min(place) as u8))
    }
}

/// Where the bytes after an instruction go, and how many of them.
fn operands(opcode: u8) -> impl Iterator<Item = (Column, usize)> {
    let parts = match opcode.wrapping_sub(PUSH0) {
        1 => [Some((Opcodes, 1)), None],
        2 => [Some((JumpPages, 1)), Some((Pushed, 1))],
        length @ 3..=32 => [Some((Pushed, length.into())), None],
        _ => [None, None],
    };
    parts.into_iter().flatten()
}

pub(super) fn write(out: &mut Writer, functions: &mut Functions, input: &[u8], is_creation: bool) {
    let words = match input.len() % WORD {
        _ if is_creation => {
            input.rchunks_exact(WORD).take_while(|word| word.starts_with(&[0; 12])).count()
        }
        SELECTOR => input.len() / WORD,
        _ => 0,
    };
    let (mut head, arguments) = input.split_at(input.len() - words * WORD);
    out.count(Shapes, head.len() as u64);
    out.count(Shapes, words as u64);
    let columns = functions.columns(head);
    if is_creation {
        while let Some(opcode) = head.split_off_first() {
            out.bytes(Opcodes, &[*opcode]);
            for (column, length) in operands(*opcode) {
                let operand;
                (operand, head) = head.split_at(length.min(head.len()));
                out.bytes(column, operand);
            }
        }
    } else {
        out.bytes(head_column(head.len()), head);
    }
    for (column, word) in columns.zip(arguments.chunks(WORD)) {
        out.number(column, U256::from_be_slice(word));
    }
}

const fn head_column(length: usize) -> Column {
    if length <= SELECTOR { Shapes } else { Rest }
}

pub(super) fn read(
    from: &mut Reader<'_>,
    functions: &mut Functions,
    is_creation: bool,
) -> Result<Vec<u8>, CodecError> {
    let (head, words): (usize, usize) = (from.count(Shapes)?, from.count(Shapes)?);
    if words.saturating_mul(WORD).saturating_add(head) > MAX_TRANSACTION_BYTES {
        return Err(CodecError::Columns("an input is too long"));
    }
    let mut input = Vec::new();
    if is_creation {
        while input.len() < head {
            let opcode = from.bytes(Opcodes, 1)?[0];
            input.push(opcode);
            for (column, length) in operands(opcode) {
                input.extend(from.bytes(column, length.min(head - input.len()))?);
            }
        }
    } else {
        input.extend(from.bytes(head_column(head), head)?);
    }
    for column in functions.columns(&input).take(words) {
        input.extend(from.number(column)?.to_be_bytes::<WORD>());
    }
    Ok(input)
}
