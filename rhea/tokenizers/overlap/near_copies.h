// Finds the scored examples on which a model could do well by recalling its training data. Each function reads both sets once,
// and returns a flag per scored example.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace rhea {

// Calls its argument with each item in turn.
template <class Item>
using ItemSource = std::function<void(const std::function<void(const Item&)>&)>;

// A text is a near copy if it equals a training text, or if half of it stands in training texts and is not boilerplate there.
// Takes about 3 kB per scored text, and nothing per training text.
std::vector<bool> find_copied_texts(const ItemSource<std::string>& trained, const ItemSource<std::string>& scored);

struct ExchangeText {
  std::string system = {};
  std::string turns = {};  // the rest of the prompt
  std::string response = {};
};

// An exchange is a near copy if training has its request, and gives that the same response. The request may differ by a few
// words of the system prompt, such as a clock, or by a small part of a distinctive text, such as an id or a signature. Takes
// about 600 bytes per exchange, and up to 50 MB for the shingles of the scored ones.
std::vector<bool> find_copied_exchanges(const ItemSource<ExchangeText>& trained, const ItemSource<ExchangeText>& scored,
                                        std::size_t num_scored);

}  // namespace rhea
