//! Deploys the contracts and prepares the users in memory. Every target starts from the resulting
//! state as its genesis.

use alloy::{
    signers::local::PrivateKeySigner,
    sol_types::{SolCall, SolValue as _},
};
use alloy_primitives::{
    Address, TxKind, U256,
    aliases::{I24, U24, U160},
    keccak256, uint,
};
use ande_bound::MemoryChain;
use ande_deploy::genesis::{FUNDED_ACCOUNTS, L2_CHAIN_ID, account_key};
use eyre::Result;
use serde_json::Value;

use super::{
    addresses::Contracts,
    artifacts as abi,
    artifacts::{Collection, creation_code},
    load::{BUNDLE, Load, POOLS, Role},
    traffic::{Traffic, User},
};
use crate::signed::Sender;

/// Twelve tokens form 66 pairs, which is enough for [`POOLS`].
const TOKENS: usize = 12;
/// The account that deploys the contracts and provides the liquidity.
const DEPLOYER: Address = Address::repeat_byte(0xde);
/// A billion units with 18 decimals: a user's ether and tokens, and a pool's reserves.
const PLENTY: U256 = uint!(1_000_000_000_000_000_000_000_000_000_U256);
/// The v3 pools start at a price of 2.25, as a square root in Q64.96.
const V3_PRICE: u128 = 3 << 95;
/// The ticks between which the v3 pools have liquidity.
const V3_RANGE: [i32; 2] = [0, 15_000];

/// The state before the first block.
#[derive(Debug)]
pub(crate) struct World {
    pub(super) chain: MemoryChain,
    pub(super) contracts: Contracts,
    /// The index of the next unused key.
    next_key: usize,
}

impl World {
    /// Deploys all contracts and fills the pools.
    ///
    /// # Errors
    /// The npm packages are not installed.
    pub(crate) fn new() -> Result<Self> {
        let mut chain = MemoryChain::new(L2_CHAIN_ID);
        chain.set_balance(DEPLOYER, PLENTY * PLENTY);
        let mut world = Self { chain, contracts: Contracts::default(), next_key: FUNDED_ACCOUNTS };

        let token = ("Token", "TKN", PLENTY * PLENTY, DEPLOYER).abi_encode_params();
        let tokens = (0..TOKENS).map(|_| world.deploy(abi::ERC20, &token));
        let mut tokens = tokens.collect::<Result<Vec<_>>>()?;
        tokens.sort();
        let pairs = (0..TOKENS).flat_map(|high| (0..high).map(move |low| [low, high]));
        let pools: Vec<_> = pairs.take(POOLS).map(|pair| pair.map(|it| tokens[it])).collect();

        let entry_point = world.deploy(abi::ENTRY_POINT, &[])?;
        world.contracts = Contracts {
            token: tokens[0],
            v2_router: world.deploy_v2(&pools)?,
            v3_router: world.deploy_v3(&pools)?,
            pools,
            collection: world.deploy(abi::ERC721, &("NFT", "NFT", "").abi_encode_params())?,
            entry_point,
            account_factory: world.deploy(abi::ACCOUNT_FACTORY, &entry_point.abi_encode())?,
        };
        Ok(world)
    }

    /// Adds users for a load, with the balances and approvals that they need. No two calls share a
    /// user, so loads can run on one chain in any order.
    pub(crate) fn add_users(&mut self, load: Load, users: usize) -> Result<Traffic> {
        let users = load.roles(users).map(|role| self.add_user(role)).collect::<Result<_>>()?;
        Ok(Traffic::new(self.contracts.clone(), users))
    }

    /// Returns the state as the `alloc` of a genesis.
    pub(crate) fn allocation(&self) -> Result<Value> {
        Ok(serde_json::to_value(self.chain.allocation())?)
    }

    fn add_user(&mut self, role: Role) -> Result<User> {
        let key = self.new_key()?;
        let (address, contracts) = (key.address(), self.contracts.clone());
        self.chain.set_balance(address, PLENTY);
        let mut smart_accounts = Vec::new();
        match role {
            Role::Transfer => self.give(contracts.token, address)?,
            Role::SwapV2(pool) | Role::SwapV3(pool) => {
                let is_v2 = matches!(role, Role::SwapV2(_));
                let router = if is_v2 { contracts.v2_router } else { contracts.v3_router };
                for token in contracts.pools[pool] {
                    self.give(token, address)?;
                    self.approve(address, token, router)?;
                }
            }
            Role::Mint => {
                let role = keccak256("MINTER_ROLE");
                let grant = Collection::grantRoleCall { role, account: address };
                self.call(DEPLOYER, contracts.collection, &grant)?;
            }
            Role::Bundle => {
                for _ in 0..BUNDLE {
                    smart_accounts.push(self.add_smart_account()?);
                }
            }
        }
        let sender = Sender { key, nonce: self.chain.nonce(address) };
        Ok(User { sender, role, smart_accounts })
    }

    /// Creates a `SimpleAccount` with tokens and a deposit for gas. Returns it and its owner's key.
    fn add_smart_account(&mut self) -> Result<(Address, PrivateKeySigner)> {
        let owner = self.new_key()?;
        let create = abi::createAccountCall { owner: owner.address(), salt: U256::ZERO };
        let account = self.call(DEPLOYER, self.contracts.account_factory, &create)?;
        let deposit = abi::depositToCall { account }.abi_encode().into();
        self.chain.transact(DEPLOYER, self.contracts.entry_point.into(), PLENTY, deposit)?;
        self.give(self.contracts.token, account)?;
        Ok((account, owner))
    }

    /// Deploys Uniswap v2 with these pools, and returns the router.
    fn deploy_v2(&mut self, pools: &[[Address; 2]]) -> Result<Address> {
        let factory = self.deploy(abi::V2_FACTORY, &DEPLOYER.abi_encode())?;
        // No swap involves ether, so the routers need no WETH.
        let router = self.deploy(abi::V2_ROUTER, &(factory, Address::ZERO).abi_encode())?;
        for &[first, second] in pools {
            self.approve(DEPLOYER, first, router)?;
            self.approve(DEPLOYER, second, router)?;
            let (none, deadline) = (U256::ZERO, U256::MAX);
            let liquidity = (first, second, PLENTY, PLENTY, none, none, DEPLOYER, deadline);
            self.call(DEPLOYER, router, &abi::addLiquidityCall::new(liquidity))?;
        }
        Ok(router)
    }

    /// Deploys Uniswap v3 with these pools, and returns the router.
    fn deploy_v3(&mut self, pools: &[[Address; 2]]) -> Result<Address> {
        let factory = self.deploy(abi::V3_FACTORY, &[])?;
        let arguments = (factory, Address::ZERO, Address::ZERO).abi_encode();
        let positions = self.deploy(abi::V3_POSITIONS, &arguments)?;
        let fee = U24::from(abi::V3_FEE);
        for &[token0, token1] in pools {
            self.approve(DEPLOYER, token0, positions)?;
            self.approve(DEPLOYER, token1, positions)?;
            let pool = (token0, token1, fee, U160::from(V3_PRICE));
            let create = abi::createAndInitializePoolIfNecessaryCall::new(pool);
            self.call(DEPLOYER, positions, &create)?;
            let position = abi::Position {
                token0,
                token1,
                fee,
                tickLower: I24::try_from(V3_RANGE[0])?,
                tickUpper: I24::try_from(V3_RANGE[1])?,
                amount0: PLENTY,
                amount1: PLENTY,
                minimum0: U256::ZERO,
                minimum1: U256::ZERO,
                recipient: DEPLOYER,
                deadline: U256::MAX,
            };
            self.call(DEPLOYER, positions, &abi::mintCall { position })?;
        }
        self.deploy(abi::V3_ROUTER, &(factory, Address::ZERO).abi_encode())
    }

    fn new_key(&mut self) -> Result<PrivateKeySigner> {
        self.next_key += 1;
        account_key(self.next_key - 1)
    }

    fn give(&mut self, token: Address, to: Address) -> Result<()> {
        self.call(DEPLOYER, token, &abi::transferCall { to, amount: PLENTY }).map(drop)
    }

    fn approve(&mut self, owner: Address, token: Address, spender: Address) -> Result<()> {
        self.call(owner, token, &abi::approveCall { spender, amount: U256::MAX }).map(drop)
    }

    fn deploy(&mut self, artifact: &str, arguments: &[u8]) -> Result<Address> {
        let code = [&creation_code(artifact)?, arguments].concat();
        let address = DEPLOYER.create(self.chain.nonce(DEPLOYER));
        self.chain.transact(DEPLOYER, TxKind::Create, U256::ZERO, code.into())?;
        Ok(address)
    }

    fn call<C: SolCall>(&mut self, from: Address, to: Address, call: &C) -> Result<C::Return> {
        let output = self.chain.transact(from, to.into(), U256::ZERO, call.abi_encode().into())?;
        Ok(C::abi_decode_returns(&output)?)
    }
}

/// Returns the storage slot of a holder's balance in OpenZeppelin's ERC-20.
pub(super) fn balance_slot(holder: Address) -> U256 {
    keccak256((holder, U256::ZERO).abi_encode()).into()
}
