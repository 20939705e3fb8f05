#!/usr/bin/env bash
# Sets up, builds, lints and tests, then prints the failures, the slowest tests and the time of each phase.
#
#   ./run_tests.sh                 the short suite
#   ./run_tests.sh --long          then the long suite: full sizes, more repetitions, the live Hugging Face hub
#   ./run_tests.sh -L fast         about a minute of tests
#   ./run_tests.sh -R e2e.resume   the tests whose name matches. Those of the long suite begin with "long."
#
# Other arguments go to pytest, such as a file, -k WORD or --last-failed.
set -euo pipefail
cd "$(dirname "$0")"
unset PYTHONDONTWRITEBYTECODE # the packages are installed without bytecode

with_long=
arguments=()
for argument in "$@"; do
  case $argument in
    --long) with_long=1 ;;
    -h | --help) exec sed -n '2,/^set /s/^# \?//p' run_tests.sh ;;
    *) arguments+=("$argument") ;;
  esac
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
  mkdir -p build
  tools/setup.sh --tests >build/setup.log 2>&1 & # its lines would break the build's progress line
  local installer=$! status=0 target=all
  [ "${arguments[*]}" != "-L fast" ] || target=fast_tests
  tools/build.sh release "$target" || status=$?
  tail --lines=+1 --follow --sleep-interval=0.1 --pid="$installer" build/setup.log
  wait "$installer" && return "$status"
}

ran_tests=
run_pytest() {
  local status=0 nothing_selected=5
  .venv/bin/pytest --durations=10 "$@" "${arguments[@]}" || status=$?
  if [ "$status" != "$nothing_selected" ]; then
    ran_tests=1
    return "$status"
  fi
}

phase setup tools/setup.sh
source tools/toolchain.sh
phase "build, test packages" build_and_install_test_packages
failed=0
phase lint tools/lint.sh || failed=1
workers=$(tools/count_jobs.sh)
[ "$workers" = 1 ] || workers=$((workers + 1)) # tests of servers and timeouts spend much of their time waiting
RHEA_LONG=0 phase tests run_pytest --junitxml=build/tests.xml --numprocesses="$workers" || failed=1
if [ -n "$with_long" ]; then
  # One at a time, because several of them are whole builds.
  RHEA_LONG=1 phase "long tests" run_pytest --junitxml=build/long-tests.xml || failed=1
fi
if [ -z "$ran_tests" ]; then
  echo "run_tests.sh: no test matches ${arguments[*]}. Names are AREA.FILE, and long.* needs --long." >&2
  failed=1
fi
exit "$failed"
