#include "rhea/pretrained/gguf/gguf_rope.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <numbers>
#include <optional>

namespace rhea {
namespace {

// One number for each pair that is rotated: its frequency is divided by it.
std::vector<double> read_factors(const GgufFile& file, std::string_view name, std::int64_t pairs) {
  const auto found = file.tensors().find(name);
  if (found == file.tensors().end()) {
    fail("{}: tensor {} is missing", file.name(), name);
  }
  const GgufTensor& tensor = found->second;
  if (tensor.type != GgmlType::kF32 || tensor.shape != std::vector{pairs}) {
    fail("{}: tensor {}: expected {} numbers in F32", file.name(), name, pairs);
  }
  std::vector<float> factors(static_cast<std::size_t>(pairs));
  std::memcpy(factors.data(), tensor.bytes.data(), tensor.bytes.size());
  return {factors.begin(), factors.end()};
}

// The rule that gives these factors to Llama 3.1 and later, so that the model can be written as what it is; none: another one.
std::optional<ops::Llama3Scaling> rule_of(const std::vector<double>& factors, double theta) {
  const ops::Llama3Scaling rule{.factor = factors.back()};
  const auto original = static_cast<double>(rule.original_max_position), pairs = static_cast<double>(factors.size());
  for (std::size_t i = 0; i < factors.size(); ++i) {
    const double turns = original / (2 * std::numbers::pi * std::pow(theta, static_cast<double>(i) / pairs));
    const double kept = std::clamp((turns - rule.low_freq_factor) / (rule.high_freq_factor - rule.low_freq_factor), 0.0, 1.0);
    if (std::abs(factors[i] * ((1 - kept) / rule.factor + kept) - 1) > 1e-4) {
      return std::nullopt;
    }
  }
  return rule;
}

ops::RopeScaling read_scaling(GgufKeys& keys, std::string_view type, double theta, std::int64_t pairs, std::int64_t original) {
  constexpr std::string_view kLlama3 = "rope_freqs.weight", kShort = "rope_factors_short.weight",
                             kLong = "rope_factors_long.weight";
  const GgufFile& file = keys.file();
  if (file.tensors().contains(kLlama3)) {
    const std::vector<double> factors = read_factors(file, kLlama3, pairs);
    if (const auto rule = rule_of(factors, theta)) {
      return *rule;
    }
    return ops::FactorScaling{factors, factors, original};
  }
  if (type == "longrope" || file.tensors().contains(kShort)) {
    return ops::FactorScaling{read_factors(file, kShort, pairs), read_factors(file, kLong, pairs), original};
  }
  const double factor = keys.positive("rope.scaling.factor", 1.0);
  if (type == "yarn") {
    return ops::YarnScaling{.factor = factor,
                            .beta_fast = keys.positive("rope.scaling.yarn_beta_fast", 32.0),
                            .beta_slow = keys.positive("rope.scaling.yarn_beta_slow", 1.0),
                            .original_max_position = original};
  }
  if (type == "linear" && factor != 1) {
    return ops::LinearScaling{factor};
  }
  return {};
}

}  // namespace

ops::RopeOptions read_gguf_rope(GgufKeys& keys, std::int64_t head_dim, std::int64_t max_positions) {
  const GgufValue* named = keys.find("rope.scaling.type");
  const std::string_view type = named == nullptr ? "linear" : named->string();
  if (type != "none" && type != "linear" && type != "yarn" && type != "longrope") {
    named->refuse("positions scaled by {:?} are not supported", type);
  }
  keys.expect("rope.scale_linear", 1);
  keys.expect("rope.scaling.yarn_ext_factor", 1);
  keys.find("rope.scaling.yarn_attn_factor");  // llama.cpp computes it itself, as is done below
  keys.find("rope.scaling.finetuned");         // says how the model was trained, not what it computes

  ops::RopeOptions rope;
  rope.theta = keys.positive("rope.freq_base", 10000.0);
  const std::int64_t rotated = keys.count("rope.dimension_count", head_dim);
  if (rotated > head_dim || rotated % 2 != 0) {
    keys.find("rope.dimension_count")->refuse("cannot apply RoPE to {} of the {} dimensions of a head", rotated, head_dim);
  }
  rope.rotated = rotated == head_dim ? 0 : rotated;
  rope.scaling =
      read_scaling(keys, type, rope.theta, rotated / 2, keys.count("rope.scaling.original_context_length", max_positions));
  rope.magnitude = keys.positive("rope.scaling.attn_factor", 1.0);
  if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    rope.magnitude *= 1 + 0.1 * std::log(yarn->factor);
  }
  return rope;
}

}  // namespace rhea
