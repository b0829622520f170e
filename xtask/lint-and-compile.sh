#!/usr/bin/env bash
# Cargo runs this in place of rustc for the crates of this repository (RUSTC_WORKSPACE_WRAPPER): clippy looks
# at a crate, then rustc compiles it. `cargo clippy` would have every library compiled a second time.
# Tests and examples are compiled without optimisation.
# The script needs bash, because dash drops variables such as CARGO_BIN_EXE_ande-signer from the environment.
set -eu

# lint RESULTS RUSTC ARGUMENT...: the same arguments, with nothing written where cargo looks for it.
lint() {
    results=$1
    rustc=$2
    shift 2
    for argument; do
        shift
        case $argument in
        --emit=*) argument=--emit=metadata ;;
        # Cargo reads this lint's results from rustc, and joins those of a package's targets.
        --force-warn=unused_crate_dependencies) continue ;;
        --json=*) argument=--json=diagnostic-rendered-ansi ;;
        incremental=*) argument=incremental=$results/incremental ;;
        esac
        [ "${before:-}" != --out-dir ] || argument=$results
        before=$argument
        set -- "$@" "$argument"
    done
    clippy-driver "$rustc" "$@" -D warnings
}

case " $* " in
*" --emit="*)
    results=$(mktemp -d)
    lint "$results" "$@" || { rm -rf "$results"; exit 1; }
    rm -rf "$results"
    ;;
esac

# A program of tests runs once and an example not at all: optimising takes longer than it saves. No profile can say so.
case " $* " in
*" --test "* | *"/examples "*)
    for argument; do
        shift
        [ "$argument" != opt-level=1 ] || argument=opt-level=0
        set -- "$@" "$argument"
    done
    ;;
esac
exec "$@"
