//! `[signer]`: the remote signer that holds the validator key.

use ande_primitives::NodeId;
use ande_signing::remote_signer::{Endpoint, SignerConfig, is_host_and_port};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[signer]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawSigner {
    /// Address of the validator key that the signer holds. This key is required.
    pub validator: Option<String>,
    /// The signer's ID, as `ande-signer show` prints it. The node talks to no other signer. This key
    /// is required.
    pub id: Option<String>,
    /// Address on which the node waits for the signer to dial it, such as `10.0.0.5:26659`. The
    /// signer then needs no open port. Set either this key or `address`.
    pub listen: Option<String>,
    /// `HOST:PORT` of a signer that listens. Set either this key or `listen`.
    pub address: Option<String>,
}

impl Checker {
    /// Returns placeholders for invalid values, so that the node still counts as a validator and
    /// gets no misleading errors about its other keys.
    pub(super) fn signer(&mut self, raw: RawSigner) -> SignerConfig {
        let endpoint = match (raw.listen, raw.address) {
            (Some(listen), None) => Endpoint::Listen(self.listen("signer.listen", &listen)),
            (None, Some(address)) => {
                if !is_host_and_port(&address) {
                    self.problem(format!("signer.address = \"{address}\" must be HOST:PORT"));
                }
                Endpoint::Dial(address)
            }
            _ => {
                self.problem("[signer] needs exactly one of listen and address".into());
                Endpoint::Dial(String::new())
            }
        };
        SignerConfig {
            validator: self.printed_by_signer("signer.validator", raw.validator, 40),
            id: NodeId(self.printed_by_signer("signer.id", raw.id, 64)),
            endpoint,
        }
    }

    fn printed_by_signer<T: std::str::FromStr + Default>(
        &mut self,
        key: &str,
        text: Option<String>,
        digits: usize,
    ) -> T {
        text.and_then(|text| text.trim().parse().ok()).unwrap_or_else(|| {
            self.problem(format!(
                "{key} must be 0x and {digits} hexadecimal digits, as `ande-signer show` prints them"
            ));
            T::default()
        })
    }
}
