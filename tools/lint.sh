#!/usr/bin/env bash
# Runs the linters, which are pinned in requirements-tests.txt. clang-tidy, ruff and mypy skip the files in lint-exempt.txt.
#
#   tools/lint.sh                    clang-format, the layers of rhea/, ruff and mypy
#   tools/lint.sh --tidy [FILE...]   clang-tidy, on these C++ files or those changed since tidy_commit; needs a finished build
#   tools/lint.sh --tidy-all         clang-tidy, on all C++ files
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/toolchain.sh

# Lists the files that match the patterns, committed or not.
files() {
  git ls-files --cached --others --exclude-standard "$@" | grep -vxFf <(git ls-files --deleted)
}

checked_files() {
  files "$@" | grep -vxFf tools/lint-exempt.txt
}

# All files of this commit have passed clang-tidy. To advance it, run --tidy-all.
tidy_commit=7a926b4d

changed_sources() {
  if git cat-file -e "$tidy_commit" 2>/dev/null; then
    checked_files '*.h' '*.cpp' | grep -xFf <(git diff --name-only "$tidy_commit" && git ls-files --others --exclude-standard) || true
  else
    checked_files '*.h' '*.cpp' # a shallow clone
  fi
}

tidy() {
  xargs --no-run-if-empty python3 tools/clang_tidy.py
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
    changed_sources | tidy
    ;;
  --tidy-all) checked_files '*.h' '*.cpp' | tidy ;;
  *)
    echo "lint.sh: unknown option $1; expected --tidy [FILE...] or --tidy-all" >&2
    exit 2
    ;;
esac
