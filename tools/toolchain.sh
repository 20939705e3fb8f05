# shellcheck shell=bash
# Source this to use the toolchain in .toolchain/ (or RHEA_TOOLCHAIN_DIR) in your shell. Does nothing if setup.sh installed none.
rhea_toolchain=${RHEA_TOOLCHAIN_DIR:-$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)/.toolchain}
if [ -d "$rhea_toolchain/conda-meta" ] && [ "${RHEA_TOOLCHAIN:-}" != system ]; then
  export PATH=$rhea_toolchain/bin:$PATH
  export CC=$rhea_toolchain/bin/x86_64-conda-linux-gnu-gcc CXX=$rhea_toolchain/bin/x86_64-conda-linux-gnu-g++
  export CMAKE_PREFIX_PATH=$rhea_toolchain PKG_CONFIG_LIBDIR=$rhea_toolchain/lib/pkgconfig:$rhea_toolchain/share/pkgconfig
  # A system compiler finds its libraries' headers by itself. Flags of another conda environment would mix in its libraries.
  export CXXFLAGS="-isystem $rhea_toolchain/include"
  unset PKG_CONFIG_PATH CFLAGS LDFLAGS
fi
