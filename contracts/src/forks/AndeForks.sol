// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC5313} from "@openzeppelin/contracts/interfaces/IERC5313.sol";

import {ParamOutOfBounds, QuorumNotReached, Unauthorized} from "../consensus/AndeErrors.sol";
import {QuorumContext, SetMember} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {SignatureLib} from "../libraries/SignatureLib.sol";

/// @title AndeForks
/// @notice When the rollup's forks begin. The owner announces one, validators signal that they are ready, and with a
///         quorum of signals its time is locked in. Until then it is postponed.
/// @dev It only reads the consensus contract, so a chain of any age can get one.
contract AndeForks {
    /// @notice A fork by its name in genesis files, without `Time`, and a timestamp of the rollup.
    struct Fork {
        string name;
        uint64 time;
    }

    /// @notice All that a node needs.
    struct State {
        address consensus;
        uint64 notice;
        Fork[] lockedIn;
        /// Has no name while nothing is announced.
        Fork announced;
        /// Counts the announcements.
        uint64 number;
        /// Signers who are ready for the announced fork.
        address[] signalled;
    }

    uint256 private constant MAX_NAME_BYTES = 32;
    uint256 private constant MAX_NOTICE = 90 days;
    /// @dev A time that is locked in stays, so one in milliseconds must not pass.
    uint256 private constant MAX_AHEAD = 365 days;
    bytes32 private constant SIGNAL_TYPEHASH =
        keccak256("ForkSignal(address forks,uint64 number,string name,uint64 time)");

    IAndeConsensus private immutable CONSENSUS;
    uint64 private immutable NOTICE;

    Fork[] private _lockedIn;
    Fork private _announced;
    uint64 private _number;
    mapping(uint64 number => address[]) private _signalled;
    mapping(uint64 number => mapping(address signer => bool)) private _hasSignalled;

    /// @notice The owner wants a fork at this time or later.
    event Announced(uint64 indexed number, string name, uint64 time);
    /// @notice The owner no longer does.
    event Cancelled(uint64 indexed number);
    /// @notice A validator is ready.
    event Signalled(uint64 indexed number, address indexed signer);
    /// @notice The fork begins at this time, whatever happens.
    event LockedIn(uint64 indexed number, string name, uint64 time);

    error InvalidName(string name);
    error AlreadyLockedIn(string name);
    error AlreadySignalled(address signer);
    error NothingAnnounced();

    /// @param notice Least seconds from locking in to the fork. While a fork is announced, nodes make blocks only so
    ///               far ahead of the last final block that they have read here: a week is a good value.
    constructor(address consensus, uint64 notice) {
        require(notice != 0 && notice <= MAX_NOTICE, ParamOutOfBounds("notice", 1, MAX_NOTICE));
        CONSENSUS = IAndeConsensus(consensus);
        NOTICE = notice;
    }

    /// @notice Announces a fork in place of the one that is announced. Owner of the consensus contract only.
    /// @param name 1 to 32 small letters and digits, such as `osaka`.
    /// @param time Seconds since 1970: not before the last fork, and at most a year ahead.
    function announce(string calldata name, uint64 time) external {
        _checkOwner();
        require(_isPlain(bytes(name)), InvalidName(name));
        uint256 earliest = 0;
        for (uint256 i = 0; i < _lockedIn.length; ++i) {
            require(keccak256(bytes(_lockedIn[i].name)) != keccak256(bytes(name)), AlreadyLockedIn(name));
            earliest = _lockedIn[i].time;
        }
        uint256 latest = block.timestamp + MAX_AHEAD;
        require(time >= earliest && time <= latest, ParamOutOfBounds("time", earliest, latest));
        _announced = Fork({name: name, time: time});
        emit Announced(++_number, name, time);
    }

    /// @notice Takes the announcement back. Owner of the consensus contract only.
    function cancel() external {
        _checkOwner();
        _checkAnnounced();
        delete _announced;
        emit Cancelled(_number);
    }

    /// @notice Says that a member of the running epoch's set is ready. Anyone may bring it; nodes do.
    /// @param signature Of the member's signer over `signalDigest`.
    function signal(bytes calldata signature) external {
        address signer = SignatureLib.tryRecover(signalDigest(), signature);
        SetMember[] memory members = CONSENSUS.getValidatorSet(CONSENSUS.currentEpoch());
        bool isMember = false;
        for (uint256 i = 0; i < members.length && !isMember; ++i) {
            isMember = members[i].signer == signer;
        }
        require(isMember, Unauthorized(signer));
        require(!_hasSignalled[_number][signer], AlreadySignalled(signer));
        _hasSignalled[_number][signer] = true;
        _signalled[_number].push(signer);
        emit Signalled(_number, signer);
    }

    /// @notice Fixes the time of the announced fork once a quorum of the running epoch's set has signalled: the
    ///         announced time, or the notice from now if that is later. Anyone may call; nodes do.
    function lockIn() external {
        _checkAnnounced();
        uint64 epoch = CONSENSUS.currentEpoch();
        QuorumContext memory set = CONSENSUS.quorumContext(epoch);
        SetMember[] memory members = CONSENSUS.getValidatorSet(epoch);
        uint256 ready = 0;
        for (uint256 i = 0; i < members.length; ++i) {
            if (_hasSignalled[_number][members[i].signer]) ready += members[i].weight;
        }
        uint256 total = set.totalWeight;
        require(ready * set.quorumDen > total * set.quorumNum, QuorumNotReached(ready, total));
        Fork memory fork = _announced;
        if (fork.time < block.timestamp + NOTICE) fork.time = uint64(block.timestamp) + NOTICE;
        _lockedIn.push(fork);
        delete _announced;
        emit LockedIn(_number, fork.name, fork.time);
    }

    /// @notice Forks that are locked in, the announced one, and who is ready for it.
    function state() external view returns (State memory) {
        return State({
            consensus: address(CONSENSUS),
            notice: NOTICE,
            lockedIn: _lockedIn,
            announced: _announced,
            number: _number,
            signalled: _signalled[_number]
        });
    }

    /// @notice EIP-712 digest of a signal for the announced fork, in the domain of the consensus contract.
    function signalDigest() public view returns (bytes32) {
        _checkAnnounced();
        bytes32 name = keccak256(bytes(_announced.name));
        bytes32 content = keccak256(abi.encode(SIGNAL_TYPEHASH, address(this), _number, name, _announced.time));
        return keccak256(abi.encodePacked(hex"1901", CONSENSUS.domainSeparator(), content));
    }

    function _checkOwner() private view {
        require(msg.sender == IERC5313(address(CONSENSUS)).owner(), Unauthorized(msg.sender));
    }

    function _checkAnnounced() private view {
        require(bytes(_announced.name).length != 0, NothingAnnounced());
    }

    function _isPlain(bytes calldata name) private pure returns (bool) {
        for (uint256 i = 0; i < name.length; ++i) {
            if ((name[i] < "a" || name[i] > "z") && (name[i] < "0" || name[i] > "9")) return false;
        }
        return name.length != 0 && name.length <= MAX_NAME_BYTES;
    }
}
