#!/usr/bin/env bash
# Installs conda-forge's CPU build of Ollama into .venv/ollama, for the export tests. Nothing else needs Ollama.
#
# Uses micromamba, mamba or conda, and without them the conda library py-rattler.
set -euo pipefail
cd "$(dirname "$0")/.."

version=0.24.0
prefix=$PWD/.venv/ollama
stamp=$prefix/$version.installed
if [ -e "$stamp" ]; then
  exit 0
fi

for installer in micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}"; do
  if command -v "$installer" >/dev/null; then
    echo "setup: installing Ollama $version into .venv/ollama"
    rm -rf "$prefix"
    "$installer" create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "ollama=$version=cpu*"
    touch "$stamp"
    exit 0
  fi
done

echo "setup: installing Ollama $version into .venv/ollama with py-rattler"
.venv/bin/python -m pip install --quiet --disable-pip-version-check py-rattler==0.30.0
.venv/bin/python tools/conda_install.py "ollama ==$version cpu*" "$prefix"
touch "$stamp"
