#!/usr/bin/env bash
# The long form of the tests of wrong inputs: all of them, and the unit tests, under the address and undefined-behaviour
# sanitizers, with ten times as many mutated files. Builds build-sanitize first, which takes as long as the release build.
set -euo pipefail
cd "$(dirname "$0")/.."
tools/build.sh sanitize
# libtorch keeps some allocations until the end on purpose; what leaks in our code shows in the tests of memory.
export ASAN_OPTIONS=detect_leaks=0 UBSAN_OPTIONS=print_stacktrace=1
export RHEA_BIN=$PWD/build-sanitize/bin RHEA_FUZZ_CASES=${RHEA_FUZZ_CASES:-600} RHEA_FUZZ_SECONDS=${RHEA_FUZZ_SECONDS:-600}
.venv/bin/pytest --timeout=0 -R '^(unit\.|e2e\.wrong_input|fuzz)' "$@"
