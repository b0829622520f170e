//! `[follow]`: upstream nodes from which blocks are downloaded.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use super::checker::Checker;

/// `[follow]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawFollow {
    /// URLs of the nodes to download blocks from, in order of preference. They may be validators or
    /// followers, because the node verifies every block regardless of its source. If the list is
    /// empty, a follower downloads from the validators. A validator uses the list only at startup,
    /// to recover lost blocks from followers.
    pub sources: Vec<String>,
}

impl Checker {
    pub(super) fn follow(&mut self, raw: &RawFollow) -> Vec<Url> {
        self.urls("follow.sources", &raw.sources)
    }
}
