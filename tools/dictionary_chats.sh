#!/usr/bin/env bash
# Chats for the first fine-tuning: questions about words, answered as WordNet explains them. One JSON object a line.
#
#   tools/dictionary_chats.sh 500 >chats.jsonl     500 words, spread over the alphabet
set -euo pipefail
zcat -q "$("$(dirname "$0")/wordnet_path.sh")" | awk -v wanted="${1:-500}" '
function quoted(text) { gsub(/\\/, "\\\\", text); gsub(/"/, "\\\"", text); return "\"" text "\"" }
function finish() {
  sub(/ *\[(syn|ant).*/, "", meaning)       # synonyms
  sub(/; ".*/, "", meaning)                 # examples
  if (word ~ /^[a-z]+$/ && length(word) > 3 && kind != "" && length(meaning) > 20 && length(meaning) < 120) {
    lines[count++] = "{\"messages\": [{\"role\": \"user\", \"content\": " quoted("What does \"" word "\" mean?") "}, " \
                     "{\"role\": \"assistant\", \"content\": " quoted(word " (" kind "): " meaning ".") "}]}"
  }
}
BEGIN { kinds["n"] = "noun"; kinds["v"] = "verb"; kinds["adj"] = "adjective"; kinds["adv"] = "adverb" }
/^[^ ]/ { finish(); word = $0; kind = ""; meaning = ""; first = 1; next }
first && /^    (n|v|adj|adv)( 1)?: / { kind = kinds[$1]; sub(/^[^:]*: /, ""); meaning = $0; first = 0; reading = 1; next }
/^ +[0-9]+: / || /^    [a-z]+( [0-9]+)?: / { reading = 0 }
reading { sub(/^ +/, ""); meaning = meaning " " $0 }
END {
  finish()
  for (i = 0; i < wanted; ++i) print lines[int((i + 0.5) * count / wanted)]
}'
