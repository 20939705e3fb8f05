#!/usr/bin/env bash
# Installs conda-forge's CPU build of a program into .venv/NAME, for the tests: install_from_conda.sh NAME VERSION
#
# Uses micromamba, mamba or conda, and without them the conda library py-rattler.
set -euo pipefail
cd "$(dirname "$0")/.."

name=$1
version=$2
prefix=$PWD/.venv/$name
stamp=$prefix/$version.installed
if [ -e "$stamp" ]; then
  exit 0
fi

for installer in micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}"; do
  if command -v "$installer" >/dev/null; then
    echo "setup: installing $name $version into .venv/$name"
    rm -rf "$prefix"
    "$installer" create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$name=$version=cpu*"
    touch "$stamp"
    exit 0
  fi
done

echo "setup: installing $name $version into .venv/$name with py-rattler"
.venv/bin/python -m pip install --quiet --disable-pip-version-check py-rattler==0.30.0
.venv/bin/python tools/conda_install.py "$name ==$version cpu*" "$prefix"
touch "$stamp"
