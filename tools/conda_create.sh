#!/usr/bin/env bash
# Installs packages from conda-forge into a folder, unless they are there already: conda_create.sh PREFIX SPEC...
#
# Uses micromamba, mamba or conda, and without them the conda library py-rattler. Needs no root.
set -euo pipefail
prefix=$1
shift
stamp=$prefix/$(sha256sum <<<"$*" | cut -c1-16).installed
if [ -e "$stamp" ]; then
  exit 0
fi

create() {
  local installer options=(--yes)
  [ -t 1 ] || options+=(--quiet)
  for installer in micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}"; do
    if command -v "$installer" >/dev/null; then
      "$installer" create "${options[@]}" --prefix "$prefix" --override-channels --channel conda-forge "$@"
      return
    fi
  done
  if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    echo "setup: installing from conda-forge needs micromamba, mamba, conda, or Python 3.10 or newer. None needs root." >&2
    return 1
  fi
  python3 "$(dirname "$0")/conda_install.py" "$prefix" "$@"
}

echo "setup: installing from conda-forge into $prefix"
rm -rf "$prefix"
create "$@" || { rm -rf "$prefix" && exit 1; }
touch "$stamp"
