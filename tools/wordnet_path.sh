#!/usr/bin/env bash
# Prints the path of WordNet's text: Debian's, or the copy that tools/setup.sh makes on other systems.
debian=/usr/share/dictd/wn.dict.dz
if [ -e "$debian" ]; then
  echo "$debian"
else
  echo "$(cd "$(dirname "$0")/.." && pwd)/.venv/wordnet.txt.gz"
fi
