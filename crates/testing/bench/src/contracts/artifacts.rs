//! The published builds of the contracts, and the functions of theirs that the benchmark calls.
//!
//! The bytecode comes from the npm packages that `tools/bench-contracts` pins.

use alloy::sol;
use ande_devnet::repository_root;
use eyre::{Result, WrapErr as _};
use serde::Deserialize;

pub(super) const ERC20: &str = "@openzeppelin/contracts/build/contracts/ERC20PresetFixedSupply";
pub(super) const ERC721: &str =
    "@openzeppelin/contracts/build/contracts/ERC721PresetMinterPauserAutoId";
pub(super) const V2_FACTORY: &str = "@uniswap/v2-core/build/UniswapV2Factory";
pub(super) const V2_ROUTER: &str = "@uniswap/v2-periphery/build/UniswapV2Router02";
pub(super) const V3_FACTORY: &str =
    "@uniswap/v3-core/artifacts/contracts/UniswapV3Factory.sol/UniswapV3Factory";
pub(super) const V3_ROUTER: &str =
    "@uniswap/v3-periphery/artifacts/contracts/SwapRouter.sol/SwapRouter";
pub(super) const V3_POSITIONS: &str = "@uniswap/v3-periphery/artifacts/contracts/\
                                       NonfungiblePositionManager.sol/NonfungiblePositionManager";
pub(super) const ENTRY_POINT: &str = "@account-abstraction/contracts/artifacts/EntryPoint";
pub(super) const ACCOUNT_FACTORY: &str =
    "@account-abstraction/contracts/artifacts/SimpleAccountFactory";

/// The fee tier of the v3 pools: 0.3 %.
pub(super) const V3_FEE: u16 = 3_000;

sol! {
    // ERC-20
    event Transfer(address indexed from, address indexed to, uint256 amount);
    function transfer(address to, uint256 amount);
    function approve(address spender, uint256 amount);

    // Uniswap v2
    function addLiquidity(
        address tokenA, address tokenB, uint256 amountA, uint256 amountB,
        uint256 minimumA, uint256 minimumB, address to, uint256 deadline
    );
    function swapExactTokensForTokens(
        uint256 amountIn, uint256 minimumOut, address[] path, address to, uint256 deadline
    );

    // Uniswap v3
    struct Position {
        address token0; address token1; uint24 fee; int24 tickLower; int24 tickUpper;
        uint256 amount0; uint256 amount1; uint256 minimum0; uint256 minimum1;
        address recipient; uint256 deadline;
    }
    struct SingleSwap {
        address tokenIn; address tokenOut; uint24 fee; address recipient; uint256 deadline;
        uint256 amountIn; uint256 minimumOut; uint160 priceLimit;
    }
    function createAndInitializePoolIfNecessary(
        address token0, address token1, uint24 fee, uint160 sqrtPriceX96
    );
    function mint(Position position);
    function exactInputSingle(SingleSwap swap);

    // ERC-4337, version 0.7
    struct UserOperation {
        address sender; uint256 nonce; bytes initCode; bytes callData; bytes32 accountGasLimits;
        uint256 preVerificationGas; bytes32 gasFees; bytes paymasterAndData; bytes signature;
    }
    function handleOps(UserOperation[] operations, address beneficiary);
    function depositTo(address account);
    function createAccount(address owner, uint256 salt) returns (address);
    function execute(address to, uint256 value, bytes data);

    interface Collection {
        function grantRole(bytes32 role, address account);
        function mint(address to);
    }
}

/// Returns the creation code of a contract.
///
/// # Errors
/// The packages are not installed.
pub(super) fn creation_code(artifact: &str) -> Result<Vec<u8>> {
    #[derive(Deserialize)]
    struct Artifact {
        bytecode: String,
    }
    let packages = repository_root().join("tools/bench-contracts");
    let file = packages.join(format!("node_modules/{artifact}.json"));
    let json = std::fs::read(&file).wrap_err_with(|| {
        let (file, packages) = (file.display(), packages.display());
        format!("cannot read {file}; run `npm install --no-save` in {packages}")
    })?;
    let Artifact { bytecode } = serde_json::from_slice(&json)?;
    Ok(alloy_primitives::hex::decode(bytecode)?)
}
