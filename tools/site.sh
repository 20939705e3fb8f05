#!/usr/bin/env bash
# Builds the manual as a website, and fails on any warning or broken link. It needs no build of Rhea, and no root.
#
#   tools/site.sh [FOLDER]   writes the site into FOLDER/html. The default is build/site
set -euo pipefail
tree=$(cd "$(dirname "$0")/.." && pwd)
case ${1:-} in
  -h | --help) exec sed -n '2,/^set /s/^# \?//p' "$0" ;;
  -*) echo "usage: tools/site.sh [FOLDER]" >&2 && exit 2 ;;
esac
"$tree/tools/setup.sh" --site
exec "$tree/.venv/site/bin/python" "$tree/tools/site/build.py" "${1:-$tree/build/site}"
