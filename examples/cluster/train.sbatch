#!/bin/bash
# Trains with one rank per task. Five minutes before the time limit, the job saves and requeues itself.
#
#   sbatch --nodes=4 --ntasks-per-node=8 --gpus-per-node=8 --time=4:00:00 train.sbatch \
#     --config llama3/8B dataset.path=/shared/tokens job.dump_folder=/shared/run
#
#SBATCH --job-name=rhea
#SBATCH --exclusive
#SBATCH --requeue
#SBATCH --signal=USR1@300
#SBATCH --open-mode=append

export RHEA_JOB_TOKEN=${RHEA_JOB_TOKEN:-$(</proc/sys/kernel/random/uuid)}
srun --export=ALL rhea run "$@" job.fail_if_unfinished=true
status=$?
if [ "$status" = 75 ]; then
  scontrol requeue "$SLURM_JOB_ID"
fi
exit "$status"
