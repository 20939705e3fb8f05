#include "rhea/core/process/launched_ranks.h"

#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>
#include <string_view>

namespace rhea {
namespace {

// As torchrun and `rhea run` call it, or Open MPI's mpirun, srun, or the mpirun of MPICH and Intel.
std::optional<int> integer_from_launcher(std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (const auto value = integer_from_environment(name)) {
      return value;
    }
  }
  return std::nullopt;
}

bool is_set_by_launcher(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0';
}

// In the shell of `srun -n N --pty bash`, only one of the step's tasks runs the user's commands, unless MASTER_ADDR asks for a
// rendezvous. The tasks of a nested srun inherit SLURM_PTY_PORT, but not the controlling terminal.
bool is_interactive_slurm_shell() {
  if (!is_set_by_launcher("SLURM_PTY_PORT") || is_set_by_launcher("MASTER_ADDR")) {
    return false;
  }
  const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);
  return terminal >= 0 && close(terminal) == 0;
}

}  // namespace

std::optional<int> integer_from_environment(const char* name) {
  const char* text = std::getenv(name);
  if (text == nullptr || *text == '\0') {
    return std::nullopt;
  }
  const std::optional<int> value = parse_number<int>(text);
  if (value.value_or(-1) < 0) {
    fail_usage("environment: {}={}: expected an integer of at least 0", name, text);
  }
  return value;
}

const char* world_size_variable() {
  for (const char* name : {"WORLD_SIZE", "OMPI_COMM_WORLD_SIZE", "SLURM_STEP_NUM_TASKS", "PMI_SIZE"}) {
    if (integer_from_environment(name)) {
      return std::string_view(name).starts_with("SLURM") && is_interactive_slurm_shell() ? nullptr : name;
    }
  }
  return nullptr;
}

std::optional<int> rank_from_launcher() {
  return integer_from_launcher({"RANK", "OMPI_COMM_WORLD_RANK", "SLURM_PROCID", "PMI_RANK"});
}

int launched_rank() {
  return launched_ranks() > 1 ? rank_from_launcher().value_or(0) : 0;
}

int launched_local_rank() {
  return integer_from_launcher({"LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_RANK", "SLURM_LOCALID", "MPI_LOCALRANKID"}).value_or(0);
}

int launched_ranks() {
  const char* variable = world_size_variable();
  return variable != nullptr ? integer_from_environment(variable).value_or(1) : 1;
}

}  // namespace rhea
