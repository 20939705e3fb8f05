// The scaling may be linear, llama3, yarn or longrope. YaRN's attn_factor is ignored, as in transformers.
#include "rhea/pretrained/hf/rope_json.h"

#include "rhea/pretrained/hf/config_keys.h"

#include <nlohmann/json.hpp>

#include <cmath>
#include <vector>

namespace rhea {
namespace {

std::vector<double> read_factors(const JsonView& list) {
  std::vector<double> factors;
  for (const JsonView& item : list.items()) {
    if (!(item.number() > 0)) {
      item.refuse("expected a number above 0");
    }
    factors.push_back(item.number());
  }
  return factors;
}

struct Lengths {
  std::int64_t original;
  double factor;  // how many times as long texts may be
};

void read_yarn(ConfigKeys& keys, const Lengths& lengths, ops::RopeOptions& rope) {
  const double factor = keys.positive("factor", lengths.factor);
  rope.scaling = ops::YarnScaling{.factor = factor,
                                  .beta_fast = keys.positive("beta_fast", 32),
                                  .beta_slow = keys.positive("beta_slow", 1),
                                  .original_max_position = lengths.original,
                                  .truncates = keys.boolean("truncate", true)};
  const auto magnitude = [factor](double mscale) { return factor <= 1 ? 1 : 0.1 * mscale * std::log(factor) + 1; };
  const double mscale = keys.positive("mscale", 0), mscale_all_dim = keys.positive("mscale_all_dim", 0);
  const bool has_both = mscale > 0 && mscale_all_dim > 0;
  rope.magnitude = keys.positive("attention_factor", has_both ? magnitude(mscale) / magnitude(mscale_all_dim) : magnitude(1));
}

double longrope_magnitude(const Lengths& lengths) {
  return lengths.factor <= 1 ? 1 : std::sqrt(1 + std::log(lengths.factor) / std::log(static_cast<double>(lengths.original)));
}

void read_longrope(ConfigKeys& keys, const JsonView& parameters, Lengths lengths, std::int64_t pairs, ops::RopeOptions& rope) {
  ops::FactorScaling scaling;
  scaling.original_max_position = lengths.original;
  for (const auto& [name, factors] :
       {std::pair("short_factor", &scaling.short_factors), std::pair("long_factor", &scaling.long_factors)}) {
    *factors = read_factors(parameters[name]);
    if (static_cast<std::int64_t>(factors->size()) != pairs) {
      parameters[name].refuse("expected {} factors, one for each pair of numbers that is rotated, found {}", pairs,
                              factors->size());
    }
  }
  lengths.factor = keys.positive("factor", lengths.factor);
  rope.magnitude = keys.positive("attention_factor", longrope_magnitude(lengths));
  rope.scaling = std::move(scaling);
}

void read_scaling(ConfigKeys& keys, const JsonView& parameters, const Lengths& lengths, std::int64_t pairs,
                  ops::RopeOptions& rope) {
  // "type" and "su" are older names; phi3's first configurations say yarn.
  std::string type = keys.string("type", "default");
  type = keys.string("rope_type", type);
  if (type == "default" || type == "mrope") {  // whose three positions are equal in a text
    return;
  }
  if (type == "linear") {
    rope.scaling = ops::LinearScaling{.factor = keys.positive("factor", lengths.factor)};
  } else if (type == "llama3") {
    rope.scaling = ops::Llama3Scaling{.factor = keys.positive("factor"),
                                      .low_freq_factor = keys.positive("low_freq_factor"),
                                      .high_freq_factor = keys.positive("high_freq_factor"),
                                      .original_max_position = lengths.original};
  } else if (type == "longrope" || type == "su" || (type == "yarn" && parameters.has("short_factor"))) {
    read_longrope(keys, parameters, lengths, pairs, rope);
  } else if (type == "yarn") {
    read_yarn(keys, lengths, rope);
  } else {
    parameters.refuse("positions of type \"{}\" are not supported, only default, linear, llama3, yarn and longrope", type);
  }
}

}  // namespace

ops::RopeOptions read_rope(const std::optional<JsonView>& parameters, const RopeDefaults& defaults) {
  ops::RopeOptions rope{.theta = defaults.theta};
  double part = defaults.rotated_part;
  const auto rotated = [&] { return static_cast<std::int64_t>(static_cast<double>(defaults.head_dim) * part); };
  if (parameters) {
    ConfigKeys keys(*parameters);
    rope.theta = keys.positive("rope_theta", rope.theta);
    part = keys.positive("partial_rotary_factor", part);
    const std::int64_t own_original = keys.count("original_max_position_embeddings", defaults.max_positions);
    const std::int64_t original = defaults.original_max_positions > 0 ? defaults.original_max_positions : own_original;
    const double factor = static_cast<double>(defaults.max_positions) / static_cast<double>(original);
    read_scaling(keys, *parameters, {original, factor}, rotated() / 2, rope);
  }
  rope.rotated = part == 1 ? 0 : rotated();
  return rope;
}

nlohmann::ordered_json write_rope_scaling(const ops::RopeOptions& rope) {
  using Json = nlohmann::ordered_json;
  const auto written = [&]<class Scaling>(const Scaling& scaling) -> Json {
    if constexpr (std::is_same_v<Scaling, ops::LinearScaling>) {
      return {{"rope_type", "linear"}, {"factor", scaling.factor}};
    } else if constexpr (std::is_same_v<Scaling, ops::Llama3Scaling>) {
      return {{"rope_type", "llama3"},
              {"factor", scaling.factor},
              {"low_freq_factor", scaling.low_freq_factor},
              {"high_freq_factor", scaling.high_freq_factor},
              {"original_max_position_embeddings", scaling.original_max_position}};
    } else if constexpr (std::is_same_v<Scaling, ops::YarnScaling>) {
      Json yarn = {{"rope_type", "yarn"},
                   {"factor", scaling.factor},
                   {"beta_fast", scaling.beta_fast},
                   {"beta_slow", scaling.beta_slow},
                   {"attention_factor", rope.magnitude},
                   {"original_max_position_embeddings", scaling.original_max_position}};
      if (!scaling.truncates) {
        yarn["truncate"] = false;
      }
      return yarn;
    } else if constexpr (std::is_same_v<Scaling, ops::FactorScaling>) {
      // transformers 4 takes exactly these keys.
      return {{"type", "longrope"}, {"short_factor", scaling.short_factors}, {"long_factor", scaling.long_factors}};
    } else {
      return nullptr;
    }
  };
  return std::visit(written, rope.scaling);
}

nlohmann::ordered_json write_rope_parameters(const ops::RopeOptions& rope) {
  nlohmann::ordered_json parameters = write_rope_scaling(rope);
  if (parameters.is_null()) {
    parameters = {{"rope_type", "default"}};
  }
  parameters["rope_theta"] = rope.theta;
  return parameters;
}

}  // namespace rhea
