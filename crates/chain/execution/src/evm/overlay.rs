//! A state with the changes of questions on top, made as a block would make them.

use alloy_consensus::Header;
use alloy_evm::{EvmFactory as _, block::SystemCaller, eth::EthEvmFactory};
use revm::{DatabaseCommit as _, database::CacheDB, state::EvmState};

use super::{CallError, ReadError, block_state::is_gone, chain::Chain, database::StateDatabase};
use crate::state::StateView;

pub(crate) type Overlay = CacheDB<StateDatabase<StateView>>;

/// What happens before the first transaction: the calls of EIP-2935 and EIP-4788.
pub(super) fn prepare_block(
    chain: &Chain,
    header: &Header,
    database: &mut Overlay,
) -> Result<(), CallError> {
    let spec = chain.spec(header.timestamp);
    let mut evm = EthEvmFactory::default().create_evm(database, spec.env(header));
    SystemCaller::new(spec)
        .apply_pre_execution_changes(header, &mut evm)
        .map_err(|error| CallError::Read(ReadError::State(error.to_string())))
}

/// Keeps what a transaction changed. Empty accounts that it touched go, which the cache does not know.
pub(super) fn commit(database: &mut Overlay, mut state: EvmState) {
    for account in state.values_mut() {
        if account.is_touched() && is_gone(account) {
            account.mark_selfdestruct();
        }
    }
    database.commit(state);
}
