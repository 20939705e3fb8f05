#!/usr/bin/env bash
# Checks that this system can build Rhea, and lists everything that is missing or too old. Changes nothing.
# Where apt is available, what tools/setup.sh can install does not count as missing.
set -uo pipefail
problems=()

has_apt() {
  command -v apt-get >/dev/null && command -v dpkg-query >/dev/null
}

first_version() {
  grep -oE '[0-9]+\.[0-9]+' | head -n 1
}

# require PACKAGE MINIMUM COMMAND...: COMMAND prints the installed version.
require() {
  local package=$1 minimum=$2 version
  version=$("${@:3}" 2>/dev/null | first_version)
  if [ -z "$version" ] && has_apt; then
    version=$(LC_ALL=C apt-cache policy "$package" 2>/dev/null | grep Candidate: | first_version)
    [ -n "$version" ] || return 0 # unknown until the package lists are downloaded
  fi
  if [ -z "$version" ]; then
    problems+=("$package is missing (version $minimum or newer)")
  elif ! printf '%s\n' "$minimum" "$version" | sort -CV; then
    problems+=("$package $version is too old: $minimum or newer is required")
  fi
}

# The pinned torch has no wheel for later versions. tools/setup.sh then takes Python from conda-forge.
require_python_with_torch() {
  local version latest=3.14
  version=$(/usr/bin/python3 --version 2>/dev/null | first_version)
  if [ -z "${RHEA_TORCH_DIR:-}${RHEA_PYTHON:-}" ] && ! printf '%s\n' "$version" "$latest" | sort -CV; then
    problems+=("python3 $version is too new for the pinned torch: $latest or older is required")
  fi
}

require_libraries() {
  local library
  for library in "$@"; do
    pkg-config --exists "$library" 2>/dev/null || problems+=("the development files of $library are missing")
  done
}

case $(uname -sm) in
  "Linux x86_64" | "Linux aarch64")
    require cmake 3.25 cmake --version
    require g++ 12 "${CXX:-g++}" --version
    require python3 3.11 /usr/bin/python3 --version
    require_python_with_torch
    require libcurl4-openssl-dev 7.85 pkg-config --modversion libcurl
    if ! has_apt; then
      require ninja 1.10 ninja --version
      require protoc 3.0 protoc --version
      require_libraries cpp-httplib grpc++ gtest libcrypto libedit libhwy libpcre2-8 libutf8proc libxxhash libzip libzstd \
        libjpeg libpng libtiff-4 libwebp libwebpdemux nlohmann_json protobuf pugixml simdjson tomlplusplus yaml-cpp zlib
    fi
    ;;
  *) problems+=("$(uname -sm) is not supported: Rhea needs Linux on x86_64 or aarch64") ;;
esac

if [ "${#problems[@]}" -gt 0 ]; then
  echo "setup: this system cannot build Rhea:" >&2
  printf '  %s\n' "${problems[@]}" >&2
  echo "See docs/installation.md. tools/debian-packages.txt lists all dependencies by their Debian names." >&2
  exit 1
fi
