#include "rhea/pretrained/gguf/gguf_keys.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

constexpr std::int64_t kMost = 1 << 26;  // no model is that large in any direction, and products of these sizes fit into 63 bits

// A list that says the same for each layer stands for one number.
std::int64_t same_in_all_layers(const GgufValue& value) {
  const std::vector<std::int64_t> numbers = value.integers();
  if (numbers.empty() || std::any_of(numbers.begin(), numbers.end(), [&](std::int64_t each) { return each != numbers[0]; })) {
    value.refuse("different values for different layers are not supported");
  }
  return numbers[0];
}

}  // namespace

const GgufValue* GgufKeys::find(std::string_view name) {
  return file_.find(*known_.insert(full_name(name)).first);
}

const GgufValue& GgufKeys::required(std::string_view name) {
  return file_[*known_.insert(full_name(name)).first];
}

std::int64_t GgufKeys::count(std::string_view name, std::optional<std::int64_t> otherwise, std::int64_t least) {
  const GgufValue* value = otherwise ? find(name) : &required(name);
  if (value == nullptr) {
    return *otherwise;
  }
  const std::int64_t number = value->is_array() ? same_in_all_layers(*value) : value->integer(least, kMost);
  if (number < least || number > kMost) {
    value->refuse("{} is not from {} to {}", number, least, kMost);
  }
  return number;
}

std::vector<std::int64_t> GgufKeys::per_layer(std::string_view name, std::int64_t layers) {
  const GgufValue& value = required(name);
  std::vector<std::int64_t> numbers = value.is_array() ? value.integers() : std::vector(layers, value.integer(1, kMost));
  if (std::ssize(numbers) != layers || std::ranges::min(numbers) < 0 || std::ranges::max(numbers) > kMost ||
      std::ranges::max(numbers) == 0) {
    value.refuse("expected a number from 0 to {} for each of the {} layers, not all of them 0", kMost, layers);
  }
  return numbers;
}

double GgufKeys::positive(std::string_view name, std::optional<double> otherwise) {
  const GgufValue* value = otherwise ? find(name) : &required(name);
  if (value == nullptr) {
    return *otherwise;
  }
  const double number = value->number();
  if (!std::isfinite(number) || number <= 0) {
    value->refuse("{} is not a positive number", number);
  }
  return number;
}

void GgufKeys::expect(std::string_view name, double value) {
  const GgufValue* found = find(name);
  if (found != nullptr && found->number() != value) {
    found->refuse("{} is not supported, only {} is", found->number(), value);
  }
}

void GgufKeys::ignore(std::string_view prefix) {
  for (const auto& [key, value] : file_.metadata()) {
    if (key.starts_with(full_name(prefix))) {
      known_.emplace(key);
    }
  }
}

std::vector<std::string_view> GgufKeys::others() const {
  std::vector<std::string_view> names;
  const std::string prefix = full_name("");
  for (const auto& [key, value] : file_.metadata()) {
    if (key.starts_with(prefix) && !known_.contains(key)) {
      names.emplace_back(key);
    }
  }
  return names;
}

GgufSizes read_sizes(GgufKeys& keys) {
  const GgufFile& file = keys.file();
  const auto table = file.tensors().find("token_embd.weight");
  if (table == file.tensors().end() || table->second.shape.size() != 2) {
    fail("{}: the matrix token_embd.weight is missing: this is not a language model", file.name());
  }
  keys.find("vocab_size");
  GgufSizes sizes;
  sizes.vocab_size = table->second.shape[0];
  sizes.dim = keys.count("embedding_length");
  sizes.layers = keys.count("block_count");
  if (sizes.layers > std::ssize(file.tensors())) {
    keys.required("block_count").refuse("{} layers, but the file does not have enough tensors for them", sizes.layers);
  }
  sizes.heads = keys.count("attention.head_count");
  sizes.max_seq_len = keys.count("context_length");
  return sizes;
}

}  // namespace rhea
