module order {
  pure def max(a: int, b: int): int = if (a > b) a else b
  pure def min(a: int, b: int): int = if (a < b) a else b

  /// The lexicographic order of pairs, such as era and height.
  pure def isBelow(a: (int, int), b: (int, int)): bool = a._1 < b._1 or (a._1 == b._1 and a._2 < b._2)
}
