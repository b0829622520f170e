//! A transaction in columns, and its very bytes back. Bytes of a shape that is not known here stay in one piece.

use alloy_primitives::{Bytes, TxKind, U256};
use alloy_rlp::{Encodable as _, Header, PayloadView, decode_exact};

use super::{
    columns::{
        Column::{Fees, Gas, Nonces, Recipients, Rest, Types, Values},
        Reader, Writer, take,
    },
    input::{self, Functions},
};
use crate::CodecError;

const LEGACY: u8 = 0;
/// In place of a type, and added to one.
const WHOLE: u8 = 0x7f;
const CREATION: u8 = 0x40;
/// The bit of `s` that carries the parity, as in EIP-2098.
const PARITY: usize = 255;
/// EIP-155: `v` is this, twice the chain id, and the parity.
const PROTECTED: u64 = 35;

/// How many prices a type has, and how many lists after its input.
const fn shape(kind: u8) -> Option<(usize, usize)> {
    match kind {
        LEGACY => Some((1, 0)),
        1 => Some((1, 1)),
        2 => Some((2, 1)),
        4 => Some((2, 2)),
        _ => None,
    }
}

struct Fields<'a> {
    kind: u8,
    nonce: u64,
    prices: Vec<U256>,
    gas: u64,
    to: TxKind,
    value: U256,
    input: &'a [u8],
    /// RLP of access list and authorizations.
    lists: &'a [u8],
    parity: bool,
    r: U256,
    s: U256,
}

impl<'a> Fields<'a> {
    /// None unless they give the same bytes again.
    fn parse(raw: &'a [u8], chain_id: u64) -> Option<Self> {
        let kind = Some(*raw.first()?).filter(u8::is_ascii).unwrap_or(LEGACY);
        let ((prices, lists), typed) = (shape(kind)?, usize::from(kind != LEGACY));
        let PayloadView::List(items) = Header::decode_raw(&mut &raw[typed..]).ok()? else {
            return None;
        };
        let (nonce, rest) = items.get(typed..)?.split_first()?;
        let (prices, [gas, to, value, input, between @ .., v, r, s]) =
            rest.split_at_checked(prices)?
        else {
            return None;
        };
        let end = raw.len() - v.len() - r.len() - s.len();
        let start = end - between.iter().take(lists).map(|list| list.len()).sum::<usize>();
        let fields = Self {
            kind,
            nonce: decode_exact(nonce).ok()?,
            prices: prices.iter().map(|price| decode_exact(price).ok()).collect::<Option<_>>()?,
            gas: decode_exact(gas).ok()?,
            to: decode_exact(to).ok()?,
            value: decode_exact(value).ok()?,
            input: Header::decode_bytes(&mut &**input, false).ok()?,
            lists: &raw[start..end],
            parity: decode_exact::<U256>(v).ok()?.bit(0) != (kind == LEGACY),
            r: decode_exact(r).ok()?,
            s: decode_exact(s).ok()?,
        };
        (!fields.s.bit(PARITY) && fields.raw(chain_id) == raw).then_some(fields)
    }

    fn raw(&self, chain_id: u64) -> Vec<u8> {
        let bytes = self.input.len() + 160;
        let (mut raw, mut items) = (Vec::with_capacity(bytes), Vec::with_capacity(bytes));
        let mut v = u128::from(self.parity);
        if self.kind == LEGACY {
            v += u128::from(PROTECTED) + 2 * u128::from(chain_id);
        } else {
            raw.push(self.kind);
            chain_id.encode(&mut items);
        }
        self.nonce.encode(&mut items);
        self.prices.iter().for_each(|price| price.encode(&mut items));
        self.gas.encode(&mut items);
        self.to.encode(&mut items);
        self.value.encode(&mut items);
        self.input.encode(&mut items);
        items.extend(self.lists);
        [U256::from(v), self.r, self.s].iter().for_each(|part| part.encode(&mut items));
        Header { list: true, payload_length: items.len() }.encode(&mut raw);
        raw.extend(items);
        raw
    }
}

pub(super) fn write(out: &mut Writer, functions: &mut Functions, raw: &[u8], chain_id: u64) {
    let Some(mut fields) = Fields::parse(raw, chain_id) else {
        out.bytes(Types, &[WHOLE]);
        return out.string(Rest, raw);
    };
    out.bytes(Types, &[fields.kind | if fields.to.is_create() { CREATION } else { 0 }]);
    out.count(Nonces, fields.nonce);
    fields.prices.iter().for_each(|price| out.number(Fees, *price));
    out.count(Gas, fields.gas);
    if let TxKind::Call(to) = fields.to {
        out.address(Recipients, to);
    }
    out.number(Values, fields.value);
    input::write(out, functions, fields.input, fields.to.is_create());
    out.string(Rest, fields.lists);
    fields.s.set_bit(PARITY, fields.parity);
    out.random.extend([fields.r, fields.s].map(|part| part.to_be_bytes::<32>()).as_flattened());
}

pub(super) fn read(
    from: &mut Reader<'_>,
    functions: &mut Functions,
    chain_id: u64,
) -> Result<Bytes, CodecError> {
    let (kind, is_creation) = match from.bytes(Types, 1)?[0] {
        WHOLE => return from.string(Rest).map(Bytes::copy_from_slice),
        kind => (kind & !CREATION, kind & CREATION != 0),
    };
    let (prices, _) = shape(kind).ok_or(CodecError::Columns("an unknown type of transaction"))?;
    let nonce = from.count(Nonces)?;
    let prices = (0..prices).map(|_| from.number(Fees)).collect::<Result<_, _>>()?;
    let gas = from.count(Gas)?;
    let to = if is_creation { TxKind::Create } else { from.address(Recipients)?.into() };
    let value = from.number(Values)?;
    let input = &input::read(from, functions, is_creation)?;
    let lists = from.string(Rest)?;
    let r = U256::from_be_slice(take(&mut from.random, 32)?);
    let mut s = U256::from_be_slice(take(&mut from.random, 32)?);
    let parity = s.bit(PARITY);
    s.set_bit(PARITY, false);
    Ok(Fields { kind, nonce, prices, gas, to, value, input, lists, parity, r, s }
        .raw(chain_id)
        .into())
}
