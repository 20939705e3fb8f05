#!/usr/bin/env bash
# Writes train.jsonl and test.jsonl into a folder: the data of configs/grpo/larger_number.toml. Both orders of two numbers fall
# into the same file.
set -euo pipefail
folder=${1:?usage: tools/larger_number.sh FOLDER}
mkdir -p "$folder"
for a in {10..99}; do
  for b in {10..99}; do
    ((a == b)) || printf '{"prompt": "Which is larger, %d or %d?", "answer": "%d"}\n' "$a" "$b" $((a > b ? a : b)) \
      >&$(((a * b + a + b) % 41 == 3 ? 4 : 3))
  done
done 3>"$folder/train.jsonl" 4>"$folder/test.jsonl"
