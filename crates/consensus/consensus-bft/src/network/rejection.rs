//! The reasons for which the network drops a message.

/// The reason for which admission control drops a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// The message cannot be decoded.
    Malformed,
    /// No member of the validator set has published or relayed the message.
    NotMember,
    /// A signature is invalid.
    Signature,
    /// The sender has exceeded its rate limit.
    Rate,
    /// The sender has used up its quota for the height, as far as the height has come on this node.
    Quota,
    /// The message is too old or too far ahead.
    Height,
}

impl Rejection {
    /// Whether an honest author in the same era never publishes such a message, whatever the state
    /// of this node is.
    #[must_use]
    pub const fn is_fault(self) -> bool {
        matches!(self, Self::Malformed | Self::NotMember | Self::Signature | Self::Rate)
    }

    /// The label in metrics and logs.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Malformed => "malformed",
            Self::NotMember => "not_member",
            Self::Signature => "signature",
            Self::Rate => "rate",
            Self::Quota => "quota",
            Self::Height => "height",
        }
    }
}
