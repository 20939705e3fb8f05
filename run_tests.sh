#!/usr/bin/env bash
# Sets up, builds, lints and tests, then prints the slowest tests, the failures and the time of each phase.
#
#   ./run_tests.sh            what CI runs
#   ./run_tests.sh --long     also the long.* tests: full sizes, more repetitions, the live Hugging Face hub
#   ./run_tests.sh -L fast    other arguments go to ctest, and clang-tidy is skipped
set -euo pipefail
cd "$(dirname "$0")"
export RHEA_WERROR=${RHEA_WERROR:-ON} # applies to a new build folder

selection=(--label-exclude long)
ctest_arguments=()
for argument in "$@"; do
  if [ "$argument" = --long ]; then
    selection=()
  else
    ctest_arguments+=("$argument")
  fi
done

summary=
trap 'printf "\nTime per phase:\n%s%6d s  total\n" "$summary" "$SECONDS"' EXIT

# phase NAME COMMAND...: runs the command and records its time and outcome.
phase() {
  local name=$1 start=$SECONDS status=0
  shift
  echo "== $name (at $SECONDS s)"
  "$@" || status=$?
  [ "$status" = 0 ] || name+=": FAILED"
  printf -v summary '%s%6d s  %s\n' "$summary" $((SECONDS - start)) "$name"
  return "$status"
}

build_and_install_test_packages() {
  tools/setup.sh --tests &
  local installer=$! status=0 target=all
  [ "${ctest_arguments[*]}" != "-L fast" ] || target=fast_tests
  tools/build.sh release "$target" || status=$?
  wait "$installer" && return "$status"
}

run_ctest() {
  local log=build/tests.log status=0
  ctest --test-dir build --parallel "$(nproc)" --output-on-failure --no-tests=error --output-junit tests.xml \
    "${selection[@]}" "${ctest_arguments[@]}" 2>&1 | tee "$log" || status=$?
  printf '\nSlowest tests (all timings are in build/tests.xml):\n'
  sed -nE 's/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: ([^ ]+) .* ([0-9.]+) sec.*/\2 s  \1/p' "$log" | sort -rn | sed -n 1,10p
  return "$status"
}

# Repeats the beginning of each failed test's output, which a long log would bury.
print_failures() {
  awk '/^ *([0-9]+\/[0-9]+ Test|Start) +#?[0-9]+: / { left = /\*\*\*(Failed|Timeout|Exception)/ ? 40 : 0 }
       left > 0 && !/: passed \(/ { print substr($0, 1, 240); left-- }' build/tests.log
}

phase setup tools/setup.sh
source tools/toolchain.sh
phase "build, test packages" build_and_install_test_packages
failed=0
phase lint tools/lint.sh || failed=1
phase ctest run_ctest || failed=1
if [ "${#ctest_arguments[@]}" = 0 ]; then
  phase clang-tidy tools/lint.sh --tidy || failed=1
fi
print_failures
exit "$failed"
