//! Makes a genesis continue an imported state.

use std::path::Path;

use alloy_primitives::B256;
use ande_execution::{
    Collision, EvmGenesis, ImportedState, Resolution,
    state::{StateEntry, StateHasher},
    system_contracts,
};
use ande_primitives::forks::Fork;
use serde::Serialize;
use serde_json::{Value, json};

use super::{StateFileError, dump::DELEGATION, file::EntryReader};

/// The result of [`add_imported_state`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ImportedGenesis {
    /// The hash of block 0.
    pub genesis_hash: B256,
    /// The addresses of `alloc` that the imported state also has. The caller must show them.
    pub collisions: Vec<Collision>,
}

/// Verifies the state file `file`, lays the `alloc` of `genesis` over it, and sets
/// `config.importedState`. `alloc` must not change afterwards. `on_progress` receives the number of
/// accounts and slots that have been hashed.
///
/// # Errors
/// The file is damaged, or the genesis is invalid, has a bridge, or does not fit the state.
pub fn add_imported_state(
    genesis: &mut Value,
    file: &Path,
    mut on_progress: impl FnMut(u64),
) -> Result<ImportedGenesis, StateFileError> {
    let reader = EntryReader::open(file)?;
    let root = reader.root;
    // The next step needs `config` to be an object.
    EvmGenesis::of_new_chain(&genesis.to_string())?;
    let mut named = |genesis_root| {
        genesis["config"][ImportedState::KEY] = json!(ImportedState { root, genesis_root });
        EvmGenesis::of_new_chain(&genesis.to_string())
    };
    let draft = named(B256::ZERO)?;
    let may_delegate = draft.forks().at(draft.header().timestamp) >= Fork::Prague;
    let (mut entries, mut hasher) = (draft.entries(reader), StateHasher::default());
    for (done, entry) in (1..).zip(&mut entries) {
        let entry = entry?;
        if !may_delegate
            && matches!(&entry, StateEntry::Code(code) if code.starts_with(&DELEGATION))
        {
            return Err(StateFileError::NeedsPrague);
        }
        hasher.push(&entry)?;
        on_progress(done);
    }
    let collisions = entries.collisions().to_vec();
    for (address, _) in system_contracts() {
        if collisions.contains(&Collision { address, resolution: Resolution::Kept }) {
            return Err(StateFileError::SystemContract(address));
        }
    }
    let genesis_hash = named(hasher.finish()?.state_root)?.hash();
    Ok(ImportedGenesis { genesis_hash, collisions })
}
