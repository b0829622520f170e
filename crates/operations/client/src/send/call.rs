//! The description of a contract call, from which its `cast` command and its transaction derive.

use alloy::{
    dyn_abi::{DynSolType, DynSolValue},
    hex,
    primitives::{Address, Bytes, U256},
    rpc::types::TransactionRequest,
    sol_types::SolCall,
};
use url::Url;

/// A call that a command sends, prints or writes to a Safe batch.
#[derive(Clone, Debug)]
pub struct Call {
    /// The contract.
    pub to: Address,
    /// The calldata.
    pub input: Bytes,
    /// In wei.
    pub value: U256,
    /// The function's signature, unless the calldata came encoded.
    signature: Option<&'static str>,
    /// The gas limit, if it must not be estimated.
    pub(super) gas: Option<u64>,
    /// The gas that is added to the estimate.
    pub(super) extra_gas: u64,
    /// The rollup's chain ID, or `None` for a call on L1.
    pub(super) chain_id: Option<u64>,
}

impl Call {
    /// Describes a call of a function of the contract at `to`.
    pub fn new<C: SolCall>(to: Address, call: &C) -> Self {
        Self { signature: Some(C::SIGNATURE), ..Self::raw(to, call.abi_encode().into()) }
    }

    /// Describes a call whose calldata is already encoded.
    pub const fn raw(to: Address, input: Bytes) -> Self {
        Self {
            to,
            input,
            value: U256::ZERO,
            signature: None,
            gas: None,
            extra_gas: 0,
            chain_id: None,
        }
    }

    /// Sends `value` wei with the call.
    pub fn value(self, value: U256) -> Self {
        Self { value, ..self }
    }

    /// Sets the gas limit.
    pub fn gas(self, gas: u64) -> Self {
        Self { gas: Some(gas), ..self }
    }

    /// Adds gas to the estimate, for a call that does more if another one comes first in its block.
    pub fn extra_gas(self, extra_gas: u64) -> Self {
        Self { extra_gas, ..self }
    }

    /// Makes this a call on the rollup with this chain ID. A node that claimed the ID of another
    /// chain would otherwise get a signature that spends the account's ether there.
    pub fn chain_id(self, chain_id: u64) -> Self {
        Self { chain_id: Some(chain_id), ..self }
    }

    /// Formats the `cast send` command, without a key.
    pub fn cast(&self, url: &Url) -> String {
        let chain = self.chain_id.map(|id| format!(" --chain {id}")).unwrap_or_default();
        format!("cast send {}{chain} --rpc-url {}", self.cast_arguments(), quoted(url.as_str()))
    }

    /// Formats the contract, the function and its arguments as `cast send` takes them.
    pub(super) fn cast_arguments(&self) -> String {
        let mut words = vec![self.to.to_string()];
        words.extend(self.decoded().unwrap_or_else(|| vec![self.input.to_string()]));
        words.extend((!self.value.is_zero()).then(|| format!("--value {}", self.value)));
        words.extend(self.gas.map(|gas| format!("--gas-limit {gas}")));
        words.join(" ")
    }

    /// Builds the unsigned transaction from the account `from`.
    #[must_use]
    pub fn request(&self, from: Address) -> TransactionRequest {
        let request = TransactionRequest {
            gas: self.gas,
            chain_id: self.chain_id,
            ..TransactionRequest::default()
        };
        request.from(from).to(self.to).input(self.input.clone().into()).value(self.value)
    }

    /// Returns the signature and the arguments as shell words, if all arguments have a plain form.
    fn decoded(&self) -> Option<Vec<String>> {
        let signature = self.signature?;
        let types = DynSolType::parse(signature.get(signature.find('(')?..)?).ok()?;
        let arguments = types.abi_decode_params(self.input.get(4..)?).ok()?;
        let words = arguments.as_tuple()?.iter().map(|argument| Some(quoted(&plain(argument)?)));
        [Some(quoted(signature))].into_iter().chain(words).collect()
    }
}

/// Formats an argument for `cast`. Arrays and structs stay encoded, because they are long and
/// `cast` has quoting rules of its own inside them.
fn plain(argument: &DynSolValue) -> Option<String> {
    Some(match argument {
        DynSolValue::Address(address) => address.to_string(),
        DynSolValue::Bool(flag) => flag.to_string(),
        DynSolValue::Uint(number, _) => number.to_string(),
        DynSolValue::FixedBytes(word, size) => hex::encode_prefixed(word.get(..*size)?),
        DynSolValue::Bytes(bytes) => hex::encode_prefixed(bytes),
        DynSolValue::String(text) => text.clone(),
        _ => return None,
    })
}

/// Quotes a word for a POSIX shell.
pub fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:@%+=,".contains(c);
    match !word.is_empty() && word.chars().all(plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

#[cfg(test)]
mod tests {
    use alloy::{primitives::FixedBytes, sol};

    use super::*;

    sol! {
        function none();
        function text(string text);
        function many(address who, uint32 id, bool flag, bytes2 tag, bytes data);
        function list(uint8[] numbers);
    }

    #[test]
    fn the_cast_arguments_are_decoded_from_the_calldata() {
        let to = Address::repeat_byte(0x11);
        let (tag, data) = (FixedBytes([1, 2]), Bytes::from([0xab]));
        let many = Call::new(to, &manyCall { who: to, id: 7, flag: true, tag, data });
        let list = Call::new(to, &listCall { numbers: vec![1] });
        for (expected, call) in [
            (format!("'many(address,uint32,bool,bytes2,bytes)' {to} 7 true 0x0102 0xab"), many),
            ("'text(string)' 'a b'".into(), Call::new(to, &textCall { text: "a b".into() })),
            (
                "'none()' --value 5 --gas-limit 9".into(),
                Call::new(to, &noneCall {}).value(U256::from(5)).gas(9),
            ),
            (list.input.to_string(), list),
        ] {
            assert_eq!(call.cast_arguments(), format!("{to} {expected}"));
        }
    }

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(quoted("https://a.example:8545"), "https://a.example:8545");
        assert_eq!(quoted("it's $HOME"), "'it'\\''s $HOME'");
        assert_eq!(quoted(""), "''");
    }
}
