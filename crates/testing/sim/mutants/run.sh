#!/usr/bin/env bash
# Plants one fault at a time in the product's code, and reports how many seeds the simulator needs
# to find it. Each patch is applied to the working tree and reverted afterwards.
#
# Usage: crates/testing/sim/mutants/run.sh [name...]
#   SEEDS  the number of seeds after which a fault counts as missed (default 10000)
#   SIM    the command that builds and runs the simulator (default: cargo xtask sim)
set -euo pipefail
cd "$(dirname "$0")/../../../.."
directory=crates/testing/sim/mutants
seeds=${SEEDS:-10000}
if [ $# -eq 0 ]; then
  set -- $(basename --multiple --suffix .patch "$directory"/*.patch)
fi

log=$(mktemp)
applied=
trap '[ -z "$applied" ] || git apply --reverse "$applied"; rm -f "$log"' EXIT
status=0
for name; do
  git apply "$directory/$name.patch"
  applied=$directory/$name.patch
  ${SIM:-cargo xtask sim} --seeds "$seeds" >"$log" 2>&1 || true
  git apply --reverse "$applied"
  applied=
  # The summary lists the lowest failing seed first, and the seeds begin at 0.
  seed=$(sed -nE '/^Replay: /{s/.*--seed ([0-9]+).*/\1/p;q}' "$log")
  if [ -n "$seed" ]; then
    found=$(sed -nE "/^seed $seed fails: /{s/.* ms  //p;q}" "$log")
    printf '%-28s found in %4d seeds: %s\n' "$name" $((seed + 1)) "$found"
  else
    printf '%-28s NOT FOUND; the last output was:\n' "$name"
    tail -n 5 "$log"
    status=1
  fi
done
exit $status
