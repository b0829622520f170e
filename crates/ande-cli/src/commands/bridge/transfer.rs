//! `ande bridge deposit`, `withdraw` and `claim`.

use std::{path::PathBuf, time::Duration};

use alloy::{
    contract::RawCallBuilder,
    eips::BlockId,
    primitives::{Address, B256, Bytes, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::{TransactionReceipt, TransactionRequest},
    signers::local::PrivateKeySigner,
    sol_types::{SolCall as _, SolEvent},
};
use ande_contracts::{AndeBridge, AndeGate};
use ande_forks::date;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use serde::Serialize;

use super::ends::{Deposit, Endpoints, Ends, OwedTokens, State, Withdrawal, claimed_ether};
use crate::{
    address::parse_address,
    amount::parse_tokens,
    deployment::signer,
    output::{BadNews, Output, note},
    password::Password,
    send::{Step, cast_line, describe, quoted, send_for_receipt},
};

/// Time between two looks at a message that is waited for.
const LOOK: Duration = Duration::from_secs(1);
/// Looks in a row that may fail.
const FAILED_LOOKS: usize = 30;

/// Who sends, and where.
#[derive(Debug, Args)]
struct Sender {
    /// Key file of the account that pays
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Its keystore, as `ande keys` and wallets write it
    #[arg(long, value_name = "FILE", conflicts_with = "key")]
    keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
    /// Print what would be sent, as a `cast` command, and send nothing
    #[arg(long)]
    dry_run: bool,
    /// Go on until it has arrived on the other chain; the exit code is 3 when some of it has not
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    #[command(flatten)]
    endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(super) struct TransferArgs {
    /// Ether, such as 0.5
    #[arg(value_parser = parse_tokens)]
    amount: U256,
    /// Who gets it on the other chain [default: the same account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    /// Send although the ether may be lost: the receiver is a contract on this chain only or refuses it, or the bridge
    /// has a successor
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    sender: Sender,
}

#[derive(Debug, Args)]
pub(super) struct ClaimArgs {
    /// Number of the withdrawal or message
    number: u64,
    #[command(flatten)]
    sender: Sender,
}

/// What was sent, and how far the message is.
#[derive(Debug, Default, Serialize)]
struct Done {
    steps: Vec<Step>,
    number: Option<u64>,
    state: String,
    /// It was waited for, and did not arrive whole.
    #[serde(skip)]
    is_short: bool,
}

impl Done {
    fn show(&self, what: &str, output: Output) -> Result<()> {
        let state = self.number.map(|number| format!("{what} {number}: {}\n", self.state));
        output.show(self, |_| describe(&self.steps) + &state.unwrap_or_default())?;
        if self.is_short { Err(BadNews.into()) } else { Ok(()) }
    }
}

/// Looks again at a message after a pause. A long wait outlives a short outage, and a node that is a block behind.
async fn look_again<T>(look: impl AsyncFn() -> Result<T>) -> Result<T> {
    let mut failed = 0;
    loop {
        tokio::time::sleep(LOOK).await;
        match look().await {
            Err(_) if failed < FAILED_LOOKS => failed += 1,
            found => return found,
        }
    }
}

impl Sender {
    /// Both chains, and the key that pays.
    async fn open(&self) -> Result<(Ends, Option<PrivateKeySigner>)> {
        let key = match (&self.key, &self.keystore) {
            (Some(file), _) => Some(ande_node::read_validator_key(file)?),
            (None, Some(keystore)) => Some(self.password.open(keystore)?),
            (None, None) if self.dry_run => None,
            (None, None) => bail!("say who pays: --key or --keystore"),
        };
        Ok((self.endpoints.open().await?, key.as_ref().map(signer)))
    }

    /// Sends a message; its event says which number it got.
    async fn message<E: SolEvent>(
        &self,
        call: RawCallBuilder<&DynProvider>,
        key: Option<&PrivateKeySigner>,
        cast: String,
        number: fn(E) -> u64,
    ) -> Result<Done> {
        let Some(key) = key.filter(|_| !self.dry_run) else {
            return Ok(Done { steps: vec![Step::planned(cast)], ..Done::default() });
        };
        let receipt = send_for_receipt(call, key).await?;
        let number = receipt.decoded_log::<E>().map(|event| number(event.data));
        Ok(Done { steps: vec![Step::done(&cast, &receipt)], number, ..Done::default() })
    }

    /// Takes a withdrawal one step further; with `--wait` to its end.
    async fn claim(
        &self,
        (ends, key): (&Ends, Option<&PrivateKeySigner>),
        (number, mut found): (u64, Withdrawal),
        done: &mut Done,
    ) -> Result<()> {
        let mut said = None;
        while self.wait && found.state < State::Ready {
            if said.replace(found.state) != Some(found.state) {
                note(&format!("withdrawal {number} {}", found.words()));
                if found.state == State::Posted {
                    note(&format!(
                        "validators record it; to pay for that yourself: ande bridge claim {number}, without --wait"
                    ));
                }
            }
            let has_moved = ends.bridge.hasMoved().call().await.is_ok_and(|moved| moved);
            ensure!(
                !has_moved,
                "the bridge has handed over to its successor and pays nothing; see ande bridge status"
            );
            found = look_again(async || ends.withdrawal(number).await).await?;
        }
        if said.is_some() && found.state == State::Claimed && found.owed.is_zero() {
            // Anybody may claim for its recipient.
            (done.number, done.state) = (Some(number), found.words());
            done.is_short = found.owed_tokens.is_some();
            return Ok(());
        }
        let (bridge, input) = (*ends.bridge.address(), next_input(ends, number, &found).await?);
        let cast = format!(
            "cast send {bridge} {input} --rpc-url {}",
            quoted(self.endpoints.l1_rpc.as_str())
        );
        let Some(key) = key.filter(|_| !self.dry_run) else {
            done.steps.push(Step::planned(cast));
            return Ok(());
        };
        let call = RawCallBuilder::new_raw(ends.bridge.provider(), input).to(bridge);
        let receipt = send_for_receipt(call, key).await?;
        done.steps.push(Step::done(&cast, &receipt));
        done.number = Some(number);
        let held_back = held_back(&receipt, bridge);
        done.is_short = self.wait && held_back.is_some();
        done.state = match found.state {
            State::Posted => "its root is recorded; claim again after the delay".to_owned(),
            _ => held_back.unwrap_or_else(|| claimed_ether(U256::ZERO)),
        };
        Ok(())
    }
}

/// What a day limit did not pay in a claim, and how to get it. The contract of a token has a limit of its own.
fn held_back(receipt: &TransactionReceipt, bridge: Address) -> Option<String> {
    let payments =
        receipt.logs().iter().filter_map(|log| log.log_decode::<AndeBridge::Paid>().ok());
    let short = payments.map(|log| log.inner).find(|paid| !paid.owed.is_zero())?;
    let (payer, AndeBridge::Paid { to, owed, .. }) = (short.address, short.data);
    Some(match payer == bridge {
        true => claimed_ether(owed),
        false => OwedTokens { by: payer, to, amount: owed }.words(),
    })
}

/// What the bridge needs next. The node's bytes are signed only when they call what they should.
async fn next_input(ends: &Ends, number: u64, found: &Withdrawal) -> Result<Bytes> {
    let given = |input: &Option<Bytes>, selector: [u8; 4]| {
        input.clone().filter(|it| it.starts_with(&selector))
    };
    let input = match found.state {
        State::Posted => given(&found.record, AndeBridge::recordCall::SELECTOR),
        State::Ready => given(&found.claim, AndeBridge::claimCall::SELECTOR),
        State::Claimed if found.owed.min(ends.bridge.leftToday().call().await?).is_zero() => {
            bail!("withdrawal {number} is {}", found.words())
        }
        State::Claimed => Some(ends.bridge.collect(found.message.to).calldata().clone()),
        State::Sent | State::Recorded => None,
    };
    input.wrap_err_with(|| {
        format!("withdrawal {number} {}; come back then, or add --wait", found.words())
    })
}

impl TransferArgs {
    /// The receiver. A multisig of one chain is usually nobody's on the other.
    async fn receiver(
        &self,
        own: Option<Address>,
        here: &DynProvider,
        (there, payer): (&DynProvider, Address),
    ) -> Result<Address> {
        let to = self.to.or(own).wrap_err("say who gets it: --to")?;
        ensure!(
            self.force || !to.is_zero(),
            "nobody has the zero address; --force sends it anyway"
        );
        // Not the code of a delegated account, which has a key.
        let is_contract = |code: Bytes| code.first().is_some_and(|first| *first != 0xef);
        let is_lost =
            is_contract(here.get_code_at(to).await?) && there.get_code_at(to).await?.is_empty();
        ensure!(
            self.force || !is_lost,
            "{to} is a contract on this chain only, so nobody may get the ether on the other; --force sends it anyway"
        );
        let payment = TransactionRequest::default().from(payer).to(to).value(self.amount);
        let is_refused = there.call(payment).await.is_err_and(|error| {
            error.as_error_resp().is_some_and(|error| error.message.contains("revert"))
        });
        ensure!(
            self.force || !is_refused,
            "{to} refuses ether on the other chain, and nobody else could get it; --force sends it anyway"
        );
        Ok(to)
    }

    pub(super) async fn deposit(self, output: Output) -> Result<()> {
        let (ends, key) = self.sender.open().await?;
        let own = key.as_ref().map(PrivateKeySigner::address);
        let Ends { bridge, gate } = &ends;
        let to = self.receiver(own, bridge.provider(), (gate.provider(), *gate.address())).await?;
        let moves_at = bridge.movesAt().call().await?;
        ensure!(
            self.force || moves_at == 0,
            "a successor takes the bridge over at {}, and may not pay what is deposited now; --force sends it anyway",
            date(moves_at)
        );
        let value = self.amount.saturating_add(bridge.fee().call().await?);
        let cast = cast_line(
            *bridge.address(),
            "deposit(address)",
            &words(to, value),
            &self.sender.endpoints.l1_rpc,
        );
        let call = bridge.deposit(to).value(value).clear_decoder();
        let mut done = self
            .sender
            .message(call, key.as_ref(), cast, |sent: AndeBridge::Sent| sent.number)
            .await?;
        if let Some(number) = done.number {
            let mut found = Deposit::default();
            if self.sender.wait {
                note(&format!("deposit {number} {}", found.words()));
            }
            while self.sender.wait && found.block_number.is_none() {
                found = look_again(async || ends.deposit(number).await)
                    .await
                    .wrap_err_with(|| format!("deposit {number} is sent: do not send it again"))?;
            }
            done.is_short = found.retry.is_some();
            done.state = found.words();
        }
        done.show("deposit", output)
    }

    pub(super) async fn withdraw(self, output: Output) -> Result<()> {
        let (ends, key) = self.sender.open().await?;
        let own = key.as_ref().map(PrivateKeySigner::address);
        let Ends { bridge, gate } = &ends;
        let to =
            self.receiver(own, gate.provider(), (bridge.provider(), *bridge.address())).await?;
        let moves_at = bridge.movesAt().call().await?;
        let now = bridge.provider().get_block(BlockId::latest()).await?;
        let now = now.wrap_err("the settlement chain has no block")?.header.timestamp;
        let state = bridge.state().call().await?;
        ensure!(
            self.force || moves_at == 0 || (now + state.delay).max(state.pauseEnd) < moves_at,
            "a successor takes the bridge over at {}, before this could be claimed, and may not pay it; --force sends it anyway",
            date(moves_at)
        );
        let held = bridge.provider().get_balance(*bridge.address()).await?;
        ensure!(
            self.amount <= held,
            "the bridge holds only {held} wei: it pays out what was deposited"
        );
        let cast = cast_line(
            *gate.address(),
            "withdraw(address)",
            &words(to, self.amount),
            &self.sender.endpoints.node,
        );
        let call = gate.withdraw(to).value(self.amount).clear_decoder();
        let mut done = self
            .sender
            .message(call, key.as_ref(), cast, |sent: AndeGate::Sent| sent.number)
            .await?;
        if let (Some(number), Some(hash)) = (done.number, done.steps[0].transaction) {
            done.state = format!("sent; after the delay: ande bridge claim {number}");
            if self.sender.wait {
                note(&format!("withdrawal {number} is sent, and waits for a batch"));
                let sent = |number| {
                    format!(
                        "withdrawal {number} is sent as {hash}: do not send it again, go on with `ande bridge claim`"
                    )
                };
                let (number, found) = posted(&ends, hash).await.wrap_err_with(|| sent(number))?;
                let claimed = self.sender.claim((&ends, key.as_ref()), (number, found), &mut done);
                claimed.await.wrap_err_with(|| sent(number))?;
            }
        }
        done.show("withdrawal", output)
    }
}

/// Waits until the withdrawal of a transaction is in a batch, and so keeps its number.
async fn posted(ends: &Ends, transaction: B256) -> Result<(u64, Withdrawal)> {
    let look = async || {
        let number = ends.number_of(transaction).await?;
        Ok((number, ends.withdrawal(number).await?))
    };
    loop {
        let (number, found) = look_again(&look).await?;
        if found.state > State::Sent {
            return Ok((number, found));
        }
    }
}

fn words(to: Address, value: U256) -> [String; 3] {
    [to.to_string(), "--value".to_owned(), value.to_string()]
}

impl ClaimArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let ((ends, key), mut done) = (self.sender.open().await?, Done::default());
        let found = ends.withdrawal(self.number).await?;
        self.sender.claim((&ends, key.as_ref()), (self.number, found), &mut done).await?;
        done.show("withdrawal", output)
    }
}
