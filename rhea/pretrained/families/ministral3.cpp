// Ministral 3: Mistral whose queries grow with the position.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace rhea {
namespace {

constexpr DecoderDefaults kMinistral3Defaults = {.vocab_size = 131072,
                                                 .dim = 4096,
                                                 .hidden_dim = 14336,
                                                 .layers = 34,
                                                 .heads = 32,
                                                 .kv_heads = 8,
                                                 .head_dim = 128,
                                                 .positions = 262144,
                                                 .norm_eps = 1e-5};

void read_ministral3(DecoderConfig& config) {
  const auto older = config.keys.find("rope_scaling");
  const JsonView rope = older ? *older : config.keys.required("rope_parameters");
  config.args.query_temperature = {.beta = rope["llama_4_scaling_beta"].number(),
                                   .period = rope["original_max_position_embeddings"].integer(1, std::int64_t{1} << 24)};
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

void write_ministral3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  nlohmann::ordered_json rope = write_rope_parameters(first_rope(args));
  rope["llama_4_scaling_beta"] = args.query_temperature.beta;
  rope["original_max_position_embeddings"] = args.query_temperature.period;
  config["rope_parameters"] = rope;
  if (const std::int64_t window = args.kinds.front().window; window > 0) {
    config["sliding_window"] = window;
  }
}

void read_gguf_mistral3(GgufKeys& keys, DecoderArgs& args) {
  ignore_encoders(keys);
  if (const double beta = keys.positive("attention.temperature_scale", keys.positive("rope.scaling_beta", 0)); beta > 0) {
    args.query_temperature = {.beta = beta, .period = keys.count("rope.scaling.original_context_length")};
  }
  keys.expect("rope.scaling.mscale", 1);
  const double multiplier = keys.positive("rope.scaling.yarn_log_multiplier", keys.positive("rope.scaling.mscale_all_dim", 0));
  ops::RopeOptions rope = first_rope(args);
  if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    rope.magnitude /= 1 + 0.1 * multiplier * std::log(yarn->factor);
  }
  args.kinds[0].rope = rope;
}

// Ollama reads the same numbers under other names.
void add_mistral3(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.add("attention.temperature_scale", args.query_temperature.beta);
  out.add("rope.scaling_beta", args.query_temperature.beta);
  const ops::RopeOptions rope = first_rope(args);
  if (!std::holds_alternative<ops::YarnScaling>(rope.scaling)) {
    out.count("rope.scaling.original_context_length", args.query_temperature.period);
  } else if (rope.magnitude == 1) {
    for (const char* name : {"rope.scaling.yarn_log_multiplier", "rope.scaling.mscale", "rope.scaling.mscale_all_dim"}) {
      out.add(name, 1.0);
    }
  }
}

}  // namespace

Family ministral3_family() {
  return {.model_type = "ministral3",
          .hf = {.class_name = "Ministral3ForCausalLM",
                 .read = decoder_from_config(read_ministral3, kMinistral3Defaults),
                 .write = decoder_to_config(write_ministral3),
                 .multimodal_type = "mistral3",
                 .multimodal_is_tied = true},
          .gguf = {.architecture = "mistral3",
                   .read = decoder_from_gguf(read_gguf_mistral3),
                   .write = decoder_to_gguf(add_mistral3),
                   .rope_layout = ops::RopeLayout::kNeighbours},
          .matches = decoder_with([](const DecoderArgs& args) { return args.query_temperature.period > 0; })};
}

}  // namespace rhea
