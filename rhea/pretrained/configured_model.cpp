#include "rhea/pretrained/configured_model.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/hub/hub.h"
#include "rhea/models/build_model.h"
#include "rhea/pretrained/family.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/long_rope.h"

#include <filesystem>

namespace rhea {
namespace {

std::int64_t given_or(std::int64_t given, std::int64_t otherwise) {
  return given > 0 ? given : otherwise;
}

std::int64_t divided_head_dim(std::int64_t dim, std::int64_t heads) {
  if (dim % heads != 0) {
    fail_usage("model.dim = {} must be a multiple of model.n_heads = {}", dim, heads);
  }
  return dim / heads;
}

void override_shape(Gpt2Args& args, const ModelConfig& model) {
  if (model.n_kv_heads > 0 || model.hidden_dim > 0 || model.rope_theta > 0) {
    fail_usage("the gpt2 family takes no model.n_kv_heads, model.hidden_dim or model.rope_theta: leave them out");
  }
  args.dim = given_or(model.dim, args.dim);
  args.layers = given_or(model.n_layers, args.layers);
  args.heads = given_or(model.n_heads, args.heads);
  divided_head_dim(args.dim, args.heads);
}

void override_shape(DecoderArgs& args, const ModelConfig& model) {
  constexpr std::int64_t kMultiple = 32;  // a quantized block
  std::optional<ops::RopeOptions>& rope = args.kinds.front().rope;
  if (args.embedding_scale != 1 || args.kinds.size() > 1 || args.kinds.front().head_dim > 0 || !rope || rope->rotated > 0) {
    fail_usage("keys such as model.dim cannot resize this model, whose layers have settings of their own. {}",
               model.config.empty() ? "Choose another model.flavor, or describe the model with model.config=config.json"
                                    : "Edit the file of model.config");
  }
  const DecoderArgs before = args;
  args.dim = given_or(model.dim, args.dim);
  args.layers = given_or(model.n_layers, args.layers);
  args.kind_of_layer.clear();
  args.heads = given_or(model.n_heads, args.heads);
  args.kv_heads = given_or(model.n_kv_heads, before.kv_heads == before.heads ? args.heads : args.kv_heads);
  if (args.heads % args.kv_heads != 0) {
    fail_usage("model.n_heads = {} must be a multiple of model.n_kv_heads = {}", args.heads, args.kv_heads);
  }
  if (before.head_dim * before.heads == before.dim) {
    args.head_dim = divided_head_dim(args.dim, args.heads);
  }
  if (args.head_dim % 2 != 0) {
    fail_usage("model.dim / model.n_heads = {} must be even, for RoPE", args.head_dim);
  }
  if (args.dim != before.dim) {
    args.hidden_dim = ((before.hidden_dim * args.dim / before.dim) + kMultiple - 1) / kMultiple * kMultiple;
  }
  args.hidden_dim = given_or(model.hidden_dim, args.hidden_dim);
  rope->theta = model.rope_theta > 0 ? model.rope_theta : rope->theta;
}

template <class Use>
auto with_configured_json(const ModelConfig& model, const Use& use) {
  const std::string place = "model.config";
  std::string text = configured_json(model);
  JsonParser parser;
  return use(parser.parse(place, text));
}

ModelOptions model_options(const ModelConfig& model, std::int64_t seq_len) {
  ModelOptions options{.family = model.name,
                       .flavor = model.flavor,
                       .vocab_size = model.vocab_size,
                       .max_seq_len = seq_len,
                       .depth_init = model.depth_init,
                       .qk_norm = model.qk_norm};
  if (model.tie_embeddings != "default") {
    options.tied = model.tie_embeddings == "true";
  }
  return options;
}

ModelArgs args_of_json(const ModelConfig& model, const ModelOptions& options) {
  constexpr double kBalance = 0.01;  // a published config.json turns it off, for inference
  ModelArgs args = with_configured_json(model, read_config);
  if (options.qk_norm || options.tied) {
    fail_usage("model.config decides about QK norm and tied embeddings: leave out model.qk_norm and model.tie_embeddings");
  }
  if (long_rope_limit(args)) {
    fail_usage("model.config: LongRoPE's factors were fitted to trained weights. Remove the RoPE scaling from the file");
  }
  std::visit(
      [&options](auto& own) {
        own.vocab_size = given_or(options.vocab_size, own.vocab_size);
        own.max_seq_len = options.max_seq_len;
      },
      args);
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    decoder->depth_init = options.depth_init;
    decoder->moe.balances_by_bias = decoder->moe.has_choice_bias;
    if (decoder->moe.experts > 0 && !decoder->moe.balances_by_bias && decoder->moe.balance_coefficient == 0) {
      decoder->moe.balance_coefficient = kBalance;
    }
  }
  return args;
}

}  // namespace

ModelArgs configured_model_args(const ModelConfig& model, std::int64_t seq_len) {
  const ModelOptions options = model_options(model, seq_len);
  ModelArgs args = model.config.empty() ? model_args(options) : args_of_json(model, options);
  if (model.overrides_shape()) {
    std::visit([&model](auto& own) { override_shape(own, model); }, args);
  }
  return args;
}

ModelArgs configured_model_args(const PretrainConfig& config) {
  return configured_model_args(config.model, config.training.seq_len);
}

std::string configured_json(const ModelConfig& model) {
  if (model.config.empty() || model.config.starts_with('{')) {
    return model.config;
  }
  std::filesystem::path path = model.config;
  if (path.extension() != ".json" && looks_like_hub_name(model.config)) {
    path = find_or_download_model_config(model.config, open_gguf);
  }
  if (std::filesystem::is_directory(path)) {
    path /= "config.json";
  }
  if (!std::filesystem::exists(path)) {
    fail_usage("model.config: there is no file {}", path.string());
  }
  const JsonFile file(path);
  read_config(file.top());  // its errors name the file
  return file.top().to_json();
}

std::string configured_family(const ModelConfig& model) {
  if (model.config.empty()) {
    return {};
  }
  return with_configured_json(model, [](const JsonView& json) { return std::string(family_of_config(json).model_type); });
}

}  // namespace rhea
