#include "rhea/distributed/slurm.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <string>

namespace rhea {
namespace {

bool binds_gpus_with(std::map<std::string, std::string> variables) {
  variables.emplace("SLURM_LOCALID", "1");
  variables.emplace("LOCAL_RANK", "");
  for (const auto& [name, value] : variables) {
    setenv(name.c_str(), value.c_str(), 1);
  }
  const bool binds = slurm_binds_gpus_to_task();
  for (const auto& [name, value] : variables) {
    unsetenv(name.c_str());
  }
  return binds;
}

TEST(Slurm, BindsGpusOnlyToItsOwnTasks) {
  EXPECT_FALSE(binds_gpus_with({}));
  EXPECT_TRUE(binds_gpus_with({{"SLURM_GPUS_PER_TASK", "1"}}));
  EXPECT_TRUE(binds_gpus_with({{"SLURM_TRES_PER_TASK", "cpu=8,gres/gpu=1"}, {"LOCAL_RANK", "1"}}));
  EXPECT_TRUE(binds_gpus_with({{"SLURM_GPU_BIND", "single:1"}}));
  EXPECT_FALSE(binds_gpus_with({{"SLURM_GPUS_PER_TASK", "1"}, {"SLURM_GPU_BIND", "none"}}));
  EXPECT_FALSE(binds_gpus_with({{"SLURM_GPUS_PER_TASK", "2"}, {"LOCAL_RANK", "3"}}));
}

}  // namespace
}  // namespace rhea
