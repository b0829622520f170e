//! Compares the proxies on L1 with the file. The parties may upgrade them, so only unknown code and
//! another admin are differences.

use ande_client::proposal::Part;
use eyre::Result;

use super::findings::Findings;
use crate::{implementations::Link, l1::L1, network::launch::Launch};

const RELEASE: &str = concat!("ANDE ", env!("CARGO_PKG_VERSION"));

/// Checks the admin and the implementation of each proxy, and of the token pairs' beacon.
pub(super) async fn compare(l1: &L1, launch: &Launch, findings: &mut Findings) -> Result<()> {
    for (part, at) in launch.at.parts(&launch.spec) {
        // The comparison of the code names a missing proxy.
        if !l1.has_code(at).await? {
            continue;
        }
        let Link { implementation, admin } = Link::read(&l1.provider, part, at).await?;
        let name = part.name();
        findings.expect(&format!("the admin of {name}"), &admin, &launch.at.core.admin);
        let first = match part {
            Part::Coordinator { .. } => launch.at.core.coordinator_code,
            _ => part.release_address(),
        };
        let code = format!("the implementation of {name} is {implementation}");
        if implementation == first {
            findings.implementations.push(format!("{code}, as deployed"));
        } else if part.is_release_code(&l1.provider, implementation).await? {
            findings.implementations.push(format!("{code}, an upgrade to the code of {RELEASE}"));
        } else {
            findings.differences.push(format!(
                "{code}, whose code {RELEASE} does not know; `ande network upgrade --dry-run` of a \
                 later release tells whether it is that release's"
            ));
        }
    }
    Ok(())
}
