// Sends an ether to a new account with a library's default fees, and that account's whole balance back.
// Arguments: library, HTTP endpoint, and the private keys of both accounts. Prints the two transaction hashes.
const [library, url, richKey, newKey] = process.argv.slice(2);
const ETHER = 10n ** 18n;

const libraries = {
  async viem() {
    const {createWalletClient, http, publicActions} = await import('viem');
    const {privateKeyToAccount} = await import('viem/accounts');
    const [rich, fresh] = [richKey, newKey].map((key) => privateKeyToAccount(key));
    const client = createWalletClient({transport: http(url), pollingInterval: 100}).extend(publicActions);
    const send = async (request) => {
      const hash = await client.sendTransaction({chain: null, ...request});
      return (await client.waitForTransactionReceipt({hash})).transactionHash;
    };
    const first = await send({account: rich, to: fresh.address, value: ETHER});
    const request = {account: fresh, to: rich.address};
    const [gas, gasPrice] = [await client.estimateGas(request), await client.getGasPrice()];
    return [first, await send({...request, gas, gasPrice, value: await client.getBalance(fresh) - gas * gasPrice})];
  },

  async ethers() {
    const {JsonRpcProvider, Wallet} = await import('ethers');
    // ethers repeats responses for a quarter of a second unless told not to, which is longer than a block here.
    const provider = new JsonRpcProvider(url, undefined, {pollingInterval: 100, cacheTimeout: -1});
    const [rich, fresh] = [richKey, newKey].map((key) => new Wallet(key, provider));
    const send = async (from, request) => (await (await from.sendTransaction(request)).wait()).hash;
    const first = await send(rich, {to: fresh.address, value: ETHER});
    const [gasLimit, {gasPrice}] = [await fresh.estimateGas({to: rich.address}), await provider.getFeeData()];
    const value = await provider.getBalance(fresh.address) - gasLimit * gasPrice;
    return [first, await send(fresh, {to: rich.address, type: 0, gasLimit, gasPrice, value})];
  },

  async hardhat() {
    const {createHardhatRuntimeEnvironment} = await import('hardhat/hre');
    const config = {networks: {rollup: {type: 'http', url, accounts: [richKey, newKey]}}};
    const {network} = await createHardhatRuntimeEnvironment(config, {}, import.meta.dirname);
    const {provider} = await network.create('rollup');
    const ask = (method, ...params) => provider.request({method, params});
    const hex = (number) => `0x${number.toString(16)}`;
    const send = async (request) => {
      const hash = await ask('eth_sendTransaction', request);
      while (!await ask('eth_getTransactionReceipt', hash)) await new Promise((wake) => setTimeout(wake, 100));
      return hash;
    };
    const [rich, fresh] = await ask('eth_accounts');
    const first = await send({from: rich, to: fresh, value: hex(ETHER)});
    const request = {from: fresh, to: rich};
    const [gas, gasPrice] = [await ask('eth_estimateGas', request), await ask('eth_gasPrice')];
    const value = BigInt(await ask('eth_getBalance', fresh, 'latest')) - BigInt(gas) * BigInt(gasPrice);
    return [first, await send({...request, gas, gasPrice, value: hex(value)})];
  },
};

console.log((await libraries[library]()).join(' '));
process.exit(0);
