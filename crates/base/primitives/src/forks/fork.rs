//! The forks that this program can execute.

use std::{fmt, str::FromStr};

/// A version of Ethereum's rules. Each contains those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fork {
    /// What every chain has from its first block.
    Cancun,
    /// Delegated accounts, a floor for the gas of calldata, BLS12-381, block hashes in the state, requests.
    Prague,
    /// A cap on the gas of a transaction, P-256, `CLZ`, dearer `MODEXP`.
    Osaka,
}

impl Fork {
    /// Those that begin at a time, in order.
    pub const TIMED: [Self; 2] = [Self::Prague, Self::Osaka];
    /// What new networks begin with.
    pub const LATEST: Self = Self::Osaka;

    /// Its name; with `Time` after it that is the key in a genesis file.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Cancun => "cancun",
            Self::Prague => "prague",
            Self::Osaka => "osaka",
        }
    }
}

impl fmt::Display for Fork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Fork {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let all = || [Self::Cancun].into_iter().chain(Self::TIMED);
        all().find(|fork| fork.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
            format!("the forks are {}", all().map(Self::name).collect::<Vec<_>>().join(", "))
        })
    }
}
