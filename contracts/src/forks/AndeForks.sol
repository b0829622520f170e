// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC5313} from "@openzeppelin/contracts/interfaces/IERC5313.sol";

import {ParamOutOfBounds, QuorumNotReached, Unauthorized} from "../consensus/AndeErrors.sol";
import {QuorumContext, SetMember} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {SignatureLib} from "../libraries/SignatureLib.sol";
import {ParameterBounds} from "./ParameterBounds.sol";

/// @title AndeForks
/// @notice Schedules changes of the rollup's rules: hard forks, and changes of parameters. The owner announces one,
///         validators signal that they are ready, and a quorum of signals locks its time in. Until then it is postponed.
/// @dev It only reads the consensus contract, so a chain of any age can get one.
contract AndeForks {
    /// @notice A fork by its name in genesis files, without `Time`, and a timestamp of the rollup.
    struct Fork {
        string name;
        uint64 time;
    }

    /// @notice A parameter's name, padded with zeros on the right, and its new value.
    struct Setting {
        bytes32 key;
        uint128 value;
    }

    /// @notice Settings that apply to blocks from a timestamp of the rollup on.
    struct ParameterChange {
        uint64 time;
        Setting[] settings;
    }

    /// @notice The hard forks, and the open announcement.
    struct State {
        address consensus;
        uint64 notice;
        Fork[] lockedIn;
        /// Has no name while nothing is announced, and the name `parameters` for a change of parameters.
        Fork announced;
        /// Counts the announcements.
        uint64 number;
        /// Signers who are ready for the announced fork.
        address[] signalled;
    }

    /// @dev The announcement and the time of a change of parameters that is locked in.
    struct Locked {
        uint64 number;
        uint64 time;
    }

    uint256 private constant MAX_NAME_BYTES = 32;
    uint256 private constant MAX_NOTICE = 90 days;
    /// @dev A time that is locked in stays, so one in milliseconds must not pass.
    uint256 private constant MAX_AHEAD = 365 days;
    /// @dev Changes of parameters apply in order, so one that is far ahead would block all others.
    uint256 private constant MAX_CHANGE_POSTPONEMENT = 30 days;
    /// @dev These three bound what nodes read, store and compare.
    uint256 private constant MAX_CHANGES = 512;
    uint256 private constant MAX_SETTINGS = 32;
    uint256 private constant PAGE_CHANGES = 32;
    string private constant PARAMETERS = "parameters";
    bytes32 private constant SIGNAL_TYPEHASH =
        keccak256("ForkSignal(address forks,uint64 number,string name,uint64 time)");

    IAndeConsensus private immutable CONSENSUS;
    uint64 private immutable NOTICE;

    Fork[] private _lockedIn;
    Fork private _announced;
    uint64 private _number;
    mapping(uint64 number => address[]) private _signalled;
    mapping(uint64 number => mapping(address signer => bool)) private _hasSignalled;
    mapping(uint64 number => Setting[]) private _settings;
    Locked[] private _changes;

    /// @notice The owner wants a fork at this time or later.
    event Announced(uint64 indexed number, string name, uint64 time);
    /// @notice The settings of an announcement with the name `parameters`.
    event ParametersAnnounced(uint64 indexed number, Setting[] settings);
    /// @notice The owner has withdrawn the announcement.
    event Cancelled(uint64 indexed number);
    /// @notice A validator is ready.
    event Signalled(uint64 indexed number, address indexed signer);
    /// @notice The fork begins at this time, whatever happens.
    event LockedIn(uint64 indexed number, string name, uint64 time);

    error InvalidName(string name);
    error AlreadyLockedIn(string name);
    error AlreadySignalled(address signer);
    error NothingAnnounced();
    error AnnouncementOpen(string name);
    error TooManyChanges();

    /// @param notice Least seconds from locking in to the change. Nodes accept blocks only so far ahead of the last
    ///               final block that they have read here, so it must exceed any outage of L1. A week is a good value.
    constructor(address consensus, uint64 notice) {
        require(notice != 0 && notice <= MAX_NOTICE, ParamOutOfBounds("notice", 1, MAX_NOTICE));
        CONSENSUS = IAndeConsensus(consensus);
        NOTICE = notice;
    }

    /// @notice Announces a fork in place of the fork that is announced. Owner of the consensus contract only.
    /// @param name 1 to 32 small letters and digits, such as `osaka`.
    /// @param time Seconds since 1970: not before the last fork, and at most a year ahead.
    function announce(string calldata name, uint64 time) external {
        _checkOwner();
        require(_isPlain(bytes(name)) && !_isOfParameters(name), InvalidName(name));
        require(!_isOfParameters(_announced.name), AnnouncementOpen(PARAMETERS));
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

    /// @notice Announces new values of parameters; all others keep theirs. Owner of the consensus contract only.
    /// @dev It replaces no announcement, because the earlier of two operations of a timelock would be lost.
    /// @param settings 1 to 32 settings, each within `bounds`.
    /// @param time The earliest activation in Unix seconds, at most 30 days after the notice. 0 means at its end.
    function announceParameters(Setting[] calldata settings, uint64 time) external {
        _checkOwner();
        require(bytes(_announced.name).length == 0, AnnouncementOpen(_announced.name));
        require(_changes.length < MAX_CHANGES, TooManyChanges());
        require(settings.length != 0 && settings.length <= MAX_SETTINGS, ParamOutOfBounds("settings", 1, MAX_SETTINGS));
        uint256 latest = block.timestamp + NOTICE + MAX_CHANGE_POSTPONEMENT;
        require(time <= latest, ParamOutOfBounds("time", block.timestamp, latest));
        uint64 number = ++_number;
        for (uint256 i = 0; i < settings.length; ++i) {
            Setting calldata setting = settings[i];
            (uint256 min, uint256 max) = bounds(setting.key);
            require(setting.value >= min && setting.value <= max, ParamOutOfBounds(setting.key, min, max));
            _settings[number].push(setting);
        }
        uint64 earliest = _changes.length == 0 ? 0 : _changes[_changes.length - 1].time + 1;
        _announced = Fork({name: PARAMETERS, time: time < earliest ? earliest : time});
        emit Announced(number, PARAMETERS, _announced.time);
        emit ParametersAnnounced(number, settings);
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
        if (_isOfParameters(fork.name)) _changes.push(Locked({number: _number, time: fork.time}));
        else _lockedIn.push(fork);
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

    /// @notice The changes of parameters that are locked in, in the order in which they apply.
    /// @param from The index of the first change to return.
    /// @return count The number of all changes.
    /// @return page Up to 32 changes.
    /// @return announced The settings of the open announcement, if it has any.
    function parameterChanges(uint256 from)
        external
        view
        returns (uint256 count, ParameterChange[] memory page, Setting[] memory announced)
    {
        count = _changes.length;
        uint256 rest = from < count ? count - from : 0;
        page = new ParameterChange[](rest < PAGE_CHANGES ? rest : PAGE_CHANGES);
        for (uint256 i = 0; i < page.length; ++i) {
            Locked memory locked = _changes[from + i];
            page[i] = ParameterChange({time: locked.time, settings: _settings[locked.number]});
        }
        if (_isOfParameters(_announced.name)) announced = _settings[_number];
    }

    /// @notice The lowest and the highest value that the owner can give a parameter.
    function bounds(bytes32 key) public view returns (uint256 min, uint256 max) {
        return ParameterBounds.get(key, CONSENSUS);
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

    function _isOfParameters(string memory name) private pure returns (bool) {
        return keccak256(bytes(name)) == keccak256(bytes(PARAMETERS));
    }

    function _isPlain(bytes calldata name) private pure returns (bool) {
        for (uint256 i = 0; i < name.length; ++i) {
            if ((name[i] < "a" || name[i] > "z") && (name[i] < "0" || name[i] > "9")) return false;
        }
        return name.length != 0 && name.length <= MAX_NAME_BYTES;
    }
}
