use std::{
    path::{Path, PathBuf},
    process::{Output, Stdio},
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_primitives::{
    Domain, Epoch, Era, Height, NodeId, NodeKey, Round, Signature, ValidatorKey, Vote, VoteKind,
};
use ande_signing::remote_signer::{
    Call, Channel, Claim, Identity, KeyBundle, LinkError, Position, Request, Response, SecretKey,
};
use tokio::process::{Child, Command};

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_ande-signer");
pub const CONSENSUS: Address = Address::repeat_byte(0xc0);
pub const DEADLINE: Duration = Duration::from_secs(30);

pub fn domain() -> Domain {
    Domain::new(1, CONSENSUS, 6174)
}

pub fn node_key() -> NodeKey {
    NodeKey::from_seed(&[1; 32])
}

pub fn validator_key() -> ValidatorKey {
    ValidatorKey::from_bytes(&[2; 32]).unwrap()
}

pub fn prevote(height: u64, block: u8) -> Vote {
    Vote {
        era: Era(0),
        epoch: Epoch(0),
        height: Height(height),
        round: Round(0),
        kind: VoteKind::Prevote,
        block_hash: B256::repeat_byte(block),
    }
}

pub struct Signer {
    pub root: tempfile::TempDir,
    pub address: String,
    pub id: NodeId,
    pub validator: Address,
    pub process: Option<Child>,
}

impl Signer {
    /// Creates a directory that `init` has not touched yet.
    pub fn blank() -> Self {
        Self {
            root: tempfile::tempdir().unwrap(),
            address: format!("127.0.0.1:{}", ande_test_ports::reserve().unwrap()),
            id: NodeId(B256::ZERO),
            validator: validator_key().address(),
            process: None,
        }
    }

    /// Starts a signer, and gives it [`validator_key`] with these records.
    pub async fn with_key(records: Vec<(B256, alloy_primitives::Bytes)>) -> Self {
        let mut signer = Self::blank();
        signer.init(&[]).await;
        signer.start(&[]);
        let imported = signer.client().await.import(&validator_key(), records).await;
        std::assert_matches!(imported, Response::Done);
        signer
    }

    pub fn dir(&self) -> PathBuf {
        self.root.path().join("signer")
    }

    pub fn secret(&self, name: &str, text: &str) -> String {
        let path = self.root.path().join(name);
        ande_signing::keys::write_secret(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    }

    pub fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.env("SOFTHSM2_CONF", self.root.path().join("softhsm2.conf"));
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    pub async fn run(&self, words: &[&str]) -> Output {
        self.command(PROGRAM).arg("--dir").arg(self.dir()).args(words).output().await.unwrap()
    }

    pub async fn try_init(&self, options: &[&str]) -> Output {
        let line = format!(
            "init --json --node-id {} --listen {} --l2-chain-id 6174 --l1-chain-id 1 --consensus {CONSENSUS}",
            node_key().id(),
            self.address
        );
        self.run(&[&Vec::from_iter(line.split(' ')), options].concat()).await
    }

    pub async fn init(&mut self, options: &[&str]) {
        let output = self.try_init(options).await;
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let shown: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        self.id = serde_json::from_value(shown["id"].clone()).unwrap();
        self.validator =
            serde_json::from_value(shown["validator"].clone()).unwrap_or(self.validator);
    }

    pub fn start(&mut self, env: &[(&str, &str)]) {
        let mut command = self.command(PROGRAM);
        command.arg("run").arg("--dir").arg(self.dir()).envs(env.iter().copied());
        self.process = Some(command.spawn().unwrap());
    }

    pub async fn kill(&mut self) {
        self.process.take().unwrap().kill().await.unwrap();
    }

    /// Dials until the signer listens.
    pub async fn dial(&self, key: &NodeKey, expected: NodeId) -> Result<Channel, LinkError> {
        let (identity, began) = (Identity::new(key, vec![expected]).unwrap(), Instant::now());
        loop {
            match identity.dial(&self.address).await {
                Err(LinkError::Io(_) | LinkError::Timeout) if began.elapsed() < DEADLINE => {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
                dialled => return dialled,
            }
        }
    }

    /// Connects as the node process with the number 1.
    pub async fn client(&self) -> Client {
        let channel = self.dial(&node_key(), self.id).await.unwrap();
        Client { channel, process: 1, validator: self.validator, domain: domain() }
    }

    /// Connects as the node process with the number 1, and takes the lease.
    pub async fn active_client(&self) -> Client {
        let mut client = self.client().await;
        let claimed = client.claim().await;
        std::assert_matches!(claimed, Response::Done);
        client
    }
}

pub struct Client {
    pub channel: Channel,
    pub process: u64,
    pub validator: Address,
    pub domain: Domain,
}

impl Client {
    pub async fn try_call(&mut self, call: Call) -> Result<Response, LinkError> {
        self.channel.request(&Request::new(self.process, self.validator, &self.domain, call)).await
    }

    pub async fn call(&mut self, call: Call) -> Response {
        self.try_call(call).await.unwrap()
    }

    pub async fn try_claim(&mut self, next: u64) -> Result<Response, LinkError> {
        let position = Position { next: Height(next), ..Position::default() };
        let node = format!("node-{}", self.process);
        self.try_call(Call::Claim(Claim { node, is_renewal: false, position })).await
    }

    pub async fn claim(&mut self) -> Response {
        self.try_claim(1).await.unwrap()
    }

    pub async fn import(
        &mut self,
        key: &ValidatorKey,
        records: Vec<(B256, alloy_primitives::Bytes)>,
    ) -> Response {
        self.call(Call::Import(KeyBundle { key: SecretKey::from_key(key), records })).await
    }

    /// Returns a valid signature, or `None` if slashing protection rejects the vote.
    pub async fn vote(&mut self, vote: Vote) -> Option<Signature> {
        match self.call(Call::Vote(vote)).await {
            Response::Signature(signature) => {
                assert_eq!(signature.recover(self.domain.vote_digest(&vote)), Ok(self.validator));
                Some(signature)
            }
            Response::Rejected { .. } => None,
            other => panic!("{other:?}"),
        }
    }
}

/// Asserts that a response is a failure or a rejection with these words.
#[track_caller]
pub fn denied(response: Response, words: &str) {
    match response {
        Response::Failed(reason) | Response::Rejected { reason, .. } => {
            assert!(reason.contains(words), "{reason}");
        }
        other => panic!("expected a denial with {words:?}: {other:?}"),
    }
}
