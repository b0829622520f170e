//! Owners without a key file: Safe's own contracts on anvil, and `cast` in place of a hardware wallet.

use std::{path::Path, process::Command};

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, Bytes, U256},
    providers::DynProvider,
    signers::{SignerSync as _, local::PrivateKeySigner},
    sol,
    sol_types::{SolCall as _, SolValue as _},
};
use ande_devnet::{foundry_binary, repository_root};
use ande_l1::test_support::{L1_CHAIN_ID, TestL1, TestValidator};
use serde_json::Value;

use crate::validator::{PLAN, ande, json, key_file};

const ARTIFACTS: &str = "node_modules/@safe-global/safe-smart-account/build/artifacts/contracts";
const DELEGATE_CALL: u8 = 1;
const THRESHOLD: usize = 2;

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

/// A Safe that two of its three owners control.
pub struct Safe {
    pub contract: ISafe::ISafeInstance<DynProvider>,
    multi_send: Address,
    /// Sorted by address, which is the order in which a Safe expects signatures.
    owners: [PrivateKeySigner; 3],
}

impl Safe {
    pub async fn deploy(l1: &TestL1) -> Self {
        let relayer = TestValidator::new(9, "").key;
        l1.fund(relayer.address()).await;
        let relayer = l1.provider(&relayer);
        let deploy = async |artifact: &str, arguments: &[u8]| {
            let file = std::fs::read(repository_root().join(ARTIFACTS).join(artifact)).unwrap();
            let artifact: Value = serde_json::from_slice(&file).unwrap();
            let code: Bytes = artifact["bytecode"].as_str().unwrap().parse().unwrap();
            let input = [code.as_ref(), arguments].concat();
            RawCallBuilder::new_raw_deploy(&relayer, input.into()).deploy().await.unwrap()
        };
        let singleton = deploy("Safe.sol/Safe.json", &[]).await;
        let proxy = deploy("proxies/SafeProxy.sol/SafeProxy.json", &singleton.abi_encode()).await;
        let multi_send =
            deploy("libraries/MultiSendCallOnly.sol/MultiSendCallOnly.json", &[]).await;
        let mut owners = [(); 3].map(|()| PrivateKeySigner::random());
        owners.sort_by_key(PrivateKeySigner::address);
        let (contract, none) = (ISafe::new(proxy, relayer), Address::ZERO);
        let addresses = owners.iter().map(PrivateKeySigner::address).collect();
        let threshold = U256::from(THRESHOLD);
        let setup =
            contract.setup(addresses, threshold, none, Bytes::new(), none, none, U256::ZERO, none);
        assert!(setup.send().await.unwrap().get_receipt().await.unwrap().status());
        Self { contract, multi_send, owners }
    }

    /// Executes a batch file in one transaction, as the Transaction Builder does.
    pub async fn execute(&self, file: &str) {
        let batch: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        assert_eq!(batch["chainId"], L1_CHAIN_ID.to_string());
        assert_eq!(batch["meta"]["createdFromSafeAddress"], self.contract.address().to_string());
        let packed = batch["transactions"].as_array().unwrap().iter().flat_map(|call| {
            let field = |name: &str| call[name].as_str().unwrap();
            let (to, value, data): (Address, U256, Bytes) = (
                field("to").parse().unwrap(),
                field("value").parse().unwrap(),
                field("data").parse().unwrap(),
            );
            let is_delegate_call = false;
            (is_delegate_call, to, value, U256::from(data.len()), data).abi_encode_packed()
        });
        let data = Bytes::from(multiSendCall { transactions: packed.collect() }.abi_encode());
        let (safe, to, zero, none) = (&self.contract, self.multi_send, U256::ZERO, Address::ZERO);
        let nonce = safe.nonce().call().await.unwrap();
        let hash = safe.getTransactionHash(
            to,
            zero,
            data.clone(),
            DELEGATE_CALL,
            zero,
            zero,
            zero,
            none,
            none,
            nonce,
        );
        let hash = hash.call().await.unwrap();
        let sign = |owner: &PrivateKeySigner| owner.sign_hash_sync(&hash).unwrap().as_bytes();
        let signatures = self.owners[..THRESHOLD].iter().flat_map(sign).collect();
        let execute = safe.execTransaction(
            to,
            zero,
            data,
            DELEGATE_CALL,
            zero,
            zero,
            zero,
            none,
            none,
            signatures,
        );
        assert!(execute.send().await.unwrap().get_receipt().await.unwrap().status());
    }
}

/// Runs printed `cast` commands. Anvil signs for the address, as a hardware wallet would.
pub fn run_cast(lines: &str) {
    for line in lines.lines() {
        let words = shlex::split(line).unwrap();
        let mut cast = Command::new(foundry_binary("cast").unwrap());
        let output = cast.args(&words[1..]).arg("--unlocked").output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_registers_a_validator_rotates_its_key_and_exits() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let safe = Safe::deploy(&l1).await;
    let from = format!("{:#x}", safe.contract.address());
    l1.give_tokens(*safe.contract.address(), 1_000).await;
    let path = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
    let write = |words: &[&str], file: &str| {
        ande(&l1, &[&["validator"], words, &["--from", &from, "--safe-batch", file]].concat())
    };
    let execute = async |words: &[&str]| {
        let file = path(words[0]);
        let (ok, _, err) = write(words, &file);
        assert!(ok && !err.contains("would revert") && !err.contains("cannot simulate"), "{err}");
        // The owners take three weeks to sign.
        l1.rpc("evm_increaseTime", (21 * 86_400,)).await;
        safe.execute(&file).await;
        json(&l1, &["validator", "show", "1", "--json"])
    };

    let node = TestValidator::new(1, "");
    let (id, voting) = (node.node.id().to_string(), key_file(dir.path(), &node));
    let register =
        ["register", "--node-id", &id, "--endpoint", "https://a.example:8545", "--stake", "1000"];
    let (ok, _, err) = write(&register, &path("no voting key"));
    assert!(!ok && err.contains("cannot vote"), "{err}");
    let register = [&register[..], &["--signer-key", &voting]].concat();
    let (ok, _, err) = write(&register, &voting);
    assert!(!ok && err.contains("cannot create"), "a key file was replaced: {err}");
    let shown = execute(&register).await;
    assert_eq!((&shown["owner"], &shown["stake"]), (&from.as_str().into(), &"1000".into()));
    assert_eq!(shown["signer"], format!("{:#x}", node.key.address()));

    let next = TestValidator::new(2, "");
    let new_key = key_file(dir.path(), &next);
    let shown = execute(&["rotate-signer", "--new-key", &new_key]).await;
    assert_eq!(shown["signer"], format!("{:#x}", next.key.address()));
    assert!(ande_signing::keys::guard_beside(Path::new(&new_key)).exists());

    let (ok, _, err) = write(&["claim"], &path("too early"));
    assert!(ok && err.contains("call 1 would revert now: validator "), "{err}");
    assert_eq!(execute(&["exit"]).await["status"], "exiting");
    assert_eq!(execute(&["claim"]).await["status"], "exited");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hardware_wallet_registers_with_the_printed_cast_commands() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let wallet = Address::repeat_byte(0x77);
    l1.fund(wallet).await;
    l1.give_tokens(wallet, 1_000).await;
    l1.rpc("anvil_impersonateAccount", (wallet,)).await;
    let node = TestValidator::new(1, "");
    let (id, voting) = (node.node.id().to_string(), key_file(dir.path(), &node));
    let (from, file) = (wallet.to_string(), dir.path().join("batch.json"));
    let register = |more: &[&str]| {
        let words = ["validator", "register", "--from", &from, "--signer-key", &voting];
        let node = ["--node-id", &id, "--endpoint", "https://a.example:8545", "--stake", "1000"];
        ande(&l1, &[&words[..], &node, more].concat())
    };

    let (ok, _, err) = register(&[]);
    assert!(!ok && err.contains("--dry-run"), "{err}");
    let (ok, _, err) = register(&["--safe-batch", file.to_str().unwrap()]);
    assert!(!ok && err.contains("there is no Safe") && !file.exists(), "{err}");
    let (ok, out, err) = register(&["--dry-run"]);
    assert!(ok && err.contains("--ledger") && err.contains("expires at"), "{err}");
    run_cast(&out);
    assert_eq!(json(&l1, &["validator", "show", "1", "--json"])["owner"], from);
}
