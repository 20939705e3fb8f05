#include "rhea/core/log.h"
#include "rhea/core/progress_bar.h"

#include <gtest/gtest.h>
#include <unistd.h>

namespace rhea {
namespace {

TEST(NestedProgressBars, TheOuterOneStillStepsAsideForLogLines) {
  ::testing::internal::CaptureStderr();
  {
    ProgressBar training(STDERR_FILENO);
    training.update(0.5, "training", 0);
    {
      ProgressBar evaluation(STDERR_FILENO);
      log_info("before the inner bar is drawn");
      evaluation.update(0.5, "evaluating", 0);
    }
    training.update(0.6, "training", 1);
    log_info("after it is gone");
  }
  const std::string screen = ::testing::internal::GetCapturedStderr();
  constexpr std::string_view kClearLine = "\r\033[K";
  for (const std::size_t line : {screen.find("[rhea]"), screen.rfind("[rhea]")}) {
    const std::string_view before = std::string_view(screen).substr(0, line);
    EXPECT_TRUE(before.ends_with(kClearLine)) << screen;
  }
}

}  // namespace
}  // namespace rhea
