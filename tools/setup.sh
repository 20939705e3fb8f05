#!/usr/bin/env bash
# Takes a fresh Linux machine to "ready to build": a compiler, libraries, and libtorch from the torch wheel in .venv.
# They are Debian's packages where those are installed or can be, and else conda-forge's in .toolchain, which needs no root.
# A second run finds everything there and does nothing.
#
#   tools/setup.sh          what building and training need
#   tools/setup.sh --tests  also what the tests compare with (PyTorch's Python side, transformers, Ollama, Chromium, ...)
#   tools/setup.sh --system [PACKAGE...]  only the Debian packages, which `pip install .` needs, and any further ones
#
# Environment:
#   RHEA_TOOLCHAIN   system or conda: use only that source.
#   RHEA_TORCH_DIR   a libtorch that is there already: the folder with include/ and lib/. No wheel is installed.
#   RHEA_PYTHON      or a Python whose torch package is to be used (a CUDA wheel, for example). The same.
#   RHEA_PIP_ARGS    more arguments for pip. PyPI's plain torch is a CUDA build of several GB; for the small CPU build
#                    give PyTorch's CPU index here (--index-url ..., see pytorch.org).
set -euo pipefail
cd "$(dirname "$0")/.."

requirements=(tools/requirements.txt)
mapfile -t packages <tools/debian-packages.txt
case ${1:-} in
  "") ;;
  --tests)
    requirements+=(tools/requirements-tests.txt)
    packages+=(chromium iproute2 procps zstd)
    ;;
  --system) packages+=("${@:2}") ;;
  *)
    echo "usage: tools/setup.sh [--tests | --system [PACKAGE...]]" >&2
    exit 2
    ;;
esac

missing_packages() {
  local installed package
  installed=$(dpkg-query -W -f='${Package} ${db:Status-Status}\n' "${packages[@]}" 2>/dev/null || true)
  for package in "${packages[@]}"; do
    grep -qxF "$package installed" <<<"$installed" || echo "$package"
  done
}

install_packages() {
  local missing
  tools/check_system.sh || return 1
  command -v apt-get >/dev/null || return 0
  missing=$(missing_packages | tr '\n' ' ')
  if [ -z "$missing" ]; then
    return
  fi
  local as_root=()
  if [ "$(id -u)" != 0 ]; then
    if ! sudo -n true 2>/dev/null; then
      echo "setup: these Debian packages are missing and installing them needs root. Run:" >&2
      echo "  sudo apt-get update && sudo apt-get install --no-install-recommends $missing" >&2
      return 1
    fi
    as_root=(sudo)
  fi
  echo "setup: installing Debian packages: $missing"
  "${as_root[@]}" apt-get update -qq || return 1
  tools/check_system.sh || return 1 # again, now that apt knows which versions it would install
  # shellcheck disable=SC2086  # a list of words
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing >/dev/null
}

# A checkout keeps its toolchain: .venv and build/ depend on it.
choose_toolchain() {
  if [ -n "${RHEA_TOOLCHAIN:-}" ]; then
    echo "$RHEA_TOOLCHAIN"
  elif [ -d .toolchain ]; then
    echo conda
  elif [ -e build/build.ninja ]; then
    echo system
  else
    echo any
  fi
}

install_conda_toolchain() {
  if [ ! -d .toolchain ] && [ -e build/build.ninja ]; then
    echo "setup: build/ was compiled with the system's toolchain. Remove it first." >&2
    exit 1
  fi
  tools/install_toolchain.sh "$PWD/.toolchain"
  python=.toolchain/bin/python3
}

install_toolchain() {
  case $(choose_toolchain) in
    system) install_packages ;;
    conda) install_conda_toolchain ;;
    any)
      if ! install_packages 2>/dev/null; then
        echo "setup: the system's packages are missing or too old, and cannot be installed (tools/setup.sh --system says why)"
        install_conda_toolchain
      fi
      ;;
    *)
      echo "setup: RHEA_TOOLCHAIN must be system or conda, not $RHEA_TOOLCHAIN" >&2
      exit 2
      ;;
  esac
}

make_venv() {
  if [ ! -x .venv/bin/python ]; then
    echo "setup: making .venv"
    "$python" -m venv .venv
  fi
}

install_wheels() {
  local file stamp
  for file in "${requirements[@]}"; do
    if [ "$file" = tools/requirements.txt ] && [ -n "${RHEA_TORCH_DIR:-}${RHEA_PYTHON:-}" ]; then
      continue
    fi
    stamp=.venv/$(basename "$file").$(sha256sum <"$file" | cut -c1-16).installed
    if [ -e "$stamp" ]; then
      continue
    fi
    echo "setup: installing $(grep -v '^#' "$file" | tr '\n' ' ')into .venv"
    # shellcheck disable=SC2086  # a list of words
    .venv/bin/python -m pip install --quiet --disable-pip-version-check ${RHEA_PIP_ARGS:-} -r "$file" 2>&1 | grep -v '^WARNING' || true
    .venv/bin/python -m pip install --quiet --disable-pip-version-check --no-index --dry-run -r "$file" >/dev/null 2>&1 || {
      echo "setup: pip could not install $file (see above)" >&2
      exit 1
    }
    touch "$stamp"
  done
}

# What reads Parquet: not needed for anything else. PyTorch's index, which RHEA_PIP_ARGS may name, does not have it.
install_arrow() {
  local file=tools/requirements-arrow.txt stamp
  stamp=.venv/$(basename "$file").$(sha256sum <"$file" | cut -c1-16).installed
  if [ -e "$stamp" ]; then
    return
  fi
  echo "setup: installing $(cat "$file") into .venv"
  # shellcheck disable=SC2086  # a list of words
  if .venv/bin/python -m pip install --quiet --disable-pip-version-check --no-deps ${RHEA_PIP_ARGS:-} -r "$file" >/dev/null 2>&1 ||
    .venv/bin/python -m pip install --quiet --disable-pip-version-check --no-deps -r "$file" >/dev/null 2>&1; then
    touch "$stamp"
  else
    echo "setup: pip could not install $(cat "$file"): Parquet and Arrow files will not be read, all else works" >&2
  fi
}

# install_files NAME: the packages of requirements-NAME.txt as folders of files in .venv/NAME. Nothing that they depend on comes along.
install_files() {
  local file=tools/requirements-$1.txt folder=.venv/$1 stamp
  stamp=$folder/$(sha256sum <"$file" | cut -c1-16).installed
  if [ -e "$stamp" ]; then
    return
  fi
  echo "setup: fetching $(grep -v '^#' "$file" | tr '\n' ' ')into $folder"
  rm -rf "$folder"
  # shellcheck disable=SC2086  # a list of words
  .venv/bin/python -m pip install --quiet --disable-pip-version-check --no-deps --target "$folder" ${RHEA_PIP_ARGS:-} -r "$file" 2>&1 | grep -v '^WARNING' || [ "${PIPESTATUS[0]}" -eq 0 ] || return 1
  touch "$stamp"
}

install_wordnet() {
  local text
  text=$(tools/wordnet_path.sh)
  if [ ! -e "$text" ]; then
    RHEA_PIP_ARGS='' install_files wordnet || install_files wordnet # PyTorch's index, which they may name, does not have it
    .venv/bin/python tools/wordnet_text.py .venv/wordnet/wn/data/wordnet-3.0 "$text.new"
    mv "$text.new" "$text"
  fi
}

if [ "${1:-}" = "--system" ]; then
  install_packages
  exit 0
fi
python=/usr/bin/python3
install_toolchain
make_venv
install_arrow
install_wheels
install_wordnet
if [ "${1:-}" = "--tests" ]; then
  install_files tokenizers
  install_files models
  tools/install_ollama.sh
  tools/install_trackers.sh
fi
