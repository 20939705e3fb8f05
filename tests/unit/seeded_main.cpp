// libtorch seeds its default generator randomly. Reseeding it before each test gives the test the same inputs in every run, and
// under every --gtest_filter.
#include <ATen/Context.h>
#include <gtest/gtest.h>

namespace {

class SeedEachTest : public testing::EmptyTestEventListener {
  void OnTestStart(const testing::TestInfo& /*test*/) override {
    at::Generator(at::globalContext().defaultGenerator(at::kCPU)).set_current_seed(0);
  }
};

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  testing::UnitTest::GetInstance()->listeners().Append(new SeedEachTest);  // takes ownership
  return RUN_ALL_TESTS();
}
