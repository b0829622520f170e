//! `cargo xtask soak`: long fault campaigns on clusters, and more fuzzing of the contracts.

use std::time::{SystemTime, UNIX_EPOCH};

use eyre::Result;

use crate::{
    check::{AS_TESTS, FEATURES, PRODUCT},
    setup,
    steps::{cargo, forge, step},
};

/// The cluster tests that inject many faults in a row. The checks leave them out, and run the
/// shorter test of the same feature that stands beside each.
pub(crate) const CAMPAIGNS: [&str; 11] = [
    // censorship::a_censor_loses_its_window, and membership::downtime
    "censorship::persistent_censors",
    // bridge::documented
    "bridge::history::",
    // monitoring::machines, and promtool's test of every alert
    "monitoring::processes::",
    "monitoring::ordering::",
    // crashes
    "posting::poster_killed_at_every_step",
    // modes::nobody_waits_for_a_leader_that_is_gone
    "proposer::proposer_killed_ten_times",
    // restarts::a_rolling_restart
    "restarts::clients_of_the_load_balancer_notice_no_fault",
    // signers::standby::a_standby
    "signers::standby::two_hundred_random_faults",
    // membership::downtime::validator_that_is_down
    "membership::downtime::outages_of_the_whole_network",
    // the simulator, and outage::a_backlog
    "outage::blocks_go_on_without_the_settlement_chain",
    // the simulator, and the engine's byzantine_peers
    "flood::a_flooding_peer_is_banned_and_the_chain_goes_on",
];

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Seed of a run to repeat. By default the current time is the seed.
    #[arg(long)]
    seed: Option<u64>,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    let seed = options.seed.unwrap_or(now).to_string();
    println!("==> repeat this run with: cargo xtask soak --seed {seed}");
    setup::checks()?;
    step(
        "fuzz and invariant tests of the contracts",
        forge().args(["test", "--fuzz-seed", &seed]).env("FOUNDRY_PROFILE", "ci"),
    )?;
    let product = |command| {
        let mut cargo = cargo();
        cargo.args([command, "--locked"]).args(PRODUCT).args(FEATURES).args(["--test", "cluster"]);
        cargo
    };
    step("build the node and the tests", product("build").arg("--bins").args(AS_TESTS))?;
    step(
        "fault campaigns on clusters",
        product("test")
            .args(["--", "--nocapture", "--test-threads", "1"])
            .args(CAMPAIGNS)
            .env("HISTORY_SEED", &seed),
    )
}
