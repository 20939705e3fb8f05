#!/usr/bin/env bash
# Trains a small Llama on the dictionary WordNet in four layouts of the same batch, and prints the loss of each after 20 steps.
# It uses the CPU, because GPUs would round to 16 bits, and the last two layouts would need two of them.
set -euo pipefail
tree=$(cd "$(dirname "$0")/.." && pwd)
source "$tree/examples/losses.sh"
PATH=$PATH:$tree/build/bin
text=$("$tree/tools/wordnet_path.sh")
mkdir -p outputs
folder=$(mktemp -d outputs/same-loss-XXXX)
first_loss=

train() {
  local name=$1 run loss
  shift
  run=$(mktemp -d "$folder/run-XXXX")
  rhea pretrain --config llama3/small "dataset.path=$text" model.vocab_size=512 training.steps=20 training.seq_len=64 \
    training.global_batch_size=8 metrics.final_sample_tokens=0 job.device=cpu "job.dump_folder=$run" "$@" >"$run.log" 2>&1 ||
    { cat "$run.log" >&2 && exit 1; }
  loss=$(loss_at_step "$run" 20)
  LC_ALL=C printf '%-50s %.5f\n' "$name" "$loss"
  first_loss=${first_loss:-$loss}
  require_same_loss "$first_loss" "$loss"
}

echo "Training on the CPU, in four layouts."
train "one microbatch of 8 sequences" training.local_batch_size=8
train "8 accumulated microbatches" training.local_batch_size=1
train "2 FSDP ranks, 2 microbatches each" --nproc 2 training.local_batch_size=2 parallelism.data_parallel_shard_degree=2
train "2 tensor- and loss-parallel ranks, 4 microbatches" --nproc 2 training.local_batch_size=2 \
  parallelism.tensor_parallel_degree=2
