#!/usr/bin/env bash
# Configures and builds. Usage: tools/build.sh PRESET [ninja targets...]
#
# Environment, which the build folder remembers: RHEA_SIMD (cmake/simd.cmake), RHEA_TORCH_DIR and RHEA_PYTHON (setup.sh),
# and RHEA_XGRAMMAR_URL, RHEA_MARKDOWN_IT_URL and RHEA_XLSXWRITER_URL (packaging/README.md).
# CMAKE_BUILD_PARALLEL_LEVEL sets the number of jobs.
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/toolchain.sh

if [ "$#" = 0 ]; then
  echo "usage: tools/build.sh PRESET [TARGET...], such as: tools/build.sh release programs" >&2
  exit 2
fi
preset=$1
shift
folder=build
[ "$preset" = release ] || folder=build-$preset
jobs=$(tools/count_jobs.sh)

# Shows CMake's warnings, and all of its output if it fails.
configure() {
  local output
  [ ! -t 1 ] || echo "build: configuring $folder/"
  if ! output=$(cmake "$@" 2>&1); then
    printf '%s\n' "$output" >&2
    exit 1
  fi
  sed -n '/^CMake Warning/,/^$/p' <<<"$output" >&2
}

settings=()
for name in RHEA_SIMD RHEA_TORCH_DIR RHEA_PYTHON RHEA_XGRAMMAR_URL RHEA_MARKDOWN_IT_URL RHEA_XLSXWRITER_URL; do
  [ -z "${!name:-}" ] || settings+=("-D$name=${!name}")
done
if [ ! -e "$folder/build.ninja" ]; then
  configure --preset "$preset" "${settings[@]}"
elif [ "${#settings[@]}" -gt 0 ] || [ "$jobs" != "$(cat "$folder/jobs.txt" 2>/dev/null)" ]; then
  configure -B "$folder" "${settings[@]}"
fi

# ninja -n cannot tell whether there is work: it takes every check of the lists of files for one that found new ones.
drop_idle_lines() {
  grep --line-buffered --text -vE '^ninja: (Entering directory|no work to do)|Re-checking globbed directories' || true
}

show_lines() {
  local line
  IFS= read -r line || return 0
  printf 'build: %s\n%s\n' "$folder" "$line"
  cat
}

# Rewrites one line every second. The compiler's messages scroll above it.
show_progress() {
  local line='' part status steps=starting
  while true; do
    status=0
    IFS= read -r -t 1 part || status=$?
    line+=$part # a timeout may fall inside a line
    if [ "$status" = 1 ]; then
      break
    elif [ "$status" = 0 ]; then
      if [[ $line =~ ^\[([0-9]+)/([0-9]+)\  ]]; then
        steps="${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps"
      elif [[ $line != "-- "* ]]; then
        printf '\r\033[K%s\n' "$line"
      fi
      line=
    fi
    printf '\r\033[Kbuild: %s, %d at a time, %d:%02d elapsed' "$steps" "$jobs" $((SECONDS / 60)) $((SECONDS % 60))
  done
  if [ "$steps" = starting ]; then
    printf '\r\033[K'
  else
    echo
  fi
}

show=show_lines
if [ -t 1 ] && [ "${TERM:-dumb}" != dumb ]; then
  show=show_progress
fi
NINJA_STATUS="[%f/%t %es] " ninja -C "$folder" -j "$jobs" "$@" | drop_idle_lines | "$show"
