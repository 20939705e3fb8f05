#!/usr/bin/env bash
# Builds the manylinux_2_28 wheel of this checkout, with NCCL. Usage: packaging/build_wheel.sh [OUTPUT_FOLDER] (default: dist/)
#
# Needs no root: it uses conda-forge's toolchain, and the CUDA build of torch (5 GB), which it keeps in build-wheel/.
# RHEA_CUDA_PYTHON names a Python that has tools/requirements-cuda.txt already.
set -euo pipefail
tree=$(cd "$(dirname "$0")/.." && pwd)
output=$(realpath -m "${1:-$tree/dist}")
work=$tree/build-wheel
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$tree"

export RHEA_TOOLCHAIN=conda RHEA_TOOLCHAIN_DIR=$work/toolchain
[ ! -d .toolchain ] || RHEA_TOOLCHAIN_DIR=$tree/.toolchain
tools/install_toolchain.sh "$RHEA_TOOLCHAIN_DIR"
source tools/toolchain.sh

python=$work/venv/bin/python
[ -x "$python" ] || python3 -m venv "$work/venv"
requirements=(-r packaging/requirements.txt -r tools/requirements-arrow.txt)
[ -n "${RHEA_CUDA_PYTHON:-}" ] || requirements+=(-r tools/requirements-cuda.txt)
"$python" -m pip install --quiet --no-compile "${requirements[@]}"
torch=$("${RHEA_CUDA_PYTHON:-$python}" -c "import importlib.util as u; print(u.find_spec('torch').submodule_search_locations[0])")

# The build folder lies directly in the tree, as build/ does, so that both share the compiler cache.
"$python" -m pip wheel --verbose --no-deps --no-build-isolation --wheel-dir "$scratch" --config-settings=build-dir="$work" \
  --config-settings=cmake.define.RHEA_TORCH_DIR="$torch" .
for library in xgrammar markdown-it libxlsxwriter; do
  if ! compgen -G "$work/$library-*/" >/dev/null; then
    echo "build_wheel: $library could not be downloaded, and a wheel must be complete" >&2
    exit 1
  fi
done
"$python" packaging/repair_wheel.py "$scratch"/*.whl "$RHEA_TOOLCHAIN_DIR" "$output"
