//! What Prague and Osaka change for the pool.

use alloy_consensus::{TxEip1559, TxEip7702};
use alloy_eips::eip7702::Authorization;
use alloy_primitives::{Address, Bytes, Signature, U256};
use ande_primitives::forks::Fork;
use ande_txpool::{PoolError, PoolLimits, PooledTransaction, SigningChain};

use crate::{
    state::pool,
    transactions::{self, CHAIN_ID, Spec, dynamic, insert, key, raw, recover, sign},
};

/// Of `sender`, with an authorization of each account for a chain. Has gas for two.
fn set_code(sender: u8, accounts: &[(u8, u64)]) -> Bytes {
    let authorize = |(account, chain): &(u8, u64)| {
        let it = Authorization { chain_id: U256::from(*chain), address: Address::ZERO, nonce: 0 };
        let signature = key(*account).sign_digest(it.signature_hash()).unwrap();
        it.into_signed(Signature::from_raw(signature.as_bytes()).unwrap())
    };
    let authorization_list = accounts.iter().map(authorize).collect();
    let tx = TxEip7702 {
        chain_id: CHAIN_ID,
        gas_limit: 71_000,
        authorization_list,
        ..Default::default()
    };
    sign(tx, &key(sender))
}

fn delegating(sender: u8, account: u8) -> PooledTransaction {
    recover(set_code(sender, &[(account, CHAIN_ID)]), CHAIN_ID).unwrap()
}

#[test]
fn each_fork_brings_its_rules_and_takes_out_what_breaks_them() {
    let (mut pool, state) =
        pool(PoolLimits { max_transaction_gas: u64::MAX, ..PoolLimits::default() });
    let data = Spec { input: 100, ..Spec::new(1, 0, 1) }.signed();
    let large =
        recover(raw(TxEip1559 { gas_limit: (1 << 24) + 1, ..dynamic() }), CHAIN_ID).unwrap();
    assert_eq!(insert(&mut pool, delegating(2, 3)), Err(PoolError::SetCode));
    insert(&mut pool, data.clone()).unwrap();
    insert(&mut pool, large.clone()).unwrap();
    assert!(pool.follow_fork().is_empty());

    state.set_fork(Fork::Prague);
    assert_eq!(pool.follow_fork(), [data.hash()]);
    assert_eq!(insert(&mut pool, data), Err(PoolError::FloorGas { gas: 22_600, needed: 25_000 }));
    insert(&mut pool, delegating(2, 3)).unwrap();

    state.set_fork(Fork::Osaka);
    assert_eq!(pool.follow_fork(), [large.hash()]);
    assert!(matches!(insert(&mut pool, large), Err(PoolError::GasCap { cap: 16_777_216, .. })));
    assert_eq!(pool.len(), 1);
}

#[test]
fn a_delegated_account_has_one_transaction_and_is_read_after_every_block() {
    let (mut pool, state) = pool(PoolLimits::default());
    state.set_delegated(1, U256::MAX);
    let mut send = |nonce, tip| insert(&mut pool, Spec::new(1, nonce, tip).signed()).map(drop);
    assert_eq!(send(1, 1), Err(PoolError::DelegatedGap));
    assert_eq!(send(0, 1), Ok(()));
    assert_eq!(send(1, 1), Err(PoolError::DelegatedLimit));
    assert_eq!(send(0, 1_000_000), Ok(()), "it may be replaced");
    state.set_delegated(1, U256::ZERO);
    pool.refresh(&pool.held_back());
    assert!(!pool.has_ready(), "another's transaction has spent its funds");
}

#[test]
fn the_limit_of_a_delegated_account_can_be_raised() {
    let (mut pool, state) =
        pool(PoolLimits { max_per_delegated_sender: 2, ..PoolLimits::default() });
    state.set_delegated(1, U256::MAX);
    let mut send = |nonce| insert(&mut pool, Spec::new(1, nonce, 1).signed()).map(drop);
    assert_eq!([send(0), send(2)], [Ok(()), Err(PoolError::DelegatedGap)]);
    assert_eq!([send(1), send(2)], [Ok(()), Err(PoolError::DelegatedLimit)]);
}

#[test]
fn an_authorization_reserves_its_account_while_it_waits() {
    let (mut pool, state) = pool(PoolLimits::default());
    state.set_fork(Fork::Prague);
    insert(&mut pool, Spec::new(1, 0, 1).signed()).unwrap();
    let waiting = [delegating(2, 1), delegating(3, 1)];
    for transaction in &waiting {
        insert(&mut pool, transaction.clone()).unwrap();
    }
    for transaction in &waiting {
        assert_eq!(insert(&mut pool, Spec::new(1, 1, 1).signed()), Err(PoolError::DelegatedLimit));
        pool.remove_included(&[transaction.hash()]);
    }
    insert(&mut pool, Spec::new(1, 1, 1).signed()).unwrap();
    assert_eq!(insert(&mut pool, delegating(2, 1)), Err(PoolError::AuthorityReserved));
    let elsewhere = recover(set_code(2, &[(1, CHAIN_ID + 1)]), CHAIN_ID).unwrap();
    insert(&mut pool, elsewhere).unwrap();
}

#[test]
fn authorizations_are_paid_for_and_none_is_of_a_published_key() {
    assert_eq!(recover(set_code(0, &[]), CHAIN_ID), Err(PoolError::NoAuthorization));
    let three = recover(set_code(0, &[(1, 0); 3]), CHAIN_ID);
    assert_eq!(three, Err(PoolError::IntrinsicGas { gas: 71_000, needed: 96_000 }));
    let public = key(9).address();
    let chain = SigningChain { courier: Some(public), ..CHAIN_ID.into() };
    for id in [0, CHAIN_ID] {
        assert!(recover(set_code(0, &[(1, id)]), chain).is_ok());
        let refused = recover(set_code(0, &[(1, id), (9, id)]), chain);
        assert_eq!(refused, Err(PoolError::Courier(public)));
    }
}

#[test]
fn the_mempool_caps_gas_before_osaka_too() {
    let with_gas =
        |gas_limit| recover(raw(TxEip1559 { gas_limit, ..dynamic() }), CHAIN_ID).unwrap();
    let (cap, gas) = (1 << 24, (1 << 24) + 1);
    for fork in [Fork::Cancun, Fork::Prague, Fork::Osaka] {
        let (mut pool, state) = pool(PoolLimits::default());
        state.set_fork(fork);
        let rejected = insert(&mut pool, with_gas(gas)).map(drop);
        assert_eq!(rejected, Err(PoolError::GasCap { gas, cap }), "{fork}");
        insert(&mut pool, with_gas(cap)).unwrap();
    }
    let mut without_execution = transactions::pool(PoolLimits::default());
    insert(&mut without_execution, with_gas(gas)).unwrap();
}

#[test]
fn the_authorization_limit_applies_to_new_transactions_but_not_to_the_journal() {
    let (mut pool, state) = pool(PoolLimits { max_authorizations: 1, ..PoolLimits::default() });
    state.set_fork(Fork::Prague);
    let two = recover(set_code(1, &[(5, 0), (6, 0)]), CHAIN_ID).unwrap();
    let error = insert(&mut pool, two.clone()).unwrap_err();
    assert_eq!(error, PoolError::TooManyAuthorizations { count: 2, limit: 1 });
    assert!(!error.is_malformed(), "a peer may have a higher limit");
    insert(&mut pool, delegating(2, 3)).unwrap();
    pool.restore(two, std::time::Duration::ZERO).unwrap();
    assert!(pool.follow_fork().is_empty());
}
