// The network through which transfers.mjs sends with Hardhat. All fee settings keep their defaults.
const [, url, ...accounts] = process.argv.slice(2);
module.exports = {defaultNetwork: 'rollup', networks: {rollup: {url, accounts}}};
