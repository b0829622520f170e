//! One signed transaction, until a block has it or another one with its nonce. Nothing less allows to sign
//! the same again: pools hide what waits, and answers get lost.

use std::time::Duration;

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
    primitives::{Address, B256, Bytes, U64, U256},
    providers::{Provider as _, RootProvider},
    rpc::types::TransactionReceipt,
};
use ande_l1::{Broadcast, classify_refusal};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Deserialize;

use crate::output::note;

/// Time between two looks for its block.
const LOOK: Duration = Duration::from_millis(500);
/// Looks after which it is handed over again: a pool may have dropped it.
const LOOKS_PER_SENDING: u64 = 6;
/// How often in a row that may stay without a confirmation.
const UNCONFIRMED: usize = 20;
/// Looks after which the user hears what is waited for.
const QUIET_LOOKS: u64 = 60;
/// Blocks by which the node that named the nonce may have been behind.
const BEHIND: u64 = 16;

pub(crate) struct Signed<'a> {
    pub(crate) chain: &'a RootProvider,
    pub(crate) from: Address,
    pub(crate) transaction: TxEnvelope,
}

/// Only what the blocks of all chains have.
#[derive(Debug, Deserialize)]
struct Block {
    transactions: Vec<Included>,
}

#[derive(Debug, Deserialize)]
struct Included {
    hash: B256,
    from: Address,
    nonce: Option<U64>,
    to: Option<Address>,
    value: Option<U256>,
    input: Option<Bytes>,
}

impl Signed<'_> {
    /// Its receipt, or that of the same call with other fees. None when another call got the nonce.
    ///
    /// # Errors
    /// It was refused, or the error names its hash.
    pub(crate) async fn send(&self) -> Result<Option<TransactionReceipt>> {
        let since = self.chain.get_block_number().await?.saturating_sub(BEHIND);
        self.hand_over().await?;
        let hash = self.transaction.tx_hash();
        self.wait(since).await.wrap_err_with(|| {
            format!("sent as {hash}, but whether it is in a block is not known; look it up")
        })
    }

    /// Whether the endpoint confirms that it has it. Fails when it says that it will not take it.
    async fn hand_over(&self) -> Result<bool> {
        let sent = self.chain.send_raw_transaction(&self.transaction.encoded_2718()).await;
        let Err(error) = sent else { return Ok(true) };
        let Some(answer) = error.as_error_resp() else { return Ok(false) };
        match classify_refusal(&answer.message) {
            Broadcast::Accepted => Ok(true),
            Broadcast::NonceTooLow => Ok(false),
            Broadcast::Underpriced if answer.message.contains("replace") => Ok(false),
            Broadcast::Unclear(_) => Err(error).wrap_err_with(|| {
                let hash = self.transaction.tx_hash();
                format!("the endpoint did not confirm {hash}; look it up before you try again")
            }),
            _ => Err(error.into()),
        }
    }

    async fn wait(&self, since: u64) -> Result<Option<TransactionReceipt>> {
        let (mut hash, mut looks, mut unconfirmed) = (*self.transaction.tx_hash(), 0, 0);
        loop {
            let is_used =
                self.chain.get_transaction_count(self.from).await? > self.transaction.nonce();
            if let Some(receipt) = self.chain.get_transaction_receipt(hash).await? {
                return Ok(Some(receipt));
            }
            looks += 1;
            if looks % LOOKS_PER_SENDING == 0 {
                match is_used {
                    true => match self.holder_of_nonce(since).await? {
                        // Also when somebody has sped it up with a wallet.
                        holder if holder.hash == hash || self.is_same_call(&holder) => {
                            hash = holder.hash
                        }
                        Included { hash: other, .. } => {
                            note(&format!("{other} took the nonce of {hash}; signing again"));
                            return Ok(None);
                        }
                    },
                    false if self.hand_over().await? => unconfirmed = 0,
                    false => unconfirmed += 1,
                }
                ensure!(unconfirmed < UNCONFIRMED, "the endpoint does not confirm that it has it");
            }
            if looks == QUIET_LOOKS {
                note(&format!("waiting for a block with {hash}"));
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    fn is_same_call(&self, other: &Included) -> bool {
        let own = &self.transaction;
        (other.to, other.value, other.input.as_ref())
            == (own.to(), Some(own.value()), Some(own.input()))
    }

    async fn holder_of_nonce(&self, since: u64) -> Result<Included> {
        let place = (self.from, Some(U64::from(self.transaction.nonce())));
        let mut found = None;
        for number in (since..=self.chain.get_block_number().await?).rev() {
            let block: Option<Block> = self
                .chain
                .client()
                .request("eth_getBlockByNumber", (U64::from(number), true))
                .await?;
            let mut included = block.into_iter().flat_map(|block| block.transactions);
            found = included.find(|it| (it.from, it.nonce) == place);
            if found.is_some() {
                break;
            }
        }
        found.wrap_err("its nonce is used, but by no transaction of the last blocks")
    }
}
