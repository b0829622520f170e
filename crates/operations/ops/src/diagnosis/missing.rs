//! Finds the validators that do not participate in consensus.

use super::{cause::Cause, reports::silent};
use crate::nodes::{Asked, NodeStatus, Validator};

/// A validator of the current set that does not participate.
pub(super) struct Missing<'a> {
    pub(super) validator: &'a Validator,
    pub(super) kind: Cause,
    pub(super) why: String,
}

/// Returns the validators known not to participate. A validator that responded reports on itself;
/// for the others, the responding nodes report whether they are connected. A node at most `near`
/// heights behind `best` does not count as behind.
pub(super) fn missing<'a>(
    nodes: &[Asked],
    answers: &[&NodeStatus],
    best: &'a NodeStatus,
    near: u64,
) -> Vec<Missing<'a>> {
    let failed: Vec<&Asked> = nodes.iter().filter(|asked| asked.answer.is_err()).collect();
    let endpoint_of = |asked: &Asked, validator: &Validator| {
        validator.endpoint.as_deref().is_some_and(|endpoint| {
            endpoint.trim_end_matches('/') == asked.url.trim_end_matches('/')
        })
    };
    let unnamed = failed
        .iter()
        .any(|asked| !best.validators().iter().any(|validator| endpoint_of(asked, validator)));
    let mut missing = Vec::new();
    for validator in best.validators() {
        let mut add = |kind, why| missing.push(Missing { validator, kind, why });
        // A validator may have a standby, which says less about it than the active node.
        let own = answers.iter().filter(|node| node.node.signer == Some(validator.signer));
        let own = own.min_by_key(|node| !node.is_active());
        if let Some(own) = own {
            let height = own.consensus.height;
            let behind = (height.saturating_add(near) < best.consensus.height)
                .then(|| format!("is behind at height {height}"));
            match (behind, silent(own)) {
                // The block that it rejects is not the one being decided.
                (Some(behind), Some((Cause::BlocksRefused, why))) => {
                    add(Cause::QuorumMissing, format!("{behind} and {why}"));
                }
                (_, Some((kind, why))) => add(kind, why),
                (Some(behind), None) => add(Cause::QuorumMissing, behind),
                (None, None) => {}
            }
            continue;
        }
        // Match a response by its endpoint, or, for an ops listener, by a unique node name.
        let is_unique =
            best.validators().iter().filter(|it| it.name == validator.name).count() == 1;
        let is_its = |asked: &Asked, node: &NodeStatus| {
            endpoint_of(asked, validator)
                || (is_unique && validator.name.as_ref() == Some(&node.node.name))
        };
        let other_key = nodes.iter().find_map(|asked| {
            let signer =
                asked.answer.as_ref().ok().filter(|node| is_its(asked, node))?.node.signer?;
            best.validators().iter().all(|member| member.signer != signer).then_some(signer)
        });
        if let Some(key) = other_key {
            let why = format!("runs with the key {key}, but this epoch needs {}", validator.signer);
            add(Cause::QuorumMissing, why);
            continue;
        }
        let asked = failed.iter().find(|asked| endpoint_of(asked, validator));
        let connected = answers
            .iter()
            .flat_map(|node| node.validators())
            .filter(|seen| seen.signer == validator.signer)
            .filter_map(|seen| seen.connected)
            .max();
        match asked {
            Some(Asked { answer: Err(error), .. }) => {
                add(Cause::QuorumMissing, format!("does not respond ({error})"));
            }
            _ if connected == Some(false) => {
                add(Cause::QuorumMissing, "is not connected".to_owned())
            }
            _ if unnamed => add(Cause::QuorumMissing, "does not respond".to_owned()),
            _ => {}
        }
    }
    missing
}
