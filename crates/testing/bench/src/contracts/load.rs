//! The loads, and what each sender of a load does.

use std::fmt;

use clap::ValueEnum;
use serde::Serialize;

/// The number of pools in the loads with many pools, for each version of Uniswap.
pub(super) const POOLS: usize = 64;
/// The number of user operations in an ERC-4337 bundle.
pub(super) const BUNDLE: usize = 5;

/// A kind of traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Load {
    /// ERC-20 transfers, half of them to new holders.
    Erc20,
    /// Uniswap v2 swaps on one pool.
    V2One,
    /// Uniswap v2 swaps on 64 pools.
    V2Many,
    /// Uniswap v3 swaps on one pool.
    V3One,
    /// Uniswap v3 swaps on 64 pools.
    V3Many,
    /// ERC-721 mints in one collection.
    Nft,
    /// ERC-4337 bundles of five ERC-20 transfers from smart accounts.
    Erc4337,
    /// 45 % ERC-20 transfers, 20 % v2 swaps, 20 % v3 swaps, 10 % mints and 5 % bundles.
    Mix,
}

/// The action that one sender takes in each of its transactions.
#[derive(Clone, Copy, Debug)]
pub(super) enum Role {
    Transfer,
    /// Swaps on the v2 pool with this index.
    SwapV2(usize),
    /// Swaps on the v3 pool with this index.
    SwapV3(usize),
    Mint,
    Bundle,
}

impl Load {
    /// Returns the size of a burst as a multiple of `--mgas`. Transfers and mints spend most of their
    /// gas on storage, which takes little time, so their bursts need more gas to span many blocks.
    pub(super) const fn burst_factor(self) -> f64 {
        match self {
            Self::Erc20 => 2.0,
            Self::Nft => 3.0,
            _ => 1.0,
        }
    }

    /// Returns the roles of the senders, for a load with this many users. A bundler serves
    /// [`BUNDLE`] users, so the load of bundles has fewer senders.
    pub(super) fn roles(self, users: usize) -> impl Iterator<Item = Role> {
        let senders = if self == Self::Erc4337 { users.div_ceil(BUNDLE) } else { users };
        (0..senders).map(move |sender| match self {
            Self::Erc20 => Role::Transfer,
            Self::V2One => Role::SwapV2(0),
            Self::V2Many => Role::SwapV2(sender % POOLS),
            Self::V3One => Role::SwapV3(0),
            Self::V3Many => Role::SwapV3(sender % POOLS),
            Self::Nft => Role::Mint,
            Self::Erc4337 => Role::Bundle,
            Self::Mix => match sender % 20 {
                0..9 => Role::Transfer,
                9..13 => Role::SwapV2(sender % POOLS),
                13..17 => Role::SwapV3(sender % POOLS),
                17..19 => Role::Mint,
                _ => Role::Bundle,
            },
        })
    }
}

impl Role {
    /// Returns the number of logs that a successful transaction emits.
    pub(super) const fn logs(self) -> usize {
        match self {
            Self::Transfer | Self::Mint => 1,
            // Two transfers, `Sync` and `Swap`.
            Self::SwapV2(_) => 4,
            // Two transfers and `Swap`.
            Self::SwapV3(_) => 3,
            // `BeforeExecution`, and a transfer and `UserOperationEvent` for each operation.
            Self::Bundle => 1 + 2 * BUNDLE,
        }
    }
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}
