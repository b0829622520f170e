//! `ande config`: shows or validates a node's effective configuration.

use ande_client::text::{note, table};
use ande_config::{Overrides, Setting};
use clap::Subcommand;
use eyre::Result;
use serde_json::{Value, json};

use crate::{config_file::ConfigFile, output::Output};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Show every value and its source: default, file, environment or network file
    ///
    /// URLs are cut to scheme, host and port, because the rest may contain a secret.
    #[command(after_help = "Example:\n  ande config show --config node.toml")]
    Show(ConfigFile),
    /// Report all invalid values; `ande doctor` also checks keys, ports, contracts, clock and disk
    #[command(after_help = "Example:\n  ande config check --config node.toml")]
    Check(ConfigFile),
}

impl ConfigCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self {
            Self::Show(file) => {
                let settings = ande_config::explain(&file.path)?;
                output.show(&settings, |_| lines(&settings))
            }
            Self::Check(file) => {
                let config = ande_config::load(&file.path, &Overrides::default())?;
                let genesis = ande_config::genesis_hash(&config)?;
                ande_membership::check_fallback(&config).await?;
                let remarks = ande_preflight::remarks(&config);
                remarks.iter().for_each(|remark| note(remark));
                let answer = json!({ "usable": true, "genesis_hash": genesis, "remarks": remarks });
                output.show(&answer, |_| {
                    format!("the configuration is valid\ngenesis hash {genesis}\n")
                })
            }
        }
    }
}

fn lines(settings: &[Setting]) -> String {
    let row = |setting: &Setting| {
        let value = match &setting.value {
            Value::Null => "-".to_owned(),
            value => value.to_string(),
        };
        vec![setting.key.clone(), setting.origin.clone(), value]
    };
    table(&["KEY", "FROM", "VALUE"], &settings.iter().map(row).collect::<Vec<_>>())
}
