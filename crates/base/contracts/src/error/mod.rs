//! Decodes the revert data of the contracts into sentences.

mod sentences;

use alloy::{
    primitives::{Bytes, hex},
    sol_types::{Panic, Revert, SolError as _, SolInterface as _},
};

pub use self::sentences::Ande::AndeErrors as ContractError;
use self::sentences::{name, quoted, sentence};

impl core::fmt::Display for ContractError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // These arms handle the arguments that stand for "none" instead of a time or a bound.
        match self {
            Self::TooEarly(it) if it.earliest.is_zero() => {
                f.write_str("this is not possible yet, and no time is set for it")
            }
            Self::NotUnlocked(it) if it.unlockTime.is_zero() => f.write_str(
                "the stake is locked until the validator has left, its last epoch has ended on L1, \
                 and the unbonding delay has passed",
            ),
            Self::NotEscapable(it) if it.at == 0 => {
                f.write_str("no forced transaction is pending, so an escape is not possible")
            }
            Self::ParamOutOfBounds(it)
                if it.min > it.max && it.key.starts_with(b"minValidators") =>
            {
                write!(f, "minValidators is {}, but there are only {} validators", it.min, it.max)
            }
            Self::ParamOutOfBounds(it) if it.min > it.max || it.max.is_zero() => {
                write!(f, "the contract does not accept {} with this value", name(it.key))
            }
            Self::ParamOutOfBounds(it) if it.min == it.max => {
                write!(f, "{} must be {}", name(it.key), it.min)
            }
            other => f.write_str(&sentence(other)),
        }
    }
}

/// A contract call that reverted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reverted {
    /// The returned bytes.
    pub data: Bytes,
    /// The error, when it is one of the contracts'.
    pub error: Option<Box<ContractError>>,
}

impl Reverted {
    /// Decodes revert data; any bytes are accepted.
    #[must_use]
    pub fn decode(data: Bytes) -> Self {
        let error = ContractError::abi_decode(&data).ok().map(Box::new);
        Self { data, error }
    }
}

impl core::fmt::Display for Reverted {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        if let Some(error) = &self.error {
            return error.fmt(f);
        }
        if let Ok(revert) = Revert::abi_decode(&self.data) {
            return write!(f, "reverted with {}", quoted(revert.reason));
        }
        if let Ok(panic) = Panic::abi_decode(&self.data) {
            return write!(f, "reverted with panic {:#x}", panic.code);
        }
        if self.data.is_empty() {
            return f.write_str("reverted without a reason");
        }
        let shown = &self.data[..self.data.len().min(68)];
        write!(f, "reverted with unknown data 0x{}", hex::encode(shown))
    }
}

impl core::error::Error for Reverted {}

#[cfg(test)]
mod tests {
    use std::{
        fs,
        path::{Path, PathBuf},
    };

    use alloy::{
        json_abi::ContractObject,
        primitives::{B256, U256},
    };

    use super::{sentences::Ande, *};

    const REMEDY: &str = "has no sentence; add a line to src/error/sentences.rs";

    fn files(dir: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
        entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
    }

    fn texts(dir: &str) -> impl Iterator<Item = String> {
        let files = files(&Path::new(env!("CARGO_MANIFEST_DIR")).join(dir));
        assert!(!files.is_empty(), "{dir}");
        files.into_iter().map(|file| fs::read_to_string(file).unwrap())
    }

    /// Decodes the error of this selector with zero for every argument.
    fn with_zeros(selector: [u8; 4]) -> Reverted {
        Reverted::decode([&selector[..], &[0; 256]].concat().into())
    }

    #[test]
    fn every_error_of_every_abi_has_a_sentence() {
        for text in texts("abi") {
            let object: ContractObject = serde_json::from_str(&text).unwrap();
            for error in object.abi.unwrap().errors() {
                let reverted = with_zeros(error.selector().0);
                assert!(reverted.error.is_some(), "{} {REMEDY}", error.signature());
                let text = reverted.to_string();
                assert!(text.contains(' ') && !text.contains(&error.name), "{text}");
            }
        }
    }

    /// Some contracts, such as the timelock, have no ABI file.
    #[test]
    fn every_error_in_the_sources_has_a_sentence() {
        let known: Vec<_> =
            ContractError::selectors().map(|it| format!("{:?}", with_zeros(it).error)).collect();
        for text in texts("../../../contracts/src") {
            for declared in text.lines().filter_map(|line| line.trim().strip_prefix("error ")) {
                let (name, _) = declared.split_once('(').unwrap();
                let variant = format!("Some({name}(");
                assert!(known.iter().any(|it| it.starts_with(&variant)), "{name} {REMEDY}");
            }
        }
    }

    #[test]
    fn sentences_show_dates_and_names_and_explain_a_zero() {
        let text = |error: Vec<u8>| Reverted::decode(error.into()).to_string();
        let locked =
            |time: u64| text(Ande::NotUnlocked { unlockTime: U256::from(time) }.abi_encode());
        assert_eq!(
            locked(86_400),
            "the stake is locked until 86400 (Fri, 02 Jan 1970 00:00:00 GMT)"
        );
        assert!(locked(0).starts_with("the stake is locked until the validator has left"));
        assert_eq!(
            text(Ande::TooFrequent { nextEpoch: 1 }.abi_encode()),
            "the last such change is too recent; try again in epoch 1"
        );
        assert!(text(Ande::WrongStatus { id: 2, status: 2 }.abi_encode()).contains("2 is jailed"));
        let bounds = |key: &str, min: u8, max: u8| {
            let (key, min, max) =
                (B256::right_padding_from(key.as_bytes()), U256::from(min), U256::from(max));
            text(Ande::ParamOutOfBounds { key, min, max }.abi_encode())
        };
        assert_eq!(bounds("delay", 1, 7), "\"delay\" is not between 1 and 7");
        assert_eq!(bounds("delay", 7, 7), "\"delay\" must be 7");
        assert_eq!(bounds("typo", 1, 0), "the contract does not accept \"typo\" with this value");
        assert!(bounds("minValidators", 4, 3).ends_with("there are only 3 validators"));
    }

    #[test]
    fn revert_data_becomes_text() {
        let parent =
            Ande::WrongParent { expected: B256::repeat_byte(1), got: B256::repeat_byte(2) };
        let reverted = Reverted::decode(parent.abi_encode().into());
        assert_eq!(reverted.error, Some(Box::new(ContractError::WrongParent(parent))));
        assert!(reverted.to_string().contains("the parent batch on L1 is 0x0101"));
        assert_eq!(Reverted::decode(Bytes::new()).to_string(), "reverted without a reason");
        assert_eq!(
            Reverted::decode(Bytes::from_static(&[1, 2, 3])).to_string(),
            "reverted with unknown data 0x010203"
        );
        let text = Revert::from("no\nway").abi_encode();
        assert_eq!(Reverted::decode(text.into()).to_string(), "reverted with \"no\\nway\"");
    }
}
