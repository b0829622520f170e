// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

/// @title Recipient
/// @notice Takes ether and messages of the bridge, well or badly.
contract Recipient {
    enum Manner {
        Takes,
        BurnsGas,
        RevertsWithMuch,
        AnswersMuch,
        AnswersWrong,
        Reenters
    }

    Manner private _manner;
    bytes private _again;
    uint256 public acted;
    bytes32 public heard;

    /// @param again What it calls its caller with when it re-enters.
    function behave(Manner manner, bytes calldata again) external {
        (_manner, _again) = (manner, again);
    }

    receive() external payable {
        _act();
    }

    function receiveMessage(bytes32 id, bytes calldata sender, bytes calldata payload) external returns (bytes4) {
        heard = keccak256(abi.encode(id, sender, payload));
        _act();
        return _manner == Manner.AnswersWrong ? bytes4(0) : msg.sig;
    }

    function _act() private {
        ++acted;
        while (_manner == Manner.BurnsGas) {}
        if (_manner == Manner.RevertsWithMuch) assembly { revert(0, 500000) }
        if (_manner == Manner.AnswersMuch) assembly { return(0, 500000) }
        if (_manner == Manner.Reenters && acted == 1) {
            (bool ok,) = msg.sender.call(_again);
            if (ok) ++acted;
        }
    }
}
