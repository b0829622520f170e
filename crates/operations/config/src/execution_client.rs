//! `[execution_client]`: an external execution client.

use std::{path::PathBuf, time::Duration};

use ande_execution::{BlockBuilder, ClientTimeouts, check_client_block_time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use super::{
    chain::ChainConfig,
    checker::{Checker, whole_millis},
    consensus::ConsensusTimeouts,
    evm::ExecutorConfig,
};

/// `[execution_client]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawExecutionClient {
    /// Engine API URL of the execution client.
    pub url: Option<String>,
    /// File with the JWT secret of the Engine API, as 64 hexadecimal digits.
    pub jwt_secret: Option<PathBuf>,
    /// Timeout for one request to the client, in milliseconds.
    pub request_timeout_ms: u64,
    /// Timeout for the client to validate one block, in milliseconds. It must be below
    /// `consensus.propose_timeout_ms`. The default is the block time.
    pub verdict_timeout_ms: Option<u64>,
    /// Time that the node waits for the client at startup, in milliseconds. The node waits longer
    /// while the client is importing stored blocks.
    pub start_timeout_ms: u64,
    /// Which component builds the blocks that this node proposes.
    pub builder: BuilderKind,
    /// Timeout for the client to build a block, in milliseconds. After the timeout the embedded EVM
    /// builds the block. The default is half the block time.
    pub build_timeout_ms: Option<u64>,
    /// With builder `"eth"`, the time that the client gets to fill its block before the node
    /// fetches it, in milliseconds. The default is a quarter of `build_timeout_ms`.
    pub build_fill_ms: Option<u64>,
    /// With builder `"testing"`, the JSON-RPC URL at which the client serves
    /// `testing_buildBlockV1`. The default is `url`.
    pub builder_url: Option<String>,
}

impl Default for RawExecutionClient {
    fn default() -> Self {
        Self {
            url: None,
            jwt_secret: None,
            request_timeout_ms: 8_000,
            verdict_timeout_ms: None,
            start_timeout_ms: 60_000,
            builder: BuilderKind::Embedded,
            build_timeout_ms: None,
            build_fill_ms: None,
            builder_url: None,
        }
    }
}

/// Builder of the blocks that a node with an execution client proposes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum BuilderKind {
    /// The embedded EVM builds blocks.
    #[default]
    Embedded,
    /// The client builds blocks from its own mempool, through the payload attributes of
    /// `engine_forkchoiceUpdatedV3`.
    Eth,
    /// The client builds blocks from the node's transactions, through `testing_buildBlockV1`.
    Testing,
    /// The client builds blocks from the node's transactions, through payload attributes that carry
    /// the transactions and the gas limit.
    Evolve,
}

/// An external execution client.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// The Engine API URL.
    pub url: Url,
    /// The file with the JWT secret.
    pub jwt_secret: PathBuf,
    /// The timeout for one request.
    pub request_timeout: Duration,
    /// The component that builds this node's proposals.
    pub builder: BlockBuilder,
    /// The timeouts for validation, block building and startup.
    pub timeouts: ClientTimeouts,
}

impl Checker {
    pub(super) fn execution_client(
        &mut self,
        raw: RawExecutionClient,
        chain: &ChainConfig,
        consensus: ConsensusTimeouts,
    ) -> Option<ClientConfig> {
        if chain.executor == ExecutorConfig::None {
            self.problem("[execution_client] cannot be used with executor \"none\"".into());
        }
        if let ExecutorConfig::Evm { kept, blocks, .. } = &chain.executor
            && (blocks.is_some() || kept.receipt_blocks.is_some())
        {
            self.remarks.push(
                "evm.history or evm.receipt_blocks prunes data that the node needs to resync \
                 [execution_client] after it loses blocks, as geth does when it is killed; you \
                 would have to copy the data of another client"
                    .into(),
            );
        }
        if let Err(error) = check_client_block_time(chain.block_time) {
            self.problem(format!("chain.block_time_ms with [execution_client]: {error}"));
        }
        let block_ms = whole_millis(chain.block_time);
        let propose_ms = whole_millis(consensus.propose);
        let verdict_ms = raw.verdict_timeout_ms.unwrap_or(block_ms);
        if verdict_ms >= propose_ms {
            self.problem(format!(
                "execution_client.verdict_timeout_ms = {verdict_ms} must be below \
                 consensus.propose_timeout_ms = {propose_ms}: otherwise the validation result can \
                 arrive after the round has ended"
            ));
        }
        let (builder, build) = self.builder(&raw, block_ms, verdict_ms, propose_ms);
        let timeouts = ClientTimeouts {
            verdict: self.millis("execution_client.verdict_timeout_ms", verdict_ms, 100, 120_000),
            build,
            start: self.millis(
                "execution_client.start_timeout_ms",
                raw.start_timeout_ms,
                100,
                86_400_000,
            ),
            ..ClientTimeouts::default()
        };
        let jwt_secret = self.required_path("execution_client.jwt_secret", raw.jwt_secret);
        let request_timeout = self.millis(
            "execution_client.request_timeout_ms",
            raw.request_timeout_ms,
            100,
            120_000,
        );
        let url = self.required("execution_client.url", raw.url);
        if url.is_empty() {
            return None;
        }
        let url = self.url("execution_client.url", &url, "http://127.0.0.1:8551")?;
        Some(ClientConfig { url, jwt_secret, request_timeout, builder, timeouts })
    }

    fn builder(
        &mut self,
        raw: &RawExecutionClient,
        block_ms: u64,
        verdict_ms: u64,
        propose_ms: u64,
    ) -> (BlockBuilder, Duration) {
        let kind = raw.builder;
        for (key, is_set, needs, has_meaning) in [
            (
                "build_timeout_ms",
                raw.build_timeout_ms.is_some(),
                "\"eth\", \"testing\" or \"evolve\"",
                kind != BuilderKind::Embedded,
            ),
            ("build_fill_ms", raw.build_fill_ms.is_some(), "\"eth\"", kind == BuilderKind::Eth),
            ("builder_url", raw.builder_url.is_some(), "\"testing\"", kind == BuilderKind::Testing),
        ] {
            if is_set && !has_meaning {
                self.problem(format!(
                    "execution_client.{key} needs execution_client.builder = {needs}"
                ));
            }
        }
        if kind == BuilderKind::Embedded {
            return (BlockBuilder::Embedded, Duration::ZERO);
        }
        let build_ms = raw.build_timeout_ms.unwrap_or(block_ms / 2);
        let build_timeout = self.millis("execution_client.build_timeout_ms", build_ms, 50, 120_000);
        if build_ms.saturating_add(verdict_ms) >= propose_ms {
            self.problem(format!(
                "execution_client.build_timeout_ms = {build_ms} and \
                 execution_client.verdict_timeout_ms = {verdict_ms} must together be below \
                 consensus.propose_timeout_ms = {propose_ms}: the node validates the client's \
                 block before proposing it"
            ));
        }
        let percent = u64::from(ande_consensus_api::Turn::BUILD_PERCENT);
        if build_ms.saturating_mul(100) >= propose_ms.saturating_mul(percent) || build_ms >= 15_000
        {
            self.remarks.push(format!(
                "with execution_client.build_timeout_ms = {build_ms} a slow client leaves no time \
                 to build a block: a proposer budgets {percent} % of consensus.propose_timeout_ms \
                 = {propose_ms} for building, and a block that took 15 s gets no votes"
            ));
        }
        let builder = match kind {
            BuilderKind::Embedded => BlockBuilder::Embedded,
            BuilderKind::Eth => {
                let fill_ms = raw.build_fill_ms.unwrap_or(build_ms / 4);
                if fill_ms >= build_ms {
                    self.problem(format!(
                        "execution_client.build_fill_ms = {fill_ms} must be below \
                         execution_client.build_timeout_ms = {build_ms}: the node fetches the \
                         block only after the fill time"
                    ));
                }
                BlockBuilder::Eth { fill: Duration::from_millis(fill_ms) }
            }
            BuilderKind::Testing => BlockBuilder::Testing {
                url: raw.builder_url.as_ref().and_then(|url| {
                    self.url("execution_client.builder_url", url, "http://127.0.0.1:8545")
                }),
            },
            BuilderKind::Evolve => BlockBuilder::Evolve,
        };
        (builder, build_timeout)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{
        chain::{ExecutorKind, RawChain},
        checker::{ConfigProblems, checked},
        consensus::RawConsensus,
        evm::RawEvm,
    };

    const CLIENT: &str = "url = \"http://127.0.0.1:8551\"\njwt_secret = \"jwt.hex\"\n";

    fn on(chain: RawChain, section: &str) -> Result<Option<ClientConfig>, ConfigProblems> {
        checked(None, |checker| {
            let chain = checker.chain(chain, &RawEvm::default());
            let timeouts = checker.consensus(
                &RawConsensus::default(),
                chain.block_time,
                crate::Mode::Contract,
                true,
            );
            checker.execution_client(toml::from_str(section).unwrap(), &chain, timeouts)
        })
    }

    fn evm() -> RawChain {
        RawChain { genesis: Some("genesis.json".into()), ..RawChain::default() }
    }

    fn client(more: &str) -> ClientConfig {
        on(evm(), &format!("{CLIENT}{more}")).unwrap().unwrap()
    }

    #[track_caller]
    fn refused(chain: RawChain, section: &str, words: &[&str]) {
        let problems = on(chain, section).unwrap_err().to_string();
        for word in words {
            assert!(problems.contains(word), "{word} not in {problems}");
        }
    }

    #[test]
    fn an_execution_client_waits_as_long_as_the_chain_allows() {
        let client = client("");
        assert_eq!(client.url.as_str(), "http://127.0.0.1:8551/");
        assert_eq!(client.jwt_secret, Path::new("/etc/ande/jwt.hex"));
        assert_eq!(client.request_timeout, Duration::from_secs(8));
        assert_eq!(client.timeouts.verdict, Duration::from_millis(evm().block_time_ms));
        assert_eq!(client.timeouts.start, Duration::from_secs(60));
        assert_eq!(client.builder, BlockBuilder::Embedded);
    }

    #[test]
    fn an_execution_client_builds_when_it_is_told_to() {
        let builder = |more: &str| {
            let client = client(more);
            (client.builder, client.timeouts.build)
        };
        let half = Duration::from_millis(evm().block_time_ms) / 2;
        let fill = half / 4;
        assert_eq!(builder("builder = \"eth\""), (BlockBuilder::Eth { fill }, half));
        let fill = Duration::from_millis(300);
        assert_eq!(
            builder("builder = \"eth\"\nbuild_timeout_ms = 900\nbuild_fill_ms = 300"),
            (BlockBuilder::Eth { fill }, Duration::from_millis(900))
        );
        assert_eq!(builder("builder = \"evolve\""), (BlockBuilder::Evolve, half));
        let testing = |url| BlockBuilder::Testing { url };
        assert_eq!(builder("builder = \"testing\""), (testing(None), half));
        let url = "http://127.0.0.1:8545/".parse().unwrap();
        assert_eq!(
            builder("builder = \"testing\"\nbuilder_url = \"http://127.0.0.1:8545\""),
            (testing(Some(url)), half)
        );
    }

    #[test]
    fn builders_that_cannot_work_are_refused_with_advice() {
        let refused =
            |more: &str, words: &[&str]| refused(evm(), &format!("{CLIENT}{more}"), words);
        refused(
            "build_timeout_ms = 100\nbuild_fill_ms = 1\nbuilder_url = \"http://x\"",
            &[
                "execution_client.build_timeout_ms needs execution_client.builder = \"eth\", \"testing\" or",
                "execution_client.build_fill_ms needs execution_client.builder = \"eth\"",
                "execution_client.builder_url needs execution_client.builder = \"testing\"",
            ],
        );
        refused("builder = \"evolve\"\nbuild_fill_ms = 1", &["build_fill_ms needs"]);
        refused("builder = \"eth\"\nbuild_timeout_ms = 2000", &["must together be below"]);
        refused("builder = \"eth\"\nbuild_timeout_ms = 18446744073709551615", &["together"]);
        refused("builder = \"eth\"\nbuild_timeout_ms = 1", &["is outside 50 to"]);
        refused(
            "builder = \"eth\"\nbuild_fill_ms = 1000",
            &["must be below execution_client.build_timeout"],
        );
        refused("builder = \"testing\"\nbuilder_url = \"ws://x\"", &["not an http(s) URL"]);
        let error =
            toml::from_str::<RawExecutionClient>("builder = \"geth\"").unwrap_err().to_string();
        assert!(error.contains("`embedded`, `eth`, `testing`, `evolve`"), "{error}");
    }

    #[test]
    fn what_no_execution_client_can_do_is_refused() {
        refused(RawChain { block_time_ms: 999, ..evm() }, CLIENT, &["999ms is too short"]);
        refused(evm(), &format!("{CLIENT}verdict_timeout_ms = 4000"), &["must be below"]);
        refused(
            evm(),
            &format!("{CLIENT}request_timeout_ms = 1"),
            &["execution_client.request_timeout_ms"],
        );
        refused(
            evm(),
            &format!("{CLIENT}start_timeout_ms = 0"),
            &["execution_client.start_timeout_ms"],
        );
        refused(
            evm(),
            "url = \"ws://x\"",
            &["execution_client.url", "execution_client.jwt_secret is required"],
        );
        refused(
            evm(),
            "",
            &["execution_client.url is required", "execution_client.jwt_secret is required"],
        );
        let none = RawChain { executor: ExecutorKind::None, ..RawChain::default() };
        refused(none, CLIENT, &["cannot be used with executor"]);
    }
}
