// Llama in one file, to edit: pretrain.cpp with its own attention, MLP and block, on Rhea's fused ops.
// Copy it with `rhea cp llama my_llama.cpp`, and start it with `rhea run my_llama.cpp` and the arguments of `rhea pretrain`.
// It runs under DDP, FSDP and activation checkpointing. Other commands open its runs with `--recipe my_llama.cpp`.

#include <rhea/ops/activation.h>
#include <rhea/ops/norm.h>
#include <rhea/pretrained/configured_model.h>
#include <rhea/recipe.h>

#include <ATen/ops/dropout.h>

using namespace rhea;

namespace {

constexpr double kDropout = 0;  // of each block's output

struct TransformerBlock {
  Parameter& attention_norm;
  Linear& wq;
  Linear& wk;
  Linear& wv;
  Linear& wo;
  Parameter& ffn_norm;
  Linear& w1;
  Linear& w2;
  Linear& w3;
};

class Llama : public Model {
 public:
  // Declares shapes only. Rhea then shards and initializes the parameters, and takes their layers from their names.
  explicit Llama(const DecoderArgs& args) : Model(decoder_shape(args)), args_(args) {
    const auto head = Initializer::truncated_normal(1 / std::sqrt(args.dim), 3);
    embedding_ = &add_parameter("tok_embeddings.weight", {args.vocab_size, args.dim}, args.tied ? head : Initializer::normal(1));
    for (std::int64_t i = 0; i < args.layers; ++i) {
      layers_.push_back(add_block(i));
    }
    norm_ = &add_parameter("norm.weight", {args.dim}, Initializer::ones());
    output_ = args.tied ? embedding_ : &add_parameter("output.weight", {args.vocab_size, args.dim}, head);
    std::tie(cos_, sin_) = ops::rope_tables(args.head_dim, args.max_seq_len, args.kinds[0].rope.value_or(ops::RopeOptions()));
  }
  [[nodiscard]] const Parameter& output_weight() const override { return *output_; }

 private:
  // x: [batch, seq, dim]. The output of a norm is Recomputable: a linear layer need not keep it for backward.
  at::Tensor attention(std::int64_t i, const ops::Recomputable& x, const Context& context) {
    const TransformerBlock& layer = layers_[i];
    at::Tensor q = layer.wq(x).unflatten(-1, {args_.heads, args_.head_dim});
    at::Tensor k = layer.wk(x).unflatten(-1, {args_.kv_heads, args_.head_dim});
    const at::Tensor v = layer.wv(x).unflatten(-1, {args_.kv_heads, args_.head_dim});
    q = ops::rotary_embedding(q, cos_, sin_, context.document_starts, context.first_position());
    k = ops::rotary_embedding(k, cos_, sin_, context.document_starts, context.first_position());
    return layer.wo(attend(i, q, k, v, context));  // causal, within each document
  }

  static at::Tensor feed_forward(const TransformerBlock& layer, const ops::Recomputable& x) {
    return layer.w2(ops::swiglu(layer.w1(x), layer.w3(x)));
  }

  at::Tensor run_layer(std::int64_t i, const at::Tensor& x, const Context& context) override {
    const TransformerBlock& layer = layers_[i];
    const at::Tensor h = x + at::dropout(attention(i, norm(x, layer.attention_norm), context), kDropout, is_training());
    return h + at::dropout(feed_forward(layer, norm(h, layer.ffn_norm)), kDropout, is_training());
  }

  // Returns the embedded tokens and the head.
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& /*context*/) override {
    cos_ = cos_.to(device());
    sin_ = sin_.to(device());
    if (args_.tied) {
      return ops::tied_embedding(tokens, embedding_->weight(), compute_dtype());
    }
    return {ops::embedding(tokens, embedding_->weight(), compute_dtype()), output_->weight()};
  }

  [[nodiscard]] at::Tensor final_norm(const at::Tensor& x) const override { return norm(x, *norm_); }
  [[nodiscard]] const Parameter* lookup_table() const override { return args_.tied ? nullptr : embedding_; }

  TransformerBlock add_block(std::int64_t i) {
    const std::string name = "layers." + std::to_string(i);
    const auto inner = Initializer::normal(0.02);
    const auto residual = Initializer::normal(0.02 / std::sqrt(2 * (args_.depth_init ? i + 1 : args_.layers)));
    return {.attention_norm = add_parameter(name + ".attention_norm.weight", {args_.dim}, Initializer::ones()),
            .wq = add_linear(name + ".attention.wq", /*out=*/args_.heads * args_.head_dim, /*in=*/args_.dim, inner),
            .wk = add_linear(name + ".attention.wk", args_.kv_heads * args_.head_dim, args_.dim, inner),
            .wv = add_linear(name + ".attention.wv", args_.kv_heads * args_.head_dim, args_.dim, inner),
            .wo = add_linear(name + ".attention.wo", args_.dim, args_.heads * args_.head_dim, residual),
            .ffn_norm = add_parameter(name + ".ffn_norm.weight", {args_.dim}, Initializer::ones()),
            .w1 = add_linear(name + ".feed_forward.w1", args_.hidden_dim, args_.dim, inner),
            .w2 = add_linear(name + ".feed_forward.w2", args_.dim, args_.hidden_dim, residual),
            .w3 = add_linear(name + ".feed_forward.w3", args_.hidden_dim, args_.dim, residual)};
  }

  [[nodiscard]] ops::Recomputable norm(const at::Tensor& x, const Parameter& gain) const {
    return ops::rms_norm(x, gain.tensor, args_.norm_eps);
  }

  DecoderArgs args_;
  Parameter* embedding_;
  std::vector<TransformerBlock> layers_;
  Parameter* norm_;
  Parameter* output_;
  at::Tensor cos_;
  at::Tensor sin_;
};

std::unique_ptr<Model> build_llama(const PretrainConfig& config) {
  if (config.model.name != "llama3" || config.model.qk_norm || !config.model.config.empty()) {
    fail_usage("this file has only Llama's layers: leave out model.name, model.config and model.qk_norm");
  }
  return std::make_unique<Llama>(std::get<DecoderArgs>(configured_model_args(config)));
}

void pretrain(const PretrainConfig& config) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);  // checks the settings against the run folder, the model and the data
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes
  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);
    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
  }
  end_run(run);
}

}  // namespace

const Architecture rhea_architecture = define_architecture<PretrainConfig>(build_llama);  // for --recipe

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train the Llama of this file"}, argc, argv)) {
      config.model.custom = build_llama;
      check(config);
      pretrain(config);
    }
  });
}
