/// One node follows the contract through epochs and eras, and is restarted with arbitrary fallbacks.
module fallback_machine {
  import order.* from "./order"
  import validators.* from "./validators"
  import data_directory(VERIFIES_FALLBACK = VERIFIES, IGNORES_REORGED_BLOCKS = IGNORES_REORGED).*
    from "./data_directory"

  const VERIFIES: bool
  const IGNORES_REORGED: bool

  pure val UNKNOWN_EPOCH = 999

  type Event =
    | Create
    | CommitBlock({ era: int, epoch: int })
    | StoreSet({ era: int, epoch: int, weights: Id -> int })
    | StoreEra({ era: int, first: int })
    | Finalize(int)
    | ReadOwner
    | Restart
    // With `crashes`, the process ends after it has validated the fallback and acted on it.
    | StartWithFallback({ file: Fallback, trusted: bool, crashes: bool, verdict: Verdict })

  var dir: Directory
  /// The directory before the last event.
  var before: Directory
  var running: bool
  /// The last event, with everything that the replay compares with a real data directory.
  var replay: { event: Event, state: { chain: List[int], finalized: int, hasLeft: bool } }

  action record(event: Event, old: Directory, new: Directory, runs: bool): bool = all {
    dir' = new,
    before' = old,
    running' = runs,
    replay' = { event: event, state: { chain: new.chain, finalized: new.finalized, hasLeft: new.hasLeft() } },
  }

  action init = {
    val empty = { chain: [], finalized: 0, eraStarts: [1], sets: Map(), knowsOwner: false, clusterFrom: 0 }
    record(Create, empty, empty, true)
  }

  val followsL1 = running and not(dir.hasLeft())
  val lastEra = dir.eraStarts.length() - 1

  action commitBlock = {
    val era = dir.eraAt(dir.latest() + 1)
    val epoch = epochOf(dir.latest() + 1)
    // Without a contract, a certified block is final.
    val finalized = if (dir.hasLeft()) dir.latest() + 1 else dir.finalized
    all {
      running and dir.lastValid() == dir.latest(),
      dir.hasLeft() or dir.sets.keys().contains((era, epoch)),
      record(
        CommitBlock({ era: era, epoch: epoch }),
        dir, { ...dir, chain: dir.chain.append(era), finalized: finalized }, true
      ),
    }
  }

  /// The node reads the sets of the last era in order, up to two epochs ahead of its chain.
  action storeSet = {
    val epoch = epochOf(dir.eraStarts[lastEra]) + dir.sets.keys().filter(key => key._1 == lastEra).size()
    nondet members = Set(FOUNDERS, Set(2, 3, 4), Set(3, 4, 5)).oneOf()
    all {
      followsL1 and epoch <= epochOf(dir.latest()) + 2,
      record(
        StoreSet({ era: lastEra, epoch: epoch, weights: members.mapBy(id => STAKE.get(id)) }),
        dir, { ...dir, sets: dir.sets.put((lastEra, epoch), members) }, true
      ),
    }
  }

  /// An era starts after the last posted block. The node drops later blocks only when it restarts.
  action storeEra = {
    nondet first = 1.to(dir.latest() + 1).filter(it => it > dir.finalized and it >= dir.eraStarts[lastEra]).oneOf()
    all {
      followsL1,
      record(
        StoreEra({ era: lastEra + 1, first: first }),
        dir, { ...dir, eraStarts: dir.eraStarts.append(first) }, true
      ),
    }
  }

  action finalize = all {
    followsL1 and dir.finalized < dir.lastValid(),
    record(Finalize(dir.finalized + 1), dir, { ...dir, finalized: dir.finalized + 1 }, true),
  }

  action readOwner = all {
    followsL1 and not(dir.knowsOwner),
    record(ReadOwner, dir, { ...dir, knowsOwner: true }, true),
  }

  /// The operator has removed any fallback that the node has not obeyed.
  action restart = all {
    not(running) or dir.lastValid() < dir.latest(),
    record(Restart, dir, dir.dropReorged(), true),
  }

  /// The file is valid for a known set, or differs from such a file in one way.
  action startWithFallback = {
    nondet named = dir.sets.keys().oneOf()
    nondet first = 1.to(dir.latest() + 2).oneOf()
    nondet signers = FOUNDERS.powerset().oneOf()
    val valid = {
      first: first, clusterEra: CLUSTER_ERA, era: named._1, epoch: named._2,
      namesTrueOwner: true, signedByNamedOwner: true, signers: dir.sets.get(named),
    }
    nondet invalid = Set(
      { ...valid, signers: signers },
      { ...valid, namesTrueOwner: false },
      { ...valid, signedByNamedOwner: false },
      { ...valid, epoch: UNKNOWN_EPOCH },
      { ...valid, epoch: UNKNOWN_EPOCH, signedByNamedOwner: false, signers: Set() }
    ).oneOf()
    nondet file = Set(valid, invalid).oneOf()
    nondet trusted = Set(false, true).oneOf()
    nondet crashes = Set(false, true).oneOf()
    val outcome = dir.verdict(file, trusted)
    val runs = outcome.in(Set(Waits, Leaves)) and not(crashes)
    val bound = if (outcome == Leaves) dir.leaveContract(first) else dir
    record(
      StartWithFallback({ file: file, trusted: trusted, crashes: crashes, verdict: outcome }),
      dir, if (runs) bound.dropReorged() else bound, runs
    )
  }

  /// A trace ends with the cluster's first block. The dice let the chain grow before that.
  action step = {
    nondet dice = 1.to(6).oneOf()
    val hasEnded = dir.latest() > 0 and dir.chain[dir.latest() - 1] == CLUSTER_ERA
    all {
      not(hasEnded),
      any {
        commitBlock,
        storeSet,
        restart,
        all { dice == 1, readOwner },
        all { dice <= 3, finalize },
        all { dice == 4, dir.latest() > 1, storeEra },
        all { dice > 4 or dir.lastValid() < dir.latest(), dir.latest() > 1, not(dir.hasLeft()), startWithFallback },
      },
    }
  }

  def startedWith(holds: (Fallback, bool, Verdict) => bool): bool = match replay.event {
    | StartWithFallback(start) => holds(start.file, start.trusted, start.verdict)
    | _ => false
  }

  invariant finalizedBlocksStay = and {
    before.finalized <= dir.finalized and dir.finalized <= dir.latest(),
    dir.chain.slice(0, before.finalized) == before.chain.slice(0, before.finalized),
  }

  /// The owner has signed, and so has a quorum of a set that is not older than the chain that the
  /// cluster continues. The flag only vouches for an owner that the node has never read.
  invariant fallbackIsAuthorized = not(startedWith((file, trusted, outcome) => outcome == Leaves and not(and {
    file.signedByNamedOwner,
    file.namesTrueOwner or (trusted and not(before.knowsOwner)),
    before.sets.keys().exists(key =>
      not(key.isBelow(before.setBefore(file.first))) and file.signers.isQuorum(before.sets.get(key))),
  })))

  def saw(wanted: Verdict): bool = startedWith((_file, _trusted, outcome) => outcome == wanted)

  observation eraReorgedBlocks = not(dir.hasLeft()) and dir.latest() < before.latest()
  observation fallbackReorgedBlocks = dir.hasLeft() and dir.latest() < before.latest()
  observation fallbackInLaterEra = saw(Leaves) and dir.eraAt(dir.finalized) > 0
  observation fallbackInterrupted = dir.hasLeft() and not(running)
  observation fallbackPostponedByEra =
    startedWith((file, _trusted, outcome) => outcome == Waits and file.first <= before.latest() + 1)
  observation oldSetRejected = startedWith((file, _trusted, outcome) =>
    outcome == NoQuorum and file.epoch != UNKNOWN_EPOCH and file.signers == before.sets.get((file.era, file.epoch)))
  observation finalityProtected = saw(Finalized)
  observation unknownEpochRejected = saw(UnknownEpoch)
  observation wrongOwnerRejected = saw(WrongOwner)
  observation unverifiedRejected = saw(Unverified)
}

module fallback {
  import fallback_machine(VERIFIES = true, IGNORES_REORGED = true).*
}

module fallback_is_not_verified {
  import fallback_machine(VERIFIES = false, IGNORES_REORGED = true).*
}

module fallback_on_reorged_blocks {
  import fallback_machine(VERIFIES = true, IGNORES_REORGED = false).*
}
