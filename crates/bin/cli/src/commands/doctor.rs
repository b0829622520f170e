//! `ande doctor`: prints the findings about a node.

use std::time::Duration;

use alloy::primitives::U256;
use ande_ops::doctor::{Doctor, Findings, Severity};
use ande_util::amount::{ETHER, parse_wei};
use clap::Args;
use eyre::{Result, eyre};
use humantime::parse_duration;
use serde_json::json;

use crate::{
    config_file::ConfigFile,
    output::{BadNews, Output},
};

#[derive(Debug, Args)]
#[command(
    after_help = "All checks are read-only and safe to run beside a running node. Exits with code \
    3 if it finds a fault, and with 0 otherwise, also after warnings. A running node that is not \
    ready is a fault, and so is a failed last run.\n\n\
    Examples:\n  \
    ande doctor --config node.toml\n  \
    ande doctor --config node.toml --json"
)]
pub(crate) struct DoctorArgs {
    #[command(flatten)]
    file: ConfigFile,
    /// Minimum free disk space for the data directory, in MiB
    #[arg(long, value_name = "MIB", default_value_t = 2_048)]
    min_free: u64,
    /// Minimum L1 balance of the batch poster, in thousandths of the L1's native coin, or with a
    /// unit such as 0.05ether
    #[arg(long, value_name = "MILLI", default_value = "50", value_parser = parse_balance)]
    min_balance: U256,
    /// Timeout for each request
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    timeout: Duration,
}

fn parse_balance(text: &str) -> Result<U256> {
    parse_wei(text, ETHER - 3).map_err(|error| eyre!("{error}; write 50 or 0.05ether"))
}

impl DoctorArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let Self { file, min_free, min_balance, timeout } = self;
        let findings = Doctor { min_free, min_balance, timeout }.run(&file.path).await;
        let result = json!({ "healthy": !findings.has_fault(), "findings": findings.0 });
        output.show(&result, |_| text(&findings))?;
        if findings.has_fault() { Err(BadNews.into()) } else { Ok(()) }
    }
}

fn text(findings: &Findings) -> String {
    if findings.0.is_empty() {
        return "no problems found\n".to_owned();
    }
    let mut text = String::new();
    for finding in &findings.0 {
        let word = match finding.severity {
            Severity::Fault => "fault",
            Severity::Warning => "warning",
            Severity::Note => "note",
        };
        text.push_str(&format!(
            "{word} [{}] {}\n    {}\n",
            finding.check, finding.what, finding.remedy
        ));
    }
    text
}
