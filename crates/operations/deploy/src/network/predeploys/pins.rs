//! The addresses and code hashes of the contracts, with the origin of each hash.
//!
//! The tests compare every entry with the packages in `tools/predeploy-contracts`.

use alloy::{
    primitives::{B256, address, b256},
    providers::MULTICALL3_ADDRESS,
};
use ande_contracts::CREATE2_FACTORY;

use super::contract::{Contract, Variation};

const ONE: B256 = B256::with_last_byte(1);
/// A Safe singleton sets its own threshold, so that nobody can call `setup` on it and own it.
const SINGLETON_LOCK: &[(u8, B256)] = &[(4, ONE)];
/// `NOT_ENTERED` of the entry point's reentrancy guard.
const REENTRANCY_GUARD: &[(u8, B256)] = &[(2, ONE)];
/// WETH9 keeps its name, symbol and decimals in storage.
const WETH_STORAGE: &[(u8, B256)] = &[
    (0, short_string(b"Wrapped Ether")),
    (1, short_string(b"WETH")),
    (2, B256::with_last_byte(18)),
];

/// Encodes a string of at most 31 bytes as Solidity stores it: the bytes, then twice their number.
const fn short_string(text: &[u8]) -> B256 {
    let mut word = [0; 32];
    let mut index = 0;
    while index < text.len() {
        word[index] = text[index];
        word[31] += 2;
        index += 1;
    }
    B256::new(word)
}

pub(super) const CONTRACTS: &[Contract] = &[
    // The code that the presigned transaction in the README of github.com/mds1/multicall3 deploys.
    Contract::new(
        "Multicall3",
        MULTICALL3_ADDRESS,
        b256!("0xd5c15df687b16f2ff992fc8d767b4216323184a2bbc6ee2f9c398c318e770891"),
    ),
    // Both factories have the code that the transaction in @safe-global/safe-singleton-factory deploys.
    Contract::new(
        "CREATE2 deployer",
        CREATE2_FACTORY,
        b256!("0x2fa86add0aed31f33a762c9d88e807c475bd51d0f52bd0955754b2608f7e4989"),
    ),
    Contract::new(
        "Safe singleton factory",
        address!("0x914d7Fec6aaC8cd542e72Bca78B30650d45643d7"),
        b256!("0x2fa86add0aed31f33a762c9d88e807c475bd51d0f52bd0955754b2608f7e4989"),
    ),
    // Published in the README of github.com/pcaversaccio/createx.
    Contract::new(
        "CreateX",
        address!("0xba5Ed099633D3B313e4D5F7bdc1305d3c28ba5Ed"),
        b256!("0xbd8a7ea8cfca7b4e5f5041d7d4b17bc317c5ce42cfbc42066a00cf26b43eb53f"),
    ),
    // The copy of the mainnet code in `Preinstalls.sol` of @eth-optimism/contracts-bedrock 0.17.3.
    Contract {
        variation: Variation::Domain {
            name: "Permit2",
            version: None,
            chain_id_at: 6945,
            separator_at: 6983,
        },
        ..Contract::new(
            "Permit2",
            address!("0x000000000022D473030F116dDEE9F6B43aC78BA3"),
            b256!("0xc67d1657868aa5146eaf24fb879fb1fdec3d2d493b3683a61c9c2f4fb2851131"),
        )
    },
    // The build in canonical-weth 1.3.1, with the metadata hash of the mainnet deployment. WETH has no
    // common address, so it gets the one that all OP Stack chains use.
    Contract {
        l1_addresses: &[
            address!("0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2"), // Ethereum mainnet
            address!("0xfFf9976782d46CC05630D1f6eBAb18b2324d6B14"), // Sepolia
        ],
        variation: Variation::Metadata {
            at: 3090,
            mainnet: b256!("0xdeb4c2ccab3c2fdca32ab3f46728389c2fe2c165d5fafa07661e4e004f6c344a"),
        },
        storage: WETH_STORAGE,
        ..Contract::new(
            "WETH",
            address!("0x4200000000000000000000000000000000000006"),
            b256!("0xd0a06b12ac47863b5c7be4185c2deaad1c61557033f56c7d4ea74429cbb25e23"),
        )
    },
    // ERC-4337: the code that the builds in @account-abstraction/contracts leave on a chain with ID 1.
    // Each entry point's address is the CREATE2 address of its build, and it creates its SenderCreator.
    Contract {
        storage: REENTRANCY_GUARD,
        nonce: 2,
        ..Contract::new(
            "EntryPoint 0.6",
            address!("0x5FF137D4b0FDCD49DcA30c7CF57E578a026d2789"),
            b256!("0xc93c806e738300b5357ecdc2e971d6438d34d8e4e17b99b758b1f9cac91c8e70"),
        )
    },
    Contract::new(
        "SenderCreator 0.6",
        address!("0x7fc98430eAEdbb6070B35B39D798725049088348"),
        b256!("0xae818091eaaf1b6175ee41472359a689f3823d0908a41e2e5c4ad508f2fc04a3"),
    ),
    Contract {
        storage: REENTRANCY_GUARD,
        nonce: 2,
        ..Contract::new(
            "EntryPoint 0.7",
            address!("0x0000000071727De22E5E9d8BAf0edAc6f37da032"),
            b256!("0x8db5ff695839d655407cc8490bb7a5d82337a86a6b39c3f0258aa6c3b582fc58"),
        )
    },
    Contract::new(
        "SenderCreator 0.7",
        address!("0xEFC2c1444eBCC4Db75e7613d20C6a62fF67A167C"),
        b256!("0x283c9d14378f5f4c4e24045b87d621d48443fa5b4af7dd7180a599b3756a7689"),
    ),
    Contract {
        variation: Variation::Domain {
            name: "ERC4337",
            version: Some("1"),
            chain_id_at: 13_774,
            separator_at: 13_585,
        },
        nonce: 2,
        ..Contract::new(
            "EntryPoint 0.8",
            address!("0x4337084D9E255Ff0702461CF8895CE9E3b5Ff108"),
            b256!("0x44e632a24c6f2600cbd5b5b8b4c2d372359112c8b5774297f5fd0a9e64f11f86"),
        )
    },
    Contract::new(
        "SenderCreator 0.8",
        address!("0x449ED7C3e6Fee6a97311d4b55475DF59C44AdD33"),
        b256!("0xc69a1b3a000d570bc86eb096ee63a9014a17951ad616d720882ec61432b00fcf"),
    ),
    Contract::new(
        "Simple7702Account 0.8",
        address!("0xe6Cae83BdE06E4c305530e199D7217f42808555B"),
        b256!("0xcc7b633aef4b2543cb8f37522adf1a401f910f0f6b2430c1eecc11f401ccfcf3"),
    ),
    // Safe: the canonical deployments in @safe-global/safe-deployments. That package defaults to 1.5.0,
    // and Safe's Protocol Kit to 1.4.1.
    Contract {
        storage: SINGLETON_LOCK,
        ..Contract::new(
            "Safe 1.4.1",
            address!("0x41675C099F32341bf84BFc5382aF534df5C7461a"),
            b256!("0x1fe2df852ba3299d6534ef416eefa406e56ced995bca886ab7a553e6d0c5e1c4"),
        )
    },
    Contract {
        storage: SINGLETON_LOCK,
        ..Contract::new(
            "SafeL2 1.4.1",
            address!("0x29fcB43b46531BcA003ddC8FCB67FFE91900C762"),
            b256!("0xb1f926978a0f44a2c0ec8fe822418ae969bd8c3f18d61e5103100339894f81ff"),
        )
    },
    Contract::new(
        "SafeProxyFactory 1.4.1",
        address!("0x4e1DCf7AD4e460CfD30791CCC4F9c8a4f820ec67"),
        b256!("0x50c3cdc4074750a7a974204a716c999edd37482f907608d960b2b025ee0b3317"),
    ),
    Contract::new(
        "CompatibilityFallbackHandler 1.4.1",
        address!("0xfd0732Dc9E303f09fCEf3a7388Ad10A83459Ec99"),
        b256!("0x7c6007a5d711cea8dfd5d91f5940ec29c7f200fe511eb1fc1397b367af3c42f9"),
    ),
    Contract::new(
        "MultiSend 1.4.1",
        address!("0x38869bf66a61cF6bDB996A6aE40D5853Fd43B526"),
        b256!("0x0e4f7fc66550a322d1e7688e181b75e217e662a4f3f4d6a29b22bc61217c4b77"),
    ),
    Contract::new(
        "MultiSendCallOnly 1.4.1",
        address!("0x9641d764fc13c8B624c04430C7356C1C7C8102e2"),
        b256!("0xecd5bd14a08c5d2122379900b2f272bdf107a7e92423c10dd5fe3254386c9939"),
    ),
    Contract::new(
        "CreateCall 1.4.1",
        address!("0x9b35Af71d77eaf8d7e40252370304687390A1A52"),
        b256!("0x2b3060c55fcb8275653e99ad511a71f67ba76934ed66a7d74d6e68b52afff889"),
    ),
    Contract::new(
        "SignMessageLib 1.4.1",
        address!("0xd53cd0aB83D845Ac265BE939c57F53AD838012c9"),
        b256!("0x525c754a46b79e05543a59bb61e8de3c9eee0d955a59352409cbe67ea1077528"),
    ),
    Contract::new(
        "SafeToL2Setup 1.4.1",
        address!("0xBD89A1CE4DDe368FFAB0eC35506eEcE0b1fFdc54"),
        b256!("0x2f25df28caf984366ee584e13241707e85dcd5a6ea0c14267928dafc1fd6274b"),
    ),
    Contract::new(
        "SimulateTxAccessor 1.4.1",
        address!("0x3d4BA2E0884aa488718476ca2FB8Efc291A46199"),
        b256!("0x91f82615581fc73b190b83d72e883608b25e392f72322035df1b13d51766cf8d"),
    ),
    Contract {
        storage: SINGLETON_LOCK,
        ..Contract::new(
            "Safe 1.5.0",
            address!("0xFf51A5898e281Db6DfC7855790607438dF2ca44b"),
            b256!("0xdda019cbd7c867a533a2a86e5c53434fdc50b13122b5a5ddb4a8df61b31c20f2"),
        )
    },
    Contract {
        storage: SINGLETON_LOCK,
        ..Contract::new(
            "SafeL2 1.5.0",
            address!("0xEdd160fEBBD92E350D4D398fb636302fccd67C7e"),
            b256!("0x180193227186ccb85316c94db1f0d156ed932b14712cfaac78901899178572dc"),
        )
    },
    Contract::new(
        "SafeProxyFactory 1.5.0",
        address!("0x14F2982D601c9458F93bd70B218933A6f8165e7b"),
        b256!("0x967dae4cda22b0c9ef7f31b010bdc1ceb0af9904b0c3dc060b5302e4c18a4529"),
    ),
    Contract::new(
        "CompatibilityFallbackHandler 1.5.0",
        address!("0x3EfCBb83A4A7AfcB4F68D501E2c2203a38be77f4"),
        b256!("0x3c6a85bcf7b563daa624b884b4e9a1b9fa5371edde7be945d998071a48f28bbc"),
    ),
    Contract::new(
        "MultiSend 1.5.0",
        address!("0x218543288004CD07832472D464648173c77D7eB7"),
        b256!("0xca1147a12963172a93910c5cb2bfa5ad0e941c7f03fc7eb017dd06a8ea4e5604"),
    ),
    Contract::new(
        "MultiSendCallOnly 1.5.0",
        address!("0xA83c336B20401Af773B6219BA5027174338D1836"),
        b256!("0xcdbdcec38d2f1c7d961b0029ff8416b7e86e9974d6f0e9c9580c7d17fcfb6663"),
    ),
    Contract::new(
        "CreateCall 1.5.0",
        address!("0x2Ef5ECfbea521449E4De05EDB1ce63B75eDA90B4"),
        b256!("0x6b7d8d29bdf7004c4617d95041923774f3f7e74b056bff55c1861c9ec92ce54f"),
    ),
    Contract::new(
        "SignMessageLib 1.5.0",
        address!("0x4FfeF8222648872B3dE295Ba1e49110E61f5b5aa"),
        b256!("0xd61840855da008da59a00fc03fb71455b4f70bdca1f56f9504f072ed8d90c50e"),
    ),
    Contract::new(
        "SafeToL2Setup 1.5.0",
        address!("0x900C7589200010D6C6eCaaE5B06EBe653bc2D82a"),
        b256!("0xf6034d841bcbff8912aa55526b0f1609212536aaf60bb16f5e8a269a4ab38f18"),
    ),
    Contract::new(
        "SimulateTxAccessor 1.5.0",
        address!("0x07EfA797c55B5DdE3698d876b277aBb6B893654C"),
        b256!("0x706db4bb6151f75a5b3845724174e201c59046dfbe65b4e5909ad4b88f8f752d"),
    ),
];
