#!/usr/bin/env bash
# Sets up, builds, trains. With no argument: a small llama on the English dictionary WordNet, in about two minutes.
#
#   ./run_train.sh                                                     the first run
#   ./run_train.sh optimizer.lr=1e-3 job.dump_folder=outputs/second    another run, beside the first
#   CONFIG_FILE=configs/llama3/debugmodel.toml NPROC=2 ./run_train.sh dataset.path=my_texts/
#   RECIPE=finetune ./run_train.sh                                     teaches SmolLM2 to answer like a dictionary
#
# Environment: RECIPE (the config's job.recipe), CONFIG_FILE (the recipe's first run, or a file), NPROC or torchtitan's NGPU (1),
# LOG_RANK (0), and what tools/setup.sh takes.
set -euo pipefail
tree=$(cd "$(dirname "$0")" && pwd)
recipe=${RECIPE:-}
# Typed twice at once, only one of them sets up and builds.
mkdir -p "$tree/build"
exec 9>"$tree/build/setup.lock"
flock -n 9 || { echo "run_train.sh: waiting for another one that sets up or builds" >&2 && flock 9; }
"$tree/tools/setup.sh"
first_run=(--config llama3/first_run)
if [ "$recipe" = finetune ]; then
  chats=$tree/.venv/dictionary.jsonl
  [ -s "$chats" ] || { "$tree/tools/dictionary_chats.sh" 500 >"$chats.new" && mv "$chats.new" "$chats"; }
  first_run=(--config finetune/first_run "dataset.path=$chats" job.dump_folder=outputs/dictionary)
fi
"$tree/tools/build.sh" release programs
exec 9>&- # which releases the lock
export LOG_RANK="${LOG_RANK:-0}"
# From here on paths are those of whoever typed them.
config=("${first_run[@]}")
[ -z "${CONFIG_FILE:-}" ] || config=(--config "$CONFIG_FILE")
name=${config[1]}
if [[ " $* " =~ \ --config[\ =]([^\ ]*) ]]; then # it was typed
  name=${BASH_REMATCH[1]}
  config=()
fi
# The shipped configs name Debian's copy of WordNet.
debian=/usr/share/dictd/wn.dict.dz
if [ ! -e "$debian" ] && [[ $("$tree/build/bin/rhea" cat "$name" 2>/dev/null) == *"$debian"* ]]; then
  config+=("dataset.path=$("$tree/tools/wordnet_path.sh")")
fi
exec "$tree/build/bin/rhea" run ${recipe:+"$recipe"} --nproc "${NPROC:-${NGPU:-1}}" "${config[@]}" "$@"
