// Reads what srun's environment says about a job step: its rendezvous, and how its tasks map to ranks and GPUs.
#pragma once

#include <optional>
#include <string>

namespace rhea {

// Returns the step's first node, which runs rank 0; empty outside a step.
std::string slurm_master_address();

// Returns a port that all tasks of the step agree on, and that differs between neighboring jobs and steps.
std::optional<int> slurm_master_port();

// Returns true if srun started this rank and shows it only its own GPUs (--gpus-per-task, --gpu-bind=single or per_task).
bool slurm_binds_gpus_to_task();

}  // namespace rhea
