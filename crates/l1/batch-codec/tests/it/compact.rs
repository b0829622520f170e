//! Format 2: every block comes back, nothing else passes, and sizes never change.

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_rlp::encode;
use ande_batch_codec::{
    BatchError, BatchLimits, Built, Claim, CodecError, MAX_DATA_BYTES, build,
    compact::{self, OutlinedBatch},
    decode,
};
use ande_primitives::{Commit, DaPointer};
use proptest::{collection::vec, prelude::*};

use crate::{
    chain::{
        self, L2_CHAIN_ID, Recipe, certify, chain_certified, content, domain, genesis,
        genesis_hash, set,
    },
    malformed_data::list,
};

/// With headers of Prague. Some blocks have a fee recipient, some a proposer out of turn.
fn prague(recipes: &[Recipe]) -> Vec<Commit> {
    let (mut commits, mut parent) = (chain_certified(recipes, |_| false), genesis_hash());
    for (Commit { block, certificate }, recipe) in commits.iter_mut().zip(recipes) {
        let header = &mut block.header;
        if recipe.pause_ms % 5 == 1 {
            header.proposer = Address::repeat_byte(5);
        }
        block.execution = encode(alloy_consensus::Header {
            beneficiary: if recipe.pause_ms % 3 == 1 {
                Address::repeat_byte(3)
            } else {
                header.proposer
            },
            extra_data: vec![2; recipe.forced as usize].into(),
            base_fee_per_gas: Some(7),
            withdrawals_root: Some(B256::ZERO),
            blob_gas_used: Some(0),
            excess_blob_gas: Some(0),
            parent_beacon_block_root: Some(parent),
            requests_hash: Some(B256::ZERO),
            ..Default::default()
        })
        .into();
        (header.parent_hash, header.execution_hash) = (parent, keccak256(&block.execution));
        (parent, *certificate) = (block.hash(), certify(block));
    }
    commits
}

/// A transaction of any type, creation or call, with numbers of every length.
fn transaction(seed: u64) -> Vec<u8> {
    let dice = keccak256(seed.to_be_bytes());
    let random = |salt: u8| U256::from_be_bytes(keccak256([&dice[..], &[salt]].concat()).0);
    let number = |salt: u8| match random(salt).to_le_bytes::<32>() {
        [0..80, digits, exponent, ..] => {
            U256::from(digits) * U256::from(10).pow(U256::from(exponent % 40))
        }
        [80..120, known, ..] => Address::repeat_byte(known % 8).into_word().into(),
        [_, shift, ..] => random(salt) >> shift,
    };
    let kind = [0, 1, 2, 4][usize::from(dice[0] % 4)];
    let head =
        if dice[1] < 150 { vec![dice[2]; 4] } else { dice[..usize::from(dice[2] % 33)].to_vec() };
    let words = (0..dice[3] % 20).flat_map(|salt| number(salt).to_be_bytes::<32>());
    let parity = u64::from(dice[4] % 2);
    let items = [
        (kind > 0, encode(L2_CHAIN_ID)),
        (true, encode(number(30).saturating_to::<u64>())),
        (kind > 1, encode(number(31))),
        (true, encode(number(32))),
        (true, encode(number(33).saturating_to::<u64>())),
        (true, encode(&[dice[5]; 20][..if dice[6] < 60 { 0 } else { 20 }])),
        (true, encode(number(34))),
        (true, encode(head.into_iter().chain(words).collect::<Bytes>())),
        (kind > 0, list(&[])),
        (kind > 2, list(&encode(number(35)))),
        (true, encode(if kind == 0 { 35 + 2 * L2_CHAIN_ID + parity } else { parity })),
        (true, encode(random(36))),
        (true, encode(random(37) >> 1)),
    ];
    let items: Vec<u8> =
        items.into_iter().filter(|(has, _)| *has).flat_map(|(_, item)| item).collect();
    [&[kind][..usize::from(kind > 0)], &list(&items)].concat()
}

fn sample(blocks: u64, each: u64) -> Vec<Commit> {
    let recipe = |block: u64| Recipe {
        transactions: (block * each..(block + 1) * each).map(transaction).collect(),
        skips: (block % 2) as u32,
        pause_ms: 2_000 + block,
        forced: block % 3,
    };
    prague(&(0..blocks).map(recipe).collect::<Vec<_>>())
}

fn built(commits: &[Commit], max_data_bytes: usize) -> Built {
    let limits = BatchLimits { max_data_bytes, ..BatchLimits::default() };
    build(&genesis(), commits, &set(0), Address::ZERO, &limits).unwrap()
}

/// What a validator with these commits says of data.
fn judge(batch: &Built, data: &[u8], commits: &[Commit]) -> Result<(), BatchError> {
    let claim =
        Claim { header: &batch.header, da: &DaPointer::calldata(data), skips: &batch.skips, data };
    let read = OutlinedBatch::read(&claim, &genesis(), &set(0), &domain())?;
    read.ok_or(CodecError::Version(0))?.check(&claim, content(commits).blocks)
}

fn recipe() -> impl Strategy<Value = Recipe> {
    let damage = prop::option::of((any::<prop::sample::Index>(), any::<u8>()));
    (chain::recipe(), vec((any::<u64>(), damage), 0..40)).prop_map(|(mut recipe, seeds)| {
        for (seed, damage) in seeds {
            let mut raw = transaction(seed);
            if let Some((place, byte)) = damage {
                *place.get_mut(&mut raw) = byte;
            }
            recipe.transactions.push(raw);
        }
        recipe
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_bytes_of_transactions_come_back(recipes in vec(recipe(), 1..6)) {
        let commits = prague(&recipes);
        let batch = built(&commits, MAX_DATA_BYTES);
        prop_assert_eq!(judge(&batch, &batch.data, &commits), Ok(()));
        prop_assert!(batch.data.len() <= compact::Columns::after(&genesis()).size(&commits, &set(0)).unwrap());
    }
}

/// The tip floor charges a posted byte as 32 gas (rule F2), so calldata must never be cheaper.
#[test]
fn calldata_of_any_shape_pays_32_gas_for_each_posted_byte() {
    type Shape = fn(usize, u8) -> u8;
    let shapes: [(&str, Shape); 7] = [
        ("random", |_, dice| dice),
        ("a tenth zeros", |_, dice| if dice < 26 { 0 } else { dice }),
        ("half zeros", |at, dice| if keccak256(at.to_be_bytes())[0] < 128 { 0 } else { dice }),
        ("mostly zeros", |at, dice| if keccak256(at.to_be_bytes())[0] < 230 { 0 } else { dice }),
        ("addresses", |at, dice| if (at + 28) % 32 < 12 { 0 } else { dice }),
        ("short numbers", |at, dice| if (at + 28) % 32 < 31 { 0 } else { dice }),
        ("no zeros", |_, dice| dice.max(1)),
    ];
    for ((name, shape), is_creation) in shapes.into_iter().flat_map(|it| [(it, false), (it, true)])
    {
        let dice = (0..1_024u32).flat_map(|word| keccak256(word.to_le_bytes()).0).chain([1; 4]);
        let input: Bytes = dice.enumerate().map(|(at, dice)| shape(at, dice)).collect();
        // EIP-7623, without the 21,000 gas of the transaction itself.
        let gas: usize = input.iter().map(|byte| if *byte == 0 { 10 } else { 40 }).sum();
        let posted = |input: &Bytes| {
            let to = encode(&[7; 20][..if is_creation { 0 } else { 20 }]);
            let zero = || encode(0u8);
            let fields =
                [encode(L2_CHAIN_ID), zero(), zero(), zero(), zero(), to, zero(), encode(input)];
            let fields = [fields.concat(), list(&[]), zero(), encode(1u8), encode(1u8)].concat();
            let transactions = vec![[&[2][..], &list(&fields)].concat()];
            built(&prague(&[Recipe { transactions, ..Recipe::default() }]), MAX_DATA_BYTES)
                .data
                .len()
        };
        let gas_per_byte = gas / (posted(&input) - posted(&Bytes::new()));
        println!("{name}, creation {is_creation}: {gas_per_byte} gas for each posted byte");
        assert!(gas_per_byte >= 32, "{name}");
    }
}

/// Validators of two releases whose sizes differ cut different batches, and sign none of each
/// other's.
#[test]
fn sizes_are_those_of_every_release() {
    let hashes = [(1, 0), (4, 5), (5, 60), (10, 300)]
        .map(|(blocks, each)| keccak256(built(&sample(blocks, each), MAX_DATA_BYTES).data));
    assert_eq!(
        keccak256(hashes.concat()).to_string(),
        "0xc0360a1be2167c189505f585f7bc0a01bf06c6c738943d715c1ef823c2b9fdb6"
    );
}

#[test]
fn data_that_is_cut_longer_or_of_other_blocks_is_refused() {
    let commits = sample(3, 1);
    let batch = built(&commits, MAX_DATA_BYTES);
    for end in 0..batch.data.len() {
        assert!(judge(&batch, &batch.data[..end], &commits).is_err(), "{end} bytes");
    }
    assert!(judge(&batch, &[&batch.data[..], &[0]].concat(), &commits).is_err());
    // In the certificate, and in the signature of the last transaction.
    for place in [1, 3, 10, batch.data.len() - 1] {
        let mut data = batch.data.to_vec();
        data[place] ^= 1;
        assert!(judge(&batch, &data, &commits).is_err(), "byte {place}");
    }
    let mut other = batch.clone();
    other.header.state_root = B256::repeat_byte(1);
    assert_eq!(judge(&other, &batch.data, &commits), Err(BatchError::Claim { field: "header" }));
}

#[test]
fn damaged_columns_are_refused() {
    let commits = sample(2, 3);
    let batch = built(&commits, MAX_DATA_BYTES);
    let (certificate, packed) = batch.data.split_at(3 + 3 * 65);
    let (length, packed) = unsigned_varint::decode::usize(packed).unwrap();
    let (frame, random) = packed.split_at(length);
    let with = |body: &[u8]| {
        let frame = zstd::bulk::compress(body, 1).unwrap();
        let data = [
            certificate,
            unsigned_varint::encode::usize(frame.len(), &mut [0; 10]),
            &frame,
            random,
        ]
        .concat();
        judge(&batch, &data, &commits)
    };
    let body = zstd::decode_all(frame).unwrap();
    assert_eq!(with(&body), Ok(()));
    for place in 0..body.len() {
        let mut damaged = body.clone();
        damaged[place] ^= 0xff;
        assert!(with(&damaged).is_err(), "byte {place}");
    }
    let endless = [1, 4, 0xff, 0xff, 0xff, 0x7f];
    assert_eq!(
        with(&endless),
        Err(CodecError::Columns("a count exceeds the limit of a batch").into())
    );
}

#[test]
fn what_does_not_fit_is_halved_and_at_last_of_format_1() {
    let commits = sample(4, 5);
    let size =
        |count| compact::Columns::after(&genesis()).size(&commits[..count], &set(0)).unwrap();
    let ends = [size(4), size(4) - 1].map(|limit| built(&commits, limit).header.end_height.0);
    assert_eq!(ends, [4, 2]);
    let mut kept = compact::Columns::after(&genesis());
    for count in [1, 3, 4, 2, 2, 4, 3, 2, 4, 1] {
        let limits = BatchLimits { max_data_bytes: MAX_DATA_BYTES, ..BatchLimits::default() };
        let batch = ande_batch_codec::build_on(
            &mut kept,
            &commits[..count],
            &set(0),
            Address::ZERO,
            &limits,
        );
        assert_eq!(batch, Ok(built(&commits[..count], MAX_DATA_BYTES)));
        assert_eq!(kept.size(&commits[..count], &set(0)), Ok(size(count)));
    }
    assert_eq!(decode(&built(&commits, size(1) - 1).data), Ok(content(&commits[..1])));
}
