//! A 2-of-3 Safe on the rehearsal's L1, from the contracts that Safe publishes on npm.

use std::path::Path;

use alloy::{
    network::TransactionBuilder as _,
    primitives::{Address, B256, Bytes, U256},
    rpc::types::TransactionRequest,
    signers::{SignerSync as _, local::PrivateKeySigner},
    sol,
    sol_types::{SolCall as _, SolValue as _},
};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::layout::{L1_CHAIN_ID, Layout, SAFE_OWNERS, key_file};
use crate::Account;

const PACKAGE: &str = "@safe-global/safe-smart-account";
const THRESHOLD: usize = 2;
const DELEGATE_CALL: u8 = 1;

sol! {
    #[sol(rpc)]
    #[allow(clippy::too_many_arguments)]
    interface ISafe {
        function setup(
            address[] owners, uint256 threshold, address to, bytes data, address fallbackHandler,
            address paymentToken, uint256 payment, address paymentReceiver
        );
        function nonce() returns (uint256);
        function getTransactionHash(
            address to, uint256 value, bytes data, uint8 operation, uint256 safeTxGas,
            uint256 baseGas, uint256 gasPrice, address gasToken, address refundReceiver, uint256 nonce
        ) returns (bytes32);
        function execTransaction(
            address to, uint256 value, bytes data, uint8 operation, uint256 safeTxGas,
            uint256 baseGas, uint256 gasPrice, address gasToken, address refundReceiver, bytes signatures
        ) returns (bool);
    }

    function multiSend(bytes transactions);
}

/// The creation code of Safe's contracts.
pub(super) struct SafeCode {
    singleton: Bytes,
    proxy: Bytes,
    multi_send: Bytes,
}

impl SafeCode {
    /// Finds the npm package as Node.js does: in `node_modules` of the current directory or above.
    pub(super) fn find() -> Result<Self> {
        #[derive(Deserialize)]
        struct Artifact {
            bytecode: Bytes,
        }
        let here = std::env::current_dir()?;
        let mut packages = here.ancestors().map(|dir| dir.join("node_modules").join(PACKAGE));
        let package = packages.find(|dir| dir.is_dir()).wrap_err_with(|| {
            format!(
                "the rehearsal needs Safe's contracts: run `npm install --no-save --ignore-scripts \
                 --legacy-peer-deps {PACKAGE}@1.5.0` in this directory"
            )
        })?;
        let code = |name: &str| {
            let file = package.join("build/artifacts/contracts").join(name);
            read_json::<Artifact>(&file).map(|artifact| artifact.bytecode)
        };
        Ok(Self {
            singleton: code("Safe.sol/Safe.json")?,
            proxy: code("proxies/SafeProxy.sol/SafeProxy.json")?,
            multi_send: code("libraries/MultiSendCallOnly.sol/MultiSendCallOnly.json")?,
        })
    }
}

/// The owner's Safe, and the guardian's.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Safe {
    pub(super) address: Address,
    /// The guardian of a stored rehearsal may be a key.
    pub(super) guardian: Option<Address>,
    multi_send: Address,
}

/// A file for Safe's Transaction Builder.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Batch {
    chain_id: String,
    meta: Meta,
    transactions: Vec<Call>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Meta {
    created_from_safe_address: Address,
}

#[derive(Deserialize)]
struct Call {
    to: Address,
    value: U256,
    data: Bytes,
}

impl Safe {
    pub(super) async fn deploy(layout: &Layout, code: &SafeCode) -> Result<Self> {
        let (payer, owners) = owners(layout)?;
        let create = async |code: &Bytes, arguments: &[u8]| {
            let input = [code.as_ref(), arguments].concat();
            let request = TransactionRequest::default().with_deploy_code(input);
            let receipt = payer.send("deploy the Safe", request).await?;
            receipt.contract_address.wrap_err("the receipt names no contract")
        };
        let singleton = create(&code.singleton, &[]).await?;
        let multi_send = create(&code.multi_send, &[]).await?;
        let new_safe = async || {
            let address = create(&code.proxy, &singleton.abi_encode()).await?;
            let (safe, none) = (ISafe::new(address, payer.provider()), Address::ZERO);
            let owners = owners.iter().map(PrivateKeySigner::address).collect();
            let (threshold, zero) = (U256::from(THRESHOLD), U256::ZERO);
            let setup = safe.setup(owners, threshold, none, Bytes::new(), none, none, zero, none);
            payer.send("set up the Safe", setup.into_transaction_request()).await?;
            eyre::Ok(address)
        };
        Ok(Self { address: new_safe().await?, guardian: Some(new_safe().await?), multi_send })
    }

    /// Executes all calls of a batch file in one transaction, as the Transaction Builder does.
    pub(super) async fn execute(&self, layout: &Layout, file: &Path) -> Result<B256> {
        let batch: Batch = read_json(file)?;
        let from = batch.meta.created_from_safe_address;
        ensure!(
            batch.chain_id == L1_CHAIN_ID.to_string()
                && (from == self.address || Some(from) == self.guardian),
            "{} is for another Safe or chain; write it with --from {} --l1-rpc {}",
            file.display(),
            self.address,
            layout.l1_rpc
        );
        ensure!(!batch.transactions.is_empty(), "{} has no transactions", file.display());
        let packed = batch.transactions.into_iter().flat_map(|Call { to, value, data }| {
            let is_delegate_call = false;
            (is_delegate_call, to, value, U256::from(data.len()), data).abi_encode_packed()
        });
        let data = Bytes::from(multiSendCall { transactions: packed.collect() }.abi_encode());
        let (payer, owners) = owners(layout)?;
        let safe = ISafe::new(from, payer.provider());
        let (to, op, zero, none) = (self.multi_send, DELEGATE_CALL, U256::ZERO, Address::ZERO);
        let (nonce, input) = (safe.nonce().call().await?, data.clone());
        let hash =
            safe.getTransactionHash(to, zero, input, op, zero, zero, zero, none, none, nonce);
        let hash = hash.call().await?;
        let mut signatures = Vec::new();
        for owner in &owners[..THRESHOLD] {
            signatures.extend(owner.sign_hash_sync(&hash)?.as_bytes());
        }
        let signed = signatures.into();
        let call = safe.execTransaction(to, zero, data, op, zero, zero, zero, none, none, signed);
        let receipt = payer.send("execute the batch", call.into_transaction_request()).await?;
        Ok(receipt.transaction_hash)
    }
}

/// Returns the owner who pays, and all owners in the order in which a Safe expects signatures.
fn owners(layout: &Layout) -> Result<(Account, Vec<PrivateKeySigner>)> {
    let keys = SAFE_OWNERS.iter().map(|name| layout.read_key(&key_file(name)));
    let mut owners = keys.collect::<Result<Vec<_>>>()?;
    owners.sort_by_key(PrivateKeySigner::address);
    Ok((Account::new(&layout.l1_rpc, owners[0].clone())?, owners))
}

fn read_json<T: DeserializeOwned>(file: &Path) -> Result<T> {
    let read = || eyre::Ok(serde_json::from_str(&ande_util::text_file::read_text(file)?)?);
    read().wrap_err_with(|| format!("cannot read {}", file.display()))
}
