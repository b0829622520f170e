//! Everything that a validator key signs outside of consensus.
//!
//! Each kind of statement has its own prefix or EIP-712 type, so no statement has the digest of a
//! vote or a checkpoint.

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_rlp::{Encodable as _, RlpEncodable};
use alloy_sol_types::SolStruct as _;
use ande_consensus_api::SignError;
use ande_primitives::{Acceptance, Domain, Signature, SignerKey, ValidatorKey};
use async_trait::async_trait;
use serde::{Deserialize, Serialize};

/// The type byte of an EIP-1559 transaction.
const EIP1559_TYPE: u8 = 2;

/// A request to the validator key that cannot get the validator slashed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Statement {
    /// The key agrees to vote for an owner, at a registration or a key rotation.
    Consent(SignerKey),
    /// The validator is ready for a hard fork.
    ForkSignal(ForkSignal),
    /// The member asks for a new `[[cluster]]`.
    ClusterChange(ClusterChange),
    /// The validator agrees that a cluster takes the chain over from the contract.
    Fallback(Fallback),
    /// A transaction. A remote signer signs only `unjail` and `confirmPresence` on L1, and payments
    /// to its `payout` address on the rollup.
    Transaction(L1Transaction),
    /// The validator holds a transaction as executable. A remote signer signs this only for the
    /// holder of its lease.
    Acceptance(Acceptance),
}

impl Statement {
    /// Returns the digest that the key signs.
    #[must_use]
    pub fn digest(&self, domain: &Domain) -> B256 {
        match self {
            Self::Consent(consent) => domain.signer_key_digest(consent),
            Self::ForkSignal(signal) => signal.digest(domain),
            Self::ClusterChange(change) => change.digest(),
            Self::Fallback(fallback) => fallback.digest(),
            Self::Transaction(transaction) => transaction.digest(),
            Self::Acceptance(acceptance) => acceptance.digest(domain),
        }
    }
}

/// A validator key in this process or in a remote signer.
#[async_trait]
pub trait StatementSigner: std::fmt::Debug + Send + Sync + 'static {
    /// Address of the key.
    fn validator(&self) -> Address;

    /// Signs a statement for a chain.
    async fn sign(&self, domain: &Domain, statement: Statement) -> Result<Signature, SignError>;
}

#[async_trait]
impl StatementSigner for ValidatorKey {
    fn validator(&self) -> Address {
        self.address()
    }

    async fn sign(&self, domain: &Domain, statement: Statement) -> Result<Signature, SignError> {
        Ok(self.sign_digest(statement.digest(domain))?)
    }
}

mod typed {
    alloy_sol_types::sol! {
        struct ForkSignal {
            address forks;
            uint64 number;
            string name;
            uint64 time;
        }
    }
}

/// A validator's readiness for an announced fork.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkSignal {
    /// The fork contract.
    pub forks: Address,
    /// The number of the announcement.
    pub number: u64,
    /// The name of the fork.
    pub name: String,
    /// The announced time, in Unix seconds.
    pub time: u64,
}

impl ForkSignal {
    fn digest(&self, domain: &Domain) -> B256 {
        let Self { forks, number, name, time } = self.clone();
        let content = typed::ForkSignal { forks, number, name, time }.eip712_hash_struct();
        keccak256([&[0x19, 0x01], domain.separator().as_slice(), content.as_slice()].concat())
    }
}

/// A change of the members of a chain without L1.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterChange {
    /// The genesis hash, which binds the signature to one chain.
    pub genesis: B256,
    /// The change, as `ande-membership` encodes it.
    pub text: Bytes,
}

impl ClusterChange {
    /// Returns the digest that a member signs.
    #[must_use]
    pub fn digest(&self) -> B256 {
        keccak256([b"ande cluster v1", self.genesis.as_slice(), &self.text].concat())
    }
}

/// A handover from the contract's validators to a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fallback {
    /// The genesis hash, which binds the signature to one chain.
    pub genesis: B256,
    /// The contract and the cluster, as `ande-membership` encodes them.
    pub terms: Bytes,
}

impl Fallback {
    /// Returns the digest that the owner and the validators sign.
    #[must_use]
    pub fn digest(&self) -> B256 {
        keccak256([b"ande fallback v1", self.genesis.as_slice(), &self.terms].concat())
    }
}

/// An EIP-1559 transaction without an access list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct L1Transaction {
    /// The chain ID of L1 or of the rollup.
    pub chain_id: u64,
    /// The sender's nonce.
    pub nonce: u64,
    /// The maximum tip per gas, in wei.
    pub tip: U256,
    /// The maximum fee per gas, in wei.
    pub max_fee: U256,
    /// The gas limit.
    pub gas: u64,
    /// The recipient.
    pub to: Address,
    /// The amount of ether, in wei.
    pub value: U256,
    /// The calldata.
    pub input: Bytes,
}

impl L1Transaction {
    fn digest(&self) -> B256 {
        #[derive(RlpEncodable)]
        struct Unsigned(u64, u64, U256, U256, u64, Address, U256, Bytes, Vec<Bytes>);
        let Self { chain_id, nonce, tip, max_fee, gas, to, value, input } = self.clone();
        let mut encoded = vec![EIP1559_TYPE];
        Unsigned(chain_id, nonce, tip, max_fee, gas, to, value, input, Vec::new())
            .encode(&mut encoded);
        keccak256(encoded)
    }
}
