//! `ande payloads`: orders and stores the payloads of an external sequencer.

use std::{net::SocketAddr, path::PathBuf};

use ande_client::{deployment::signer, interrupts::Interrupts, text::note};
use ande_ops::payloads::{Log, Token, serve};
use clap::Args;
use eyre::{Context as _, Result, bail, ensure};
use serde_json::json;
use tokio::net::TcpListener;
use url::Url;

use crate::output::Output;

#[derive(Debug, Args)]
#[command(
    after_help = "Serves GET /health, /leader, /latest and /payload/HEIGHT, and POST /commit and \
    /acknowledge, until Ctrl-C. Run one instance beside each node, all with the same key. The \
    payloads are stored in the log of a contract on the rollup, which the key's first transaction \
    deploys. Do not use the key for anything else.\n\n\
    Examples:\n  \
    ande payloads --key payloads.key\n  \
    ande payloads --key payloads.key --listen 10.0.0.1:8080 --token-file token"
)]
pub(crate) struct PayloadsArgs {
    /// JSON-RPC endpoint of the node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    rpc: Url,
    /// Key file of a funded account on the rollup
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// Address to listen on
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
    /// File with the bearer token that POST /commit requires; mandatory unless --listen is a
    /// loopback address
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

impl PayloadsArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        for remark in ande_config::ignored_variables() {
            note(&remark);
        }
        let token = self.token()?;
        let key = signer(&ande_signing::keys::read_validator_key(&self.key)?);
        let listener = TcpListener::bind(self.listen).await;
        let listener = listener.wrap_err_with(|| format!("cannot listen on {}", self.listen))?;
        let log = Log::open(self.rpc.clone(), key).await.wrap_err_with(|| {
            format!(
                "cannot find or deploy the payload log through the node {}; the key's first \
                 transaction deploys it and needs funds",
                self.rpc
            )
        })?;
        let mut interrupts = Interrupts::new()?;
        let started = json!({ "listen": listener.local_addr()?, "contract": log.address() });
        output.show(&started, |_| {
            format!("http://{} accepts payloads; their log is at {}\n", self.listen, log.address())
        })?;
        serve(listener, log, token, interrupts.next()).await;
        Ok(())
    }

    /// Reads the bearer token for commits. Only a loopback listener may go without one.
    fn token(&self) -> Result<Option<Token>> {
        let Some(file) = &self.token_file else {
            if self.listen.ip().is_loopback() {
                return Ok(None);
            }
            bail!("anyone who can reach {} could commit payloads: add --token-file", self.listen);
        };
        let token = ande_signing::keys::read_password(file)?;
        ensure!(!token.is_empty(), "{} is empty", file.display());
        Ok(Some(Token::new(&token)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn others_than_this_machine_need_a_token() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("token");
        ande_signing::keys::write_secret(&file, "secret\n").unwrap();
        let token = |listen: &str, token_file: Option<&PathBuf>| {
            let args = PayloadsArgs {
                rpc: "http://localhost".parse().unwrap(),
                key: PathBuf::new(),
                listen: listen.parse().unwrap(),
                token_file: token_file.cloned(),
            };
            args.token().map(|token| token.is_some()).ok()
        };
        assert_eq!(token("127.0.0.1:1", None), Some(false));
        assert_eq!(token("[::1]:1", None), Some(false));
        assert_eq!(token("0.0.0.0:1", None), None);
        assert_eq!(token("0.0.0.0:1", Some(&file)), Some(true));
        assert_eq!(token("127.0.0.1:1", Some(&file)), Some(true));
    }
}
