//! Chains that released versions stored open, whole, and go on.

use std::{
    fs::File,
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use alloy::{
    primitives::{Address, U256},
    sol,
    sol_types::SolCall as _,
};
use ande_devnet::{Rpc, wait_until};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::devnet::{BUSY, Devnet};

sol! {
    function held(address account) external view returns (uint256);
}

/// Two directories of `ande devnet` of the first released format, stopped in order: one of mode
/// `contract` with a settlement chain, a contract, a forced transaction and batches, one of mode `raft`.
const CHAINS: &str = "fixtures/chain-a54b77e.tar.zst";
const CONTRACT: &str = "--port-offset 700 --block-time 500ms --rotation 5 --epoch-windows 16";
const RAFT: &str = "--mode raft --port-offset 700 --block-time 500ms";

pub(crate) fn unpack(to: &Path) -> Result<()> {
    let archive = File::open(Path::new(env!("CARGO_MANIFEST_DIR")).join(CHAINS))?;
    let mut tar =
        Command::new("tar").arg("-C").arg(to).args(["-xf", "-"]).stdin(Stdio::piped()).spawn()?;
    let mut input = tar.stdin.take().wrap_err("no input")?;
    zstd::stream::copy_decode(archive, &mut input)?;
    input.flush()?;
    drop(input);
    ensure!(tar.wait()?.success(), "tar failed");
    Ok(())
}

/// Whether a node has the blocks that the released version had, with the same hashes.
async fn same_blocks(node: &Rpc, blocks: &[(u64, &str)]) -> Result<()> {
    for (height, hash) in blocks {
        let block: Value =
            node.call("eth_getBlockByNumber", json!([format!("{height:#x}"), false])).await?;
        ensure!(block["hash"] == *hash, "{} has another block {height}: {block}", node.url());
    }
    Ok(())
}

async fn balance(node: &Rpc, account: Address) -> Result<U256> {
    Ok(node.call("eth_getBalance", json!([account, "latest"])).await?)
}

async fn grows(node: &Rpc, above: u64) -> Result<()> {
    wait_until("new blocks come", BUSY, async || {
        Ok(node.height().await.ok().filter(|height| *height > above + 2))
    })
    .await?;
    Ok(())
}

#[tokio::test]
async fn a_chain_of_the_first_release_opens_and_goes_on_in_both_kinds_of_modes() -> Result<()> {
    let dir = tempfile::tempdir()?;
    unpack(dir.path())?;

    let args: Vec<&str> = CONTRACT.split(' ').collect();
    let network = Devnet::start(&dir.path().join("contract"), &args).await?;
    for node in network.nodes()? {
        same_blocks(
            &node,
            &[
                (1, "0x88e3f9cb4945bd0cc385cef358bd7255560f5f135318fbd79eac78bfaf37fb8d"),
                (20, "0x1ad1b405bec277b8d7d6ef595cbfbbafd544cdcebe659b2f22956365febd17a0"),
                (72, "0x7f422189e4902bb0dcd1712a416ec25e4b3f4f01c90c6ed9d9965e199bf5f675"),
            ],
        )
        .await?;
        let call = heldCall { account: Address::with_last_byte(0xaa) };
        let ledger = "0xDdC01faD73Ad0c469A75A9eE52E275d97b5cD38d";
        let request = json!([{"to": ledger, "data": alloy::hex::encode_prefixed(call.abi_encode())}, "latest"]);
        ensure!(node.call::<U256>("eth_call", request).await? == U256::from(7));
        ensure!(balance(&node, Address::with_last_byte(0xbb)).await? == U256::from(5));
        let hash = "0xfd88e2afc6ce7aedb2bfbc248b80cdf02994fd9b2e61e6cfaca13cc23320bad5";
        let receipt: Value = node.call("eth_getTransactionReceipt", json!([hash])).await?;
        ensure!(receipt["status"] == "0x1", "{receipt}");
        grows(&node, 72).await?;
    }
    let node = network.nodes()?.remove(0);
    // What is posted now is above the newest block that the released version had.
    wait_until("new batches are accepted", Duration::from_secs(180), async || {
        let safe: Value = node.call("eth_getBlockByNumber", json!(["safe", false])).await?;
        let height = safe["number"]
            .as_str()
            .and_then(|number| u64::from_str_radix(number.trim_start_matches("0x"), 16).ok());
        Ok(height.filter(|height| *height > 72))
    })
    .await?;
    network.stop().await?;

    let args: Vec<&str> = RAFT.split(' ').collect();
    let network = Devnet::start(&dir.path().join("raft"), &args).await?;
    for node in network.nodes()? {
        same_blocks(
            &node,
            &[
                (1, "0x1f12a394e86b1c5bbec45c1a83623f527cba6ae9fa7cd284b2479cdeda453b69"),
                (20, "0x0ccf06d0e5c1a7e9631480d271bea26244235223e1f9c7dccacf25bedea3ba03"),
                (38, "0xd3fc6547971646cfd47339e29c97d66047fb70f7b09f00b13aeadfc00c878af3"),
            ],
        )
        .await?;
        ensure!(balance(&node, Address::with_last_byte(0xaa)).await? == U256::from(7));
        grows(&node, 38).await?;
    }
    network.stop().await
}
