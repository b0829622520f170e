//! Starts the service that indexes logs and addresses.

use ande_config::ExecutorConfig;
use ande_rpc::index::{Index, Indexer};
use ande_sync::data_dir::index_dir;

use super::{Node, chain::ChainServices, services::Services};

/// Returns the handle for queries, which covers no block if the index is off.
pub(super) fn start(node: &Node, chain: &ChainServices, services: &mut Services) -> Index {
    let index = Index::default();
    if let (ExecutorConfig::Evm { index: true, .. }, Some(evm)) =
        (&node.config.chain.executor, chain.execution.reader())
    {
        let indexer = Indexer {
            index: index.clone(),
            dir: index_dir(&node.config.data_dir),
            // Building the index must not delay the reads for posting and for other validators.
            store: node.store.clone().for_clients(),
            evm,
            metrics: node.metrics.clone(),
        };
        services.spawn_steady("log index", indexer.run(node.stop.clone()));
    }
    index
}
