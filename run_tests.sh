#!/usr/bin/env bash
# Sets up, builds and tests, then prints the failures, the slowest tests and the time of each phase.
#
#   ./run_tests.sh                 the core: unit tests, and a tiny run of each recipe and command
#   ./run_tests.sh --full          also the linters, and the tiers "full" and "timing"
#   ./run_tests.sh --long          all of that, then the long suite: full sizes, more repetitions, the Hugging Face hub
#   ./run_tests.sh --full --tidy   also clang-tidy, in the CPU time that the tests leave idle
#   ./run_tests.sh --gpu           the acceptance test of this machine's GPU, instead of the tiers; --gpu --help has its options
#   ./run_tests.sh -L timing       one tier. "fast" means the core, and "slow" what --full adds to it
#   ./run_tests.sh -R e2e.resume   the tests of any tier whose name matches. Those of the long suite begin with "long."
#
# Other arguments go to pytest. A file, -k WORD, -m MARKER and --last-failed search all tiers, as -R does.
set -euo pipefail
cd "$(dirname "$0")"
unset PYTHONDONTWRITEBYTECODE # the packages are installed without bytecode

# CPU seconds on a 2 GHz Skylake. With warm compiler and linter caches, they keep CI within 45 minutes on two cores.
declare -A cpu_budget=([core]=450 [full]=2900 [timing]=1200)

usage_error() {
  echo "run_tests.sh: $*" >&2
  exit 2
}

# `rhea` hides another libtorch from its programs, but Python and the unit tests start without it.
IFS=: read -ra library_folders <<<"${LD_LIBRARY_PATH:-}"
LD_LIBRARY_PATH=
for folder in "${library_folders[@]}"; do
  [ -e "$folder/libtorch_cpu.so" ] || LD_LIBRARY_PATH+=${LD_LIBRARY_PATH:+:}$folder
done

if [[ " $* " == *" --gpu "* ]]; then
  options=()
  for argument in "$@"; do
    [ "$argument" = --gpu ] || options+=("$argument")
  done
  if [[ " $* " != *" --help "* || ! -e .venv/bin/pytest ]]; then
    tools/setup.sh --gpu-tests
    tools/build.sh release gpu_tests
  fi
  source tools/toolchain.sh
  exec .venv/bin/python tests/gpu/acceptance.py "${options[@]}"
fi

label=
with_full=
with_long=
with_tidy=
has_selection=
arguments=()
while [ "$#" -gt 0 ]; do
  case $1 in
    -h | --help) exec sed -n '2,/^set /s/^# \?//p' run_tests.sh ;;
    --full) with_full=1 ;;
    --long) with_long=1 ;;
    --tidy) with_tidy=1 ;;
    -L | --label)
      [ -n "${2:-}" ] || usage_error "$1 needs the name of a tier"
      label=$2
      shift
      ;;
    -L*) label=${1#-L} ;;
    --label=*) label=${1#*=} ;;
    -[Rkm]* | -[vxsq]*[Rkm] | --tests-regex* | --lf | --last-failed)
      has_selection=1
      arguments+=("$1")
      ;;
    *)
      if [[ $1 == *tests* && -e ${1%%::*} ]]; then
        has_selection=1
      fi
      arguments+=("$1")
      ;;
  esac
  shift
done

case $label in
  "")
    tiers=(core)
    [ -z "$with_full$with_long" ] || tiers=(core full timing)
    [ -z "$has_selection" ] || tiers=(selected)
    [ -z "$with_long" ] || tiers+=(long)
    ;;
  core | full | timing | long) tiers=("$label") ;;
  fast) tiers=(core) ;;
  slow) tiers=(full timing) ;;
  *) usage_error "-L takes core, full, timing, long, fast or slow, not $label" ;;
esac

summary=
trap 'printf "\nTime per phase:\n%s%6d s  total\n" "$summary" "$SECONDS"' EXIT
trap 'exit 130' INT

# phase NAME COMMAND...: runs the command and records its time and outcome. The command may set `remark`.
phase() {
  local name=$1 start=$SECONDS status=0 remark=
  shift
  echo "== $name (at $SECONDS s)"
  "$@" || status=$?
  [ "$status" = 0 ] || name+=": FAILED"
  printf -v summary '%s%6d s  %s%s\n' "$summary" $((SECONDS - start)) "$name" "$remark"
  return "$status"
}

# build_and_install TARGET SETUP_OPTION
build_and_install() {
  mkdir -p build
  : >build/setup.log # tail may start before the installer has opened it
  tools/setup.sh "$2" >build/setup.log 2>&1 & # its lines would break the build's progress line
  local installer=$! status=0
  tools/build.sh release "$1" || status=$?
  tail --lines=+1 --follow --sleep-interval=0.1 --pid="$installer" build/setup.log
  wait "$installer" && return "$status"
}

count_workers() {
  local jobs
  jobs=$(tools/count_jobs.sh)
  if [ "$1" = long ]; then
    echo 0 # one at a time, because several of them are whole builds
  elif [ "$jobs" = 1 ]; then
    echo 1
  else
    echo $((jobs + 1)) # tests of servers and timeouts spend much of their time waiting
  fi
}

# describe_cpu_time TIER SECONDS
describe_cpu_time() {
  local budget=${cpu_budget[$1]:-}
  if [ -z "$budget" ]; then
    echo "$2 CPU s"
  elif (($2 > budget)); then
    echo "$2 CPU s, OVER its budget of $budget"
  else
    echo "$2 CPU s, within its budget of $budget"
  fi
}

ran_tests=
run_tier() {
  local tier=$1 status=0 nothing_selected=5 is_long=0 cpu_file=build/$1-tests.cpu
  local options=(--durations=10 "--junitxml=build/$tier-tests.xml" "--numprocesses=$(count_workers "$tier")")
  [ "$tier" = selected ] || options+=(-L "$tier")
  [ "$tier" != long ] || is_long=1
  RHEA_LONG=$is_long .venv/bin/python tools/cpu_time.py "$cpu_file" .venv/bin/pytest "${options[@]}" "${arguments[@]}" || status=$?
  remark=" ($(describe_cpu_time "$tier" "$(cat "$cpu_file")"))"
  if [ "$status" != "$nothing_selected" ] || [ "${#arguments[@]}" = 0 ]; then # only a selection may leave a tier empty
    ran_tests=1
    return "$status"
  fi
}

start_tidy() {
  rm -f build/tidy.passed
  # A background job would ignore Ctrl-C.
  { env --default-signal=INT chrt --idle 0 tools/lint.sh --tidy && touch build/tidy.passed; } >build/tidy.log 2>&1 &
}

# Bash may forget the status of a job that ended long ago, so a file holds it.
finish_tidy() {
  wait
  cat build/tidy.log
  [ -e build/tidy.passed ]
}

phase setup tools/setup.sh
source tools/toolchain.sh
failed=0
if [ "${tiers[*]}" = core ] && [ -z "$with_tidy" ]; then
  phase "build, test packages" build_and_install core_tests --core-tests
else
  phase "build, test packages" build_and_install all --tests
  phase lint tools/lint.sh || failed=1
fi
[ -z "$with_tidy" ] || start_tidy
for tier in "${tiers[@]}"; do
  phase "$tier tests" run_tier "$tier" || failed=1
done
if [ -n "$with_tidy" ]; then
  phase "the rest of clang-tidy" finish_tidy || failed=1
fi
if [ -z "$ran_tests" ]; then
  echo "run_tests.sh: no test matches ${arguments[*]}. Names are AREA.FILE, and long.* needs --long." >&2
  failed=1
fi
exit "$failed"
