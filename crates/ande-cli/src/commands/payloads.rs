//! `ande payloads`: the nodes order and store what an external sequencer makes.

use std::{net::SocketAddr, path::PathBuf};

use ande_devnet::Interrupts;
use ande_payloads::{Log, Token, serve};
use clap::Args;
use eyre::{Context as _, Result, bail, ensure};
use serde_json::json;
use tokio::net::TcpListener;
use url::Url;

use crate::{deployment::signer, output::Output};

#[derive(Debug, Args)]
#[command(
    after_help = "Answers GET /health, /leader, /latest and /payload/HEIGHT, POST /commit and \
                  /acknowledge until Ctrl-C. Run one beside each node, all with the same key: the \
                  payloads are in the log of a contract on the rollup, which the first transaction of \
                  the key creates. Use the key for nothing else.\n\n\
                  Examples:\n  \
                  ande payloads --key payloads.key\n  \
                  ande payloads --key payloads.key --listen 10.0.0.1:8080 --token-file token"
)]
pub(crate) struct PayloadsArgs {
    /// Public endpoint of the node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    rpc: Url,
    /// Key file of an account with funds on the rollup
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// Address to listen on
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
    /// File with the token that POST /commit must bring (`authorization: Bearer ...`); needed where others than
    /// this machine reach the address
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

impl PayloadsArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let token = self.token()?;
        let key = signer(&ande_node::read_validator_key(&self.key)?);
        let listener = TcpListener::bind(self.listen).await;
        let listener = listener.wrap_err_with(|| format!("cannot listen on {}", self.listen))?;
        let log = Log::open(self.rpc.clone(), key).await.wrap_err_with(|| {
            format!(
                "the log of payloads cannot be found or created at the node {}; the key's first \
                 transaction creates it and needs funds",
                self.rpc
            )
        })?;
        let mut interrupts = Interrupts::new()?;
        let started = json!({ "listen": listener.local_addr()?, "contract": log.address() });
        output.show(&started, |_| {
            format!("http://{} takes payloads; their log is at {}\n", self.listen, log.address())
        })?;
        serve(listener, log, token, interrupts.next()).await;
        Ok(())
    }

    /// What clients must bring to commit; nothing where only this machine can.
    fn token(&self) -> Result<Option<Token>> {
        let Some(file) = &self.token_file else {
            if self.listen.ip().is_loopback() {
                return Ok(None);
            }
            bail!("whoever reaches {} could commit payloads: add --token-file", self.listen);
        };
        let token = ande_node::read_password(file)?;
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
        ande_node::write_secret(&file, "secret\n").unwrap();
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
