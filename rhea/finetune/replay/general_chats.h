// The chats of adapter.replay. A response only leads the model through a text: the targets are the starting model's predictions.
#pragma once

#include <span>
#include <string_view>

namespace rhea {

struct GeneralChat {
  std::string_view prompt;
  std::string_view response;
};

std::span<const GeneralChat> general_chats();

}  // namespace rhea
