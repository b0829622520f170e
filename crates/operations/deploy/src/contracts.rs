//! The interfaces of the production profile's contracts that have no bindings.

use alloy::sol;

sol! {
    #[sol(rpc)]
    interface AndeTimelock {
        event RoleGranted(bytes32 indexed role, address indexed account, address indexed sender);
        event RoleRevoked(bytes32 indexed role, address indexed account, address indexed sender);
        event MinDelayChange(uint256 oldDuration, uint256 newDuration);
        event CallScheduled(
            bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data,
            bytes32 predecessor, uint256 delay
        );

        function runSetUp(address target, bytes[] calls, bool isLast);
        function deployer() returns (address);
        function getMinDelay() returns (uint256);
        function hasRole(bytes32 role, address account) returns (bool);
        function isOperationPending(bytes32 id) returns (bool);
    }
}

sol! {
    #[sol(rpc)]
    interface UpgradeableBeacon {
        function implementation() returns (address);
        function owner() returns (address);
    }

    #[sol(rpc)]
    interface Safe {
        function getThreshold() returns (uint256);
    }
}
