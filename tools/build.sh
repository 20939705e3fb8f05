#!/usr/bin/env bash
# Configures (once) and builds. Usage: tools/build.sh PRESET [ninja targets...]; RHEA_TORCH_DIR and RHEA_PYTHON as in setup.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/toolchain.sh

preset=$1
shift
folder=build
[ "$preset" = release ] || folder=build-$preset

named_torch=()
[ -z "${RHEA_TORCH_DIR:-}" ] || named_torch+=("-DRHEA_TORCH_DIR=$RHEA_TORCH_DIR")
[ -z "${RHEA_PYTHON:-}" ] || named_torch+=("-DRHEA_PYTHON=$RHEA_PYTHON")
if [ ! -e "$folder/build.ninja" ] || [ "${#named_torch[@]}" -gt 0 ]; then
  said=$(cmake --preset "$preset" "${named_torch[@]}" 2>&1) || {
    printf '%s\n' "$said" >&2
    exit 1
  }
fi

# Line by line, as they come; nothing when there is nothing to build. (ninja -n cannot tell that: it takes every check of the
# lists of files for one that found new ones.)
show_lines() {
  local line said=
  while IFS= read -r line; do
    case $line in
    "ninja: Entering directory"* | "ninja: no work to do." | *"Re-checking globbed directories..."*) continue ;;
    esac
    [ -n "$said" ] || echo "build: $folder"
    said=1
    printf '%s\n' "$line"
  done
}
NINJA_STATUS="[%f/%t %es] " ninja -C "$folder" "$@" | show_lines
