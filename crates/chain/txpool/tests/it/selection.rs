//! Order of a block.

use std::sync::Arc;

use ande_txpool::{BlockRoom, Pool, PoolLimits, PooledTransaction};

use crate::transactions::{Spec, insert, pool, room};

fn filled(specs: &[Spec]) -> Pool {
    let mut pool = pool(PoolLimits::default());
    specs.iter().for_each(|spec| drop(insert(&mut pool, spec.signed()).unwrap()));
    pool
}

/// (sender, nonce) of the chosen ones.
fn chosen(pool: &Pool, max_transactions: usize, max_bytes: usize) -> Vec<(u8, u64)> {
    named(&pool.best(BlockRoom { bytes: max_bytes, ..room(max_transactions) }))
}

fn named(transactions: &[Arc<PooledTransaction>]) -> Vec<(u8, u64)> {
    transactions
        .iter()
        .map(|tx| {
            let sender =
                (0..=9).find(|index| crate::transactions::key(*index).address() == tx.sender());
            (sender.unwrap(), tx.nonce())
        })
        .collect()
}

const ALL: usize = usize::MAX;

#[test]
fn tips_fall_between_senders() {
    let pool = filled(&[Spec::new(0, 0, 1), Spec::new(1, 0, 3), Spec::new(2, 0, 2)]);
    assert_eq!(chosen(&pool, ALL, ALL), [(1, 0), (2, 0), (0, 0)]);
}

#[test]
fn nonces_rise_within_a_sender_whatever_the_tips() {
    let pool = filled(&[Spec::new(0, 7, 9), Spec::new(0, 2, 1), Spec::new(1, 0, 5)]);
    assert_eq!(chosen(&pool, ALL, ALL), [(1, 0), (0, 2), (0, 7)]);
}

#[test]
fn of_equal_tips_the_earlier_goes_first() {
    let pool = filled(&[Spec::new(3, 0, 1), Spec::new(1, 0, 1), Spec::new(2, 0, 1)]);
    assert_eq!(chosen(&pool, ALL, ALL), [(3, 0), (1, 0), (2, 0)]);
}

#[test]
fn of_equal_tips_senders_take_turns() {
    let pool = filled(&[
        Spec::new(3, 0, 1),
        Spec::new(3, 1, 1),
        Spec::new(3, 2, 1),
        Spec::new(1, 0, 1),
        Spec::new(1, 1, 1),
        Spec::new(2, 0, 2),
    ]);
    assert_eq!(chosen(&pool, ALL, ALL), [(2, 0), (3, 0), (1, 0), (3, 1), (1, 1), (3, 2)]);
}

/// Puts the transactions of a block into the chain; returns (sender, nonce) of each.
fn include(pool: &mut Pool, state: &crate::state::State, block: BlockRoom) -> Vec<(u8, u64)> {
    let places = chosen(pool, block.transactions, ALL);
    for (sender, nonce) in &places {
        state.set(*sender, nonce + 1, alloy_primitives::U256::MAX);
    }
    let block = pool.best(block);
    let hashes: Vec<_> = block.iter().map(|tx| tx.hash()).collect();
    let senders: Vec<_> = block.iter().map(|tx| tx.sender()).collect();
    assert!(pool.commit(&hashes, &senders).is_empty());
    pool.update_base_fee();
    places
}

#[test]
fn who_has_nothing_waiting_comes_before_the_backlog_of_others() {
    let (mut pool, state) = crate::state::pool(PoolLimits::default());
    // One turn of all five takes more than one block.
    let backlog: Vec<_> = (0..4).flat_map(|nonce| (0..5).map(move |of| (of, nonce))).collect();
    for (sender, nonce) in &backlog {
        insert(&mut pool, Spec::new(*sender, *nonce, 1).signed()).unwrap();
    }
    pool.update_base_fee();
    let mut served = Vec::new();
    for latecomer in [None, None, Some(6), Some(7), Some(8), Some(9)] {
        if let Some(latecomer) = latecomer {
            insert(&mut pool, Spec::new(latecomer, 0, 1).signed()).unwrap();
        }
        let mut places = include(&mut pool, &state, room(3));
        places.retain(|place| Some(place.0) != latecomer);
        assert_eq!(places.len(), 3 - usize::from(latecomer.is_some()), "{latecomer:?} has to wait");
        served.extend(places);
    }
    assert_eq!(served, backlog[..served.len()]);
}

#[test]
fn a_backlog_moves_on_however_many_come_new() {
    let (mut pool, state) = crate::state::pool(PoolLimits::default());
    for nonce in 0..20 {
        insert(&mut pool, Spec::new(0, nonce, 1).signed()).unwrap();
    }
    let mut next = [0; 10];
    let mut moved = 0;
    for _ in 0..12 {
        // Whoever of them has nothing waiting brings one, and they are more than fit.
        for sender in 1..=9 {
            insert(&mut pool, Spec::new(sender, next[usize::from(sender)], 1).signed()).unwrap();
        }
        for (sender, nonce) in include(&mut pool, &state, room(4)) {
            next[usize::from(sender)] = nonce + 1;
            moved += usize::from(sender == 0);
        }
    }
    assert!(moved >= 4, "{moved} of 48 places for one of ten senders");
}

#[test]
fn who_sends_in_the_wrong_order_gets_no_more_turns() {
    let (mut pool, state) = crate::state::pool(PoolLimits::default());
    for nonce in [5, 4, 3, 2, 1, 0] {
        insert(&mut pool, Spec::new(0, nonce, 1).signed()).unwrap();
    }
    for nonce in 0..6 {
        insert(&mut pool, Spec::new(1, nonce, 1).signed()).unwrap();
    }
    for _ in 0..3 {
        let places = include(&mut pool, &state, room(4));
        assert_eq!(places.iter().filter(|place| place.0 == 0).count(), 2, "{places:?}");
    }
}

#[test]
fn counts_and_bytes_are_bounded() {
    let pool = filled(&[
        Spec { input: 500, ..Spec::new(0, 0, 9) },
        Spec::new(0, 1, 9),
        Spec::new(1, 0, 5),
        Spec::new(2, 0, 4),
    ]);
    assert_eq!(chosen(&pool, 2, ALL), [(0, 0), (0, 1)]);
    assert!(chosen(&pool, 0, ALL).is_empty());
    assert!(chosen(&pool, ALL, 0).is_empty());
    // The large one does not fit; its sender waits, the others go on.
    assert_eq!(chosen(&pool, ALL, 400), [(1, 0), (2, 0)]);
}

#[test]
fn choosing_does_not_change_the_pool() {
    let pool = filled(&[Spec::new(0, 0, 1), Spec::new(1, 0, 3)]);
    assert_eq!(pool.best(room(ALL)), pool.best(room(ALL)));
    assert_eq!(pool.len(), 2);
}

#[test]
fn fees_below_the_base_fee_wait_and_lower_tips_count() {
    let spec = |sender, tip, fee| Spec { tip, fee, ..Spec::new(sender, 0, 0) };
    let (mut pool, state) = crate::state::pool(PoolLimits::default());
    for spec in [spec(0, 50, 60), spec(1, 10, 1_000), spec(2, 1, 5)] {
        insert(&mut pool, spec.signed()).unwrap();
    }
    let set_base_fee = |pool: &mut Pool, base_fee| {
        state.set_base_fee(base_fee);
        pool.update_base_fee();
    };
    assert_eq!(chosen(&pool, ALL, ALL), [(0, 0), (1, 0), (2, 0)]);
    // Of the first only 5 are left above the base fee, and the third does not cover it.
    set_base_fee(&mut pool, 55);
    assert_eq!(chosen(&pool, ALL, ALL), [(1, 0), (0, 0)]);
    assert_eq!(pool.len(), 3);
    set_base_fee(&mut pool, 0);
    assert_eq!(chosen(&pool, ALL, ALL).len(), 3);
}

#[test]
fn who_hears_of_a_block_before_this_node_does_has_nothing_waiting_either() {
    let (mut pool, state) = crate::state::pool(PoolLimits::default());
    for sender in 0..5 {
        insert(&mut pool, Spec::new(sender, 0, 1).signed()).unwrap();
        insert(&mut pool, Spec::new(sender, 1, 1).signed()).unwrap();
    }
    pool.update_base_fee();
    include(&mut pool, &state, room(5));
    let first = Spec::new(6, 0, 1).signed();
    insert(&mut pool, first.clone()).unwrap();
    // The block with the first one is made elsewhere, and the second one is here before it.
    insert(&mut pool, Spec::new(6, 1, 1).signed()).unwrap();
    state.set(6, 1, alloy_primitives::U256::MAX);
    pool.commit(&[first.hash()], &[first.sender()]);
    pool.update_base_fee();
    assert_eq!(chosen(&pool, 2, ALL)[0], (6, 1));
}

#[test]
fn the_longest_waiting_for_their_size_go_first_whatever_the_tips() {
    // Sender 0 has 2.6 times the compute gas of the others in each transaction.
    let large = |nonce| Spec { input: 300, ..Spec::new(0, nonce, 9) };
    let mut pool = filled(&[large(0), large(1), Spec::new(1, 0, 1), Spec::new(2, 0, 5)]);
    let order = |pool: &Pool, count| named(&pool.longest_waiting(room(count), |_| true));
    assert_eq!(order(&pool, ALL), [(1, 0), (0, 0), (2, 0), (0, 1)]);
    assert_eq!(order(&pool, 1), [(1, 0)]);
    let without_first = pool.longest_waiting(room(ALL), |it| it.hash() != large(0).signed().hash());
    assert_eq!(named(&without_first), [(1, 0), (2, 0)]);

    insert(&mut pool, Spec { fee: 2_000_000, ..Spec::new(1, 0, 99) }.signed()).unwrap();
    assert_eq!(order(&pool, 3), [(2, 0), (0, 0), (1, 0)], "a replacement waits anew");
}
