//! Hashes of the items of a list.

use alloy_primitives::{B256, keccak256};

/// Items that are encoded before they are hashed; so many stay in the processor's cache.
const AT_ONCE: usize = 64;

/// The hash of each, in order.
pub fn hash_all<'a>(inputs: impl IntoIterator<Item = &'a [u8]>) -> Vec<B256> {
    hash_slices(&inputs.into_iter().collect::<Vec<_>>())
}

/// Has `encode` append the bytes of each item, and gives `take` the items with these bytes and their hashes, in order.
pub fn hash_encoded<'a, T>(
    items: &'a [T],
    mut encode: impl FnMut(&'a T, &mut Vec<u8>),
    mut take: impl FnMut(&'a T, &[u8], B256),
) {
    let (mut bytes, mut places) = (Vec::new(), Vec::new());
    for items in items.chunks(AT_ONCE) {
        bytes.clear();
        for item in items {
            let start = bytes.len();
            encode(item, &mut bytes);
            places.push(start..bytes.len());
        }
        let encoded: Vec<&[u8]> = places.drain(..).map(|place| &bytes[place]).collect();
        for ((item, encoded), hash) in items.iter().zip(&encoded).zip(hash_slices(&encoded)) {
            take(item, encoded, hash);
        }
    }
}

fn hash_slices(inputs: &[&[u8]]) -> Vec<B256> {
    #[cfg(target_arch = "x86_64")]
    if let Some(hashes) = crate::lanes::hash_all(inputs) {
        return hashes;
    }
    inputs.iter().map(keccak256).collect()
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    #[test]
    fn inputs_of_every_length_have_alloys_hashes() {
        let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(700).collect();
        let inputs = || (0..bytes.len()).map(|start| &bytes[start..]).chain([&[][..]]);
        assert_eq!(hash_all(inputs()), inputs().map(keccak256).collect::<Vec<_>>());
    }

    proptest! {
        #[test]
        fn encoded_items_come_back_in_order_with_alloys_hashes(
            items in vec(vec(any::<u8>(), 0..300), 0..2 * AT_ONCE + 9),
        ) {
            let mut taken = Vec::new();
            hash_encoded(
                &items,
                |item, out| out.extend(item),
                |item, bytes, hash| taken.push((item, bytes.to_vec(), hash)),
            );
            let expected: Vec<_> = items.iter().map(|it| (it, it.clone(), keccak256(it))).collect();
            prop_assert_eq!(taken, expected);
        }
    }
}
