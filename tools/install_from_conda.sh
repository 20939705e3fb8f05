#!/usr/bin/env bash
# Installs conda-forge's CPU build of a program into .venv/NAME, for the tests: install_from_conda.sh NAME VERSION
set -euo pipefail
cd "$(dirname "$0")/.."
exec tools/conda_create.sh "$PWD/.venv/$1" "$1=$2=cpu*"
