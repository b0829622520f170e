//! `ande validator`: registers and manages a validator.

pub(super) mod args;
mod list;
mod show;
mod sweep;

use std::path::PathBuf;

use alloy::primitives::{Address, U256};
use ande_client::{
    address::parse_address,
    amount::parse_tokens,
    forecast::{Event, Expected},
    removal::open_removal,
    sender::Step,
    text::note,
    validator::{Duty, Owner},
    validators::RegisteredValidator,
    voting_key,
};
use clap::{Args, Subcommand};
use eyre::{Result, ensure};
use serde::Serialize;

use self::{
    args::{CheckArgs, NewKeyArgs, Node, OwnerKey},
    list::ListArgs,
    show::ShowArgs,
    sweep::SweepArgs,
};
use crate::{deployment::ChainArgs, forecast::annotate, output::Output, sender::describe};

#[derive(Debug, Subcommand)]
pub(crate) enum ValidatorCommand {
    /// List all validators, of any status
    ///
    /// With --config or --node, the column OBJECTIONS counts each validator's blocks that left out a
    /// transaction of an inclusion list. It is the median of the other validators' counts since their
    /// nodes started.
    List(ListArgs),
    /// Show one validator; with --config or --node, also its income, spending and runway
    Show(ShowArgs),
    /// Approve the stake and register a validator
    #[command(after_help = "Examples:\n  \
        ande validator register --config node.toml --endpoint http://node.example:8545 --stake 1000 \
        --keystore owner.json\n  \
        ande validator register --config node.toml --endpoint http://node.example:8545 --stake 1000 \
        --from 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --safe-batch register.json")]
    Register {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
        #[command(flatten)]
        node: Node,
        #[command(flatten)]
        stake: Stake,
        /// Key file of the signer (voting key) [default: the configuration's validator key, or on a
        /// local L1 the owner key]
        #[arg(long, value_name = "FILE")]
        signer_key: Option<PathBuf>,
    },
    /// Approve and add stake
    TopUp {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
        #[command(flatten)]
        stake: Stake,
    },
    /// Exit the validator set; the stake stays locked until the unbonding delay after the
    /// validator's last duty has passed
    Exit {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
    },
    /// Withdraw the stake, minus penalties, once it is unlocked
    Claim {
        #[command(flatten)]
        key: OwnerKey,
    },
    /// Move what a voting key has on the rollup to another account: its refunds and its ether
    ///
    /// A validator collects its refunds only in its own blocks, so the last ones stay in the fee fund
    /// after an exit or a key rotation. The paying account gives the voting key the gas if it has
    /// none. A remote signer pays only the `payout` account in its signer.toml.
    #[command(after_help = "Examples:\n  \
        ande validator sweep --config node.toml --keystore owner.json\n  \
        ande validator sweep --config node.toml --signer-key old.key --keystore owner.json")]
    Sweep(SweepArgs),
    /// Unjail a validator; a running node does this automatically
    ///
    /// Either the owner key or the signer key can send it.
    Unjail {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
    },
    /// Confirm that the validator is online so that it keeps its seat
    ///
    /// Do this within 14 days of a halt, even if the chain was relaunched meanwhile, and within a
    /// day of the owner's request to remove the validator. A running node does it automatically.
    ConfirmPresence {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
    },
    /// Approve the owner's request to remove another validator; this cannot be undone
    ///
    /// Either the owner key or the signer key can send it.
    #[command(after_help = "Example:\n  \
        ande validator approve-removal 4 --config node.toml --keystore owner.json")]
    ApproveRemoval {
        #[command(flatten)]
        key: OwnerKey,
        /// The validator to remove: its ID, or the address of its signer or owner
        who: String,
    },
    /// Rotate the signer (voting key); allowed once per epoch
    ///
    /// The old key votes until the first epoch whose validator set contains the new key, and signs
    /// the batch with the last block before that epoch. Stop the node with the old key only when
    /// that block is safe. Never run two nodes with the same key.
    #[command(after_help = "Example:\n  \
        ande validator rotate-signer --config node.toml --keystore owner.json --new-key keys/next.key")]
    RotateSigner {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        new_key: NewKeyArgs,
    },
    /// Offer the validator and its stake to a new owner, who completes the transfer with `accept`
    ///
    /// You remain the owner until then. A later offer replaces this one.
    #[command(after_help = "Example:\n  \
        ande validator offer --config node.toml --keystore owner.json 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")]
    Offer {
        #[command(flatten)]
        key: OwnerKey,
        /// Address of the new owner
        #[arg(value_name = "ADDRESS", value_parser = parse_address)]
        to: Address,
    },
    /// Accept ownership of a validator that was offered to this key
    #[command(after_help = "Example:\n  \
        ande validator accept --config node.toml --keystore owner.json 3")]
    Accept {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
        /// Validator ID, or the address of its signer or owner
        who: String,
    },
    /// Update the node ID and endpoint; allowed once per hour
    Update {
        #[command(flatten)]
        key: OwnerKey,
        #[command(flatten)]
        checks: CheckArgs,
        #[command(flatten)]
        node: Node,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Stake {
    /// Stake in tokens (not wei), for example 1000 or 0.5
    #[arg(long = "stake", value_name = "TOKENS", value_parser = parse_tokens)]
    tokens: U256,
}

/// Result of a subcommand that sends transactions.
#[derive(Debug, Serialize)]
struct Done {
    dry_run: bool,
    owner: Address,
    /// Id of the validator, once it has one.
    validator: Option<u32>,
    /// For an exiting validator, how long its node must keep running.
    leaves: Option<String>,
    /// Set after a key rotation.
    new_key_from_epoch: Option<u64>,
    /// The validator's pending events. A dry run assumes that the calls are sent now.
    expected: Vec<Expected>,
    steps: Vec<Step>,
}

impl ValidatorCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let mut new_key_from_epoch = None;
        let event = self.event();
        let owner = match self {
            Self::List(args) => return args.run(chain, output).await,
            Self::Show(args) => return args.run(chain, output).await,
            Self::Sweep(args) => return args.run(chain, output).await,
            Self::Register { key, checks, node, stake, signer_key } => {
                let node_id = node.id(chain)?;
                let voting = match (signer_key, chain.node()?) {
                    (Some(file), _) => {
                        Some(Box::new(ande_signing::keys::read_validator_key(&file)?) as _)
                    }
                    (None, Some(node)) => Some(voting_key::open(&node)?),
                    (None, None) => None,
                };
                let owner = key.open(chain).await?;
                ensure!(
                    owner.validator().await?.is_none(),
                    "{} already owns a validator; to add stake, run `ande validator top-up`",
                    owner.address
                );
                checks.read(chain)?.registering(&owner, (node_id, &node.endpoint)).await?;
                owner.register(node_id, node.endpoint, stake.tokens, voting.as_deref()).await?;
                owner
            }
            Self::TopUp { key, checks, stake } => {
                let owner = key.open(chain).await?;
                checks.read(chain)?.staking(&owner).await?;
                owner.top_up(stake.tokens).await?;
                owner
            }
            Self::Exit { key, checks } => {
                let owner = key.open(chain).await?;
                checks.read(chain)?.exiting(&owner).await?;
                owner.duty(Duty::Exit).await?
            }
            Self::Claim { key } => timed_duty(chain, &key, Duty::Claim).await?,
            Self::Unjail { key, checks } => {
                checks.read(chain)?.returning().await?;
                timed_duty(chain, &key, Duty::Unjail).await?
            }
            Self::ConfirmPresence { key, checks } => {
                checks.read(chain)?.returning().await?;
                key.open(chain).await?.duty(Duty::ConfirmPresence).await?
            }
            Self::ApproveRemoval { key, who } => {
                let owner = key.open(chain).await?;
                owner.approve_removal(&who).await?;
                if let Ok(Some(removal)) = open_removal(&owner.deployment).await {
                    note(&removal.describe());
                }
                owner
            }
            Self::RotateSigner { key, new_key } => {
                let owner = key.open(chain).await?;
                new_key_from_epoch = owner.rotate(&new_key.read().await?).await?;
                owner
            }
            Self::Offer { key, to } => {
                let owner = key.open(chain).await?;
                owner.offer(to).await?;
                owner
            }
            Self::Accept { key, checks, who } => {
                let owner = key.open(chain).await?;
                checks.read(chain)?.earning(&owner).await?;
                owner.accept(&who).await?;
                owner
            }
            Self::Update { key, checks, node } => {
                let node_id = node.id(chain)?;
                let owner = key.open(chain).await?;
                checks.read(chain)?.publishing(&owner, (node_id, &node.endpoint)).await?;
                owner.update(node_id, node.endpoint).await?;
                owner
            }
        };
        // Show the sent transactions even if this read fails, or the user would send them again.
        let mut registered = owner.registered().await.unwrap_or_else(|error| {
            note(&format!("cannot read the validator's current state: {error}"));
            None
        });
        let leaves = registered.as_ref().and_then(RegisteredValidator::leaving);
        let forecast = annotate(chain, &owner.deployment, registered.as_mut_slice()).await;
        let (validator, expected) = registered.map(|it| (it.id, it.expected)).unzip();
        let (mut expected, dry_run) = (expected.unwrap_or_default(), !owner.sender.sends());
        // A validator's record shows neither a planned call nor a pending weight.
        let unrecorded = event.filter(|event| dry_run || *event == Event::ChangesWeight);
        expected.extend(forecast.zip(unrecorded).map(|(it, event)| it.if_sent_now(event)));
        // The output of a dry run has only commands, which a shell can run.
        for it in expected.iter().filter(|_| dry_run) {
            note(&format!("if this is sent now, the validator {}", it.describe()));
        }
        let done = Done {
            dry_run,
            owner: owner.address,
            validator,
            leaves,
            new_key_from_epoch,
            expected,
            steps: owner.sender.finish().await?,
        };
        output.show(&done, Done::lines)
    }

    /// Returns the change that the command makes to the next frozen validator set.
    const fn event(&self) -> Option<Event> {
        match self {
            Self::Register { .. } => Some(Event::Joins),
            Self::TopUp { .. } => Some(Event::ChangesWeight),
            Self::Exit { .. } => Some(Event::Leaves),
            Self::Unjail { .. } => Some(Event::ProposesAgain),
            Self::RotateSigner { .. } => Some(Event::ChangesKey),
            _ => None,
        }
    }
}

/// Makes a call that the contract rejects until some time, and notes that time if the call fails.
async fn timed_duty(chain: &ChainArgs, key: &OwnerKey, duty: Duty) -> Result<Owner> {
    let owner = key.open(chain).await?;
    let mut registered = owner.registered().await?;
    annotate(chain, &owner.deployment, registered.as_mut_slice()).await;
    let outlook = registered.map(|it| it.outlook()).unwrap_or_default();
    owner.duty(duty).await.inspect_err(|_| outlook.lines().for_each(note))
}

impl Done {
    fn lines(&self) -> String {
        let mut text = describe(&self.steps);
        if let Some(id) = self.validator.filter(|_| !self.dry_run) {
            text.push_str(&format!("validator {id} of {}\n", self.owner));
        }
        text.extend(self.new_key_from_epoch.map(|epoch| {
            format!(
                "the new key votes from epoch {epoch} on\n\
                 restart the node with it once the last block before that epoch is safe\n"
            )
        }));
        text.extend(self.leaves.iter().map(|words| format!("it leaves {words}\n")));
        let expected = self.expected.iter().filter(|_| !self.dry_run);
        text.extend(expected.map(|it| format!("it {}\n", it.describe())));
        text
    }
}
