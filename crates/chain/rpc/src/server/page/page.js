"use strict";
// Renders /status. Untrusted text is inserted only through textContent.

const INTERVAL_MS = 1000;
const TIMEOUT_MS = 5000;

const node = (id) => document.getElementById(id);
const text = (id, value) => { node(id).textContent = value ?? "-"; };
const list = (value) => (Array.isArray(value) ? value : []);

function age(millis) {
  if (!Number.isFinite(millis)) return "-";
  const seconds = Math.max(0, millis) / 1000;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 600) return `${Math.floor(seconds)} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

const duration = (seconds) => (seconds == null ? "-" : age(seconds * 1000));

// Formats Unix seconds. A validator can announce a time that no Date can hold.
function date(seconds) {
  const time = new Date(seconds * 1000);
  return Number.isNaN(time.getTime()) ? String(seconds) : time.toISOString().replace(/T(.*)\..*/, " $1 UTC");
}

// Formats a hexadecimal amount of wei.
function amount(wei, decimals, unit) {
  if (wei == null) return "-";
  return `${(Number(wei) / 10 ** decimals).toLocaleString("en", { maximumSignificantDigits: 4 })} ${unit}`;
}

// Renders problems or delays with their remedies.
function reasons(id, items) {
  node(id).replaceChildren(...items.map((it) => {
    const item = document.createElement("li");
    item.textContent = `${it.what} (${it.remedy})`;
    if (it.severity) item.dataset.severity = it.severity;
    return item;
  }));
}

// Renders one row per item. `describe` returns the cells, classes and key of a row.
function rows(id, items, describe) {
  const made = items.map((item) => {
    const { cells, classes, key } = describe(item);
    const row = document.createElement("tr");
    for (const cell of cells) {
      const field = document.createElement("td");
      field.textContent = cell ?? "-";
      row.append(field);
    }
    for (const name of classes ?? []) row.classList.add(name);
    row.dataset.key = key;
    return row;
  });
  node(id).replaceChildren(...made);
}

function showUpgrades(upgrades, now) {
  node("scheduled").hidden = !upgrades.length;
  rows("upgrades", upgrades, (it) => {
    const [ready, notReady, unheard] = [it.ready, it.not_ready, it.unheard].map(list);
    const obstacles = [
      it.is_announced && "postponed until a quorum is ready",
      !it.is_announced && !it.has_quorum && "no quorum is ready",
      notReady.length && `not ready: ${notReady.join(", ")}`,
      unheard.length && `not heard: ${unheard.join(", ")}`,
    ].filter(Boolean);
    return {
      key: it.fork,
      classes: obstacles.length ? ["late"] : [],
      cells: [
        it.fork, `${date(it.time)}${it.is_announced ? " or later" : ""}`, list(it.changes).join(", ") || "-",
        `${ready.length} of ${ready.length + notReady.length + unheard.length}, ${it.ready_percent} % of the stake`,
        obstacles.join("; ") || (it.time * 1000 > now ? "on time" : "applies from the next block"),
      ],
    };
  });
}

function showFees(fees) {
  node("fees").hidden = !fees;
  if (!fees) return;
  text("fee-state", fees.floor == null ? "off" : "");
  node("fee-tiles").hidden = fees.floor == null && fees.fund_available == null;
  text("fee-floor", amount(fees.floor, 9, "gwei"));
  text("fee-price", amount(fees.price, 9, "gwei"));
  text("fee-report", duration(fees.report_age_seconds));
  text("fee-fund", amount(fees.fund_available, 18, "ETH"));
  text("fee-runway", fees.runway_days == null ? "" : `, for ${Number(fees.runway_days).toFixed(1)} days`);
}

function showBridge(bridge) {
  node("bridge").hidden = !bridge;
  if (!bridge) return;
  const { last_record: last, proposal } = bridge;
  text("bridge-state", `${bridge.state}, withdrawal delay ${duration(bridge.delay_seconds)}`);
  text("last-record", last?.height);
  text("last-record-detail", last ? `, batch ${last.batch}, ready at ${date(last.ready_at)}` : "");
  text("ready-record", bridge.ready_record?.height);
  text("unrecorded", bridge.unrecorded_seconds == null ? "none" : duration(bridge.unrecorded_seconds));
  text("proposal", proposal?.id ?? "none");
  const outlook = proposal?.due_at == null ? ", waits for approvals" : `, executable from ${date(proposal.due_at)}`;
  text("proposal-detail", proposal ? outlook : "");

  const attesters = list(bridge.attesters);
  const count = (state) => attesters.filter((it) => it.state === state).length;
  const signing = count("unknown") === attesters.length ? "this node has not asked them" : `${count("signs")} sign`;
  node("attester-section").hidden = !attesters.length;
  text("threshold", `threshold ${bridge.threshold} of ${attesters.length}, ${signing}`);
  rows("attesters", attesters, (it) => ({
    key: it.address,
    classes: ["signs", "unknown"].includes(it.state) ? [] : [it.state === "behind" ? "late" : "down"],
    cells: [it.address, it.endpoint, it.state, it.error ?? ""],
  }));
}

function show(doc) {
  const { chain = {}, consensus = {} } = doc;
  const l1 = doc.l1 ?? {};
  const validators = list(doc.validators);
  const now = Number(doc.time_ms);
  const byName = new Map(validators.map((it) => [it.signer, it.name ?? `validator ${it.id}`]));
  const who = (signer) => byName.get(signer) ?? signer;

  text("name", doc.node?.name);
  text("about", `${doc.mode}, chain ${chain.l2_chain_id}, version ${doc.service?.version}`);
  document.title = `${doc.node?.name} at ${chain.latest}`;
  // The node decides what is wrong, and lists the most severe problem first.
  const problems = list(doc.problems);
  const state = !doc.ready ? "bad" : problems.length ? "warning" : "good";
  text("state", `${{ bad: "not ready, ", warning: "warning, ", good: "" }[state]}${consensus.phase}`);
  document.body.dataset.state = state;
  reasons("problems", problems);
  reasons("delays", [...list(doc.bridge?.delays), ...list(doc.fees?.delays)]);
  showUpgrades(list(doc.forks?.upgrades), now);
  showFees(doc.fees);
  showBridge(doc.bridge);

  const blocks = list(doc.blocks);
  text("height", chain.latest);
  text("age", blocks.length ? age(now - blocks[0].timestamp_ms) : "-");
  text("proposer", consensus.proposer ? who(consensus.proposer) : "-");
  text("round", consensus.round);
  text("skip", consensus.skip);
  text("rotation", consensus.rotation?.blocks);
  text("rotation-time", age(consensus.rotation?.millis));
  text("safe", chain.safe);
  text("finalized", chain.finalized);
  text("pool", doc.queue?.depth);
  text("forced", doc.forced?.waiting);
  text("settlement", l1.latest);
  text("settlement-final", l1.final);
  text("committee", `epoch ${consensus.epoch}, fault tolerance ${doc.fault_tolerance}`);

  rows("validators", validators, (it) => ({
    key: it.id,
    classes: [...(it.connected === false ? ["down"] : []), ...(it.is_proposer ? ["proposer"] : [])],
    cells: [
      "", it.id, it.name ?? it.signer, it.weight, it.height,
      it.height == null ? "-" : Math.max(0, chain.latest - it.height),
      it.is_self ? "this node" : { true: "yes", false: "no" }[it.connected], it.status, it.endpoint,
    ],
  }));
  rows("blocks", blocks, (it) => ({
    key: it.height,
    cells: [
      it.height, age(now - it.timestamp_ms), it.transactions, who(it.proposer), it.skip, it.round,
      `${list(it.signers).length}: ${list(it.signers).map(who).sort().join(" ")}`,
    ],
  }));
  const posting = doc.posting ?? {};
  text("posting", `${posting.posted} accepted, ${posting.confirmed} final, ${posting.pending} pending`);
  rows("batches", list(doc.batches), (it) => ({
    key: it.index,
    cells: [
      it.index, `${it.start_height} to ${it.end_height}`, it.state, it.signers, it.l1_block,
      age(now - it.created_at_ms), it.error ?? "",
    ],
  }));
}

async function poll() {
  try {
    const answer = await fetch("/status", { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!answer.ok) throw new Error(`HTTP ${answer.status}`);
    show(await answer.json());
  } catch (error) {
    document.body.dataset.state = "bad";
    text("state", `no response: ${error.message}`);
  }
  setTimeout(poll, INTERVAL_MS);
}

poll();
