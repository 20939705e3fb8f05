#!/usr/bin/env bash
# Installs Weights & Biases and MLflow into .venv/trackers, for their test.
set -euo pipefail
cd "$(dirname "$0")/.."
stamp=.venv/trackers/$(sha256sum <tools/requirements-trackers.txt | cut -c1-16).installed
if [ ! -e "$stamp" ]; then
  .venv/bin/python -m venv .venv/trackers
  .venv/trackers/bin/python -m pip install --quiet --disable-pip-version-check --no-compile -r tools/requirements-trackers.txt
  touch "$stamp"
fi
