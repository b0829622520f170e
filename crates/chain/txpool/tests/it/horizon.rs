//! How far the next blocks reach.

use alloy_primitives::U256;
use ande_txpool::{Pool, PoolLimits};

use crate::{
    state,
    transactions::{Spec, insert},
};

/// Whether each transaction is within reach when blocks take `count`.
fn reached(pool: &Pool, count: usize, specs: &[Spec]) -> Vec<bool> {
    let horizon = pool.horizon(count);
    let reaches = |spec: &Spec| pool.gossip_priority(&spec.signed().hash()) >= horizon;
    specs.iter().map(reaches).collect()
}

#[test]
fn a_small_mempool_has_no_gossip_horizon() {
    let (mut pool, _) = state::pool(PoolLimits::default());
    let specs = [Spec::new(0, 0, 1), Spec::new(0, 1, 1), Spec::new(0, 5, 1)];
    specs.iter().for_each(|spec| drop(insert(&mut pool, spec.signed()).unwrap()));
    assert_eq!(pool.horizon(3), None);
    assert_eq!(reached(&pool, 2, &specs), [true, true, false]);
}

#[test]
fn gossip_priority_ranks_by_tip_then_by_earlier_nonces() {
    let (mut pool, state) = state::pool(PoolLimits::default());
    state.set(1, 7, U256::MAX);
    let specs = [
        Spec::new(0, 0, 1),
        Spec::new(0, 1, 1),
        Spec::new(0, 2, 1),
        // Comes second, although nobody here knows the first.
        Spec::new(1, 8, 1),
        Spec::new(2, 0, 2),
        Spec::new(2, 1, 2),
    ];
    specs.iter().for_each(|spec| drop(insert(&mut pool, spec.signed()).unwrap()));
    assert_eq!(reached(&pool, 1, &specs), [false, false, false, false, true, false]);
    assert_eq!(reached(&pool, 3, &specs), [true, false, false, false, true, true]);
    assert_eq!(reached(&pool, 4, &specs), [true, true, false, true, true, true], "equal chances");
    // What the base fee shuts out is last, whatever it offers.
    let dear = Spec { fee: 5, ..Spec::new(3, 0, 5) };
    insert(&mut pool, dear.signed()).unwrap();
    assert_eq!(reached(&pool, 1, &[dear, specs[4]]), [true, false]);
    state.set_base_fee(6);
    pool.update_base_fee();
    assert_eq!(reached(&pool, 4, &[dear, specs[1]]), [false, true]);
}

#[test]
fn senders_without_an_includable_transaction_do_not_move_the_horizon() {
    let (mut pool, _) = state::pool(PoolLimits::default());
    let honest = [Spec::new(0, 0, 1), Spec::new(0, 1, 1), Spec::new(0, 2, 1)];
    let gapped = (1..5).map(|nonce| Spec::new(1, nonce, 9));
    gapped.chain(honest).for_each(|spec| drop(insert(&mut pool, spec.signed()).unwrap()));
    assert_eq!(reached(&pool, 2, &honest), [true, true, false]);
    assert_eq!(pool.horizon(3), None);
}
