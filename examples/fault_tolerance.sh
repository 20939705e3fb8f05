#!/usr/bin/env bash
# Trains a small Llama on the dictionary WordNet twice: in one undisturbed process, and in two replicas on loopback, of which one
# is killed and started again. Prints the losses of both runs side by side, and leaves the logs in a new folder in outputs/.
set -euo pipefail
tree=$(cd "$(dirname "$0")/.." && pwd)
source "$tree/examples/losses.sh"
PATH=$PATH:$tree/build/bin
text=$("$tree/tools/wordnet_path.sh")
mkdir -p outputs
folder=$(mktemp -d outputs/fault-tolerance-XXXX)
export OMP_NUM_THREADS=1
trap '[ $? = 0 ] || echo "The example has failed. Its logs are in $folder." >&2; kill $(jobs -p) 2>/dev/null || true' EXIT

settings=(--config llama3/small "dataset.path=$text" model.vocab_size=512 training.steps=160 training.seq_len=64
  training.local_batch_size=2 training.global_batch_size=4 metrics.log_freq=1 metrics.final_sample_tokens=0 job.device=cpu)

# Waits until a file has a text, unless the process that writes it ends first.
wait_for() {
  local process=$1 file=$2 text=$3
  until grep -qs "$text" "$file"; do
    kill -0 "$process" 2>/dev/null || grep -qs "$text" "$file" || { echo "A process has ended too early." >&2 && exit 1; }
    sleep 0.1
  done
}

start_replica() {
  rhea run pretrain_fault_tolerant "${settings[@]}" "job.dump_folder=$folder/replicas" fault_tolerance.group_size=2 \
    "fault_tolerance.replica_id=$1" "fault_tolerance.lighthouse=http://$address" >>"$folder/replica-$1.log" 2>&1 &
}

echo "Training without failures, on the CPU."
rhea pretrain "${settings[@]}" "job.dump_folder=$folder/undisturbed" >"$folder/undisturbed.log" 2>&1

echo "Starting a lighthouse and two replicas."
rhea lighthouse --min_replicas 1 --bind 127.0.0.1:0 --status_port 0 2>"$folder/lighthouse.log" &
wait_for $! "$folder/lighthouse.log" "listening at"
address=$(grep -om1 '127.0.0.1:[0-9]*' <(grep "listening at" "$folder/lighthouse.log") | head -1)
start_replica 0
survivor=$!
start_replica 1
victim=$!

wait_for $victim "$folder/replicas/replica-1/metrics.jsonl" '"step":30,'
echo "Killing replica 1."
{ kill -KILL $victim && wait $victim; } 2>/dev/null || true
wait_for $survivor "$folder/replicas/replica-0/metrics.jsonl" '"step":50,'
echo "Starting replica 1 again."
start_replica 1
wait $!
wait $survivor
if ! grep -q '"step":160,' "$folder/replicas/replica-1/metrics.jsonl"; then
  echo "Replica 1 did not rejoin before the run ended." >&2
  exit 1
fi

echo "Replica 0 has logged:"
grep -oE 'step [0-9]+: replica-1 was lost.*|[0-9] replica groups? from step.*' "$folder/replica-0.log" |
  uniq -w 16 | sed 's/^/  /'
printf '%5s %12s %12s\n' step undisturbed "with a kill"
for step in 20 50 100 160; do
  undisturbed=$(loss_at_step "$folder/undisturbed" $step)
  with_kill=$(loss_at_step "$folder/replicas/replica-0" $step)
  LC_ALL=C printf '%5d %12.6f %12.6f\n' $step "$undisturbed" "$with_kill"
  require_same_loss "$undisturbed" "$with_kill"
done
