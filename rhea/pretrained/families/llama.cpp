// Llama 2 to 3.2, and the many models that are published as one, such as SmolLM2 and the decoder of SmolVLM.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kLlamaDefaults = {
    .vocab_size = 32000, .dim = 4096, .hidden_dim = 11008, .layers = 32, .heads = 32, .positions = 2048};

void read_llama(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.feed_forward_bias = config.keys.boolean("mlp_bias", false);
  config.args.kinds = {{.rope = config.rope()}};
}

void write_llama(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  config["mlp_bias"] = args.feed_forward_bias;
  write_rope(args, config);
}

bool is_smolvlm_encoder(std::string_view name, const ModelArgs& /*args*/) {
  return name.starts_with("model.vision_model.") || name.starts_with("model.connector.");
}

}  // namespace

Family llama_family() {
  return {.model_type = "llama",
          .hf = {.class_name = "LlamaForCausalLM",
                 .read = decoder_from_config(read_llama, kLlamaDefaults),
                 .write = decoder_to_config(write_llama),
                 .is_unused = is_smolvlm_encoder,
                 .multimodal_type = "idefics3",
                 .decoder_module = "text_model.",
                 .has_image_encoder = true},
          .gguf = {.architecture = "llama",
                   .read = decoder_from_gguf(read_gguf_llama),
                   .write = decoder_to_gguf(),
                   .rope_layout = ops::RopeLayout::kNeighbours},
          .matches = decoder_with([](const DecoderArgs&) { return true; })};
}

}  // namespace rhea
