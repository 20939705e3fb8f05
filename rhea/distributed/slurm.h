// Reads what srun's environment says about a job step: its rendezvous, and how its tasks map to ranks and GPUs.
#pragma once

#include <optional>
#include <string>

namespace rhea {

// Returns the step's first node, which runs rank 0; empty outside a step.
std::string slurm_master_address();

// Returns a port that all tasks of the step agree on, and that differs between neighboring jobs and steps.
std::optional<int> slurm_master_port();

// Returns true in the shell of `srun -n N --pty bash`, where only one of the step's tasks runs the user's commands. Returns false
// if MASTER_ADDR asks for a rendezvous.
bool is_interactive_slurm_shell();

// Returns true if srun started this rank and shows it only its own GPUs (--gpus-per-task, --gpu-bind=single or per_task).
bool slurm_binds_gpus_to_task();

}  // namespace rhea
