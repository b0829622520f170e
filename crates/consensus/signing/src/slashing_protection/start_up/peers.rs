//! Asks the validators what they know about this validator, and weighs their responses by stake.

use std::{cmp::Reverse, sync::Arc, time::Duration};

use ande_consensus_api::ConsensusSigner as _;
use ande_primitives::{EpochSet, Height, Member};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};

use super::{Host, PeerReport, Wait};
use crate::slashing_protection::GatedSigner;

/// Timeout for one validator's response.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the remaining responses may take once a quorum has responded. One of them may have a
/// vote that the others missed, but a frozen node must not delay a restart or a failover.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(250);

/// Asks one member, and records the vote that it reports.
pub(super) async fn ask(
    host: &impl Host,
    signer: &GatedSigner,
    member: Member,
) -> Option<PeerReport> {
    let report = timeout(ASK_TIMEOUT, host.ask(member)).await.ok()??;
    report.vote.inspect(|vote| signer.note_own(*vote));
    Some(report)
}

/// The responses of the members of one validator set.
pub(super) struct Responses<'a> {
    set: &'a EpochSet,
    own_weight: u64,
    /// Whether another process answers at this validator's own endpoint.
    is_endpoint_taken: bool,
    others: Vec<Response>,
}

struct Response {
    weight: u64,
    tip: Height,
    has_twin: bool,
}

impl<'a> Responses<'a> {
    /// Asks all members at once.
    pub(super) async fn collect(
        host: &Arc<impl Host>,
        signer: &Arc<GatedSigner>,
        set: &'a EpochSet,
    ) -> Self {
        let mut requests = JoinSet::new();
        for &member in set.committee.members() {
            let (host, signer) = (host.clone(), signer.clone());
            requests.spawn(async move { (member, ask(&*host, &signer, member).await) });
        }
        let own_weight = set.committee.get(signer.address()).map_or(0, |member| member.weight);
        let mut this = Self { set, own_weight, is_endpoint_taken: false, others: Vec::new() };
        let mut deadline = Instant::now() + ASK_TIMEOUT;
        while let Ok(Some(joined)) = timeout_at(deadline, requests.join_next()).await {
            let Ok((member, Some(PeerReport { tip: (era, tip), has_twin, .. }))) = joined else {
                continue;
            };
            if member.signer == signer.address() {
                this.is_endpoint_taken = has_twin;
            } else if era <= host.era_of(tip) {
                // The blocks of an ended era say nothing about the heights of the current one. A
                // peer in a later era does not count until this node knows that era.
                let tip = if era == host.era_of(tip) { tip } else { Height(0) };
                this.others.push(Response { weight: member.weight, tip, has_twin });
                if this.is_quorum(|_| true) {
                    deadline = deadline.min(Instant::now() + STRAGGLER_TIMEOUT);
                }
            }
        }
        this
    }

    /// Whether this validator needs nobody else to certify a block.
    pub(super) fn decides_alone(&self) -> bool {
        self.is_quorum(|_| false)
    }

    /// The highest height that at least one honest member has.
    pub(super) fn decided(&self) -> Height {
        let total = self.set.committee.total_weight();
        let faulty = if self.set.quorum.is_majority() { 0 } else { total / 3 };
        let mut claims = Vec::from_iter(&self.others);
        claims.sort_unstable_by_key(|it| Reverse(it.tip));
        let mut weight = 0;
        let vouched = claims.into_iter().find(|it| {
            weight += it.weight;
            weight > faulty
        });
        vouched.map_or(Height(0), |it| it.tip)
    }

    /// Requires a quorum that has no block above `decided` and knows no other process of this
    /// validator. Any two quorums overlap, so the chain cannot be much further than `decided`.
    pub(super) fn check(&self, decided: Height) -> Result<(), Wait> {
        if self.is_endpoint_taken {
            Err(Wait::Twin)
        } else if self.is_quorum(|it| it.tip <= decided && !it.has_twin) {
            Ok(())
        } else if self.others.iter().any(|it| it.has_twin) {
            Err(Wait::Twin)
        } else {
            Err(Wait::Peers)
        }
    }

    /// Whether this validator and the responses that `counts` accepts are a quorum.
    fn is_quorum(&self, counts: impl Fn(&Response) -> bool) -> bool {
        let others: u64 = self.others.iter().filter(|it| counts(it)).map(|it| it.weight).sum();
        self.set.quorum.is_reached(self.own_weight + others, self.set.committee.total_weight())
    }
}
