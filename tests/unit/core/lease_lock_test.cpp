#include "rhea/core/lease_lock.h"

#include "rhea/core/files.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <chrono>

namespace rhea {
namespace {

class Lease : public ::testing::Test {
 protected:
  void SetUp() override { write_file(lock_, ""); }
  testing::TemporaryFolder folder_;
  std::filesystem::path lock_ = folder_ / "a.lock", lease_ = folder_ / "a.lock.lease";
};

TEST_F(Lease, HasOneHolderAtATime) {
  auto held = LeaseLock::try_lock(lock_);
  ASSERT_TRUE(held);
  EXPECT_FALSE(LeaseLock::try_lock(lock_));
  held.reset();
  EXPECT_TRUE(LeaseLock::try_lock(lock_));
}

TEST_F(Lease, OfADeadProcessIsTakenOver) {
  const pid_t child = fork();
  if (child == 0) {
    const auto held = LeaseLock::try_lock(lock_);
    _exit(0);
  }
  waitpid(child, nullptr, 0);
  ASSERT_TRUE(std::filesystem::exists(lease_));
  EXPECT_TRUE(LeaseLock::try_lock(lock_));
}

TEST_F(Lease, OfAnotherHostMustExpireFirst) {
  write_file(lease_, "99999999 another-host\n");
  EXPECT_FALSE(LeaseLock::try_lock(lock_));
  std::filesystem::last_write_time(lease_, std::filesystem::last_write_time(lease_) - std::chrono::minutes(2));
  EXPECT_TRUE(LeaseLock::try_lock(lock_));
}

}  // namespace
}  // namespace rhea
