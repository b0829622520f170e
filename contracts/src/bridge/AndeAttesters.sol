// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {
    BadSigner,
    InvalidEndpoint,
    ParamOutOfBounds,
    QuorumNotReached,
    SignerInUse,
    Unauthorized
} from "../consensus/AndeErrors.sol";
import {IRootVerifier, RootClaim} from "../interfaces/IRootVerifier.sol";

/// @notice The attester committee.
/// @param keys Addresses of the keys that sign attestations: between 1 and 32, all distinct.
/// @param endpoints For each key, the URL of a JSON-RPC endpoint that serves the member's `ande_getAttestation`.
/// @param threshold Number of signatures that a claim needs. It must be a majority, so that two conflicting claims need a
///        member who signs both.
struct Committee {
    address[] keys;
    string[] endpoints;
    uint256 threshold;
}

/// @title AndeAttesters
/// @notice A committee whose members execute the rollup's blocks and sign the resulting roots.
/// @dev This is not a proof: `threshold` members can sign anything. The members and the threshold never change. To replace
///      a member, deploy another committee and name it in the bridge's `setVerifier`, which gives users notice.
contract AndeAttesters is IRootVerifier, EIP712 {
    uint256 private constant MAX_ATTESTERS = 32;
    uint256 private constant MAX_ENDPOINT = 256;
    bytes32 private constant CLAIM_TYPE =
        keccak256("RootClaim(bytes32 batchHash,bytes32 stateRoot,bytes32 messageRoot)");

    Committee private _committee;
    /// @dev One more than the member's index, so that other addresses have 0.
    mapping(address key => uint256) private _position;
    mapping(bytes32 digest => bool) private _attested;

    /// @notice The committee has signed a claim.
    /// @param signers Bitmap of the signers, by their index in `committee()`.
    event Attested(bytes32 indexed batchHash, bytes32 stateRoot, bytes32 messageRoot, uint256 signers);
    /// @notice A member's endpoint was set.
    event EndpointSet(address indexed key, string endpoint);

    /// @param members The members and the threshold.
    constructor(Committee memory members) EIP712("AndeAttesters", "1") {
        (uint256 count, uint256 least) = (members.keys.length, members.keys.length / 2 + 1);
        require(count != 0 && count <= MAX_ATTESTERS, ParamOutOfBounds("attesters", 1, MAX_ATTESTERS));
        require(members.endpoints.length == count, ParamOutOfBounds("endpoints", count, count));
        require(members.threshold >= least && members.threshold <= count, ParamOutOfBounds("threshold", least, count));
        (_committee.keys, _committee.threshold) = (members.keys, members.threshold);
        for (uint256 i = 0; i < count; ++i) {
            address key = members.keys[i];
            require(key != address(0) && _position[key] == 0, SignerInUse(key));
            _position[key] = i + 1;
            _committee.endpoints.push();
            _setEndpoint(i, members.endpoints[i]);
        }
    }

    /// @notice Stores a claim that enough members have signed. Anyone may call.
    /// @param claim The signed roots.
    /// @param signatures 65-byte signatures of `digestOf(claim)` by distinct members, in any order.
    function attest(RootClaim calldata claim, bytes[] calldata signatures) external {
        require(signatures.length >= _committee.threshold, QuorumNotReached(signatures.length, _committee.threshold));
        (bytes32 digest, uint256 signers) = (digestOf(claim), 0);
        for (uint256 i = 0; i < signatures.length; ++i) {
            // slither-disable-next-line unused-return
            (address key,,) = ECDSA.tryRecoverCalldata(digest, signatures[i]);
            uint256 bit = (uint256(1) << _position[key]) >> 1;
            require(bit != 0 && signers & bit == 0, BadSigner(i));
            signers |= bit;
        }
        _attested[digest] = true;
        emit Attested(claim.batchHash, claim.stateRoot, claim.messageRoot, signers);
    }

    /// @notice Changes the endpoint of the calling member.
    /// @param endpoint URL of 1 to 256 bytes. The contract checks only its length.
    function setEndpoint(string calldata endpoint) external {
        uint256 position = _position[msg.sender];
        require(position != 0, Unauthorized(msg.sender));
        _setEndpoint(position - 1, endpoint);
    }

    /// @inheritdoc IRootVerifier
    function accepts(bytes32, RootClaim calldata claim) external view returns (bool) {
        return _attested[digestOf(claim)];
    }

    /// @notice The members and the threshold.
    function committee() external view returns (Committee memory) {
        return _committee;
    }

    /// @notice The EIP-712 digest that members sign.
    /// @param claim The roots to be signed.
    function digestOf(RootClaim calldata claim) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(CLAIM_TYPE, claim)));
    }

    function _setEndpoint(uint256 index, string memory endpoint) private {
        require(bytes(endpoint).length != 0 && bytes(endpoint).length <= MAX_ENDPOINT, InvalidEndpoint());
        _committee.endpoints[index] = endpoint;
        emit EndpointSet(_committee.keys[index], endpoint);
    }
}
