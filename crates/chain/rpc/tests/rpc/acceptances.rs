//! `ande_getAcceptances` on a sole validator that accepts every hash.

use std::sync::Arc;

use alloy_primitives::{B256, U256};
use ande_net::peer::PeerTarget;
use ande_primitives::{Acceptance, Era, SignedAcceptance, ValidatorKey};
use ande_rpc::delay::{Collector, Issuer, Mempool, Validators};
use ande_util::telemetry::Metrics;
use async_trait::async_trait;
use serde_json::json;

use crate::fixture::{Node, domain};

#[derive(Debug)]
struct Everything;

impl Mempool for Everything {
    fn accept(&self, tx_hash: B256) -> Option<Acceptance> {
        Some(Acceptance { tx_hash, max_cost: U256::MAX, ..Acceptance::default() })
    }
}

pub(crate) fn collector() -> Arc<Collector> {
    let (key, pool) = (ValidatorKey::from_bytes(&[1; 32]).unwrap(), Arc::new(Everything));
    let issuer = Issuer::new(Arc::new(key), domain(), pool.clone(), Metrics::new());
    Arc::new(Collector::new(Some(issuer), Box::new(Alone), pool, domain(), Era(0)))
}

#[derive(Debug)]
struct Alone;

#[async_trait]
impl Validators for Alone {
    fn targets(&self) -> Vec<PeerTarget> {
        Vec::new()
    }

    async fn request(&self, _: &PeerTarget, _: B256) -> Option<SignedAcceptance> {
        None
    }
}

#[tokio::test]
async fn acceptances_are_authentic_and_bad_parameters_are_rejected() {
    let (node, hash) = (Node::start().await, B256::repeat_byte(1));
    for params in [json!([hash]), json!([hash, true])] {
        let result = node.call("ande_getAcceptances", params).await.unwrap();
        let [signed]: [SignedAcceptance; 1] = serde_json::from_value(result).unwrap();
        assert!(signed.is_authentic(&domain()) && signed.acceptance.tx_hash == hash);
    }
    for params in [json!([]), json!(["0x01"]), json!([hash, "yes"])] {
        assert_eq!(node.call("ande_getAcceptances", params).await.unwrap_err()["code"], -32602);
    }
}
