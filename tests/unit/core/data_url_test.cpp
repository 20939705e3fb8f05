#include "rhea/core/pictures/data_url.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(DataUrl, HasPaddingOnlyAtTheEndAndNoLineBreaks) {
  EXPECT_EQ(data_url_of("image/png", ""), "data:image/png;base64,");
  EXPECT_EQ(data_url_of("image/png", "foob"), "data:image/png;base64,Zm9vYg==");  // RFC 4648
  EXPECT_EQ(data_url_of("image/*", std::string(9002, '\xFF')), "data:image/*;base64," + std::string(12'000, '/') + "//8=");
}

}  // namespace
}  // namespace rhea
