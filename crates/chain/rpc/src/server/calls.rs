//! The limits and metrics that the JSON-RPC calls of all clients share.

use std::{collections::HashSet, sync::Arc, time::Duration};

use ande_net::http_server::Shed;
use ande_util::telemetry::{MethodLabels, Metrics};
use jsonrpsee::{server::MethodResponse, types::ErrorObjectOwned};

use super::parameter_budget::ParameterBudget;
use crate::{
    RpcLimits,
    context::Context,
    error_codes,
    methods::{SEND, WAITING},
    reads::Quota,
};

/// The methods that submit transactions.
const WRITES: [&str; 2] = [SEND, WAITING];

/// State shared by the calls of all clients.
pub(crate) struct Calls {
    pub(crate) methods: HashSet<&'static str>,
    /// Bounds the admitted calls of all clients, because a WebSocket client may pipeline calls.
    pub(crate) admitted: Quota,
    pub(crate) working: Quota,
    pub(crate) parameters: ParameterBudget,
    pub(crate) context: Arc<Context>,
}

impl Calls {
    pub(crate) fn limits(&self) -> &RpcLimits {
        &self.context.services.limits
    }

    fn metrics(&self) -> &Metrics {
        &self.context.services.metrics
    }

    pub(super) fn forbids(&self, method: &str) -> bool {
        self.context.services.apis.read_only && WRITES.contains(&method)
    }

    pub(super) fn count(&self, method: &'static str, response: &MethodResponse, took: Duration) {
        let labels = MethodLabels { method };
        self.metrics().rpc_requests.inc(&labels);
        if response.is_error() {
            self.metrics().rpc_errors.inc(&labels);
        }
        self.metrics().rpc_duration.observe(took);
    }

    pub(super) fn shed(&self, reason: Shed) {
        self.metrics().rpc_shed.inc(&reason.labels());
    }
}

pub(super) fn timed_out() -> ErrorObjectOwned {
    ErrorObjectOwned::owned(error_codes::UNAVAILABLE, "request timed out", None::<()>)
}
