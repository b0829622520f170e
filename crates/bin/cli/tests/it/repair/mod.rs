//! The commands of the bridge's three parties on anvil, without any node.

mod attesters;
mod owner;
mod proposals;

use alloy::{
    primitives::{Address, Bytes, U256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::{
    amount::wei,
    proposal::{Administered, BridgeContracts},
};
use ande_config::NetworkFile;
use ande_contracts::{
    AndeAttesters, AndeBridge,
    AndeBridgeProxy::{self, BridgeCode, BridgeTerms, Committee},
    AndeConsensus, AndeExit, AndeTokenBridge, AndeTokenFactory,
};
use ande_deploy::{
    gate::with_gate,
    genesis::{edit_genesis, genesis_file},
};
use ande_execution::BridgeLink;
use ande_l1::{
    LimitedBridge,
    test_support::{L1_CHAIN_ID, TestValidator},
};
use serde_json::{Value, value::RawValue};

use crate::{
    owner::{Chain, documented},
    validator::key_file,
};

const DAY: u64 = 86_400;
/// The numbers of the validators' keys. Each key is its validator's owner too.
const VALIDATORS: [u8; 2] = [1, 2];
/// The numbers of the attesters' keys, two of which must sign.
const ATTESTERS: [u8; 3] = [11, 12, 13];
const URL: &str = "https://attester.example";

fn address(number: u8) -> Address {
    TestValidator::new(number, "").key.address()
}

/// A launched chain with a bridge. The bank is still the owner, and `N.key` has the key numbered N.
struct Bridged {
    chain: Chain,
    administered: Administered,
    contracts: BridgeContracts,
}

impl Bridged {
    async fn start() -> Self {
        let chain = Chain::start().await;
        chain.launch().await;
        for number in VALIDATORS.into_iter().chain(ATTESTERS) {
            chain.l1.fund(address(number)).await;
            let file = key_file(chain.dir.path(), &TestValidator::new(number, ""));
            std::fs::rename(file, chain.file(&format!("{number}.key"))).unwrap();
        }
        let bridge = deploy_bridge(&chain).await;
        let (dir, link) = (chain.dir.path(), BridgeLink { l1_chain_id: L1_CHAIN_ID, bridge });
        let file = chain.file(NetworkFile::NAME);
        let mut network = NetworkFile::read(&file).unwrap();
        network.genesis_hash = edit_genesis(dir, |text| with_gate(text, link)).unwrap();
        let genesis = std::fs::read_to_string(genesis_file(dir)).unwrap();
        network.genesis = RawValue::from_string(genesis).unwrap();
        network.write(&file).unwrap();
        let administered =
            Administered::open(&chain.l1.bank(), chain.l1.consensus, Some(bridge)).await.unwrap();
        Self { contracts: administered.bridge().unwrap().clone(), administered, chain }
    }

    /// Like [`Self::start`], with `owner.key` as the owner.
    async fn with_owner_key() -> Self {
        let bridged = Self::start().await;
        bridged.chain.hand_over(bridged.chain.key.key.address()).await;
        bridged
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.chain.text(&format!("{line} --json"))).unwrap()
    }

    #[track_caller]
    fn rejects(&self, line: &str, reason: &str) {
        let (ok, out, err) = self.chain.run(line);
        assert!(!ok && err.contains(reason), "{line}: {out}{err}");
    }

    #[track_caller]
    fn proposal(&self) -> Value {
        self.json(&Page::read().show)["proposal"].take()
    }

    async fn members(&self) -> Vec<Address> {
        self.contracts.attesters.committee().call().await.unwrap().keys
    }
}

async fn deploy_bridge(chain: &Chain) -> Address {
    let (bank, consensus) = (chain.l1.bank(), chain.l1.consensus);
    let code = BridgeCode {
        bridge: *AndeBridge::deploy(&bank).await.unwrap().address(),
        attesters: *AndeAttesters::deploy(&bank).await.unwrap().address(),
        exit: *AndeExit::deploy(&bank).await.unwrap().address(),
    };
    let pair_code = *AndeTokenBridge::deploy(&bank).await.unwrap().address();
    let deployer = AndeConsensus::new(consensus, &bank).owner().call().await.unwrap();
    let factory = deployer.create(bank.get_transaction_count(deployer).await.unwrap() + 1);
    let terms =
        BridgeTerms { consensus, delay: 60, cap: wei(50), capsTokens: true, tokenFactory: factory };
    let committee = Committee {
        keys: ATTESTERS.map(address).into(),
        endpoints: vec![URL.into(); ATTESTERS.len()],
        threshold: U256::from(2),
    };
    let bridge = *AndeBridgeProxy::deploy(&bank, code, terms, committee).await.unwrap().address();
    assert_eq!(
        *AndeTokenFactory::deploy(&bank, bridge, pair_code).await.unwrap().address(),
        factory
    );
    bridge
}

/// The commands of the how-to page.
struct Page {
    show: String,
    approve: String,
    execute: String,
    veto: String,
    rotate: String,
    replace: String,
    replace_attesters: String,
    refund: String,
}

impl Page {
    fn read() -> Self {
        let [show, approve, execute, veto, rotate, replace, replace_attesters, refund] =
            documented("repair.md");
        Self { show, approve, execute, veto, rotate, replace, replace_attesters, refund }
    }

    fn approve(&self, id: u64, key: u8) -> String {
        Self::vote(&self.approve, id, key)
    }

    fn veto(&self, id: u64, key: u8) -> String {
        Self::vote(&self.veto, id, key)
    }

    fn vote(line: &str, id: u64, key: u8) -> String {
        line.replace("$PROPOSAL", &id.to_string()).replace("voter.key", &format!("{key}.key"))
    }

    fn execute(&self, id: u64) -> String {
        self.execute.replace("$PROPOSAL", &id.to_string())
    }

    fn replace_attesters(&self, keys: &[u8]) -> String {
        let members: Vec<_> = keys.iter().map(|key| format!("{}={URL}", address(*key))).collect();
        self.replace_attesters.replace("$MEMBERS", &members.join(" "))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bridge_without_an_admin_is_named_as_the_reason() {
    let (it, page) = (Bridged::with_owner_key().await, Page::read());
    // PUSH4 with a selector that only the earlier bridges have.
    let code = Bytes::from([&[0x63][..], &LimitedBridge::successorCall::SELECTOR].concat());
    it.chain.l1.rpc("anvil_setCode", (*it.contracts.bridge.address(), code)).await;
    for line in [
        &page.show,
        &page.approve(1, 1),
        &page.execute(1),
        &page.replace_attesters(&[21, 22, 23]),
        &page.rotate.replace("$NEW", &address(21).to_string()),
        "owner cap 1 --network network.json --key owner.key",
    ] {
        it.rejects(line, "has no admin");
    }
    assert!(it.chain.text("owner show --network network.json").contains("No operation"));
    it.rejects(&format!("proposal show --consensus {}", it.chain.l1.consensus), "pass --network");
}
