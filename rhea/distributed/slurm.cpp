#include "rhea/distributed/slurm.h"

#include "rhea/core/descriptor.h"

#include <fcntl.h>

#include <cstdlib>
#include <string_view>

namespace rhea {
namespace {

std::string_view launcher_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

bool variable_mentions(const char* name, std::string_view word) {
  return launcher_variable(name).find(word) != std::string_view::npos;
}

}  // namespace

bool is_interactive_slurm_shell() {
  // The tasks of a nested srun inherit SLURM_PTY_PORT, but not the controlling terminal.
  return !launcher_variable("SLURM_PTY_PORT").empty() && launcher_variable("MASTER_ADDR").empty() &&
         Descriptor(open("/dev/tty", O_RDONLY | O_CLOEXEC));
}

bool slurm_binds_gpus_to_task() {
  // torchrun or mpirun inside one task divides that task's GPUs among its ranks.
  for (const char* name : {"LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_RANK"}) {
    if (!launcher_variable(name).empty() && launcher_variable(name) != launcher_variable("SLURM_LOCALID")) {
      return false;
    }
  }
  const auto binding_is = [](std::string_view kind) {
    return variable_mentions("SLURM_GPU_BIND", kind) || variable_mentions("SLURM_TRES_BIND", kind);
  };
  const bool has_gpus_per_task =
      !launcher_variable("SLURM_GPUS_PER_TASK").empty() || variable_mentions("SLURM_TRES_PER_TASK", "gpu");
  return binding_is("single") || binding_is("per_task") || (has_gpus_per_task && !binding_is("none"));
}

}  // namespace rhea
