#!/bin/sh
# Cargo runs this in place of rustc for the crates of this repository (RUSTC_WORKSPACE_WRAPPER). It adds the coverage
# instrumentation that libFuzzer needs, and overflow checks. Libraries are not instrumented, so the test build's are reused.
set -eu

case " $* " in
*" build_script_build "*) exec "$@" ;;
esac
exec "$@" -C overflow-checks=on -C passes=sancov-module \
    -C llvm-args=-sanitizer-coverage-level=4 \
    -C llvm-args=-sanitizer-coverage-inline-8bit-counters \
    -C llvm-args=-sanitizer-coverage-pc-table \
    -C llvm-args=-sanitizer-coverage-trace-compares
