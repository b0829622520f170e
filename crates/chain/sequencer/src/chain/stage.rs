//! The stages of validation.

/// The stage at which a block is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// A proposed block, on which this node may vote.
    Candidate,
    /// A block that a quorum has already certified.
    Certified,
}
