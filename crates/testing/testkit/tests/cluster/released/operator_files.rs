//! The files that operators stored with v0.3.0 still open.
//!
//! The archive comes from a chain of `ande network`. It has the directories of a validator, a validator with a remote
//! signer, that signer, and an attester, and a keystore of `ande keys new`. Both validators have voted for block 1.

use alloy::primitives::{Address, B256, address};
use ande_consensus_api::ConsensusSigner as _;
use ande_devnet::{cli_binary, signer_binary};
use ande_primitives::{Domain, Epoch, Era, Height, Round, Vote, VoteKind};
use ande_signing::{
    keys::{read_keystore, read_validator_key},
    slashing_protection::GuardedSigner,
};
use ande_testkit::{json_in, run_program};
use eyre::{Result, ensure};
use tempfile::TempDir;

const PASSWORD: &str = "rehearsal";
const CONSENSUS: Address = address!("0x3D90855572b27Fe46948Eba82c43eC284eC50081");
const IN_SIGNER: Address = address!("0xb1B17437A02a99896EFbc5CE9b7c937e0f6B332D");

fn unpack() -> Result<TempDir> {
    let dir = tempfile::tempdir()?;
    super::unpack_archive("operator-4a878ee.tar.zst", dir.path())?;
    Ok(dir)
}

#[tokio::test]
async fn configurations_keys_and_keystores_open() -> Result<()> {
    let dir = unpack()?;
    for node in ["validator", "with-signer", "attester"] {
        let check = ["config", "check", "--json", "--config", "node.toml"];
        let checked = json_in(&run_program(&cli_binary()?, &check, &dir.path().join(node)).await?)?;
        let genesis = "0x8b49fd3a88cac005a1721623d207da4a9aa19ffc7ed93215ef2e026c2f0e2278";
        ensure!(checked["usable"] == true && checked["genesis_hash"] == genesis, "{checked}");
    }
    let show = ["--dir", "signer", "show", "--json"];
    let shown = json_in(&run_program(&signer_binary()?, &show, dir.path()).await?)?;
    ensure!(shown["validator"] == format!("{IN_SIGNER:#x}"), "{shown}");
    let owner = read_keystore(&dir.path().join("owner.json"), PASSWORD)?;
    ensure!(owner.address() == address!("0x4cd134587563d213B4F0a13254d161E248B84199"));
    Ok(())
}

#[tokio::test]
async fn slashing_protection_remembers_its_votes() -> Result<()> {
    let dir = unpack()?;
    let path = |name: &str| dir.path().join(name);
    let precommit = |height| Vote {
        era: Era(0),
        epoch: Epoch(0),
        height: Height(height),
        round: Round(0),
        kind: VoteKind::Precommit,
        block_hash: B256::repeat_byte(1),
    };
    for (key, file) in [
        (
            read_validator_key(&path("validator/validator.key"))?,
            path("validator/validator.key.guard"),
        ),
        (
            read_keystore(&path("signer/validator.key"), PASSWORD)?,
            path(&format!("signer/{IN_SIGNER}-{CONSENSUS}.guard")),
        ),
    ] {
        let guard = GuardedSigner::open(key, Domain::new(11_155_111, CONSENSUS, 424_242), &file)?;
        ensure!(guard.sign_vote(&precommit(1)).await.is_err(), "{file:?} signs block 1 again");
        guard.sign_vote(&precommit(1_000)).await?;
    }
    Ok(())
}
