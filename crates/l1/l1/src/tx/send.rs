//! Classifies an endpoint's response to a transaction.

/// The outcome of a broadcast. The tests list the error texts of each L1 client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Broadcast {
    /// The transaction was accepted, or was already known.
    Accepted,
    /// The nonce is used by a transaction in a block.
    NonceTooLow,
    /// Another transaction with this nonce pays as much.
    Underpriced,
    /// The account cannot pay.
    InsufficientFunds(String),
    /// The transaction was rejected permanently.
    Refused(String),
    /// The transaction may or may not have arrived.
    Unclear(String),
}

/// Classifies an error message. An unknown message proves nothing: the transaction may have
/// arrived.
#[must_use]
pub fn classify(message: &str) -> Broadcast {
    let text = message.to_ascii_lowercase();
    let has = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
    if has(&["already known", "already imported", "alreadyknown", "known transaction"]) {
        Broadcast::Accepted
    } else if has(&["nonce too low", "noncetoolow", "old nonce", "oldnonce", "nonce is too low"]) {
        Broadcast::NonceTooLow
    } else if has(&[
        "underpriced",
        "gas price too low",
        "gas price below",
        "priority fee below",
        "feetoolow",
        "fee too low",
        "less than block base fee",
        "max fee per gas less",
        "max fee per blob gas",
        "could not replace existing tx",
    ]) {
        Broadcast::Underpriced
    } else if has(&[
        "insufficient funds",
        "insufficientfunds",
        "insufficient balance",
        "exceeds account balance",
    ]) {
        Broadcast::InsufficientFunds(message.to_owned())
    } else if has(&["exceeds the configured cap", "fee cap exceeded"]) {
        let remedy = "wait for cheaper gas, or raise the fee cap of the L1 node (geth, reth: --rpc.txfeecap; Besu: --rpc-tx-feecap)";
        Broadcast::Refused(format!("{message}; {remedy}"))
    } else if may_concern_blob_form(message)
        || has(&[
            "block gas limit",
            "gas limit too high",
            "gaslimitexceeded",
            "max transaction gas limit",
            "gas limit reached",
            "transaction too large",
            "unsupported transaction type",
            "blob limit exceeded",
            "intrinsic gas",
            "floor data gas",
            "oversized data",
            "invalid sender",
            "invalid signature",
            "invalidtxsignature",
            "type not supported",
            "invalid chain id",
            "wrong chainid",
            "invalid transaction type",
            "total blob gas too high",
            "not authorized to send",
            "too many blobs",
        ])
    {
        Broadcast::Refused(message.to_owned())
    } else {
        Broadcast::Unclear(message.to_owned())
    }
}

/// Whether a message can mean that L1 wants blobs with the other kind of proofs. A client from before
/// Osaka cannot even decode a transaction with cell proofs.
pub(super) fn may_concern_blob_form(message: &str) -> bool {
    let text = message.to_ascii_lowercase();
    let has = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
    has(&["sidecar", "network wrapper"]) && has(&["version", "osaka", "disallowed", "format"])
        || has(&["kzg validation", "kzg verification"])
        || has(&["rlp:", "failed to decode signed transaction"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Eq)]
    enum Class {
        Accepted,
        NonceTooLow,
        Underpriced,
        InsufficientFunds,
        Refused,
        Unclear,
    }

    fn class(text: &str) -> Class {
        match classify(text) {
            Broadcast::Accepted => Class::Accepted,
            Broadcast::NonceTooLow => Class::NonceTooLow,
            Broadcast::Underpriced => Class::Underpriced,
            Broadcast::InsufficientFunds(_) => Class::InsufficientFunds,
            Broadcast::Refused(_) => Class::Refused,
            Broadcast::Unclear(_) => Class::Unclear,
        }
    }

    /// Error texts of the L1 clients, with the source files that define them.
    const TEXTS: &[(&str, Class)] = &[
        // geth: core/txpool/errors.go, core/error.go, internal/ethapi/api.go
        ("already known", Class::Accepted),
        ("nonce too low: next nonce 5, tx nonce 4", Class::NonceTooLow),
        ("replacement transaction underpriced", Class::Underpriced),
        ("transaction underpriced", Class::Underpriced),
        ("transaction gas price below minimum: gas tip cap 1", Class::Underpriced),
        ("max fee per blob gas less than block blob gas fee", Class::Underpriced),
        ("insufficient funds for gas * price + value", Class::InsufficientFunds),
        ("tx fee (1.20 ether) exceeds the configured cap (1.00 ether)", Class::Refused),
        ("exceeds block gas limit", Class::Refused),
        ("transaction gas limit too high (cap: 16777216, tx: 20000000)", Class::Refused),
        ("intrinsic gas too low: gas 21000, minimum needed 21064", Class::Refused),
        ("insufficient gas for floor data gas cost: gas 21000", Class::Refused),
        ("oversized data: transaction size 200000, limit 131072", Class::Refused),
        ("transaction type not supported", Class::Refused),
        ("unexpected sidecar version, want: 1, got: 0", Class::Refused),
        ("transaction blob limit exceeded", Class::Refused),
        ("Wrong sidecar format: invalid number of 1 blob proofs expected 128", Class::Refused),
        ("KZG verification error: invalid proof", Class::Refused),
        ("txpool is full", Class::Unclear),
        ("address already reserved", Class::Unclear),
        // reth: crates/transaction-pool/src/error.rs
        ("unexpected eip-4844 sidecar after osaka", Class::Refused),
        ("transaction priority fee below minimum required priority fee 7", Class::Underpriced),
        ("eip-7594 sidecar disallowed", Class::Refused),
        ("exceeds max transaction gas limit", Class::Refused),
        ("failed to decode signed transaction", Class::Refused),
        // Erigon: txnprovider/txpool/txpoolcfg
        ("could not replace existing tx", Class::Underpriced),
        ("ALREADY_EXISTS: already known", Class::Accepted),
        ("sub-pool is full", Class::Unclear),
        // Nethermind: TxPoolErrorMessages, AcceptTxResult
        ("AlreadyKnown", Class::Accepted),
        ("OldNonce", Class::NonceTooLow),
        ("FeeTooLow, FeePerGas needs to be higher", Class::Underpriced),
        ("gas limit reached", Class::Refused),
        ("transaction too large", Class::Refused),
        ("unsupported transaction type", Class::Refused),
        ("InvalidTxProofVersion: Version of network wrapper is not supported.", Class::Refused),
        ("pending transaction type conflict", Class::Unclear),
        ("node is syncing", Class::Unclear),
        // Besu: RpcErrorType.java
        ("Known transaction", Class::Accepted),
        ("Gas price below configured minimum gas price", Class::Underpriced),
        ("blob gas price below current blob base fee", Class::Underpriced),
        ("Upfront cost exceeds account balance", Class::InsufficientFunds),
        (
            "Transaction pool not enabled. (Either txpool explicitly disabled, or node not yet in sync).",
            Class::Unclear,
        ),
        ("Transaction fee cap exceeded", Class::Refused),
        ("blobs failed kzg validation", Class::Refused),
        ("Wrong chainId", Class::Refused),
        ("Invalid transaction type", Class::Refused),
        ("Total blob gas too high", Class::Refused),
        ("Sender account not authorized to send transactions", Class::Refused),
        ("Initial sync is still in progress", Class::Unclear),
        // anvil
        ("transaction already imported", Class::Accepted),
        ("blob gas price (9) is greater than max fee per blob gas (1)", Class::Underpriced),
        // RPC providers in front of the clients.
        ("Too Many Requests", Class::Unclear),
        ("something new", Class::Unclear),
    ];

    #[test]
    fn answers_of_the_usual_clients_are_understood() {
        for (text, expected) in TEXTS {
            assert_eq!(class(text), *expected, "{text}");
        }
    }

    #[test]
    fn rejections_that_a_setting_causes_name_the_setting() {
        for (text, setting) in [
            ("tx fee (1.20 ether) exceeds the configured cap (1.00 ether)", "--rpc.txfeecap"),
            ("Transaction fee cap exceeded", "--rpc-tx-feecap"),
        ] {
            let answer = classify(text);
            let named = matches!(&answer, Broadcast::Refused(reason) if reason.contains(setting));
            assert!(named, "{answer:?}");
        }
    }
}
