// Uses the predeployed contracts at the addresses that the libraries name. Arguments: HTTP endpoint, private key.
// Prints what has worked; any difference from the expected is an exception.
import assert from 'node:assert/strict';
import {createRequire} from 'node:module';
import {
  concat, createPublicClient, createWalletClient, defineChain, encodeDeployData, encodeFunctionData, encodePacked, erc20Abi,
  getCreate2Address, http, maxUint256, parseAbi, parseEventLogs, size, zeroAddress, zeroHash,
} from 'viem';
import * as aa from 'viem/account-abstraction';
import {generatePrivateKey, privateKeyToAccount} from 'viem/accounts';
import {optimism} from 'viem/chains';

const require = createRequire(new URL('../../../../tools/predeploy-contracts/', import.meta.url));
const safeDeployments = require('@safe-global/safe-deployments');

const WETH = '0x4200000000000000000000000000000000000006';
const PERMIT2 = '0x000000000022D473030F116dDEE9F6B43aC78BA3';
const CREATEX = '0xba5Ed099633D3B313e4D5F7bdc1305d3c28ba5Ed';
const CREATE2_DEPLOYER = '0x4e59b44847b379578588920cA78FbF26c0B4956C';

const [url, key] = process.argv.slice(2);
const transport = http(url);
const chainId = await createPublicClient({transport}).getChainId();
const chain = defineChain({
  id: chainId,
  name: 'L2',
  nativeCurrency: optimism.nativeCurrency,
  rpcUrls: {default: {http: [url]}},
  contracts: {multicall3: {address: optimism.contracts.multicall3.address}},
});
const client = createPublicClient({chain, transport, pollingInterval: 50});
const account = privateKeyToAccount(key);
const wallet = createWalletClient({account, chain, transport});
const newAccount = () => privateKeyToAccount(generatePrivateKey());

async function included(sending) {
  const receipt = await client.waitForTransactionReceipt({hash: await sending});
  assert.equal(receipt.status, 'success');
  return receipt;
}
const write = (contract, functionName, args, more) => included(wallet.writeContract({...contract, functionName, args, ...more}));
const read = (contract, functionName, args) => client.readContract({...contract, functionName, args});
const fund = (to) => included(wallet.sendTransaction({to, value: 10n ** 17n}));
const event = ({abi}, eventName, {logs}) => parseEventLogs({abi, eventName, logs})[0].args;

// A Safe of one owner pays through MultiSend. Without a version, the package chooses its default.
async function useSafe(version) {
  const deployed = (name) => {
    const {defaultAddress, abi} = safeDeployments[`get${name}Deployment`]({version});
    return {address: defaultAddress, abi};
  };
  const [singleton, factory, multiSend] = ['SafeL2Singleton', 'ProxyFactory', 'MultiSend'].map(deployed);
  const [owner, to] = [newAccount(), newAccount().address];
  const handler = deployed('CompatibilityFallbackHandler').address;
  const setup = [[owner.address], 1n, zeroAddress, '0x', handler, zeroAddress, 0n, zeroAddress];
  await assert.rejects(read(singleton, 'setup', setup), /GS200/);
  const initializer = encodeFunctionData({abi: singleton.abi, functionName: 'setup', args: setup});
  const created = await write(factory, 'createProxyWithNonce', [singleton.address, initializer, 0n]);
  const safe = {address: event(factory, 'ProxyCreation', created).proxy, abi: singleton.abi};
  await fund(safe.address);
  const payment = encodePacked(['uint8', 'address', 'uint256', 'uint256'], [0, to, 7n, 0n]);
  const data = encodeFunctionData({abi: multiSend.abi, functionName: 'multiSend', args: [payment]});
  const transaction = [multiSend.address, 0n, data, 1, 0n, 0n, 0n, zeroAddress, zeroAddress];
  const hash = await read(safe, 'getTransactionHash', [...transaction, 0n]);
  await write(safe, 'execTransaction', [...transaction, await owner.sign({hash})]);
  assert.equal(await client.getBalance({address: to}), 7n);
  return `Safe ${await read(safe, 'VERSION')}`;
}

const userOperation = (fields) => ({
  nonce: 0n,
  callGasLimit: 200_000n,
  verificationGasLimit: 1_000_000n,
  preVerificationGas: 50_000n,
  maxFeePerGas: 10n ** 10n,
  maxPriorityFeePerGas: 10n ** 9n,
  ...fields,
});

// The script is its own bundler.
async function handleOp(entryPoint, operation, to, more) {
  const receipt = await write(entryPoint, 'handleOps', [[operation], account.address], {gas: 3_000_000n, ...more});
  assert.ok(event(entryPoint, 'UserOperationEvent', receipt).success);
  assert.equal(await client.getBalance({address: to}), 7n);
}

// The first user operation of a SimpleAccount creates the account through the SenderCreator, and pays.
async function useEntryPoint(version) {
  const suffix = version.replace('.', '');
  const entryPoint = {address: aa[`entryPoint${suffix}Address`], abi: aa[`entryPoint${suffix}Abi`]};
  const artifact = (name) => require(`account-abstraction-${version}/artifacts/${name}.json`);
  const bytecode = encodeDeployData({...artifact('SimpleAccountFactory'), args: [entryPoint.address]});
  await included(wallet.sendTransaction({to: CREATE2_DEPLOYER, data: concat([zeroHash, bytecode])}));
  const address = getCreate2Address({from: CREATE2_DEPLOYER, salt: zeroHash, bytecode});
  const factory = {address, abi: artifact('SimpleAccountFactory').abi};
  const [owner, to] = [newAccount(), newAccount().address];
  const sender = await read(factory, 'getAddress', [owner.address, 0n]);
  await fund(sender);
  const factoryData = encodeFunctionData({abi: factory.abi, functionName: 'createAccount', args: [owner.address, 0n]});
  const operation = userOperation({
    sender,
    callData: encodeFunctionData({abi: artifact('SimpleAccount').abi, functionName: 'execute', args: [to, 7n, '0x']}),
    ...(version === '0.6' ? {initCode: concat([address, factoryData]), paymasterAndData: '0x'} : {factory: address, factoryData}),
  });
  const hash = aa.getUserOperationHash({chainId, entryPointAddress: entryPoint.address, entryPointVersion: version, userOperation: operation});
  operation.signature = await (version === '0.8' ? owner.sign({hash}) : owner.signMessage({message: {raw: hash}}));
  await handleOp(entryPoint, version === '0.6' ? operation : aa.toPackedUserOperation(operation), to);
  return `EntryPoint ${version}`;
}

// viem's own smart account, with its default implementation and entry point.
async function useDelegatedAccount() {
  const [owner, to] = [newAccount(), newAccount().address];
  const smart = await aa.toSimple7702SmartAccount({client, owner});
  await fund(smart.address);
  const operation = userOperation({sender: smart.address, callData: await smart.encodeCalls([{to, value: 7n}])});
  operation.signature = await smart.signUserOperation(operation);
  const authorization = await owner.signAuthorization({address: smart.authorization.address, chainId, nonce: 0});
  await handleOp(smart.entryPoint, aa.toPackedUserOperation(operation), to, {authorizationList: [authorization]});
  return 'Simple7702Account';
}

async function useTokens() {
  const weth = {address: WETH, abi: [...erc20Abi, ...parseAbi(['function deposit() payable', 'function withdraw(uint256)'])]};
  const contracts = ['name', 'symbol', 'decimals', 'totalSupply'].map((functionName) => ({...weth, functionName}));
  assert.deepEqual(await client.multicall({contracts, allowFailure: false}), ['Wrapped Ether', 'WETH', 18, 0n]);
  await write(weth, 'deposit', [], {value: 10n});
  await write(weth, 'approve', [PERMIT2, maxUint256]);
  const permit = {permitted: {token: WETH, amount: 7n}, spender: account.address, nonce: 0n, deadline: maxUint256};
  const fields = (...all) => all.map((field) => field.split(' ')).map(([type, name]) => ({type, name}));
  const signature = await account.signTypedData({
    domain: {name: 'Permit2', chainId, verifyingContract: PERMIT2},
    types: {
      PermitTransferFrom: fields('TokenPermissions permitted', 'address spender', 'uint256 nonce', 'uint256 deadline'),
      TokenPermissions: fields('address token', 'uint256 amount'),
    },
    primaryType: 'PermitTransferFrom',
    message: permit,
  });
  const abi = parseAbi(['function permitTransferFrom(((address, uint256), uint256, uint256), (address, uint256), address, bytes)']);
  const to = newAccount().address;
  await write({address: PERMIT2, abi}, 'permitTransferFrom', [[[WETH, 7n], 0n, maxUint256], [to, 7n], account.address, signature]);
  await write(weth, 'withdraw', [3n]);
  assert.deepEqual([await read(weth, 'balanceOf', [to]), await read(weth, 'totalSupply')], [7n, 7n]);
  return 'Multicall3, WETH, Permit2';
}

async function useCreateX() {
  const abi = parseAbi(['function deployCreate3(bytes) payable', 'event ContractCreation(address indexed newContract)']);
  // The creation code returns one byte.
  const receipt = await write({address: CREATEX, abi}, 'deployCreate3', ['0x600160005360016000f3'], {gas: 500_000n});
  assert.equal(size(await client.getCode({address: event({abi}, 'ContractCreation', receipt).newContract})), 1);
  return 'CreateX';
}

const worked = [await useSafe(), await useSafe('1.4.1')];
for (const version of ['0.6', '0.7', '0.8']) worked.push(await useEntryPoint(version));
worked.push(await useDelegatedAccount(), await useTokens(), await useCreateX());
console.log(worked.join(', '));
