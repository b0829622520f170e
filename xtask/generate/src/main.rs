//! Makes the files of the repository that are made from others, and asks Prometheus' own tool about
//! them. Apart from the tasks, whose first build must be quick: this program brings a compiler of
//! contracts along.

mod contracts;
mod gas;
mod layout;
mod load_balancer;
mod monitoring;
mod site;
mod upgrade;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::{Parser, Subcommand};

#[derive(Debug, Parser)]
#[command(about = "Makes files from others; `cargo xtask gen` runs it")]
struct Cli {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    /// Bindings, storage layouts and the gas page of the contracts.
    Contracts {
        /// Write nothing; fail when a file differs.
        #[arg(long)]
        check: bool,
    },
    /// Rules, alerts, runbooks, dashboards and the testnet's load balancer.
    Operations {
        /// Write nothing; fail when a file differs.
        #[arg(long)]
        check: bool,
    },
    /// Let promtool check rules, alerts and the queries of dashboards.
    Promtool,
    /// The documentation site.
    Site {
        /// Directory for the site and its staged sources.
        dir: PathBuf,
        /// Check the results of common searches with this headless Chromium.
        #[arg(long)]
        browser: Option<PathBuf>,
    },
    /// Ask a Prometheus that watches a live network for every panel and every recording rule.
    Live {
        /// Address of Prometheus.
        prometheus: String,
    },
}

/// Root of the repository, also when another checkout has built this program.
fn root() -> PathBuf {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR");
    let manifest = manifest.as_deref().map_or(Path::new(env!("CARGO_MANIFEST_DIR")), Path::new);
    manifest.ancestors().nth(2).unwrap_or(manifest).to_path_buf()
}

fn main() -> ExitCode {
    let done = match Cli::parse().what {
        What::Contracts { check } => contracts::generate(check),
        What::Operations { check } => {
            monitoring::generate(check).and_then(|()| load_balancer::generate(check))
        }
        What::Promtool => monitoring::promtool(),
        What::Site { dir, browser } => site::build(&dir, browser.as_deref()),
        What::Live { prometheus } => monitoring::live(&prometheus),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
