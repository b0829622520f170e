//! The keys of `network.toml` and their types. `docs/reference/network-file.md` describes them.
//!
//! A required key defaults to an empty value, so that the checks report all missing keys together.
//! An amount is an integer or a string, and an address is a string whose checksum is checked later.

use ande_config::RawData;
use ande_l1::Finality;
use serde::Deserialize;
use toml::{Table, Value};

/// Declares tables in which every key may be absent, and no other key may be present.
macro_rules! tables {
    ($($table:ident { $($key:ident: $type:ty,)* })*) => {$(
        #[derive(Default, Deserialize)]
        #[serde(default, deny_unknown_fields, expecting = "a table with keys")]
        pub(super) struct $table { $(pub(super) $key: $type,)* }
    )*};
}

tables! {
    File {
        name: String,
        deployer: String,
        l1: L1,
        chain: Chain,
        owner: Owner,
        validators: Validators,
        stake_token: StakeToken,
        bridge: Option<Bridge>,
        batches: Batches,
        sponsor: Option<Sponsor>,
        pools: Pools,
        fees: Option<Table>,
    }
    L1 { chain_id: u64, finality: Option<Finality>, }
    Chain {
        id: u64,
        block_time_ms: Option<u64>,
        heartbeat_ms: Option<u64>,
        gas_limit: Option<u64>,
        rotation_interval: Option<u64>,
        windows_per_epoch: Option<u64>,
        imported_state: Option<String>,
    }
    Owner {
        proposers: Vec<String>,
        executors: Vec<String>,
        timelock_hours: Option<u64>,
        guardian: String,
        fork_notice_days: Option<u64>,
    }
    Validators {
        owners: Vec<String>,
        min_stake: Option<Value>,
        max: Option<u64>,
        slash_sink: Option<Value>,
    }
    StakeToken {
        address: Option<String>,
        name: Option<String>,
        symbol: Option<String>,
        per_validator: Option<Value>,
        recipients: Option<Vec<Recipient>>,
    }
    Recipient { address: String, amount: Option<Value>, }
    Bridge {
        attesters: Vec<Attester>,
        threshold: Option<u64>,
        withdrawal_delay_seconds: Option<u64>,
        deposit_cap_ether: Option<Value>,
        token_caps: Vec<TokenCap>,
    }
    TokenCap { address: String, amount: Option<Value>, decimals: Option<u64>, }
    Attester { address: String, url: String, }
    Batches { data: Option<RawData>, interval_ms: Option<u64>, }
    Sponsor {
        delay_seconds: Option<u64>,
        max_fee_ether: Option<Value>,
        daily_limit_ether: Option<Value>,
    }
    Pools { factory: bool, }
}
