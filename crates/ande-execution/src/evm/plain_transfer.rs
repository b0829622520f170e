//! Transactions that only move ether between accounts without code. They need no EVM.
//!
//! Nothing is refused here: revm gets every transaction that is unusual or invalid in any way.

use alloy_consensus::{Transaction as _, TxEnvelope, TxType, transaction::Recovered};
use alloy_evm::{Evm, eth::EthTxResult, precompiles::PrecompilesMap};
use alloy_primitives::{Bytes, U256};
use ande_forks::Fork;
use revm::{
    context::{BlockEnv, CfgEnv},
    context_interface::{
        Cfg as _,
        result::{ExecutionResult, HaltReason, Output, ResultAndState, ResultGas, SuccessReason},
    },
    primitives::hardfork::SpecId,
    state::EvmState,
};

use super::block_state::BlockState;

/// Gas of a plain transfer. No transaction takes less.
pub(super) const TRANSFER_GAS: u64 = 21_000;

/// Changes the state as `evm` would, in a block with so much gas left, and gives what the receipt is made of.
/// None, and no change, for a transaction that it has to run.
pub(super) fn execute<'s, 'p: 's, D: 'p>(
    evm: &mut impl Evm<
        DB = &'s mut BlockState<'p, D>,
        Spec = SpecId,
        BlockEnv = BlockEnv,
        Precompiles = PrecompilesMap,
    >,
    fork: Fork,
    tx: &Recovered<TxEnvelope>,
    gas_left: u64,
) -> Option<EthTxResult<HaltReason, TxType>> {
    // Does not compile with a new fork, which may give transfers another price, or a log.
    let (Fork::Cancun | Fork::Prague | Fork::Osaka) = fork;
    let to = tx.to().filter(|to| is_plain(tx) && evm.precompiles().get(to).is_none())?;
    if !fits(tx, evm.cfg_env(), gas_left) {
        return None;
    }
    let BlockEnv { basefee, beneficiary, .. } = *evm.block();
    let cost = |price: u128, gas: u64| price.checked_mul(gas.into()).map(U256::from);
    let needed = cost(tx.max_fee_per_gas(), tx.gas_limit())?.checked_add(tx.value())?;
    let tip = cost(tx.effective_tip_per_gas(basefee)?, TRANSFER_GAS)?;
    let burnt = cost(basefee.into(), TRANSFER_GAS)?;
    evm.db_mut().edit([tx.signer(), to, beneficiary], |[sender, recipient, beneficiary]| {
        let has_code = sender.has_code() || recipient.has_code();
        if has_code || sender.nonce != tx.nonce() || sender.balance < needed {
            return None;
        }
        sender.nonce = sender.nonce.checked_add(1)?;
        sender.balance -= tx.value() + tip + burnt;
        recipient.balance = recipient.balance.checked_add(tx.value())?;
        beneficiary.balance = beneficiary.balance.checked_add(tip)?;
        Some(())
    })?;
    let result = ExecutionResult::Success {
        reason: SuccessReason::Stop,
        gas: ResultGas::default().with_total_gas_spent(TRANSFER_GAS),
        logs: Vec::new(),
        output: Output::Call(Bytes::new()),
    };
    let result = ResultAndState { result, state: EvmState::default() };
    Some(EthTxResult { result, blob_gas_used: 0, tx_type: tx.tx_type() })
}

fn fits(tx: &TxEnvelope, config: &CfgEnv, gas_left: u64) -> bool {
    tx.chain_id().is_none_or(|id| id == config.chain_id)
        && (TRANSFER_GAS..=gas_left.min(config.tx_gas_limit_cap())).contains(&tx.gas_limit())
        && tx.priority_fee_or_price() <= tx.max_fee_per_gas()
}

/// Whether a transaction carries nothing that costs gas.
fn is_plain(tx: &TxEnvelope) -> bool {
    tx.input().is_empty()
        && tx.access_list().is_none_or(|list| list.is_empty())
        && matches!(tx.tx_type(), TxType::Legacy | TxType::Eip2930 | TxType::Eip1559)
}

#[cfg(test)]
mod tests {
    use alloy_consensus::{
        Header, SignableTransaction as _, TxEip1559, TxEip2930, TxEip7702, TxLegacy,
    };
    use alloy_eips::eip2930::{AccessList, AccessListItem};
    use alloy_evm::block::BlockExecutor as _;
    use alloy_primitives::{Address, Signature, TxKind, U160};
    use ande_failpoint::test_support::Random;
    use revm::{
        Database as _,
        bytecode::Bytecode,
        database::{CacheDB, EmptyDB},
        state::AccountInfo,
    };

    use super::*;
    use crate::evm::{block::block_executor, spec::Spec};

    const BASE_FEE: u128 = 7;
    const OSAKAS_CAP: u64 = 1 << 24;
    const SENDER: Address = Address::repeat_byte(1);
    const RECIPIENT: Address = Address::repeat_byte(2);
    const BENEFICIARY: Address = Address::repeat_byte(3);

    /// Mostly the usual value, so that many cases have just one oddity.
    fn mostly<T: Clone>(random: &mut Random, usual: T, odd: &[T]) -> T {
        odd.get(random.next(8 * odd.len() as u64) as usize).cloned().unwrap_or(usual)
    }

    fn transaction(random: &mut Random) -> Recovered<TxEnvelope> {
        // Precompiles of Cancun, Prague and Osaka.
        let [one, two, three] = [4, 0x0b, 0x100].map(|number| Address::from(U160::from(number)));
        let to = mostly(random, RECIPIENT, &[SENDER, BENEFICIARY, one, two, three]);
        let gas_limit = mostly(random, 30_000, &[20_999, 21_000, OSAKAS_CAP, OSAKAS_CAP + 1]);
        let highest = u128::MAX / u128::from(gas_limit);
        let fee =
            mostly(random, 100, &[BASE_FEE - 1, BASE_FEE, BASE_FEE + 2, highest, highest + 1]);
        let tip = mostly(random, 3, &[0, fee, fee + 1]);
        let value = mostly(random, U256::from(5), &[U256::ZERO, U256::MAX]);
        let (chain_id, nonce) = (mostly(random, 1, &[2]), mostly(random, 4, &[0, u64::MAX]));
        let input = mostly(random, Bytes::new(), &[Bytes::from([0])]);
        let access_list = AccessList(mostly(random, vec![], &[vec![AccessListItem::default()]]));
        let kind = mostly(random, TxKind::Call(to), &[TxKind::Create]);
        macro_rules! signed {
            ($kind:ident { $($field:tt)* }) => {
                $kind { nonce, gas_limit, value, input, $($field)* }.into_signed(Signature::test_signature()).into()
            };
        }
        let (max_fee_per_gas, max_priority_fee_per_gas) = (fee, tip);
        let tx = match random.next(8) {
            0 => signed!(TxLegacy { to: kind, chain_id: None, gas_price: fee }),
            1 => signed!(TxLegacy { to: kind, chain_id: Some(chain_id), gas_price: fee }),
            2 => signed!(TxEip2930 { to: kind, chain_id, access_list, gas_price: fee }),
            3 => signed!(TxEip7702 { to, chain_id, max_fee_per_gas, ..TxEip7702::default() }),
            _ => signed!(TxEip1559 {
                to: kind,
                chain_id,
                access_list,
                max_fee_per_gas,
                max_priority_fee_per_gas
            }),
        };
        Recovered::new_unchecked(tx, SENDER)
    }

    /// The sender can just pay. Each account has a slot, of which revm's state forgets some.
    fn parent(random: &mut Random, tx: &TxEnvelope) -> CacheDB<EmptyDB> {
        let mut parent = CacheDB::default();
        let fees = U256::from(tx.max_fee_per_gas()) * U256::from(tx.gas_limit());
        let needed = fees.saturating_add(tx.value());
        let codes = [Bytecode::new_legacy([0xfe].into()), Bytecode::new_eip7702(BENEFICIARY)];
        for address in [SENDER, RECIPIENT, BENEFICIARY] {
            let (nonce, balance) = match (address, random.next(4)) {
                (SENDER, _) => (tx.nonce(), needed),
                (_, 0) => continue,
                _ => (random.next(2), U256::from(random.next(2))),
            };
            let balance = mostly(random, balance, &[balance.wrapping_sub(U256::ONE), U256::MAX]);
            let account =
                AccountInfo::from_balance(balance).with_nonce(mostly(random, nonce, &[3, 5]));
            let with_code = codes.clone().map(|code| account.clone().with_code(code));
            parent.insert_account_info(address, mostly(random, account, &with_code));
            parent.insert_account_storage(address, U256::ONE, U256::ONE).unwrap();
        }
        parent
    }

    #[test]
    fn receipt_and_state_are_those_of_revm() {
        const CASES: usize = 30_000;
        let (random, mut taken) = (&mut Random(1), 0);
        let forks = std::iter::once(Fork::Cancun).chain(Fork::TIMED);
        for (case, fork) in forks.cycle().take(CASES).enumerate() {
            let spec =
                Spec { chain_id: 1, fork, deposit_contract: Address::ZERO, target_gas_limit: None };
            let tx = transaction(random);
            let parent = parent(random, &tx);
            let header = Header {
                beneficiary: mostly(random, BENEFICIARY, &[SENDER]),
                gas_limit: mostly(random, tx.gas_limit(), &[tx.gas_limit() - 1, u64::MAX]),
                base_fee_per_gas: Some(BASE_FEE as u64),
                excess_blob_gas: Some(0),
                ..Header::default()
            };
            let named = [SENDER, tx.to().unwrap_or_default(), header.beneficiary];
            let [ours, revms] = [true, false].map(|is_ours| {
                let mut state = BlockState::new(&parent, std::iter::empty());
                named.iter().for_each(|address| _ = state.basic(*address).unwrap());
                let mut executor = block_executor(&mut state, spec, &header, 1);
                let evm = is_ours.then_some(executor.evm_mut());
                let plain = evm.and_then(|evm| execute(evm, fork, &tx, header.gas_limit));
                taken += usize::from(plain.is_some());
                let result =
                    plain.or_else(|| executor.execute_transaction_without_commit(&tx).ok());
                let gas = result.map(|result| executor.commit_transaction(result).tx_gas_used());
                let receipts = executor.receipts().to_vec();
                drop(executor);
                let slots = named.map(|address| state.storage(address, U256::ONE).unwrap());
                (gas, receipts, state.changes(), slots)
            });
            assert_eq!(ours, revms, "case {case}: {fork}, {tx:?}");
        }
        assert!(taken > CASES / 10, "only {taken} were plain transfers");
    }
}
