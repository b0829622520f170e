//! `ande config`: the configuration of a node, as it would use it.

use ande_node::config::{self, Overrides, Setting};
use clap::Subcommand;
use eyre::Result;
use serde_json::{Value, json};

use crate::{
    config_file::ConfigFile,
    output::{Output, note, table},
};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Every value with the layer that set it: default, file or environment
    ///
    /// Of endpoints only scheme, host and port are shown: the rest may be a secret.
    #[command(after_help = "Example:\n  ande config show --config node.toml")]
    Show(ConfigFile),
    /// Say everything that is wrong with the values; `ande doctor` reads the keys and looks at the world too
    #[command(after_help = "Example:\n  ande config check --config node.toml")]
    Check(ConfigFile),
}

impl ConfigCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self {
            Self::Show(file) => {
                let settings = config::explain(&file.path)?;
                let older = settings.iter().filter_map(Setting::by_older_name);
                let all: Vec<_> = settings.iter().cloned().chain(older).collect();
                output.show(&all, |_| lines(&settings))
            }
            Self::Check(file) => {
                let config = config::load(&file.path, &Overrides::default())?;
                ande_node::genesis_hash(&config)?;
                ande_node::check_fallback(&config).await?;
                let remarks = ande_node::remarks(&config);
                remarks.iter().for_each(|remark| note(remark));
                let answer = json!({ "usable": true, "remarks": remarks });
                output.show(&answer, |_| "the configuration is usable\n".to_owned())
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
        vec![setting.key.clone(), setting.origin.to_owned(), value]
    };
    table(&["KEY", "FROM", "VALUE"], &settings.iter().map(row).collect::<Vec<_>>())
}
