// Cases in which Slurm's environment does not mean one rank per task with all of a node's GPUs visible.
#pragma once

namespace rhea {

// Returns true in the shell of `srun -n N --pty bash`, where only one of the step's tasks runs the user's commands. Returns false
// if MASTER_ADDR asks for a rendezvous.
bool is_interactive_slurm_shell();

// Returns true if srun started this rank and shows it only its own GPUs (--gpus-per-task, --gpu-bind=single or per_task).
bool slurm_binds_gpus_to_task();

}  // namespace rhea
