#!/usr/bin/env bash
# Installs conda-forge's CPU build of Ollama into .venv/ollama, for the export tests. Nothing else needs Ollama.
#
# Needs micromamba, mamba or conda. Without them the tests use the ollama on PATH. If there is none, this script prints what to
# install and still succeeds, so that the other tests can run; the Ollama tests then fail.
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

if command -v ollama >/dev/null; then
  echo "setup: the export tests will use $(command -v ollama); they are written for Ollama $version"
else
  echo "setup: the Ollama tests will fail. Install micromamba, mamba or conda and run tools/install_ollama.sh," >&2
  echo "       or put Ollama $version on PATH." >&2
fi
