// Ministral 3: Mistral whose queries grow with the position.
#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

namespace rhea {

void read_ministral3(DecoderConfig& config) {
  const auto older = config.keys.find("rope_scaling");
  const JsonView rope = older ? *older : config.keys.required("rope_parameters");
  config.args.query_temperature = {.beta = rope["llama_4_scaling_beta"].number(),
                                   .period = rope["original_max_position_embeddings"].integer(1, std::int64_t{1} << 24)};
  config.other_rope_keys = {"llama_4_scaling_beta", "max_position_embeddings"};
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

void write_ministral3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_model_type("ministral3", "Ministral3", config);
  nlohmann::ordered_json rope = write_rope_parameters(first_rope(args));
  rope["llama_4_scaling_beta"] = args.query_temperature.beta;
  rope["original_max_position_embeddings"] = args.query_temperature.period;
  config["rope_parameters"] = rope;
  if (const std::int64_t window = args.kinds.front().window; window > 0) {
    config["sliding_window"] = window;
  }
}

}  // namespace rhea
