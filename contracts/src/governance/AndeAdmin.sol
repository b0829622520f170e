// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC5313} from "@openzeppelin/contracts/interfaces/IERC5313.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {AndeAttesters, Committee} from "../bridge/AndeAttesters.sol";
import {ParamOutOfBounds, TooEarly, Unauthorized} from "../consensus/AndeErrors.sol";
import {SetMember, ValidatorView} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {IExitableBridge} from "../interfaces/IExitable.sol";
import {AndeProxy} from "./AndeProxy.sol";

/// @title AndeAdmin
/// @notice Upgrades a chain's contracts on L1 and on the rollup, replaces the attester committee, and pays out what no proof assigns.
/// @dev The owner proposes calls. They take effect after 2 days if the validators and the attesters approve, and after 14
///      days if one of the two approves and the other does not oppose. No party acts alone. A vote reads only the contract of
///      the voter's party, so two parties can repair the contract of the third. A chain without a bridge has no
///      attesters: the validators' approval suffices, after 2 days, or after 93 days for a call of the consensus contract.
contract AndeAdmin {
    /// @notice The parties that vote on the owner's proposals.
    enum Party {
        Validators,
        Attesters
    }

    /// @notice The vote of one account.
    enum Vote {
        None,
        Approve,
        Veto
    }

    /// @notice A call that this contract makes.
    struct Call {
        address target;
        bytes data;
    }

    /// @notice A proposal.
    /// @param id Its number, from 1.
    /// @param proposedAt The time of the proposal.
    /// @param validatorsApproved Whether more than two thirds of the stake have approved.
    /// @param attestersApproved Whether the attesters' threshold has approved.
    /// @param notice Seconds by which the due time and the lapse are postponed, so that stake can leave first.
    /// @param calls The calls, which succeed or fail together on L1. A call on the rollup runs later, and can fail alone.
    struct Proposal {
        uint64 id;
        uint64 proposedAt;
        bool validatorsApproved;
        bool attestersApproved;
        uint32 notice;
        Call[] calls;
    }

    uint256 private constant UNANIMOUS_DELAY = 2 days;
    /// @dev The time that a party has for its veto before it counts as absent.
    uint256 private constant ABSENCE_DELAY = 14 days;
    /// @dev Without attesters, an owner that has become the validators decides alone. With the unanimous delay, this outlasts
    ///      the longest duty and the longest unbonding by 3 days.
    uint32 private constant STAKE_NOTICE = 91 days;
    uint256 private constant LIFETIME = 30 days;
    uint256 private constant MAX_CALLS = 16;

    IAndeConsensus private immutable CONSENSUS;
    IExitableBridge private immutable BRIDGE;
    AndeAttesters private immutable ATTESTERS;

    /// @notice Number of proposals so far. Only the last one can be open.
    uint64 public proposalCount;
    /// @notice The last vote of an account on a proposal. It counts while the account is a member of that party.
    mapping(uint64 id => mapping(Party party => mapping(address voter => Vote))) public voteOf;
    /// @notice Whether a party had more vetoes than approvals after its last vote. The proposal cannot be executed
    ///         meanwhile, so silent members never outvote those who are present.
    mapping(uint64 id => mapping(Party party => bool)) public opposes;
    mapping(uint64 id => Proposal) private _proposals;

    /// @notice The owner made a proposal, which replaces any earlier one.
    event Proposed(uint64 indexed id, Call[] calls);
    /// @notice An account voted.
    event Voted(uint64 indexed id, Party indexed party, address indexed voter, Vote vote);
    /// @notice A party approved the proposal.
    event Approved(uint64 indexed id, Party indexed party);
    /// @notice A party vetoed the proposal, which ends it.
    event Vetoed(uint64 indexed id, Party indexed party);
    /// @notice The owner withdrew the proposal.
    event Withdrawn(uint64 indexed id);
    /// @notice The proposal's calls were made.
    event Executed(uint64 indexed id);

    /// @notice The proposal does not exist, or was replaced, withdrawn, vetoed or executed, or has lapsed.
    error ProposalNotOpen(uint64 id);
    /// @notice The proposal lacks an approval that it needs.
    error ProposalNotApproved(uint64 id);

    /// @dev On a chain with a bridge, the caller is the bridge's proxy.
    /// @param consensus The consensus contract, which names the owner and the validators.
    /// @param attestersCode The implementation of `AndeAttesters`, or zero on a chain without a bridge.
    /// @param committee The first attester committee.
    constructor(address consensus, address attestersCode, Committee memory committee) {
        CONSENSUS = IAndeConsensus(consensus);
        if (attestersCode == address(0)) return;
        BRIDGE = IExitableBridge(msg.sender);
        bytes memory initializer = abi.encodeCall(AndeAttesters.initialize, (committee));
        ATTESTERS = AndeAttesters(address(new AndeProxy(address(this), attestersCode, initializer)));
    }

    /// @notice Proposes calls, in place of the open proposal. Only the owner may call.
    /// @param calls Between 1 and 16 calls.
    /// @return id The proposal's number.
    function propose(Call[] calldata calls) external returns (uint64 id) {
        _requireOwner();
        require(calls.length != 0 && calls.length <= MAX_CALLS, ParamOutOfBounds("calls", 1, MAX_CALLS));
        id = ++proposalCount;
        Proposal storage proposal = _proposals[id];
        (proposal.id, proposal.proposedAt) = (id, uint64(block.timestamp));
        for (uint256 i = 0; i < calls.length; ++i) {
            proposal.calls.push(calls[i]);
            if (!_hasBridge() && calls[i].target == address(CONSENSUS)) proposal.notice = STAKE_NOTICE;
        }
        emit Proposed(id, calls);
    }

    /// @notice Withdraws the open proposal. Only the owner may call.
    /// @param id The proposal's number.
    function withdraw(uint64 id) external {
        _requireOwner();
        _open(id).proposedAt = 0;
        emit Withdrawn(id);
    }

    /// @notice Votes on the open proposal, in place of the caller's earlier vote. No strike, pause or halt prevents it.
    /// @dev The vote that completes a party's approval or veto also applies it. An approval stays until a veto. The
    ///      validators cannot approve during a halt, in which the newcomers that the owner admits count at once.
    /// @param id The proposal's number.
    /// @param party The caller's party. A validator votes with its owner's account, or else with its voting key.
    /// @param choice The vote.
    function vote(uint64 id, Party party, Vote choice) external {
        Proposal storage proposal = _open(id);
        voteOf[id][party][msg.sender] = choice;
        (bool isMember, uint256[3] memory counts, uint256 needed) = _tally(id, party);
        require(isMember, Unauthorized(msg.sender));
        emit Voted(id, party, msg.sender, choice);
        (uint256 approvals, uint256 vetoes) = (counts[uint8(Vote.Approve)], counts[uint8(Vote.Veto)]);
        opposes[id][party] = vetoes > approvals;
        if (vetoes >= needed) {
            proposal.proposedAt = 0;
            emit Vetoed(id, party);
        } else if (approvals >= needed && (party == Party.Attesters || CONSENSUS.launched())) {
            if (party == Party.Validators) proposal.validatorsApproved = true;
            else proposal.attestersApproved = true;
            emit Approved(id, party);
        }
    }

    /// @notice Makes the calls of the open proposal, from `dueAt` on. Anyone may call.
    /// @dev The value pays the forced queue for each call on the rollup. The caller gets the rest back.
    /// @param id The proposal's number.
    function execute(uint64 id) external payable {
        Proposal storage proposal = _open(id);
        uint256 due = _dueAt(proposal);
        require(due != 0, ProposalNotApproved(id));
        require(block.timestamp >= due, TooEarly(due));
        proposal.proposedAt = 0;
        emit Executed(id);
        uint256 fees = 0;
        for (uint256 i = 0; i < proposal.calls.length; ++i) {
            Call memory call = proposal.calls[i];
            uint256 fee = bytes4(call.data) == IExitableBridge.callOnRollup.selector ? BRIDGE.fee() : 0;
            fees += fee;
            // slither-disable-next-line unused-return
            Address.functionCallWithValue(call.target, call.data, fee);
        }
        // Nobody could undo an upgrade after which the only voters cannot be counted.
        if (!_hasBridge()) _tally(id, Party.Validators);
        uint256 rest = msg.value - fees;
        if (rest != 0) Address.sendValue(payable(msg.sender), rest);
    }

    /// @notice The open proposal. All results are zero without one.
    /// @return proposal The proposal.
    /// @return dueAt The time from which it can be executed with its present approvals, or 0 if they do not suffice.
    /// @return lapsesAt The time from which it can no longer be executed.
    function openProposal() external view returns (Proposal memory proposal, uint256 dueAt, uint256 lapsesAt) {
        Proposal storage last = _proposals[proposalCount];
        if (_isOpen(last)) return (last, _dueAt(last), _lapsesAt(last));
    }

    /// @notice Counts the votes of a party's present members.
    /// @param id The proposal's number.
    /// @param party The party.
    /// @param choice The kind of votes to count.
    /// @return count Their weight, or their number for the attesters.
    /// @return needed The count from which the party has decided.
    function tally(uint64 id, Party party, Vote choice) external view returns (uint256 count, uint256 needed) {
        uint256[3] memory counts;
        (, counts, needed) = _tally(id, party);
        count = counts[uint8(choice)];
    }

    /// @notice The bridge, or zero on a chain without one.
    function bridge() external view returns (IExitableBridge) {
        return BRIDGE;
    }

    /// @notice The proxy of the attester committee, or zero on a chain without a bridge.
    function attesters() external view returns (AndeAttesters) {
        return ATTESTERS;
    }

    /// @dev The owner can relaunch an abandoned chain with validators of its own. The attesters' silence is therefore enough
    ///      only once they have signed a batch of the new era, and never after the end, when nobody has a reason to stay.
    function _dueAt(Proposal storage proposal) private view returns (uint256) {
        mapping(Party party => bool) storage opposition = opposes[proposal.id];
        if (opposition[Party.Validators] || opposition[Party.Attesters]) return 0;
        (bool byValidators, bool byAttesters) = (proposal.validatorsApproved, proposal.attestersApproved);
        if (byValidators && (byAttesters || !_hasBridge())) {
            return proposal.proposedAt + UNANIMOUS_DELAY + proposal.notice;
        }
        return byAttesters || (byValidators && _isBridgeCurrent()) ? proposal.proposedAt + ABSENCE_DELAY : 0;
    }

    function _lapsesAt(Proposal storage proposal) private view returns (uint256) {
        return proposal.proposedAt + LIFETIME + proposal.notice;
    }

    function _hasBridge() private view returns (bool) {
        return address(BRIDGE) != address(0);
    }

    /// @dev A broken bridge is not current, and must not make the proposal that repairs it unreadable.
    function _isBridgeCurrent() private view returns (bool) {
        (bool ok, bytes memory response) = address(BRIDGE).staticcall(abi.encodeCall(BRIDGE.isCurrent, ()));
        return ok && response.length == 32 && uint256(bytes32(response)) == 1;
    }

    /// @dev `counts` has one element for each `Vote`.
    function _tally(uint64 id, Party party)
        private
        view
        returns (bool isMember, uint256[3] memory counts, uint256 needed)
    {
        mapping(address voter => Vote) storage votes = voteOf[id][party];
        if (party == Party.Validators) return _tallyValidators(votes);
        Committee memory committee = ATTESTERS.committee();
        for (uint256 i = 0; i < committee.keys.length; ++i) {
            isMember = isMember || committee.keys[i] == msg.sender;
            ++counts[uint8(votes[committee.keys[i]])];
        }
        needed = committee.threshold;
    }

    function _tallyValidators(mapping(address voter => Vote) storage votes)
        private
        view
        returns (bool isMember, uint256[3] memory counts, uint256 needed)
    {
        SetMember[] memory members = _validators();
        for (uint256 i = 0; i < members.length; ++i) {
            ValidatorView memory keys = CONSENSUS.getValidator(members[i].id);
            isMember = isMember || keys.owner == msg.sender || keys.signer == msg.sender;
            Vote choice = votes[votes[keys.owner] == Vote.None ? keys.signer : keys.owner];
            // On a stalled chain the epoch outlasts its members' stake, and nobody guards their keys any more.
            counts[uint8(keys.stake == 0 ? Vote.None : choice)] += members[i].weight;
        }
        needed = (counts[0] + counts[1] + counts[2]) * 2 / 3 + 1;
    }

    /// @dev The running epoch's set, whose weights a top-up does not change. A halt leaves only the candidates.
    function _validators() private view returns (SetMember[] memory members) {
        if (CONSENSUS.launched()) return CONSENSUS.getValidatorSet(CONSENSUS.currentEpoch());
        address[] memory signers = CONSENSUS.getActiveValidators();
        members = new SetMember[](signers.length);
        for (uint256 i = 0; i < signers.length; ++i) {
            uint32 id = CONSENSUS.idOfSigner(signers[i]);
            members[i] = SetMember(signers[i], uint64(CONSENSUS.getValidator(id).weight), id);
        }
    }

    function _open(uint64 id) private view returns (Proposal storage proposal) {
        proposal = _proposals[id];
        require(id == proposalCount && _isOpen(proposal), ProposalNotOpen(id));
    }

    function _isOpen(Proposal storage proposal) private view returns (bool) {
        return proposal.proposedAt != 0 && block.timestamp < _lapsesAt(proposal);
    }

    function _requireOwner() private view {
        require(msg.sender == IERC5313(address(CONSENSUS)).owner(), Unauthorized(msg.sender));
    }
}
