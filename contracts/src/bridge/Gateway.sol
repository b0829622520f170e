// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC7786GatewaySource, IERC7786Recipient} from "@openzeppelin/contracts/interfaces/draft-IERC7786.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {BadMessage, Message, NotDelivered} from "./Message.sol";

/// @title Gateway
/// @notice Data for contracts in the words of ERC-7786, equal at both ends of the bridge. The id of a message is its
///         number plus one.
abstract contract Gateway is IERC7786GatewaySource {
    uint256 internal constant MAX_PAYLOAD = 8192;

    /// @inheritdoc IERC7786GatewaySource
    function sendMessage(bytes calldata recipient, bytes calldata payload, bytes[] calldata attributes)
        external
        payable
        returns (bytes32 id)
    {
        if (attributes.length != 0) revert UnsupportedAttribute(bytes4(attributes[0]));
        id = _idOf(_sendData(_recipientOf(recipient, payload.length), payload));
        bytes memory sender = InteroperableAddress.formatEvmV1(block.chainid, msg.sender);
        emit MessageSent(id, sender, recipient, payload, 0, attributes);
    }

    /// @inheritdoc IERC7786GatewaySource
    function supportsAttribute(bytes4) external pure returns (bool) {
        return false;
    }

    /// @notice Chain id of the other end.
    function otherChainId() public view virtual returns (uint64);

    function _sendData(address to, bytes calldata payload) internal virtual returns (uint64 number);

    /// @dev No other function is ever called, so nobody makes a gateway speak to a token.
    function _handData(Message calldata message) internal {
        bytes memory sender = InteroperableAddress.formatEvmV1(otherChainId(), message.from);
        bytes4 answer = IERC7786Recipient(message.to).receiveMessage(_idOf(message.number), sender, message.payload);
        require(answer == IERC7786Recipient.receiveMessage.selector, NotDelivered());
    }

    function _recipientOf(bytes calldata recipient, uint256 size) private view returns (address) {
        (uint256 chain, address to) = InteroperableAddress.parseEvmV1Calldata(recipient);
        require(chain == otherChainId() && to != address(0) && size != 0 && size <= MAX_PAYLOAD, BadMessage());
        return to;
    }

    function _idOf(uint256 number) private pure returns (bytes32) {
        return bytes32(number + 1);
    }
}
