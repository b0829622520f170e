// The libraries of EthereumJS behind as much of the Engine API as judging blocks takes: its client program ended
// before Osaka. Takes that program's arguments.
import {createHash} from 'node:crypto';
import fs from 'node:fs';
import http from 'node:http';
import {createRequire} from 'node:module';
import {json} from 'node:stream/consumers';
import {parseArgs} from 'node:util';

// That program needs the older libraries, so these lie below another name.
const require = createRequire(import.meta.resolve('ethereumjs-vm-osaka'));
const {createBlock, createBlockFromExecutionPayload} = require('@ethereumjs/block');
const {createCommonFromGethGenesis, parseGethGenesisState} = require('@ethereumjs/common');
const {bigIntToHex, bytesToHex, hexToBytes} = require('@ethereumjs/util');
const {createVM, runBlock} = require('ethereumjs-vm-osaka');

const {gethGenesis, rpcEnginePort} = parseArgs({strict: false}).values;
const file = JSON.parse(fs.readFileSync(gethGenesis, 'utf8'));
// Only an EVM that is made in Prague loads its library for BLS12-381.
const common = createCommonFromGethGenesis(file, {chain: 'test', hardfork: 'prague'});
const vm = await createVM({common});
common.setHardforkBy({blockNumber: 0n, timestamp: 0n});
await vm.stateManager.generateCanonicalGenesis(parseGethGenesisState(file));
const {gasLimit, baseFeePerGas} = file;
const stateRoot = await vm.stateManager.getStateRoot();
const blocks = [createBlock({header: {gasLimit, baseFeePerGas, stateRoot}}, {common})];
const sha256 = (bytes) => createHash('sha256').update(bytes).digest();

async function newPayload(payload, _blobs, parentBeaconBlockRoot, requests) {
  const requestsHash = requests && bytesToHex(sha256(Buffer.concat(requests.map(hexToBytes).map(sha256))));
  try {
    vm.common.setHardforkBy({blockNumber: BigInt(payload.blockNumber), timestamp: BigInt(payload.timestamp)});
    const block = await createBlockFromExecutionPayload({...payload, parentBeaconBlockRoot, requestsHash}, {common: vm.common});
    const parent = blocks[Number(block.header.number) - 1];
    if (bytesToHex(parent.hash()) !== payload.parentHash) throw new Error('another parent');
    if (parent.header.calcNextBaseFee() !== block.header.baseFeePerGas) throw new Error('another base fee');
    // Compares roots, bloom filter, gas and requests with the header.
    await runBlock(vm, {block, root: parent.header.stateRoot, skipHeaderValidation: true});
    blocks[Number(block.header.number)] = block;
    return {status: 'VALID', latestValidHash: bytesToHex(block.hash())};
  } catch (error) {
    return {status: 'INVALID', validationError: String(error)};
  }
}

const methods = {
  engine_newPayloadV3: newPayload,
  engine_newPayloadV4: newPayload,
  engine_forkchoiceUpdatedV3: ({headBlockHash}) => ({
    payloadStatus: {status: bytesToHex(blocks.at(-1).hash()) === headBlockHash ? 'VALID' : 'SYNCING'},
  }),
  eth_chainId: () => bigIntToHex(common.chainId()),
  eth_getBlockByNumber: (tag) => {
    const block = blocks.at(tag === 'latest' ? -1 : Number(tag));
    return {number: bigIntToHex(block.header.number), hash: bytesToHex(block.hash())};
  },
};
http.createServer({keepAliveTimeout: 600_000}, async (request, response) => {
  const {id, method, params} = await json(request);
  response.end(JSON.stringify({jsonrpc: '2.0', id, result: await methods[method](...params)}));
}).listen(Number(rpcEnginePort), '127.0.0.1');
