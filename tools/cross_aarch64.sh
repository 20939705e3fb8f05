#!/usr/bin/env bash
# Cross-compiles for aarch64 on an x86-64 Debian machine, into build-aarch64/. Usage: tools/cross_aarch64.sh [ninja arguments...]
# The arm64 packages and wheels are unpacked in that folder; the system gets only the cross compiler and qemu-user.
set -euo pipefail
cd "$(dirname "$0")/.."
build=$PWD/build-aarch64

make_sysroot() {
  local state=$build/apt package link
  local apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::State=$state"
    -o "Dir::State::status=$state/status" -o "Dir::Cache=$state")
  mkdir -p "$state/lists/partial" "$state/archives/partial" "$build/sysroot"
  touch "$state/status"
  "${apt[@]}" update
  grep -e '-dev$' tools/debian-packages.txt | xargs "${apt[@]}" install --download-only --no-install-recommends
  for package in "$state"/archives/*.deb; do
    dpkg-deb --extract "$package" "$build/sysroot"
  done
  [ -e "$build/sysroot/lib" ] || ln -s usr/lib "$build/sysroot/lib"
  find "$build/sysroot" -lname '/*' | while read -r link; do # absolute links would point at the host's files
    ln -sfn "$build/sysroot$(readlink "$link")" "$link"
  done
  rm -r "$state"
}

# PyPI's aarch64 torch is a CUDA build. Without libtorch.so, which loads the GPU backend, it needs only two small CUDA libraries.
unpack_wheels() {
  local wheel
  .venv/bin/python -m pip download --quiet --no-deps --only-binary :all: --dest "$build/wheels" \
    --platform manylinux_2_28_aarch64 --platform manylinux_2_25_aarch64 --platform manylinux2014_aarch64 \
    -r tools/requirements.txt -r tools/requirements-arrow.txt 'nvidia-cuda-runtime==13.0.*' 'nvidia-cuda-cupti==13.0.*'
  for wheel in "$build"/wheels/*.whl; do
    unzip -qo "$wheel" -d "$build/site-packages"
  done
  rm -r "$build/wheels" "$build"/site-packages/torch/lib/{libtorch.so,libtorch_cuda.so}
}

# once STEP FILE...: runs STEP unless it has already run with the current content of the files.
once() {
  local stamp
  stamp=$build/$1.$(cat "${@:2}" | sha256sum | cut -c1-16).done
  if [ ! -e "$stamp" ]; then
    "$1"
    touch "$stamp"
  fi
}

tools/setup.sh --system g++-aarch64-linux-gnu qemu-user unzip
[ -x .venv/bin/python ] || /usr/bin/python3 -m venv .venv
once make_sysroot tools/debian-packages.txt
once unpack_wheels tools/requirements.txt tools/requirements-arrow.txt
# RHEA_QUICK_BUILD still optimizes the kernels, which are the only code that depends on the architecture.
[ -e "$build/build.ninja" ] || cmake --preset release -B "$build" --toolchain "$PWD/cmake/aarch64-toolchain.cmake" \
  -DCMAKE_SYSROOT="$build/sysroot" -DRHEA_TORCH_DIR="$build/site-packages/torch" -DRHEA_ARROW_DIR="$build/site-packages/pyarrow" \
  -DRHEA_QUICK_BUILD=ON
ninja -C "$build" "${@:-programs}"
