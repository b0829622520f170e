/// The owner changes parameters through `AndeForks`, while L1 reorgs and three nodes accept blocks.
/// No clock limits a block's timestamp, and no consensus limits which block a node is offered.
module parameters_machine {
  import order.* from "./order"

  const HAS_HORIZON: bool
  const WAITS_FOR_NOTICE: bool
  const READS_ONLY_FINAL: bool

  pure val NOTICE = 3
  pure val NODES = Set(1, 2, 3)
  pure val QUORUM = 2
  pure val KEYS = Set("minFee", "reportBlocks")

  type Change = { time: int, key: str, value: int }
  /// The contracts' storage after an L1 block.
  type L1Block = {
    time: int,
    // Counts the announcements.
    number: int,
    announced: Change,
    // The announcement that each signer had read when it signalled for the open one.
    signals: int -> Change,
    changes: List[Change],
    // The first height of each era after era 0.
    eraStarts: List[int],
  }
  /// The value of each parameter. 0 is the value of the launch.
  type Rules = { minFee: int, reportBlocks: int }
  type Block = { time: int, rules: Rules }
  /// `read` is the stored response of the L1 block `readAt`, and `era` the era of the running process.
  type Node = { readAt: int, read: L1Block, era: int, blocks: List[Block], isUp: bool, hasL1: bool }

  type Event =
    | Create({ notice: int })
    | Announce(Change)
    | Cancel
    | Signal(int)
    | LockIn
    | BeginEra
    | Mine
    | Finalize
    | Reorg({ last: int, dropsLockIn: bool })
    | Read({ nodes: Set[int], block: int, changes: List[Change] })
    | ToggleL1
    | Stop
    | Start({ node: int, dropped: List[Block] })
    | Accept({ node: int, block: Block })
    | Reject({ node: int, time: int })

  pure val NOTHING = { time: 0, key: "", value: 0 }

  pure def rulesAt(changes: List[Change], time: int): Rules =
    changes.foldl({ minFee: 0, reportBlocks: 0 }, (rules, change) =>
      if (change.time > time) rules
      else if (change.key == "minFee") { ...rules, minFee: change.value }
      else { ...rules, reportBlocks: change.value })

  var l1: List[L1Block]
  /// The index of the last final L1 block.
  var final: int
  var nodes: int -> Node
  var replay: Event

  val tip = l1[l1.length() - 1]

  action onL1(event: Event, blocks: List[L1Block], newFinal: int): bool =
    all { replay' = event, l1' = blocks, final' = newFinal, nodes' = nodes }

  /// A call is in a block with its parent's timestamp, which is the worst case for the horizon.
  action mine(event: Event, block: L1Block): bool = onL1(event, l1.append(block), final)

  action onNodes(event: Event, new: int -> Node): bool =
    all { replay' = event, l1' = l1, final' = final, nodes' = new }

  action init = {
    val first = { time: 1, number: 0, announced: NOTHING, signals: Map(), changes: [], eraStarts: [] }
    all {
      replay' = Create({ notice: NOTICE }),
      l1' = [first],
      final' = 0,
      nodes' = NODES.mapBy(_ => { readAt: 0, read: first, era: 0, blocks: [], isUp: true, hasL1: true }),
    }
  }

  action announce = {
    nondet key = KEYS.oneOf()
    nondet value = 1.to(9).oneOf()
    nondet wanted = Set(0, tip.time + 1, tip.time + NOTICE + 1).oneOf()
    val earliest = tip.changes.foldl(0, (_, change) => change.time + 1)
    val change = { time: max(wanted, earliest), key: key, value: value }
    all {
      tip.announced == NOTHING,
      mine(Announce({ ...change, time: wanted }), { ...tip, number: tip.number + 1, announced: change }),
    }
  }

  action cancel = all { tip.announced != NOTHING, mine(Cancel, { ...tip, announced: NOTHING, signals: Map() }) }

  /// A signal's digest has the announcement's number and time, but not its values.
  action signal = {
    nondet id = NODES.filter(it => and {
      nodes.get(it).isUp and nodes.get(it).hasL1 and not(tip.signals.keys().contains(it)),
      tip.announced != NOTHING and nodes.get(it).read.announced != NOTHING,
      (nodes.get(it).read.number, nodes.get(it).read.announced.time) == (tip.number, tip.announced.time),
    }).oneOf()
    mine(Signal(id), { ...tip, signals: tip.signals.put(id, nodes.get(id).read.announced) })
  }

  action lockIn = {
    val time = max(tip.announced.time, if (WAITS_FOR_NOTICE) tip.time + NOTICE else tip.time)
    val changes = tip.changes.append({ ...tip.announced, time: time })
    all {
      tip.signals.keys().size() >= QUORUM,
      mine(LockIn, { ...tip, announced: NOTHING, signals: Map(), changes: changes }),
    }
  }

  action beginEra = {
    nondet id = NODES.oneOf()
    val first = max(1, nodes.get(id).blocks.length() - 1)
    mine(BeginEra, { ...tip, eraStarts: tip.eraStarts.append(first) })
  }

  action finalize = {
    nondet block = Set(final + 1, l1.length() - 2, l1.length() - 1).oneOf()
    all { final < block and block < l1.length(), onL1(Finalize, l1, block) }
  }

  action reorg = {
    nondet last = final.to(l1.length() - 2).oneOf()
    onL1(Reorg({ last: last, dropsLockIn: l1[last].changes != tip.changes }), l1.slice(0, last + 1), final)
  }

  /// An L1 endpoint may lag. A node ignores a response that is not newer than its own.
  action readL1 = {
    val newest = if (READS_ONLY_FINAL) final else l1.length() - 1
    nondet lag = 0.to(3).oneOf()
    nondet slow = NODES.union(Set(0, -1)).oneOf()
    val block = if (lag == 3) max(0, newest - 1) else newest
    val readers = NODES.filter(id =>
      id != slow and nodes.get(id).isUp and nodes.get(id).hasL1 and nodes.get(id).readAt < block)
    all {
      readers != Set(),
      onNodes(
        Read({ nodes: readers, block: block, changes: l1[block].changes }),
        NODES.mapBy(id =>
          if (readers.contains(id)) { ...nodes.get(id), readAt: block, read: l1[block] } else nodes.get(id))
      ),
    }
  }

  action toggleL1(id: int): bool = onNodes(ToggleL1, nodes.setBy(id, it => { ...it, hasL1: not(it.hasL1) }))

  action stop(id: int): bool = onNodes(Stop, nodes.setBy(id, it => { ...it, isUp: false }))

  /// A process starts with the stored response, and drops the blocks that a new era has reorged out.
  action start(id: int): bool = {
    val node = nodes.get(id)
    val eras = node.read.eraStarts
    val kept = eras.slice(min(node.era, eras.length()), eras.length())
      .foldl(node.blocks.length(), (count, first) => min(count, first - 1))
    all {
      not(node.isUp) or node.era != eras.length(),
      onNodes(
        Start({ node: id, dropped: node.blocks.slice(kept, node.blocks.length()) }),
        nodes.set(id, { ...node, isUp: true, era: eras.length(), blocks: node.blocks.slice(0, kept) })
      ),
    }
  }

  action offerBlock(id: int): bool = {
    val node = nodes.get(id)
    nondet offered = tip.time.to(tip.time + NOTICE + 1).oneOf()
    val time = node.blocks.foldl(offered, (latest, block) => max(latest, block.time))
    val block = { time: time, rules: node.read.changes.rulesAt(time) }
    all {
      node.isUp and node.era == node.read.eraStarts.length(),
      if (HAS_HORIZON and time >= node.read.time + NOTICE) onNodes(Reject({ node: id, time: time }), nodes)
      else onNodes(Accept({ node: id, block: block }), nodes.set(id, { ...node, blocks: node.blocks.append(block) })),
    }
  }

  /// The dice make faults rare enough for changes to be locked in.
  action step = {
    nondet dice = 1.to(12).oneOf()
    nondet id = NODES.oneOf()
    any {
      announce,
      signal,
      lockIn,
      finalize,
      readL1,
      start(id),
      offerBlock(id),
      all { dice <= 7, mine(Mine, { ...tip, time: tip.time + 1 }) },
      all { dice == 8 and id == 1, cancel },
      all { dice == 9 or (dice > 9 and replay == LockIn), reorg },
      all { dice == 10, beginEra },
      all { dice == 11 or (dice > 8 and not(nodes.get(id).hasL1)), toggleL1(id) },
      all { dice == 12, stop(id) },
    }
  }

  val schedule = l1[final].changes

  /// This is checked in every later state too, so no lock-in changes the rules of an accepted block.
  invariant blocksHaveFinalRules = NODES.forall(id =>
    nodes.get(id).blocks.foldl(true, (holds, block) => holds and block.rules == schedule.rulesAt(block.time)))

  invariant signalsAreForTheAnnouncedValues = tip.signals.keys().forall(id => tip.signals.get(id) == tip.announced)

  def accepted(holds: (Node, Block) => bool): bool = match replay {
    | Accept(it) => holds(nodes.get(it.node), it.block)
    | _ => false
  }

  observation cancelled = replay == Cancel
  observation lockInReorgedOut = match replay {
    | Reorg(it) => it.dropsLockIn
    | _ => false
  }
  observation changeKeptOtherValue = accepted((_node, block) => block.rules.minFee > 0 and block.rules.reportBlocks > 0)
  observation changeAppliedWithoutL1 = accepted((node, block) => not(node.hasL1) and block.rules != [].rulesAt(0))
  observation staleNodeAcceptedBlock = accepted((node, _block) => node.read.changes != schedule)
  observation horizonPreventedWrongRules = match replay {
    | Reject(it) => nodes.get(it.node).read.changes.rulesAt(it.time) != schedule.rulesAt(it.time)
    | _ => false
  }
  observation restartedWithoutL1 = match replay {
    | Start(it) => not(nodes.get(it.node).hasL1) and nodes.get(it.node).read.changes != []
    | _ => false
  }
  observation eraReorgedChangedBlock = match replay {
    | Start(it) => it.dropped.select(block => block.rules != [].rulesAt(0)) != []
    | _ => false
  }
}

module parameters {
  import parameters_machine(HAS_HORIZON = true, WAITS_FOR_NOTICE = true, READS_ONLY_FINAL = true).*
}

module no_horizon {
  import parameters_machine(HAS_HORIZON = false, WAITS_FOR_NOTICE = true, READS_ONLY_FINAL = true).*
}

module lock_in_without_notice {
  import parameters_machine(HAS_HORIZON = true, WAITS_FOR_NOTICE = false, READS_ONLY_FINAL = true).*
}

module reads_latest_l1_block {
  import parameters_machine(HAS_HORIZON = true, WAITS_FOR_NOTICE = true, READS_ONLY_FINAL = false).*
}
