//! Tasks of the repository: `cargo xtask <task>`.

mod bench;
mod check;
mod coverage;
mod deny;
mod devnet;
mod dist;
mod docs;
mod floors;
mod fuzz;
mod generate;
mod kubernetes;
mod links;
mod model;
mod mutants;
mod prove;
mod reference;
mod rules;
mod setup;
mod sim;
mod soak;
mod steps;
mod terms;
mod testnet;
mod unit;
mod web;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::steps::step;

#[derive(Debug, Parser)]
#[command(name = "cargo xtask", about = "Tasks of the repository")]
struct Cli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Build and run a local network: L1, contracts, validators, load balancer.
    #[command(disable_help_flag = true)]
    Devnet {
        /// Options of the devnet; `cargo xtask devnet --help` lists them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<std::ffi::OsString>,
    },
    /// Build for release and measure one node and a cluster, beside anvil, ethrex and bare revm.
    #[command(disable_help_flag = true)]
    Bench {
        /// Options of the measurement; `cargo xtask bench --help` lists them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<std::ffi::OsString>,
    },
    /// Build the portal's static files, and print their directory.
    Portal,
    /// Make an archive and a Debian package of the binaries.
    Dist(dist::Options),
    /// Run every check: generated files, documentation, contracts, lints, unit and cluster tests.
    Test,
    /// Build the documentation site, and print its address.
    Docs {
        /// Also check the results of common searches in a browser.
        #[arg(long)]
        check: bool,
    },
    /// Run long fault campaigns on clusters, and fuzz the contracts longer, with a new seed.
    Soak(soak::Options),
    /// Fuzz the decoders with libFuzzer; needs a C++ compiler.
    Fuzz(fuzz::Options),
    /// Simulate the Quint models with a new seed, and replay their traces on the real code.
    Model(model::Options),
    /// Simulate validator sets under seeded faults, in virtual time.
    Sim(sim::Options),
    /// Break the contracts in known places; the tests must notice each.
    Mutants {
        /// What to break.
        #[arg(value_parser = ["contracts"])]
        what: String,
        /// Only mutants with one of these in their name.
        filters: Vec<String>,
    },
    /// Run the tests of the contracts and show which lines and branches they reach.
    Coverage {
        /// What to look at.
        #[arg(value_parser = ["contracts"])]
        what: String,
    },
    /// Show what holds in the contracts for all values; needs Python 3.
    Prove {
        /// What to look at.
        #[arg(value_parser = ["contracts"])]
        what: String,
    },
    /// Write the files that are made from others: bindings of the contracts, rules, alerts, runbooks,
    /// dashboards, the testnet's load balancer, the references of commands, configuration, errors and
    /// `ande_*` methods.
    Gen {
        /// Write nothing; fail when a file differs.
        #[arg(long)]
        check: bool,
    },
    /// Ask a Prometheus that watches a live network for every panel and every recording rule.
    CheckMonitoring {
        /// Address of Prometheus.
        #[arg(long, default_value = "http://127.0.0.1:9093")]
        prometheus: String,
    },
}

fn generated(check: bool) -> eyre::Result<()> {
    setup::contracts()?;
    generate::build()?;
    let check_flag: &[&str] = if check { &["--check"] } else { &[] };
    for what in ["operations", "contracts"] {
        step(what, &mut generate::command(&[&[what], check_flag].concat()))?;
    }
    if check {
        rules::check()?;
    }
    reference::generate(check)
}

fn main() -> ExitCode {
    let done = match Cli::parse().task {
        Task::Devnet { args } => devnet::run(&args),
        Task::Bench { args } => bench::run(&args),
        Task::Portal => web::portal().map(|dir| {
            println!("{}", dir.display());
            ExitCode::SUCCESS
        }),
        Task::Test => check::run().map(|()| ExitCode::SUCCESS),
        Task::Docs { check } => {
            generate::build().and_then(|()| docs::build(check)).map(|()| ExitCode::SUCCESS)
        }
        Task::Soak(options) => soak::run(&options).map(|()| ExitCode::SUCCESS),
        Task::Mutants { what: _, filters } => {
            setup::contracts().and_then(|()| mutants::run(&filters)).map(|()| ExitCode::SUCCESS)
        }
        Task::Coverage { what: _ } => {
            setup::contracts().and_then(|()| coverage::run()).map(|()| ExitCode::SUCCESS)
        }
        Task::Prove { what: _ } => {
            setup::contracts().and_then(|()| prove::run()).map(|()| ExitCode::SUCCESS)
        }
        Task::CheckMonitoring { prometheus } => generate::build()
            .and_then(|()| step("panels and rules", &mut generate::command(&["live", &prometheus])))
            .map(|()| ExitCode::SUCCESS),
        Task::Fuzz(options) => fuzz::run(&options).map(|()| ExitCode::SUCCESS),
        Task::Model(options) => model::run(&options).map(|()| ExitCode::SUCCESS),
        Task::Sim(options) => sim::run(&options),
        Task::Dist(options) => dist::run(&options).map(|()| ExitCode::SUCCESS),
        Task::Gen { check } => generated(check).map(|()| ExitCode::SUCCESS),
    };
    done.unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::FAILURE
    })
}
