//! The processes of three nodes, of which one leads.

use std::time::{Duration, Instant};

use ande_client::wait::wait_until;
use ande_devnet::{Launch, Process};
use eyre::{Result, ensure};
use reqwest::Client;

use super::{
    network::Host,
    nodes::{self, Nodes},
    timeout::TIMEOUT,
    watch::Watch,
};

/// Timeout of a status request. It is short so that a frozen node does not delay the polling.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(100);

/// The leader of a healthy cluster.
#[derive(Clone, Debug)]
pub(super) struct Leader {
    pub(super) index: usize,
    /// The signer address of another node.
    pub(super) successor: String,
}

impl Leader {
    pub(super) const fn host(&self) -> Host {
        Host::ALL[self.index]
    }
}

/// The running nodes.
#[derive(Debug)]
pub(super) struct Members {
    pub(super) nodes: Nodes,
    pub(super) watch: Watch,
    http: Client,
    launches: Vec<Launch>,
    processes: Vec<Process>,
}

impl Members {
    pub(super) fn start(nodes: Nodes) -> Result<Self> {
        let launches = nodes.launches()?.into_iter().zip(Host::ALL);
        let launches: Vec<_> = launches.map(|(launch, host)| host.place(launch)).collect();
        let processes = launches.iter().map(Process::spawn).collect::<Result<_>>()?;
        let http = Client::builder().no_proxy().timeout(REQUEST_TIMEOUT).build()?;
        Ok(Self { watch: Watch::start(&http), nodes, http, launches, processes })
    }

    pub(super) fn process(&mut self, index: usize) -> &mut Process {
        &mut self.processes[index]
    }

    pub(super) fn restart(&mut self, index: usize) -> Result<()> {
        self.processes[index] = Process::spawn(&self.launches[index])?;
        Ok(())
    }

    /// Waits until every node has the newest block, exactly one node leads, and another block appears.
    pub(super) async fn ready(&mut self) -> Result<Leader> {
        let leader = wait_until("a member leads and all are in sync", TIMEOUT, async || {
            let newest = self.watch.newest();
            let mut states = Vec::new();
            for (process, host) in self.processes.iter_mut().zip(Host::ALL) {
                ensure!(
                    process.is_running(),
                    "{} ended:\n{}",
                    process.name(),
                    process.log_tail(15)
                );
                match nodes::state(&self.http, host).await {
                    Ok(state) if state.height >= newest => states.push(state),
                    _ => return Ok(None),
                }
            }
            let mut leaders = (0..states.len()).filter(|index| states[*index].leads);
            let (Some(index), None) = (leaders.next(), leaders.next()) else { return Ok(None) };
            let successor = states.swap_remove((index + 1) % states.len()).id;
            Ok(Some(Leader { index, successor }))
        })
        .await?;
        self.watch.next(Instant::now()).await?;
        Ok(leader)
    }
}
