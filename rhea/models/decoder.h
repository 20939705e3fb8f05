// A decoder whose layers are a token mixer (attention, short convolution, gated delta net) and a feed-forward block (MLP, mixture
// of experts), each from blocks/. Model families differ only in their DecoderArgs.
//
// Touvron et al. 2023 (arXiv 2302.13971, 2307.09288), Llama 3: arXiv 2407.21783. Parameter names are those of Meta's Llama code.
#pragma once

#include "rhea/models/decoder_args.h"
#include "rhea/models/experts.h"
#include "rhea/models/model.h"
#include "rhea/ops/gradient.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <typeinfo>
#include <vector>

namespace rhea {

class RouterStatistics;
struct MoeLinear;
struct MoeSplit;

struct RopeTables {
  at::Tensor cos, sin;  // of ops::rope_tables(), on the weights' device
};

class Decoder : public Model {
 public:
  // Shapes only, on the meta device. Throws UsageError when the heads do not divide.
  explicit Decoder(const DecoderArgs& args);

  const DecoderArgs& args() const { return args_; }
  const Parameter& output_weight() const override { return *output_; }
  bool supports_positions() const override { return typeid(*this) == typeid(Decoder); }  // a subclass must opt in itself
  std::string why_unsupported(Parallelism kind) const override;

  // The experts of each layer; empty for a dense model.
  std::deque<Experts>& experts() { return experts_; }
  RouterStatistics* router_statistics() const { return router_statistics_.get(); }  // internal; null for a dense model

  // See moe_linear.h and moe_split.h.
  MoeSplit& moe_split() { return *moe_split_; }
  const std::vector<std::shared_ptr<MoeLinear>>& moe_linears() const { return moe_linears_; }

 protected:
  void begin_forward(const Context& context) override;
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& context) override;
  at::Tensor run_layer(std::int64_t index, const at::Tensor& x, const Context& context) override;
  at::Tensor final_norm(const at::Tensor& x) const override;
  const Parameter* lookup_table() const override { return args_.tied ? nullptr : tok_embeddings_; }

 private:
  friend class LayerBuilder;
  struct Layer;

  void extend_rope_tables(std::int64_t positions);

  DecoderArgs args_;
  Parameter* tok_embeddings_;
  std::vector<std::shared_ptr<const Layer>> layers_;
  Parameter* norm_;
  Parameter* output_;
  std::vector<RopeTables> rope_;  // for each of args_.kinds
  std::deque<Experts> experts_;
  std::shared_ptr<RouterStatistics> router_statistics_;
  std::vector<std::shared_ptr<MoeLinear>> moe_linears_;
  std::shared_ptr<MoeSplit> moe_split_;
};

}  // namespace rhea
