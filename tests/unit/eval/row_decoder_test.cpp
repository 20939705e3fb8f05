#include "rhea/eval/row_decoder.h"

#include "rhea/config/recipes/predict_config.h"
#include "rhea/eval/model_use.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(RowLimit, FollowsTheTrainingRowsAndGrowsWithALongerOne) {
  const RowDecoder decoder{.longest = {.prompt = 50, .response = 20}};
  const TokenLimit usual = TokenLimit::of(PredictConfig());
  EXPECT_EQ(decoder.max_new_tokens(10, usual), 48);
  EXPECT_EQ(decoder.max_new_tokens(1050, usual), 2048);
  EXPECT_EQ(decoder.max_new_tokens(10, {.tokens = 500, .is_given = true}), 500);
  EXPECT_EQ(decoder.with_schema("{}").max_new_tokens(10, usual), 1024);
  EXPECT_EQ(RowDecoder().max_new_tokens(10, usual), 1024);
}

TEST(ModelUse, ACalibrationHoldsOnlyAsTrained) {
  DatasetConfig trained;
  trained.system_prompt = "Route it.";
  EXPECT_TRUE(calibration_holds(trained, {}));
  EXPECT_TRUE(calibration_holds(trained, {.system_prompt = "Route it.", .constrains_copies = false}));
  EXPECT_FALSE(calibration_holds(trained, {.system_prompt = "Be brief."}));
  EXPECT_FALSE(calibration_holds(trained, {.chat_template_kwargs = R"({"a": 1})"}));
  EXPECT_FALSE(calibration_holds(trained, {.is_greedy = false}));
}

}  // namespace
}  // namespace rhea
