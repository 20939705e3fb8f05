#!/usr/bin/env bash
# Builds the portable wheel of this checkout on Debian. Usage: packaging/build_wheel.sh [OUTPUT_FOLDER [WHEEL]]
# The default folder is dist/. WHEEL, a wheel that pip has already built on this machine, skips the compilation.
set -euo pipefail
tree=$(cd "$(dirname "$0")/.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

"$tree/tools/setup.sh" --system
/usr/bin/python3 -m venv "$scratch/venv"
"$scratch/venv/bin/pip" install --quiet -r "$tree/packaging/requirements.txt"
if [ $# -ge 2 ]; then
  cp "$2" "$scratch"
else
  "$scratch/venv/bin/pip" wheel --verbose --no-deps --wheel-dir "$scratch" "$tree"
fi
"$scratch/venv/bin/python" "$tree/packaging/repair_wheel.py" "$scratch"/*.whl "${1:-$tree/dist}"
