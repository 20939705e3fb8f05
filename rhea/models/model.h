// What every language model has: hidden states, the head that turns them into logits, its parameters by name, and its cost in
// FLOPs. A family adds its parameters in its constructor and implements embed(), run_layer() and final_norm().
//
// A model knows nothing of ranks or optimizers. It is built on the meta device (shapes only, no memory), then materialized on a
// device. Weights are fp32 by default; they may also be stored in 16 bits, or quantized if they are frozen. compute_dtype is the
// precision of activations and matmuls.
#pragma once

#include "rhea/models/linear.h"
#include "rhea/models/paged_kv_cache.h"
#include "rhea/models/parameter.h"
#include "rhea/models/recurrent_state.h"
#include "rhea/ops/embedding.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

struct ModelInputs {
  at::Tensor tokens;           // [batch, seq] int64
  at::Tensor document_starts;  // [batch, seq] int32: where in the row each token's document begins; undefined: one document a row
  // [batch, seq] int32: each token's position; undefined: counted from the start of its document.
  at::Tensor positions = {};
  // [batch, seq] int32: consecutive tokens with the same id form a document. An alternative to document_starts.
  at::Tensor sequence_ids = {};
  // Computes tokens once where documents begin alike. Applied only where it is exact and saves work: not with dropout or explicit
  // positions, and not to models without supports_positions().
  bool share_prefixes = false;
};

// Keys and values of the tokens so far, one pair per layer, for generation. To go back to an earlier token, set a smaller length.
// A recurrent model (ModelShape::is_recurrent) can go back only to 0.
struct KeyValueCache {
  std::vector<at::Tensor> keys, values;  // each [batch, space for more than length, kv_heads, head_dim]
  std::int64_t length = 0;
  std::vector<RecurrentState> states = {};  // one for each sequence of the batch
  at::Tensor tokens = {};                   // [batch, at least length], in place of all those for Model::needs_full_passes()
};

struct ModelShape {
  std::int64_t dim = 0;
  std::int64_t layers = 0;
  std::int64_t heads = 0;
  std::int64_t kv_heads = 0;
  std::int64_t head_dim = 0;    // 0: dim / heads
  std::int64_t hidden_dim = 0;  // of the feed-forward part
  std::int64_t vocab_size = 0;
  std::int64_t max_seq_len = 0;
  bool tied = false;     // the head is the embedding table
  bool gated = false;    // the feed-forward part multiplies two projections (SwiGLU)
  bool qk_norm = false;  // queries and keys are normalised
  // Some layers carry a state from token to token. Prefixes are then not shared in training.
  bool is_recurrent = false;
  bool has_auxiliary_loss = false;  // that loss_sum() adds to the gradients: see AuxiliaryLoss
  // For models whose layers differ. Model fills in the first two from the sizes above where they are unset.
  std::optional<std::int64_t> attention_width = {};  // heads * head_dim, summed over the attention layers
  std::optional<std::int64_t> kv_width = {};         // kv_heads * head_dim, summed over the layers with a KV cache
  std::optional<std::int64_t> kept_by_layer = {};    // values per token that an average layer keeps for backward
  bool overflows_float16 = false;                    // activations of this family are known to exceed its range
};

// What layers need to add the gradient of a loss of their own, such as load balancing, to that of loss_sum().
struct AuxiliaryLoss {
  at::Tensor labeled;        // [batch, seq] bool
  at::Tensor gradient = {};  // of loss_sum(), a scalar; set when backward begins
};

// What a layer attends with. The tensors are [batch, seq, heads, head_dim].
struct AttentionCall {
  std::int64_t layer = 0;
  at::Tensor query;
  at::Tensor key;
  at::Tensor value;
  std::int64_t window = 0;
  at::Tensor sinks = {};  // [heads] (ops/sinks.h); undefined: none
};

class Handover;
class PassPictures;
class PictureFeatures;
struct Sharding;

enum class Parallelism { kTensor, kPipeline, kContext };

class Model {
 public:
  virtual ~Model() = default;
  Model(const Model&) = delete;
  Model& operator=(const Model&) = delete;

  // Hidden states after the final norm, and the head that turns them into logits. Throws Error when a row is longer than
  // max_seq_len or a token id is outside the vocabulary.
  struct Outputs {
    at::Tensor hidden_states;  // [batch, seq, dim] in compute_dtype
    ops::Weight head;          // [vocab, dim]: output_weight(), connected to the graph
  };
  Outputs forward(const ModelInputs& inputs);
  at::Tensor hidden_states(const ModelInputs& inputs) { return forward(inputs).hidden_states; }

  // Tells whether ModelInputs::share_prefixes applies.
  bool can_share_prefixes(const ModelInputs& inputs) const;

  // Hidden states of the next tokens [batch, new] after those in the cache, which grows by them. No gradients. `pictures` has
  // numbered the ids of any pictures among them.
  at::Tensor hidden_states_cached(const at::Tensor& tokens, KeyValueCache& cache,
                                  std::shared_ptr<const PassPictures> pictures = nullptr);

  // Returns the hidden states [1, tokens, dim] of a ragged batch: prefill chunks and decode steps of many sequences in one row,
  // with positions and sequence_ids. No gradients.
  at::Tensor hidden_states_cached(const ModelInputs& inputs, PagedKvCache& cache, PagedKvCache::Sequences sequences,
                                  std::shared_ptr<const PassPictures> pictures = nullptr);

  // The frozen image encoder, which may be null.
  PictureFeatures* image_encoder() const { return image_encoder_.get(); }
  void set_image_encoder(std::shared_ptr<PictureFeatures> encoder) { image_encoder_ = std::move(encoder); }

  // Returns whether the model follows Context::positions and mixes tokens only in attend() or along Context::recurrent. Ragged
  // batches and prefix sharing need both.
  virtual bool supports_positions() const { return false; }

  // Whether the passes with a cache compute each sequence from its beginning instead, as they must if a layer mixes tokens
  // outside attend(). Those with a PagedKvCache also do so without supports_positions().
  bool needs_full_passes() const { return needs_full_passes_; }
  void use_full_passes() { needs_full_passes_ = true; }

  // Builds this architecture again, if it was opened with `--recipe`. Empty otherwise.
  using Builder = std::function<std::unique_ptr<Model>()>;
  const Builder& custom_builder() const { return custom_builder_; }
  void set_custom_builder(Builder builder) { custom_builder_ = std::move(builder); }

  // The head [vocab, dim]; the embedding table where tied.
  virtual const Parameter& output_weight() const = 0;

  // [..., dim] -> [..., vocab] in fp32.
  at::Tensor logits(const at::Tensor& hidden_states) const;
  // Runs instead of the head's matmul in logits(), as Linear::replacement does in a layer. Empty: none.
  void replace_head_matmul(std::function<at::Tensor(const at::Tensor&)> matmul) { head_matmul_ = std::move(matmul); }

  // Sum of cross entropy over labels [batch, seq] that are not -100, as an fp32 scalar. Logits never exist whole.
  at::Tensor loss_sum(const ModelInputs& inputs, const at::Tensor& labels);

  // Returns the log-probability of each label, [batch, seq] fp32, and 0 where it is -100. Has gradients; never holds all logits.
  at::Tensor token_logprobs(const ModelInputs& inputs, const at::Tensor& labels);

  // Like nn.Module.training. compute_gradients() sets it for its passes, so validation and generation see false.
  bool is_training() const { return is_training_; }
  void set_training(bool is_training) { is_training_ = is_training; }

  // True only within validate().
  bool is_validating() const { return is_validating_; }
  void set_validating(bool is_validating) { is_validating_ = is_validating; }

  // Returns loss(). Unless its first pass with gradients is loss_sum(), that pass gets the auxiliary loss of these labels, times
  // `weight`. compute_gradients() wraps each loss in it; one that wants none calls skip_auxiliary_loss() first.
  at::Tensor with_auxiliary_loss(const at::Tensor& labels, double weight, const std::function<at::Tensor()>& loss);
  void skip_auxiliary_loss() { offered_auxiliary_loss_.reset(); }

  // Keeps the parameters that are trained now in checkpoints, also if a recipe freezes them later.
  void note_trainable();
  bool is_checkpointed(const Parameter& parameter) const;
  // Tells whether a parameter that was frozen then has been replaced or written to since.
  bool was_edited(const Parameter& parameter) const;

  // What a training loop freezes or unfreezes is state of its run, by parameter name. The code before the loop runs
  // again when the run resumes, so restored changes take effect only at begin_loop(), of which only the first call counts.
  using FreezingChanges = std::map<std::string, bool>;
  void begin_loop();
  FreezingChanges freezing_changes() const;
  void restore_freezing(FreezingChanges changes);

  const ModelShape& shape() const { return shape_; }
  std::deque<Parameter>& parameters() { return parameters_; }
  const std::deque<Parameter>& parameters() const { return parameters_; }
  std::int64_t num_parameters() const;
  // The linear layers by name, for what is attached to them from outside.
  std::deque<Linear>& linears() { return linears_; }
  const std::deque<Linear>& linears() const { return linears_; }

  // 6 (parameters - embedding table) + 12 layers dim seq: torchtitan's formula, attention counted in full. A frozen parameter
  // counts 4: it has no gradient.
  std::int64_t flops_per_token(std::int64_t seq_len) const;
  // The same with attention counted causally, 6 layers dim seq. FLOP budgets and time estimates use this count.
  std::int64_t causal_flops_per_token(std::int64_t seq_len) const;

  // A new parameter on the meta device. The reference stays valid as long as the model.
  Parameter& add_parameter(std::string name, std::vector<std::int64_t> shape, Initializer initializer);

  // Allocates every parameter on the device and writes its first values.
  void materialize(at::Device device, std::uint64_t seed);

  at::ScalarType compute_dtype() const { return compute_dtype_; }
  void set_compute_dtype(at::ScalarType dtype) { compute_dtype_ = dtype; }

  // The device of the parameters.
  at::Device device() const { return parameters_.front().kept().device(); }

  // Computes a part of the model from its input x. Part 0 is the embedding, whose input is the tokens; 1 to shape().layers are
  // the layers; the last part makes what the head reads.
  using Body = std::function<at::Tensor(const at::Tensor& x)>;

  // Returns the part that uses a parameter: Parameter::unit if the model has set it, else a guess from its name and order.
  std::int64_t unit_of(const Parameter& parameter) const;
  // The token embedding [vocab, dim].
  virtual const Parameter& input_embedding() const { return parameters_.front(); }

  // What comes before the tokens: their documents' beginnings, or the tokens in a cache.
  struct Context {
    at::Tensor document_starts;      // as in ModelInputs
    KeyValueCache* cache = nullptr;  // of a generation
    std::int64_t first_position() const { return cache != nullptr ? cache->length : 0; }

    // The rest is set only for models with supports_positions().
    at::Tensor positions = {};       // as in ModelInputs; replaces document_starts and first_position() for position encoding
    std::int64_t num_positions = 0;  // 1 + the largest of them
    // Replaces causal attention in attend().
    std::function<at::Tensor(const AttentionCall&)> attention = {};
    at::Tensor output_tokens = {};                 // [n] int64, ascending: the only hidden states that are needed; undefined: all
    std::int64_t batch = 0, seq = 0;               // the shape of the pass's tokens
    at::Tensor tokens = {};                        // [batch, seq]
    std::vector<RecurrentSegment> recurrent = {};  // of a recurrent model with a cache
    std::shared_ptr<AuxiliaryLoss> auxiliary_loss = {};  // null: none is wanted
    std::shared_ptr<Handover> handover = {};             // blocks/handover.h
    at::Tensor node_of_token = {};  // of a prefix tree: [batch, seq], for each wanted token of the batch its node
  };

  // Causal attention of a layer's queries, keys and values [batch, seq, heads, head_dim], after those in the cache. A token sees
  // the last `window` tokens, itself included; 0: all. Returns [batch, seq, heads * head_dim].
  static at::Tensor attend(std::int64_t layer, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const Context& context, std::int64_t window = 0, const at::Tensor& sinks = {});

  // Hooks change how the model runs without changing the model (rhea/parallel). Each is optional, and calls `next` to go on.
  using Block = std::function<at::Tensor(const ops::Recomputable& x)>;
  struct HeadInputs {
    at::Tensor hidden;  // [tokens, dim]; undefined if a hook has skipped the last part
    ops::Weight head;
    at::Tensor labels;  // [tokens]
    bool is_per_token;  // token_logprobs(); else loss_sum()
  };
  using Head = std::function<at::Tensor(const HeadInputs&)>;
  struct Hooks {
    std::function<void(at::Tensor& tokens, Context& context)> before_forward = {};
    std::function<at::Tensor(std::int64_t part, const at::Tensor& x, const Context& context, const Body& next)> part = {};
    std::function<at::Tensor(const ops::Recomputable& x, const Context& context, const Block& next)> block = {};  // run_block()
    std::function<at::Tensor(const HeadInputs& inputs, const Head& next)> head = {};
    std::function<ops::Weight(const ops::Weight& head)> full_head = {};  // for forward() and logits()
    bool allows_prefix_sharing = true;
  };
  std::vector<Hooks>& hooks() { return hooks_; }  // each runs inside those before it
  bool has_hooks() const { return !hooks_.empty(); }

  // How ranks share the model (rhea/parallel/sharding.h). Null: they do not.
  Sharding* sharding() const { return sharding_.get(); }
  void set_sharding(std::shared_ptr<Sharding> sharding) { sharding_ = std::move(sharding); }

  // Returns why this parallelism cannot be applied to the model, or "" if it can. kTensor needs run_block() around all linear
  // layers with a TensorSplit; kPipeline needs layers that pass nothing but x to each other; kContext needs supports_positions().
  virtual std::string why_unsupported(Parallelism /*kind*/) const { return "its class does not override why_unsupported()"; }

  // Activation checkpointing: every n-th layer keeps only its input and is recomputed in backward. 0: none.
  void set_recompute_every(std::int64_t n) { recompute_every_ = n; }

 protected:
  explicit Model(ModelShape shape);
  // A new layer without a bias, or with one that starts at zero. It stays valid as long as the model.
  Linear& add_linear(const std::string& name, std::int64_t out, std::int64_t in, Initializer initializer, bool has_bias = false);
  // Sets Parameter::unit of the parameters that are added from now on.
  void begin_unit(std::optional<std::int64_t> part) { unit_ = part; }

  // Runs an attention or feed-forward block, x [batch, seq, dim] -> [batch, seq, dim]. Outside blocks, a layer must treat each
  // token alone: sequence parallelism gives it only some of them.
  at::Tensor run_block(const ops::Recomputable& x, const Context& context, const Block& body) const;
  // Returns the tokens of x [batch, seq, dim] that the rest of this layer must compute. Call it after the layer's attention.
  at::Tensor needed_tokens(std::int64_t layer, const at::Tensor& x, const Context& context) const;
  // Called before each forward pass, also on a pipeline stage that does not call embed().
  virtual void begin_forward(const Context& /*context*/) {}
  virtual ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& context) = 0;
  // Backward calls it again with the same arguments where the layer is recomputed.
  virtual at::Tensor run_layer(std::int64_t layer, const at::Tensor& x, const Context& context) = 0;
  virtual at::Tensor final_norm(const at::Tensor& x) const = 0;
  virtual const Parameter* lookup_table() const = 0;  // the parameter that is only looked up, in no product; null: none

 private:
  friend class Module;  // runs its layers through the hooks

  // wanted [batch, seq] bool: the hidden states of other tokens are unspecified. Undefined: all.
  Outputs forward_where(const ModelInputs& inputs, const at::Tensor& wanted, std::shared_ptr<AuxiliaryLoss> auxiliary_loss = {});
  std::shared_ptr<AuxiliaryLoss> take_auxiliary_loss(const at::Tensor& tokens);
  Context context_of(const ModelInputs& inputs) const;
  Outputs run(at::Tensor tokens, Context context, std::shared_ptr<const PassPictures> pictures);
  at::Tensor run_part(std::int64_t part, const Body& body, const at::Tensor& x, const Context& context) const;
  at::Tensor run_head(const ModelInputs& inputs, const at::Tensor& labels, bool is_per_token);
  ops::Weight full_head(ops::Weight head) const;
  std::int64_t product_flops_per_token() const;

  ModelShape shape_;
  std::deque<Parameter> parameters_;
  std::deque<Linear> linears_;
  at::ScalarType compute_dtype_ = at::kFloat;
  std::int64_t recompute_every_ = 0;
  std::vector<Hooks> hooks_;
  std::function<at::Tensor(const at::Tensor&)> head_matmul_;
  std::optional<std::int64_t> unit_;
  bool is_training_ = false;
  bool is_validating_ = false;
  bool needs_full_passes_ = false;
  Builder custom_builder_;
  FreezingChanges trained_before_loop_;
  FreezingChanges restored_freezing_;
  std::shared_ptr<AuxiliaryLoss> offered_auxiliary_loss_;
  bool has_taken_auxiliary_loss_ = false;
  std::set<std::string> trainable_;
  std::map<std::string, std::pair<const void*, std::int64_t>> frozen_versions_;
  std::shared_ptr<PictureFeatures> image_encoder_;
  std::shared_ptr<Sharding> sharding_;
};

}  // namespace rhea
