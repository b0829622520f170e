// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

/// @notice The claim that executing the rollup up to the end of a batch gives these roots.
/// @param batchHash Content hash of the batch, which commits to all earlier batches.
/// @param stateRoot State root after the batch's last block.
/// @param messageRoot Root of the messages that the rollup sent before that block.
struct RootClaim {
    bytes32 batchHash;
    bytes32 stateRoot;
    bytes32 messageRoot;
}

/// @title IRootVerifier
/// @notice The check that the bridge requires for every root, in addition to the validators' certificate.
/// @dev Evidence, such as signatures or a validity proof, is sent to the verifier beforehand in the verifier's own format.
///      A verifier must accept only claims of one history whose deposits match the bridge's `sentHash`, and whose blocks
///      executed the forced transactions that they consumed.
interface IRootVerifier {
    /// @notice Whether the verifier has evidence for a claim.
    /// @param fromStateRoot State root of the bridge's newest record, from which a validity proof would start. It is zero
    ///        before the first record.
    /// @param claim The roots to be recorded.
    function accepts(bytes32 fromStateRoot, RootClaim calldata claim) external view returns (bool);
}
