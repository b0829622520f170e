//! The parts of requests that several cases share. `call` is the number of a call in its batch.

use alloy_primitives::{Address, B256, U64, U256};
use serde_json::{Value, json};

use super::{
    chain::{Chain, Included, transaction_gas},
    programs::{PICKY, RARE, slow_input},
};

fn word(number: usize) -> B256 {
    U256::from(number).into()
}

impl Chain {
    /// Returns a withdrawal in a block of logs. Consecutive calls name different blocks.
    pub(super) fn beside_logs(&self, call: usize) -> Included {
        self.beside_logs[call % self.beside_logs.len()]
    }

    pub(super) fn with_logs(&self, call: usize) -> Included {
        self.with_logs[call % self.with_logs.len()]
    }

    pub(super) fn full(&self, call: usize) -> Included {
        self.in_full_blocks[call % self.in_full_blocks.len()]
    }

    /// Returns a call with 5 million gas × size.
    pub(super) fn call(&self, to: Address) -> Value {
        json!({ "to": to, "gas": U64::from(5_000_000 * self.size), "input": slow_input(0) })
    }

    /// Returns a call that needs nearly the maximum gas of a transaction at size 10.
    pub(super) fn hard_to_estimate(&self) -> Value {
        let least_gas = transaction_gas(self.size) - 200_000;
        json!({ "from": self.hoarder, "to": PICKY, "input": slow_input(least_gas) })
    }

    /// Returns 102 × size slots that the history has written.
    pub(super) fn slots(&self) -> Vec<B256> {
        (1..=102 * self.size).map(|slot| word(97 * slot)).collect()
    }

    /// Returns a filter over the whole chain with 100 × size addresses, one of which has a log in each
    /// transaction with many logs.
    pub(super) fn rare_logs(&self) -> Value {
        let unused = (1..100 * self.size).map(|number| Address::from_word(word(number)));
        json!({ "fromBlock": "0x1", "address": Vec::from_iter(unused.chain([RARE])) })
    }

    /// Returns a filter over the whole chain with 100 × size topics in each position, and no match.
    pub(super) fn no_logs(&self) -> Value {
        let topics: Vec<_> = (0..100 * self.size).map(word).collect();
        json!({ "fromBlock": "0x1", "topics": [topics, topics, topics, topics] })
    }
}
