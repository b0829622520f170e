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
import {Administered} from "../governance/Administered.sol";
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
/// @dev This is not a proof: `threshold` members can sign anything. They can therefore also replace a member. Only
///      `AndeAdmin` changes the size and the threshold.
contract AndeAttesters is IRootVerifier, EIP712, Administered {
    uint256 private constant MAX_ATTESTERS = 32;
    uint256 private constant MAX_ENDPOINT = 256;
    bytes32 private constant CLAIM_TYPE =
        keccak256("RootClaim(bytes32 batchHash,bytes32 stateRoot,bytes32 messageRoot)");

    Committee private _committee;
    /// @dev One more than the member's index, so that other addresses have 0.
    mapping(address key => uint256) private _position;
    /// @dev Counts the committees, so that a claim of a replaced committee cannot be recorded.
    uint256 private _generation;
    mapping(bytes32 digest => uint256 generation) private _attestedIn;
    /// @dev By seat, the hash of the replacement that the member supports.
    bytes32[MAX_ATTESTERS] private _supported;

    /// @notice The committee has signed a claim.
    /// @param signers Bitmap of the signers, by their index in `committee()`.
    event Attested(bytes32 indexed batchHash, bytes32 stateRoot, bytes32 messageRoot, uint256 signers);
    /// @notice A member's endpoint was set.
    event EndpointSet(address indexed key, string endpoint);
    /// @notice A seat got a key.
    event MemberSet(uint256 indexed seat, address indexed key);
    /// @notice The whole committee was set.
    event CommitteeSet(uint256 size, uint256 threshold);
    /// @notice A member supports giving a seat to a key.
    /// @param supporters Number of members that support this replacement.
    event ReplacementSupported(address indexed member, uint256 indexed seat, address key, uint256 supporters);

    constructor() EIP712("AndeAttesters", "1") {}

    /// @notice Initializes the proxy's storage. The proxy's constructor calls it.
    /// @param members The members and the threshold.
    function initialize(Committee calldata members) external initializer {
        _setCommittee(members);
    }

    /// @notice Replaces the whole committee, and voids its claims that are not recorded. Only the admin may call.
    /// @param members The members and the threshold.
    function setCommittee(Committee calldata members) external onlyAdmin {
        _setCommittee(members);
    }

    /// @notice Gives the caller's seat to another key.
    /// @param key The new key, which must not be a member.
    /// @param endpoint URL of 1 to 256 bytes.
    function rotate(address key, string calldata endpoint) external {
        _seat(_callerSeat(), key, endpoint);
    }

    /// @notice Supports giving a seat to a key, in place of the caller's earlier support. With the threshold's support the
    ///         replacement takes effect at once, and all support is cleared.
    /// @dev It names the seat and not its holder, so a thief cannot evade it by rotating the stolen key.
    /// @param seat Index in `committee()`.
    /// @param key The new key, which must hold no other seat.
    /// @param endpoint URL of 1 to 256 bytes.
    function replaceMember(uint256 seat, address key, string calldata endpoint) external {
        uint256 size = _committee.keys.length;
        require(seat < size, ParamOutOfBounds("seat", 0, size - 1));
        _checkMember(seat, key, endpoint);
        (bytes32 replacement, uint256 supporters) = (keccak256(abi.encode(seat, key, endpoint)), 0);
        _supported[_callerSeat()] = replacement;
        for (uint256 i = 0; i < size; ++i) {
            if (_supported[i] == replacement) ++supporters;
        }
        emit ReplacementSupported(msg.sender, seat, key, supporters);
        if (supporters < _committee.threshold) return;
        delete _supported;
        _seat(seat, key, endpoint);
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
        _attestedIn[digest] = _generation;
        emit Attested(claim.batchHash, claim.stateRoot, claim.messageRoot, signers);
    }

    /// @notice Changes the endpoint of the calling member.
    /// @param endpoint URL of 1 to 256 bytes. The contract checks only its length.
    function setEndpoint(string calldata endpoint) external {
        _seat(_callerSeat(), msg.sender, endpoint);
    }

    /// @inheritdoc IRootVerifier
    function accepts(bytes32, RootClaim calldata claim) external view returns (bool) {
        return _attestedIn[digestOf(claim)] == _generation;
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

    function _setCommittee(Committee calldata members) private {
        (uint256 count, uint256 least) = (members.keys.length, members.keys.length / 2 + 1);
        require(count != 0 && count <= MAX_ATTESTERS, ParamOutOfBounds("attesters", 1, MAX_ATTESTERS));
        require(members.endpoints.length == count, ParamOutOfBounds("endpoints", count, count));
        require(members.threshold >= least && members.threshold <= count, ParamOutOfBounds("threshold", least, count));
        for (uint256 i = 0; i < _committee.keys.length; ++i) {
            delete _position[_committee.keys[i]];
        }
        delete _supported;
        ++_generation;
        _committee = Committee(new address[](count), new string[](count), members.threshold);
        for (uint256 i = 0; i < count; ++i) {
            _seat(i, members.keys[i], members.endpoints[i]);
        }
        emit CommitteeSet(count, members.threshold);
    }

    function _seat(uint256 seat, address key, string calldata endpoint) private {
        _checkMember(seat, key, endpoint);
        if (_committee.keys[seat] != key) {
            delete _position[_committee.keys[seat]];
            (_committee.keys[seat], _position[key]) = (key, seat + 1);
            delete _supported[seat];
            emit MemberSet(seat, key);
        }
        _committee.endpoints[seat] = endpoint;
        emit EndpointSet(key, endpoint);
    }

    function _checkMember(uint256 seat, address key, string calldata endpoint) private view {
        require(key != address(0) && (_position[key] == 0 || _position[key] == seat + 1), SignerInUse(key));
        require(bytes(endpoint).length != 0 && bytes(endpoint).length <= MAX_ENDPOINT, InvalidEndpoint());
    }

    function _callerSeat() private view returns (uint256) {
        require(_position[msg.sender] != 0, Unauthorized(msg.sender));
        return _position[msg.sender] - 1;
    }
}
