/// A node's stored chain and the rules that it applies at start-up, as in ande-membership's
/// fallback.rs and ande-sync's eras.rs.
module data_directory {
  import order.* from "./order"
  import validators.* from "./validators"

  /// Without it, a node obeys a fallback whose epoch it does not know, and ignores finality.
  const VERIFIES_FALLBACK: bool
  /// Without it, blocks that a new era has reorged out count towards the fallback's height.
  const IGNORES_REORGED_BLOCKS: bool

  /// The era of the cluster that takes over.
  pure val CLUSTER_ERA = 64

  /// A `[cluster.fallback]` section. `era` and `epoch` name a validator set.
  type Fallback = {
    first: int,
    clusterEra: int,
    era: int,
    epoch: int,
    namesTrueOwner: bool,
    signedByNamedOwner: bool,
    signers: Set[Id],
  }

  type Directory = {
    // The era of each block from height 1 on. Height and era identify a certified block.
    chain: List[int],
    finalized: int,
    // The first height of each era of the contract, from era 0 on.
    eraStarts: List[int],
    // The validator set of each era and epoch.
    sets: (int, int) -> Set[Id],
    knowsOwner: bool,
    // The first height of the cluster, or 0 while the contract names the validators.
    clusterFrom: int,
  }

  pure def latest(d: Directory): int = d.chain.length()
  pure def hasLeft(d: Directory): bool = d.clusterFrom > 0

  /// The era in which blocks of this height count.
  pure def eraAt(d: Directory, height: int): int =
    if (d.hasLeft() and height >= d.clusterFrom) CLUSTER_ERA
    else d.eraStarts.select(first => first <= height).length() - 1

  /// The last height before the first block of an ended era.
  pure def lastValid(d: Directory): int =
    d.chain.indices().fold(d.latest(), (last, i) => if (d.chain[i] < d.eraAt(i + 1)) min(last, i) else last)

  pure def dropReorged(d: Directory): Directory = { ...d, chain: d.chain.slice(0, d.lastValid()) }

  /// Era and epoch of the last stored block below `first`.
  pure def setBefore(d: Directory, first: int): (int, int) = {
    val parent = min(first - 1, d.latest())
    if (parent == 0) (0, 0) else (d.chain[parent - 1], epochOf(parent))
  }

  /// The set whose quorum counts: that of the last block before the fallback, or a later one.
  pure def decidingSet(d: Directory, file: Fallback): (int, int) = {
    val named = (file.era, file.epoch)
    if (VERIFIES_FALLBACK and named.isBelow(d.setBefore(file.first))) d.setBefore(file.first) else named
  }

  pure def isDue(d: Directory, file: Fallback): bool =
    file.first <= 1 + (if (IGNORES_REORGED_BLOCKS) d.lastValid() else d.latest())

  /// The node's response to a fallback at start-up. Only with `Waits` and `Leaves` does it start.
  type Verdict =
    | Waits | Leaves
    | TooEarly | OwnerUnsigned | Finalized | UnknownEpoch | NoQuorum | WrongOwner | Unverified

  /// `trusted` is the flag `--trust-fallback`.
  pure def verdict(d: Directory, file: Fallback, trusted: bool): Verdict = {
    val deciding = d.decidingSet(file)
    val isKnown = d.sets.keys().contains(deciding)
    val obeys = if (d.isDue(file)) Leaves else Waits
    if (file.first <= 1) TooEarly
    else if (not(VERIFIES_FALLBACK) and not(isKnown)) obeys
    else if (not(file.signedByNamedOwner)) OwnerUnsigned
    else if (VERIFIES_FALLBACK and file.first <= d.finalized) Finalized
    else if (not(isKnown)) UnknownEpoch
    else if (not(file.signers.isQuorum(d.sets.get(deciding)))) NoQuorum
    else if (VERIFIES_FALLBACK and d.knowsOwner and not(file.namesTrueOwner)) WrongOwner
    else if (VERIFIES_FALLBACK and not(d.knowsOwner) and not(trusted) and obeys == Leaves) Unverified
    else obeys
  }

  /// The blocks below the cluster's first height become final, and the others are reorged out.
  pure def leaveContract(d: Directory, first: int): Directory = { ...d, clusterFrom: first, finalized: first - 1 }
}
