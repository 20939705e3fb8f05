#!/usr/bin/env bash
# Installs the compiler, the libraries and Python from conda-forge into a folder: install_toolchain.sh PREFIX
set -euo pipefail
tools=$(dirname "$0")
if [ "$(uname -sm)" != "Linux x86_64" ]; then
  echo "setup: the toolchain from conda-forge is for Linux on x86_64, not $(uname -sm). See docs/installation.md." >&2
  exit 1
fi
mapfile -t specs < <(grep -v '^#' "$tools/conda-packages.txt")
exec "$tools/conda_create.sh" "$1" "${specs[@]}"
