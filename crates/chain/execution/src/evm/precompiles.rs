//! State overrides that move or replace precompiles.

use alloy_evm::{
    Database, EthEvm, Evm as _, EvmEnv, EvmFactory as _,
    eth::{EthEvmContext, EthEvmFactory},
    precompiles::PrecompilesMap,
};
use alloy_primitives::Address;
use alloy_rpc_types_eth::state::StateOverride;
use revm::{
    Inspector,
    inspector::NoOpInspector,
    precompile::{PrecompileSpecId, Precompiles},
};

/// The overridden precompiles, each with the address that it moves to. As in geth, any override of a
/// precompile's address makes that address an ordinary account.
#[derive(Clone, Debug, Default)]
pub struct PrecompileOverrides(Vec<(Address, Option<Address>)>);

impl PrecompileOverrides {
    /// Finds the precompiles among the overridden accounts.
    ///
    /// # Errors
    /// An account that should move is no precompile, or its destination is overridden too.
    pub(super) fn new(overrides: &StateOverride, env: &EvmEnv) -> Result<Self, String> {
        let precompiles = Precompiles::new(PrecompileSpecId::from_spec_id(env.cfg_env.spec));
        let mut all: Vec<_> =
            overrides.iter().map(|(at, it)| (*at, it.move_precompile_to)).collect();
        all.sort_unstable();
        for (address, to) in all.iter().filter_map(|(address, to)| Some((address, (*to)?))) {
            if !precompiles.contains(address) {
                return Err(format!("account {address} is not a precompile"));
            }
            if overrides.contains_key(&to) {
                return Err(format!("account {to} is already overridden"));
            }
        }
        all.retain(|(address, _)| precompiles.contains(address));
        Ok(Self(all))
    }

    /// Creates an EVM with these precompiles.
    pub(super) fn evm<D: Database>(
        &self,
        database: D,
        env: EvmEnv,
    ) -> EthEvm<D, NoOpInspector, PrecompilesMap> {
        let mut evm = EthEvmFactory::default().create_evm(database, env);
        self.apply(evm.precompiles_mut());
        evm
    }

    /// Creates an EVM with these precompiles and an inspector.
    pub(super) fn inspected<D: Database, I: Inspector<EthEvmContext<D>>>(
        &self,
        database: D,
        env: EvmEnv,
        inspector: I,
    ) -> EthEvm<D, I, PrecompilesMap> {
        let mut evm = EthEvmFactory::default().create_evm_with_inspector(database, env, inspector);
        self.apply(evm.precompiles_mut());
        evm
    }

    fn apply(&self, precompiles: &mut PrecompilesMap) {
        for (address, to) in &self.0 {
            let mut removed = None;
            precompiles.apply_precompile(address, |precompile| {
                removed = precompile;
                None
            });
            if let Some(to) = to {
                precompiles.apply_precompile(to, |_| removed);
            }
        }
    }
}
