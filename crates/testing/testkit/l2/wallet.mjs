// A wallet with viem: an account without ether is delegated, its passkey signs two calls, and a sponsor pays.
// Arguments and output as for viem.mjs.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import fs from 'node:fs';
import {createWalletClient, encodeAbiParameters, encodeFunctionData, http, parseAbiParameters, publicActions, toBytes, toHex} from 'viem';
import {generatePrivateKey, privateKeyToAccount} from 'viem/accounts';

const [url, , key, ledgerFile] = process.argv.slice(2);
const sponsor = createWalletClient({account: privateKeyToAccount(key), transport: http(url), pollingInterval: 100}).extend(publicActions);
const done = async (sent) => {
  const receipt = await sponsor.waitForTransactionReceipt({hash: await sent});
  assert.equal(receipt.status, 'success');
  return receipt;
};
const deploy = async (name, args) => {
  const {abi, bytecode} = JSON.parse(fs.readFileSync(ledgerFile.replaceAll('Ledger', name), 'utf8'));
  return {abi, address: (await done(sponsor.deployContract({abi, bytecode: bytecode.object, args}))).contractAddress};
};

const user = privateKeyToAccount(generatePrivateKey());
const passkey = crypto.generateKeyPairSync('ec', {namedCurve: 'P-256'});
const {x, y} = passkey.publicKey.export({format: 'jwk'});
const ledger = await deploy('Ledger', [10n]);
await done(sponsor.writeContract({...ledger, functionName: 'move', args: [user.address, 10n]}));
const code = await deploy('PasskeyAccount', [x, y].map((part) => toHex(Buffer.from(part, 'base64url'))));

const calls = [3n, 4n].map((amount) => ({to: ledger.address, data: encodeFunctionData({...ledger, functionName: 'move', args: [code.address, amount]})}));
const message = encodeAbiParameters(parseAbiParameters('address, uint256, (address to, bytes data)[]'), [user.address, 0n, calls]);
const signature = toHex(crypto.sign('sha256', toBytes(message), {key: passkey.privateKey, dsaEncoding: 'ieee-p1363'}));
const execute = {abi: code.abi, address: user.address, functionName: 'execute', args: [calls, signature]};
const authorization = await sponsor.signAuthorization({account: user, contractAddress: code.address});
const receipt = await done(sponsor.writeContract({...execute, authorizationList: [authorization]}));

assert.deepEqual([receipt.type, receipt.logs.length], ['eip7702', 2]);
const {authorizationList} = await sponsor.getTransaction({hash: receipt.transactionHash});
assert.equal(authorizationList[0].address, code.address);
assert.equal(await sponsor.getCode({address: user.address}), `0xef0100${code.address.slice(2)}`);
assert.equal(await sponsor.readContract({...ledger, functionName: 'held', args: [user.address]}), 3n);
assert.equal(await sponsor.getBalance({address: user.address}), 0n);
await assert.rejects(sponsor.simulateContract(execute), /NotSigned/);
console.log(JSON.stringify({type: receipt.type, calls: receipt.logs.length, gas: Number(receipt.gasUsed)}));
