//! The settlement side of a cluster on a real anvil.

use std::{os::unix::fs::MetadataExt as _, path::PathBuf, time::Duration};

use alloy::providers::Provider as _;
use ande_client::{amount::wei, rpc::Rpc, wait::wait_until};
use ande_contracts::{AndeAttesters, AndeBridge, AndeConsensus, AndeSponsor, AndeTokenFactory};
use ande_deploy::{DeployPlan, development::deploy, nodes::keys::NodeKeys};
use ande_devnet::{
    Account, Anvil, BANK_KEY, Mode, OnOrphan, Owner, Ports, TestnetOptions, fund, init_testnet,
    launch_testnet, register,
};
use eyre::Result;

fn scratch(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("ande-{name}-{}", std::process::id()))
}

fn plan() -> DeployPlan {
    DeployPlan {
        l2_chain_id: 6174,
        genesis_hash: [7; 32].into(),
        rotation: 10,
        windows_per_epoch: 6,
        min_validators: 4,
        mode: Mode::Contract,
        first_height: 0,
        first_era: 0,
    }
}

#[tokio::test]
async fn four_validators_register_and_the_chain_survives_a_restart() -> Result<()> {
    let dir = scratch("settlement");
    let mut anvil = Anvil::new(&dir, Ports::free(0)?.settlement, 1, OnOrphan::Kill).final_after(9);
    anvil.start().await?;
    anvil.mine_instantly().await?;
    let bank = Account::bank(&anvil.url())?;
    let contracts = deploy(&anvil.url().parse()?, &BANK_KEY.parse()?, &plan(), None).await?;
    let consensus = AndeConsensus::new(contracts.consensus, bank.provider());
    assert!(!consensus.launched().call().await?);
    let mut addresses = Vec::new();
    for index in 1..=4u32 {
        let keys = NodeKeys::load_or_create(&dir.join(format!("node-{index}")))?;
        fund(&bank, contracts.token, keys.address(), 1000).await?;
        let id = register(&anvil.url(), &contracts, &keys, "http://127.0.0.1:8545", 1000).await?;
        assert_eq!(id, index);
        addresses.push(keys.address());
    }
    anvil.mine_in_intervals().await?;
    assert!(consensus.launched().call().await?);
    assert_eq!(consensus.getActiveValidators().call().await?, addresses);

    // Keys are read back, not made anew.
    let keys = NodeKeys::load_or_create(&dir.join("node-1"))?;
    assert_eq!(keys.address(), addresses[0]);

    let rpc = Rpc::new(anvil.url(), Duration::from_secs(2))?;
    let before = rpc.height().await?;
    wait_until("two blocks are mined in intervals", Duration::from_secs(10), async || {
        Ok((rpc.height().await? >= before + 2).then_some(()))
    })
    .await?;
    anvil.stop().await?;
    assert!(anvil.has_state());
    anvil.start().await?;
    assert_eq!(consensus.getActiveValidators().call().await?, addresses);
    // The state behind the head is there too: nodes read final blocks.
    let finalized = rpc.block("finalized").await?.map(|block| block.number.0);
    let finalized = finalized.ok_or_else(|| eyre::eyre!("no final block"))?;
    assert!(finalized + 10 <= rpc.height().await?);
    let at_final = consensus.launched().block(finalized.into()).call().await?;
    assert!(at_final);
    anvil.stop().await?;
    std::fs::remove_dir_all(dir)?;
    Ok(())
}

#[tokio::test]
async fn refused_registration_names_the_contracts_reason() -> Result<()> {
    let dir = scratch("refused");
    let mut anvil = Anvil::new(&dir, Ports::free(0)?.settlement, 1, OnOrphan::Kill);
    anvil.start().await?;
    anvil.mine_instantly().await?;
    let bank = Account::bank(&anvil.url())?;
    let contracts = deploy(&anvil.url().parse()?, &BANK_KEY.parse()?, &plan(), None).await?;
    let keys = NodeKeys::load_or_create(&dir.join("node-1"))?;
    fund(&bank, contracts.token, keys.address(), 999).await?;
    let error = register(&anvil.url(), &contracts, &keys, "http://127.0.0.1:8545", 999)
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("below"), "{error}");
    anvil.stop().await?;
    std::fs::remove_dir_all(dir)?;
    Ok(())
}

#[tokio::test]
async fn an_interrupted_launch_of_a_testnet_goes_on_and_a_second_one_does_nothing() -> Result<()> {
    let dir = scratch("testnet");
    std::fs::create_dir_all(&dir)?;
    let us = std::fs::metadata(&dir)?;
    let owner = Owner { uid: us.uid(), gid: us.gid() };
    let (testnet, _) = init_testnet(&dir.join("files"), TestnetOptions::default(), owner)?;
    let mut anvil = Anvil::new(&dir, Ports::free(0)?.settlement, 1, OnOrphan::Kill);
    anvil.start().await?;
    let bank = Account::bank(&anvil.url())?;
    // An earlier run ended after its first transaction.
    AndeConsensus::deploy(bank.provider().clone()).await?;

    let said = std::sync::Mutex::new(Vec::new());
    let say = |text: &str| said.lock().unwrap_or_else(|e| e.into_inner()).push(text.to_owned());
    let done = launch_testnet(&dir.join("files"), &anvil.url(), &say).await?;
    assert!(!done.was_there);
    assert_eq!((done.consensus, done.coordinator), (testnet.consensus, testnet.coordinator));
    let consensus = AndeConsensus::new(done.consensus, bank.provider());
    assert!(consensus.launched().call().await?);
    let addresses: Vec<_> = testnet.validators.iter().map(|it| it.address).collect();
    assert_eq!(consensus.getActiveValidators().call().await?, addresses);
    let first = consensus.getValidator(1).call().await?;
    assert_eq!(first.rpcEndpoint, "http://node-1:8545");
    assert_eq!(first.p2pPeerId, testnet.validators[0].node_id.0);
    let config = consensus.config().call().await?;
    assert_eq!(config.l2GenesisHash, testnet.genesis_hash);
    assert_eq!((config.rotationInterval, config.windowsPerEpoch), (10, 6));

    let addresses = done.bridge.unwrap();
    let bridge = AndeBridge::new(addresses.bridge, bank.provider());
    let factory = AndeTokenFactory::new(bridge.tokenFactory().call().await?, bank.provider());
    assert_eq!(Some(*factory.address()), addresses.token_factory);
    assert_eq!(factory.bridge().call().await?, addresses.bridge);
    assert!(!bank.provider().get_code_at(addresses.surplus.unwrap()).await?.is_empty());
    let verifier = AndeAttesters::new(bridge.verifier().call().await?, bank.provider());
    let committee = verifier.committee().call().await?;
    assert_eq!(committee.keys, Vec::from_iter(testnet.attesters.iter().map(|it| it.address)));
    assert_eq!(committee.endpoints[2], "http://attester-3:8545");
    assert_eq!(committee.threshold.to::<u8>(), 2);

    let sponsor = AndeSponsor::new(done.sponsor, bank.provider());
    assert_eq!(sponsor.consensus().call().await?, done.consensus);
    assert_eq!(sponsor.available().call().await?, wei(1));

    let sent = bank.nonce().await?;
    let again = launch_testnet(&dir.join("files"), &anvil.url(), &say).await?;
    assert!(again.was_there && again.token == done.token);
    init_testnet(&dir.join("other"), TestnetOptions::default(), owner)?;
    let refused = launch_testnet(&dir.join("other"), &anvil.url(), &say).await.unwrap_err();
    assert!(refused.to_string().contains("of another testnet"), "{refused}");
    assert_eq!(bank.nonce().await?, sent);
    let said = said.into_inner().unwrap_or_else(|e| e.into_inner());
    assert_eq!(said.len(), 6, "{said:?}");
    anvil.stop().await?;
    std::fs::remove_dir_all(dir)?;
    Ok(())
}
