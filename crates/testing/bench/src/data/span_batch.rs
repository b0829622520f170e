//! The yardstick: a span batch of the OP Stack in a channel with brotli, written from its specification
//! (`specs/protocol/delta/span-batches.md` of ethereum-optimism/specs). Transactions of type 2 only.

use std::io::Write as _;

use alloy::eips::eip2718::Decodable2718 as _;
use alloy_consensus::{Signed, TxEip1559};
use alloy_primitives::keccak256;
use alloy_rlp::Encodable;
use ande_primitives::Block;
use eyre::{ContextCompat as _, Result};

const QUALITY: u32 = 10;
const WINDOW_BITS: u32 = 22;

/// The channel of these blocks, without the frames around it.
pub(super) fn channel(blocks: &[Block]) -> Result<Vec<u8>> {
    let mut channel = brotli::CompressorWriter::new(vec![1], 4_096, QUALITY, WINDOW_BITS);
    channel.write_all(&alloy_rlp::encode(&batch(blocks)?[..]))?;
    Ok(channel.into_inner())
}

fn batch(blocks: &[Block]) -> Result<Vec<u8>> {
    let first = &blocks.first().wrap_err("no block")?.header;
    let raws = blocks.iter().flat_map(|block| block.transactions.iter());
    let all = raws
        .map(|raw| Signed::<TxEip1559>::decode_2718_exact(raw))
        .collect::<Result<Vec<_>, _>>()?;
    let mut out = vec![1];
    out.extend([first.height.0, 20_000_000].into_iter().flat_map(varint));
    out.extend(&first.parent_hash[..20]);
    out.extend(&keccak256("origin")[..20]);
    out.extend(varint(blocks.len() as u64));
    out.extend(bits(blocks.iter().map(|block| block.height().0.is_multiple_of(12))));
    out.extend(blocks.iter().flat_map(|block| varint(block.transactions.len() as u64)));
    out.extend(bits(all.iter().map(|it| it.tx().to.is_create())));
    out.extend(bits(all.iter().map(|it| it.signature().v())));
    out.extend(all.iter().flat_map(|it| it.signature().as_bytes().into_iter().take(64)));
    out.extend(all.iter().filter_map(|it| it.tx().to.to()).flatten());
    for tx in all.iter().map(Signed::tx) {
        let fields: [&dyn Encodable; 5] = [
            &tx.value,
            &tx.max_priority_fee_per_gas,
            &tx.max_fee_per_gas,
            &tx.input,
            &tx.access_list,
        ];
        out.push(2);
        alloy_rlp::encode_list::<_, dyn Encodable>(&fields, &mut out);
    }
    out.extend(all.iter().flat_map(|it| varint(it.tx().nonce)));
    out.extend(all.iter().flat_map(|it| varint(it.tx().gas_limit)));
    Ok(out)
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// A big-endian number whose lowest bit is the first flag.
fn bits(flags: impl Iterator<Item = bool>) -> Vec<u8> {
    let byte =
        |flags: &[bool]| flags.iter().rev().fold(0, |byte, flag| byte << 1 | u8::from(*flag));
    flags.collect::<Vec<_>>().chunks(8).rev().map(byte).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_flags_are_packed_as_specified() {
        assert_eq!([0, 127, 150].map(varint), [vec![0], vec![127], vec![0x96, 1]]);
        assert_eq!(bits((0..9).map(|place| place == 1 || place == 8)), [1, 2]);
    }
}
