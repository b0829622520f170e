// Puts the contracts of a public L1 on anvil, at their usual addresses.
//
//     node tools/predeploy-contracts/install.mjs http://127.0.0.1:8545
//
// A contract with a published build is deployed as its makers deployed it, so its constructor runs
// and its address proves the build. The script changes the nonce of no other account than its own.

import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const CREATE2_DEPLOYER = "0x4e59b44847b379578588920cA78FbF26c0B4956C";
const SAFE_FACTORY = "0x914d7Fec6aaC8cd542e72Bca78B30650d45643d7";
const MAINNET_WETH = "0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2";
const PAYER = `0x${"9d".repeat(20)}`;
const ZERO_SALT = `0x${"00".repeat(32)}`;
const TIMEOUT_MS = 120_000;

// The makers of these contracts publish no build on npm. anvil has them in the genesis of its Tempo network.
const BUNDLED_WITH_ANVIL = [
  "0xcA11bde05977b3631167028862bE2a173976CA11", // Multicall3
  "0xba5Ed099633D3B313e4D5F7bdc1305d3c28ba5Ed", // CreateX
  "0x000000000022D473030F116dDEE9F6B43aC78BA3", // Permit2
  SAFE_FACTORY,
];
const ACCOUNT_ABSTRACTION = [
  ["0.6", "EntryPoint", ZERO_SALT],
  ["0.7", "EntryPoint", "0x90d8084deab30c2a37c45e8d47f49f2f7965183cb6990a98943ef94940681de3"],
  ["0.8", "EntryPoint", "0x0a59dbff790c23c976a548690c27297883cc66b4c67024f9117b0238995e35e9"],
  ["0.8", "Simple7702Account", ZERO_SALT],
];
const SAFE_PACKAGES = ["node_modules/@safe-global/safe-contracts", "../../node_modules/@safe-global/safe-smart-account"];
const SAFE_CONTRACTS = [
  "Safe",
  "SafeL2",
  "proxies/SafeProxyFactory",
  "handler/CompatibilityFallbackHandler",
  "libraries/MultiSend",
  "libraries/MultiSendCallOnly",
  "libraries/CreateCall",
  "libraries/SignMessageLib",
  "libraries/SafeToL2Setup",
  "accessors/SimulateTxAccessor",
];

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const artifact = (path) => JSON.parse(readFileSync(here(`${path}.json`), "utf8"));

const connect = (url) => async (method, ...params) => {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const { result, error } = await response.json();
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
};

async function copyBundled(l1) {
  const platform = `${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;
  const binary = here(`../../node_modules/@foundry-rs/anvil-${platform}/bin/anvil`);
  const words = ["--network", "tempo", "--host", "127.0.0.1", "--port", "0"];
  const anvil = spawn(binary, words, { stdio: ["ignore", "pipe", "inherit"] });
  try {
    for await (const line of createInterface({ input: anvil.stdout })) {
      const listening = line.match(/^Listening on (\S+)/);
      if (!listening) continue;
      const source = connect(`http://${listening[1]}`);
      for (const address of BUNDLED_WITH_ANVIL) {
        await l1("anvil_setCode", address, await source("eth_getCode", address, "latest"));
      }
      return;
    }
    throw new Error("anvil ended before it listened");
  } finally {
    anvil.kill("SIGKILL");
  }
}

async function deploy(l1, deployments) {
  await l1("anvil_setBalance", PAYER, `0x${(10n ** 20n).toString(16)}`);
  await l1("anvil_impersonateAccount", PAYER);
  const hashes = [];
  for (const [factory, salt, path] of deployments) {
    const data = salt + artifact(path).bytecode.slice(2);
    // A fixed limit saves the estimate, which runs the constructor many times.
    hashes.push(await l1("eth_sendTransaction", { from: PAYER, to: factory, data, gas: "0x6acfc0" }));
  }
  const deadline = Date.now() + TIMEOUT_MS;
  for (const [index, hash] of hashes.entries()) {
    let receipt;
    while (!(receipt = await l1("eth_getTransactionReceipt", hash)) && Date.now() < deadline) await sleep(50);
    if (receipt?.status !== "0x1") throw new Error(`cannot deploy ${deployments[index][2]}`);
  }
  await l1("anvil_stopImpersonatingAccount", PAYER);
}

const l1 = connect(process.argv[2]);
await copyBundled(l1);
await l1("anvil_setCode", MAINNET_WETH, artifact("node_modules/canonical-weth/build/contracts/WETH9").deployedBytecode);
await deploy(l1, [
  ...ACCOUNT_ABSTRACTION.map(([version, name, salt]) => [
    CREATE2_DEPLOYER,
    salt,
    `node_modules/account-abstraction-${version}/artifacts/${name}`,
  ]),
  ...SAFE_PACKAGES.flatMap((root) =>
    SAFE_CONTRACTS.map((path) => [
      SAFE_FACTORY,
      ZERO_SALT,
      `${root}/build/artifacts/contracts/${path}.sol/${path.split("/").at(-1)}`,
    ]),
  ),
]);
