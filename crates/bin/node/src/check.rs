//! `--check-config`: finds what a start would reject, without the network and without changing a
//! file. The node may be running.

use alloy_primitives::B256;
use ande_bridge::AttesterHistory;
use ande_config::{Genesis, NodeConfig};
use ande_membership::{chain_identity, check_fallback, present};
use ande_preflight::{
    check_attester, check_chain_identity, check_own_addresses, check_ports,
    check_slashing_protection,
};
use ande_signing::slashing_protection::GuardError;
use ande_store::ChainReader;
use ande_sync::{Forks, GenesisStateFile, SyncError};

use crate::{error::NodeError, node::Keys};

/// Returns the hash of block 0.
///
/// # Errors
/// The first reason why the node would not start.
pub(crate) async fn check_start(configured: &NodeConfig, keys: &Keys) -> Result<B256, NodeError> {
    check_ports(configured)?;
    check_own_addresses(configured)?;
    let genesis = Genesis::read(configured)?;
    let hash = genesis.payload().hash();
    check_fallback(configured).await?;
    check_attester(configured, &genesis)?;
    match keys.local_validator().map(|key| check_slashing_protection(configured, key.address())) {
        // systemd creates the file's directory at the first start.
        None | Some(Ok(()) | Err(GuardError::Io { doing: "create", .. })) => {}
        Some(Err(error)) => return Err(error.into()),
    }
    let config = present(configured.clone()).await?;
    let chain = match ChainReader::find(&config.data_dir).await {
        // The node may run as another user.
        Err(error) if !error.is_permanent() => None,
        found => found?,
    };
    if let Some(chain) = &chain {
        check_chain_identity(&config, *chain.identity(), chain_identity(&config, hash))?;
        AttesterHistory::inspect(chain, config.attester.as_ref()).await?;
    }
    if let Genesis::Evm(genesis, _) = &genesis {
        if let Some(chain) = &chain {
            Forks::check(genesis, chain).await?;
        }
        GenesisStateFile::check_start(&config, genesis).map_err(SyncError::from)?;
    }
    Ok(hash)
}
