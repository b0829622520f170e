//! The members of the attester committee: the checks of new members, and the two changes that the
//! attesters make without a proposal.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
    sol_types::SolEvent as _,
};
use ande_contracts::AndeAttesters::{
    Committee, ReplacementSupported, replaceMemberCall, rotateCall,
};
use eyre::{ContextCompat as _, Result, bail, ensure};
use serde::Serialize;
use url::Url;

use crate::provider::call_bounded;
use crate::{
    address::parse_address,
    proposal::BridgeContracts,
    send::Call,
    sender::{Sender, Step, simulate},
};

/// The members above the threshold that a committee needs on a public L1.
pub const SPARE_MEMBERS: usize = 2;
/// Maximum size of an endpoint in bytes, as in `AndeAttesters`.
const MAX_URL_BYTES: usize = 256;
/// Size of the code of an account that has a key and an EIP-7702 delegation.
const DELEGATION_BYTES: usize = 23;
/// The gas that a support needs in addition if it turns out to complete the replacement.
const SEATING_GAS: u64 = 500_000;

/// An attester.
#[derive(Clone, Debug)]
pub struct Member {
    /// The address of its key.
    pub key: Address,
    /// The URL that serves its `ande_getAttestation`.
    pub url: String,
}

/// Names a seat of the committee.
#[derive(Clone, Copy, Debug)]
pub enum Seat {
    /// The index in the committee, from 0.
    Index(usize),
    /// The key that holds the seat now.
    Holder(Address),
}

/// The result of a rotation, or of the support for a replacement.
#[derive(Debug, Serialize)]
pub struct SeatChange {
    /// Whether the transaction was only planned.
    pub dry_run: bool,
    /// The seat's index.
    pub seat: usize,
    /// The key that gets the seat.
    pub key: Address,
    /// The URL that the seat gets.
    pub url: String,
    /// Whether the key has the seat after the transaction.
    pub in_effect: bool,
    /// The members that support a replacement after the transaction, if that number is known.
    pub supporters: Option<usize>,
    /// The supporters that a replacement needs.
    pub threshold: usize,
    /// Empty if the key already had the seat.
    pub steps: Vec<Step>,
}

impl Member {
    /// Parses `ADDRESS=URL`.
    pub fn parse(text: &str) -> Result<Self> {
        let (key, url) = text.split_once('=').wrap_err("write ADDRESS=URL")?;
        Ok(Self { key: parse_address(key)?, url: parse_url(url)? })
    }
}

impl Seat {
    /// Parses an index or an address.
    pub fn parse(text: &str) -> Result<Self> {
        text.parse().map(Self::Index).or_else(|_| parse_address(text).map(Self::Holder))
    }
}

/// Checks the URL of an attester, which the contract publishes.
pub fn parse_url(text: &str) -> Result<String> {
    let url = Url::parse(text).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
    let url = url.wrap_err("write a URL such as https://attester.example")?;
    ensure!(
        url.username().is_empty() && url.password().or(url.query()).is_none(),
        "the URL becomes public: remove the user, password and query"
    );
    ensure!(text.len() <= MAX_URL_BYTES, "the URL must have at most {MAX_URL_BYTES} bytes");
    Ok(text.to_owned())
}

/// Returns the committee of these members, if it can sign and, on a public L1, has spare members.
pub(crate) async fn compose(
    l1: &DynProvider,
    members: Vec<Member>,
    threshold: usize,
) -> Result<Committee> {
    check_threshold(members.len(), threshold, !ande_l1::is_development_chain(l1).await?)?;
    let (keys, endpoints): (Vec<_>, Vec<_>) =
        members.into_iter().map(|it| (it.key, it.url)).unzip();
    for (index, key) in keys.iter().enumerate() {
        check_key(l1, *key, &keys[..index]).await?;
    }
    Ok(Committee { keys, endpoints, threshold: U256::from(threshold) })
}

fn check_threshold(size: usize, threshold: usize, is_public: bool) -> Result<()> {
    let majority = size / 2 + 1;
    ensure!(
        (majority..=size).contains(&threshold),
        "the threshold of {size} attesters must be from {majority} to {size}"
    );
    ensure!(
        !is_public || size - threshold >= SPARE_MEMBERS,
        "a committee on a public L1 needs {SPARE_MEMBERS} members more than its threshold, so that \
         lost keys do not stop withdrawals; the smallest such committee is 3 of 5"
    );
    Ok(())
}

async fn check_key(l1: &DynProvider, key: Address, others: &[Address]) -> Result<()> {
    ensure!(!key.is_zero(), "the zero address is not a key");
    ensure!(!others.contains(&key), "{key} would hold two seats; each seat needs its own key");
    ensure!(
        l1.get_code_at(key).await?.len() <= DELEGATION_BYTES,
        "{key} is a contract; name the key with which the attester's node signs"
    );
    Ok(())
}

/// Gives the sender's seat to `key`. Without `url`, the seat keeps its URL.
pub async fn rotate(
    l1_url: &Url,
    contracts: &BridgeContracts,
    sender: Sender,
    key: Address,
    url: Option<String>,
) -> Result<SeatChange> {
    let committee = call_bounded(contracts.attesters.committee()).await?;
    let own = sender.address().wrap_err("no attester: pass --key, --keystore or --from")?;
    let seat = find(&committee, Seat::Holder(own), key)?;
    let url = url.or_else(|| committee.endpoints.get(seat).cloned()).unwrap_or_default();
    let mut change = plan(contracts, &committee, &sender, seat, Member { key, url }).await?;
    if !change.in_effect {
        position(&committee, own)?;
        let call = rotateCall { key, endpoint: change.url.clone() };
        sender.send(l1_url, Call::new(*contracts.attesters.address(), &call)).await?;
    }
    change.steps = sender.finish().await?;
    Ok(SeatChange { in_effect: true, ..change })
}

/// Supports giving a seat to `member`, which takes effect once the threshold supports the same.
pub async fn replace(
    l1_url: &Url,
    contracts: &BridgeContracts,
    sender: Sender,
    seat: Seat,
    member: Member,
) -> Result<SeatChange> {
    let committee = call_bounded(contracts.attesters.committee()).await?;
    let own = sender.address().wrap_err("no attester: pass --key, --keystore or --from")?;
    let seat = find(&committee, seat, member.key)?;
    let mut change = plan(contracts, &committee, &sender, seat, member).await?;
    if !change.in_effect {
        position(&committee, own)?;
        let (key, endpoint) = (change.key, change.url.clone());
        let call = replaceMemberCall { seat: U256::from(seat), key, endpoint };
        let call = Call::new(*contracts.attesters.address(), &call).extra_gas(SEATING_GAS);
        // Only the event tells the number of supporters.
        let logs = match sender.send(l1_url, call.clone()).await? {
            Some(receipt) => receipt.logs().to_vec(),
            None => {
                let results = simulate(contracts.l1(), own, &[call]).await.unwrap_or_default();
                results.into_iter().flatten().flatten().collect()
            }
        };
        let event = logs.iter().find_map(|log| ReplacementSupported::decode_log(&log.inner).ok());
        change.supporters = event.map(|event| event.supporters.saturating_to());
        change.in_effect = change.supporters.is_some_and(|count| count >= change.threshold);
    }
    change.steps = sender.finish().await?;
    Ok(change)
}

/// Checks the new member, and returns the state before any transaction.
async fn plan(
    contracts: &BridgeContracts,
    committee: &Committee,
    sender: &Sender,
    seat: usize,
    Member { key, url }: Member,
) -> Result<SeatChange> {
    let mut others = committee.keys.clone();
    let holder = others.remove(seat);
    check_key(contracts.l1(), key, &others).await?;
    Ok(SeatChange {
        dry_run: !sender.sends(),
        seat,
        key,
        in_effect: holder == key && committee.endpoints.get(seat) == Some(&url),
        url,
        supporters: None,
        threshold: committee.threshold.saturating_to(),
        steps: Vec::new(),
    })
}

/// Resolves a seat. Once the holder has left it, it is the seat of the successor, so that a command
/// can be repeated.
fn find(committee: &Committee, seat: Seat, successor: Address) -> Result<usize> {
    let size = committee.keys.len();
    match seat {
        Seat::Index(index) if index < size => Ok(index),
        Seat::Index(_) => bail!("the committee's {size} seats are numbered from 0"),
        Seat::Holder(key) => {
            position(committee, key).or_else(|error| position(committee, successor).or(Err(error)))
        }
    }
}

fn position(committee: &Committee, key: Address) -> Result<usize> {
    committee.keys.iter().position(|member| *member == key).wrap_err_with(|| {
        let seats = committee.keys.iter().enumerate().map(|(seat, key)| format!("{seat}: {key}"));
        format!("{key} is not an attester; the seats are {}", seats.collect::<Vec<_>>().join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_threshold_is_a_majority_and_leaves_two_spare_members_on_a_public_l1() {
        for (size, threshold, on_local, on_public) in [
            (1, 1, true, false),
            (4, 3, true, false),
            (4, 2, false, false),
            (5, 3, true, true),
            (5, 4, true, false),
            (5, 6, false, false),
            (7, 5, true, true),
        ] {
            let accepts = |is_public| check_threshold(size, threshold, is_public).is_ok();
            assert_eq!([false, true].map(accepts), [on_local, on_public], "{threshold} of {size}");
        }
    }

    #[test]
    fn a_url_with_a_secret_or_without_http_is_rejected() {
        assert_eq!(parse_url("https://a.example:8545").unwrap(), "https://a.example:8545");
        for text in
            ["a.example", "ws://a.example", "https://u:p@a.example", "https://a.example?k=1"]
        {
            assert!(parse_url(text).is_err(), "{text}");
        }
    }
}
