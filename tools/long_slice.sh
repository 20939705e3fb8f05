#!/usr/bin/env bash
# Runs files of the long suite for five minutes, from a place that moves with each day. A file that is still running then is cut
# off, which is no failure. Whole builds, installations and downloads are left to ./run_tests.sh --long.
#
#   tools/long_slice.sh [DAY]    repeats the slice of that day number
#
# RHEA_SLICE_SECONDS sets another duration.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
source tools/toolchain.sh
day=${1:-$(($(date +%s) / 86400))}
seconds=${RHEA_SLICE_SECONDS:-300}
cut_off=124

long_files() {
  grep -lE 'mark\.(long|scalable)' tests/*/*_test.py
  sed -nE 's|^([^#].*\.py)::.*|tests/\1|p' tests/harness/long_cases.txt
}

mapfile -t files < <(long_files | grep -vE '^tests/(build|install|harness)/' | xargs grep -L 'mark\.network' | LC_ALL=C sort -u)
((seconds > 0)) || echo "no time is left for the long slice"
failed=0
for ((i = 0; i < ${#files[@]} && SECONDS < seconds; i++)); do
  file=${files[(day + i) % ${#files[@]}]}
  echo "== long slice of day $day: $file"
  RHEA_LONG=1 timeout --signal=INT $((seconds + 1 - SECONDS)) .venv/bin/pytest --quiet --exitfirst "$file"
  case $? in
    0) ;;
    "$cut_off") echo "$file was cut off" ;;
    *) failed=1 ;;
  esac
done
exit "$failed"
