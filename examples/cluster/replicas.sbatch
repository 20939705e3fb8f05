#!/bin/bash
# Fault-tolerant training: a lighthouse on the first node, and one replica per node, each a job step that is restarted if it fails.
# Five minutes before the time limit, the job saves and requeues itself.
#
#   sbatch --nodes=4 --ntasks-per-node=8 --gpus-per-node=8 --time=4:00:00 replicas.sbatch \
#     pretrain_fault_tolerant --config llama3/8B dataset.path=/shared/tokens job.dump_folder=/shared/run
#
#SBATCH --job-name=rhea-replicas
#SBATCH --exclusive
#SBATCH --no-kill
#SBATCH --requeue
#SBATCH --signal=USR1@300
#SBATCH --open-mode=append

export RHEA_JOB_TOKEN=${RHEA_JOB_TOKEN:-$(</proc/sys/kernel/random/uuid)} # set your own to open the status page
export TORCHFT_LIGHTHOUSE=http://$SLURMD_NODENAME:29510
rhea lighthouse --min_replicas $((SLURM_JOB_NUM_NODES / 2 + 1)) --bind '[::]:29510' &
lighthouse=$!
trap 'kill "$lighthouse"' EXIT

# A replica that was restarting, or waiting for a node, has missed the warning.
repeat_warning() {
  while kill -0 $$ 2>/dev/null; do
    scancel --signal=USR1 "$SLURM_JOB_ID"
    sleep 20
  done
}

run_replica() {
  for _ in {1..20}; do
    srun --export=ALL --job-name="replica-$1" --nodes=1 --ntasks="${SLURM_NTASKS_PER_NODE:-1}" rhea run "${@:2}" \
      fault_tolerance.replica_id="$1" fault_tolerance.group_size="$SLURM_JOB_NUM_NODES" job.fail_if_unfinished=true
    status=$?
    case $status in
      0 | 2 | 75) break ;; # finished, misconfigured, or asked to stop
    esac
    sleep 1
  done
  if [ "$status" = 75 ]; then
    repeat_warning &
  fi
  return "$status"
}

replicas=()
for ((id = 0; id < SLURM_JOB_NUM_NODES; id++)); do
  run_replica "$id" "$@" &
  replicas+=($!)
done
statuses=
for replica in "${replicas[@]}"; do
  wait "$replica"
  statuses+=" $? "
done
case $statuses in
  *" 75 "*) scontrol requeue "$SLURM_JOB_ID" && exit 75 ;;
  *" 0 "*) exit 0 ;;
  *) exit 1 ;;
esac
