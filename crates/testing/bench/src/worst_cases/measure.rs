//! Measures one case: one call alone, and then a flood beside the probes.

use std::time::{Duration, Instant};

use alloy_primitives::Bytes;
use ande_devnet::SignedTransaction;
use eyre::Result;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{
    cases::{Case, Kind, Traffic},
    chain::{self, Chain},
    client::{Client, request},
    flood::{BATCH, BATCH_BYTES, Flood, Sockets},
    node::{BLOCK_TIME, Meter, Node, Used},
    probes,
    report::{AddressCost, CallCost, Figures},
};

/// Addresses that are reserved for documentation. They occur only in `X-Forwarded-For`.
const FLOODER: &str = "192.0.2.1";
const WALLET: &str = "192.0.2.2";
/// A quicker call is repeated, because the kernel counts CPU time in steps of 10 ms.
const QUICK: Duration = Duration::from_millis(25);
/// Time for a flood to fill the node's queues before the probes start.
const HEAD_START: Duration = Duration::from_millis(150);
/// Sockets, and subscriptions on each, that together reach the node's limit.
const ALL_SUBSCRIPTIONS: (usize, usize) = (256, 64);

/// One method of a case on a running chain.
pub(super) struct Measurement<'a> {
    pub(super) node: &'a mut Node,
    pub(super) chain: &'a Chain,
    pub(super) case: &'a Case,
    pub(super) method: &'static str,
    /// Minimum time for which probes are sent.
    pub(super) probing: Duration,
}

impl Measurement<'_> {
    pub(super) async fn run(&mut self) -> Result<Figures> {
        let call = self.one_call().await?;
        let (meter, flood, traffic) = self.flood(ALL_SUBSCRIPTIONS).await?;
        sleep(HEAD_START).await;
        let end = async { tokio::join!(sleep(self.probing), self.send(&traffic)) };
        let others = probes::until(&self.client(WALLET)?, end).await;
        flood.stop()?;
        let address = AddressCost::new(&self.node.finish(meter).await?);
        if self.case.kind == Kind::Install {
            self.node.restart().await?;
        }
        Ok(Figures { call, address, others })
    }

    fn client(&self, address: &'static str) -> Result<Client> {
        Client::new(self.node.0.endpoint()?, self.node.ws()?, address)
    }

    async fn one_call(&mut self) -> Result<CallCost> {
        if let Kind::Socket { .. } = self.case.kind {
            return Ok(CallCost::new(&self.one_subscription().await?, 1, &Ok(0)));
        }
        let (client, requests) = (self.client(FLOODER)?, self.requests().await?);
        let (meter, start) = (self.node.meter()?, Instant::now());
        let outcome = client.send(requests[0].clone()).await.map(|result| result.get().len());
        let calls = if start.elapsed() < QUICK { BATCH / 2 } else { 1 };
        for request in requests.iter().cycle().take(calls).skip(1) {
            client.send(request.clone()).await.ok();
        }
        Ok(CallCost::new(&self.node.finish(meter).await?, calls, &outcome))
    }

    /// The result includes the cost of the traffic itself.
    async fn one_subscription(&mut self) -> Result<Used> {
        let (meter, flood, traffic) = self.flood((1, 1)).await?;
        self.send(&traffic).await;
        sleep(HEAD_START).await;
        flood.stop()?;
        self.node.finish(meter).await
    }

    /// Starts the meter and the flood. Also returns the transactions that its subscriptions wait for.
    async fn flood(
        &self,
        (sockets, calls_per_socket): (usize, usize),
    ) -> Result<(Meter, Flood, Vec<Vec<SignedTransaction>>)> {
        let client = self.client(FLOODER)?;
        let Kind::Socket { traffic, reads_slowly } = self.case.kind else {
            let requests = self.requests().await?;
            return Ok((self.node.meter()?, Flood::of_calls(client, &requests).await?, Vec::new()));
        };
        let (traffic, params) = (self.sign(traffic).await?, (self.case.params)(self.chain, 0));
        let plan = Sockets { method: self.method, params, sockets, calls_per_socket, reads_slowly };
        Ok((self.node.meter()?, Flood::of_sockets(client, plan).await?, traffic))
    }

    /// Returns the calls of a batch, or fewer if they are large.
    async fn requests(&self) -> Result<Vec<Bytes>> {
        let (client, mut requests, mut bytes) = (self.client(FLOODER)?, Vec::new(), 0);
        while requests.len() < BATCH && bytes < BATCH_BYTES {
            let mut params = (self.case.params)(self.chain, requests.len());
            if self.case.kind == Kind::Poll {
                params = json!([client.call("eth_newFilter", params).await?]);
            }
            let request = request(self.method, &params, requests.len());
            bytes += request.len();
            requests.push(request.into_bytes().into());
        }
        if self.case.kind == Kind::Poll {
            self.send(&self.sign(Traffic::Logs(1)).await?).await;
            self.node.0.idle().await?;
        }
        Ok(requests)
    }

    async fn sign(&self, traffic: Traffic) -> Result<Vec<Vec<SignedTransaction>>> {
        let (payer, size) = (&mut chain::payer(self.node).await?, self.chain.size);
        match traffic {
            Traffic::Logs(blocks) => (0..blocks).map(|_| chain::log_block(payer, size)).collect(),
            Traffic::Large(count) => Ok(vec![chain::large(payer, count, size)?]),
        }
    }

    /// Makes a block of each list. A node that is too busy for that is a result, which the probes show.
    async fn send(&self, blocks: &[Vec<SignedTransaction>]) {
        for block in blocks {
            let included = timeout(BLOCK_TIME + probes::TIMEOUT, chain::include(self.node, block));
            if !matches!(included.await, Ok(Ok(_))) {
                return;
            }
        }
    }
}
