#!/usr/bin/env bash
# Runs the linters, which are pinned in requirements-tests.txt. clang-tidy, ruff and mypy skip the files in lint-exempt.txt.
#
#   tools/lint.sh                    clang-format, the layers of rhea/, ruff and mypy
#   tools/lint.sh --tidy [FILE...]   clang-tidy, on all C++ files or on these; needs a finished build
#   tools/lint.sh --tidy-all         clang-tidy, also on the exempt files of the library and the programs
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/toolchain.sh

# Lists the files that match the patterns, committed or not. tests/compat holds frozen copies of released code, one folder per commit.
files() {
  git ls-files --cached --others --exclude-standard "$@" | grep -vxFf <(git ls-files --deleted) |
    grep -vE '^tests/compat/(.*/)?[0-9a-f]{7,8}/'
}

checked_files() {
  files "$@" | grep -vxFf tools/lint-exempt.txt
}

tidy() {
  xargs python3 tools/clang_tidy.py
}

case "${1:-}" in
  "")
    status=0
    files '*.h' '*.cpp' | xargs -P"$(nproc)" -n40 .venv/bin/clang-format --dry-run -Werror || status=1
    python3 tools/check_layers.py || status=1
    checked_files '*.py' | xargs .venv/bin/ruff check --quiet || status=1
    checked_files '*.py' ':!tests/' | xargs .venv/bin/mypy --no-error-summary || status=1
    exit "$status"
    ;;
  --tidy)
    shift
    [ "$#" = 0 ] || exec python3 tools/clang_tidy.py "$@"
    checked_files '*.h' '*.cpp' | tidy
    ;;
  --tidy-all) { checked_files '*.h' '*.cpp' && files {rhea,cli,recipes}/'*'.{h,cpp}; } | tidy ;;
  *)
    echo "lint.sh: unknown option $1; expected --tidy [FILE...] or --tidy-all" >&2
    exit 2
    ;;
esac
