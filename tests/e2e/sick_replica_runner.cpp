// The fault-tolerant recipe that RHEA_TEST_RECIPE names, on a faulty machine. Each file in the folder RHEA_TEST_FAULTS turns on
// the fault of its name. NAME.once is removed when it strikes.

#include <rhea/ft/build_replicas.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/finetune/finetune_replicas.h>
#include <rhea/ft/replicas/local_weights.h>
#include <rhea/ft/torchft/manager.h>
#include <rhea/recipe.h>

#include <dlfcn.h>
#include <netdb.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <thread>

namespace {

bool strikes(const char* fault) {
  const std::string file = fmt::format("{}/{}", std::getenv("RHEA_TEST_FAULTS"), fault);
  return access(file.c_str(), F_OK) == 0 || unlink((file + ".once").c_str()) == 0;
}

void hang_while(const char* fault) {
  while (strikes(fault)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

// With "nan_data", about every 50th microbatch gives NaN, whichever replica computes it.
at::Tensor sick_loss(rhea::Model& model, const rhea::Microbatch& batch) {
  hang_while("hang_in_step");
  at::Tensor loss = rhea::cross_entropy(model, batch);
  if (strikes("nan_loss") || (strikes("nan_data") && batch.labels.sum().item<std::int64_t>() % 50 == 1)) {
    return loss.mul(NAN);
  }
  if (strikes("nan_gradient")) {
    return loss.add(loss.mul(0).sqrt());
  }
  return loss;
}

rhea::Update sick_optimizer_step(rhea::TrainingRun& run, double lr, const rhea::StepTotals& totals) {
  hang_while("hang_in_update");
  const rhea::Update update = rhea::run_optimizer_step(run, lr, totals);
  if (strikes("nan_update")) {
    run.context().state.model.parameters().back().kept().detach().fill_(NAN);
  }
  return update;
}

template <class Function>
Function* from_libc(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

int fail_with(int error) {
  errno = error;
  return -1;
}

}  // namespace

extern "C" ssize_t pwrite(int file, const void* data, size_t bytes, off_t offset) {
  const bool is_state =
      std::filesystem::read_symlink(fmt::format("/proc/self/fd/{}", file)).string().find("/received") != std::string::npos;
  if (is_state && strikes("failed_write")) {
    return fail_with(EIO);
  }
  if (is_state && strikes("lost_write")) {
    return static_cast<ssize_t>(bytes);
  }
  return from_libc<decltype(pwrite)>("pwrite")(file, data, bytes, offset);
}

extern "C" int rename(const char* from, const char* to) noexcept {
  const std::string_view target = to;
  if ((target.find("/state/") != std::string::npos && strikes("failed_copy")) ||
      (target.find("/best/") != std::string::npos && strikes("failed_best"))) {
    return fail_with(ENOSPC);
  }
  return from_libc<int(const char*, const char*)>("rename")(from, to);
}

extern "C" int fchmod(int /*file*/, mode_t /*mode*/) noexcept {
  return fail_with(EPERM);
}

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
  return strikes("failed_lookup") ? EAI_AGAIN : from_libc<decltype(getaddrinfo)>("getaddrinfo")(host, service, hints, found);
}

// NOLINTBEGIN(bugprone-suspicious-include)
#define cross_entropy sick_loss
#define run_optimizer_step sick_optimizer_step
namespace finetune_fault_tolerant {
#include "../../recipes/finetune_fault_tolerant.cpp"
}
namespace pretrain_diloco {
#include "../../recipes/pretrain_diloco.cpp"
}
namespace pretrain_fault_tolerant {
#include "../../recipes/pretrain_fault_tolerant.cpp"
}
namespace pretrain_torchft {
#include "../../recipes/pretrain_torchft.cpp"
}
// NOLINTEND(bugprone-suspicious-include)

int main(int argc, char** argv) {
  const std::map<std::string, int (*)(int, char**)> recipes = {{"finetune_fault_tolerant", finetune_fault_tolerant::main},
                                                               {"pretrain_diloco", pretrain_diloco::main},
                                                               {"pretrain_fault_tolerant", pretrain_fault_tolerant::main},
                                                               {"pretrain_torchft", pretrain_torchft::main}};
  return recipes.at(std::getenv("RHEA_TEST_RECIPE"))(argc, argv);
}
