// The GPT-2 family: learned positions, LayerNorm, GELU (tanh form), biases, tied head.
//
// Radford et al. 2019. Parameter names and layout are nanoGPT's (linear layers [out, in]); the Hugging Face checkpoint
// has the same names under "transformer." with the four matrices of each layer transposed.
#pragma once

#include "rhea/models/model.h"
#include "rhea/models/model_args.h"
#include "rhea/ops/gradient.h"

#include <cstdint>
#include <string>
#include <typeinfo>
#include <vector>

namespace rhea {

class Gpt2 : public Model {
 public:
  // Shapes only, on the meta device.
  explicit Gpt2(const Gpt2Args& args);

  const Gpt2Args& args() const { return args_; }
  const Parameter& output_weight() const override { return *wte_; }
  bool supports_positions() const override { return typeid(*this) == typeid(Gpt2); }  // a subclass must opt in itself
  std::string why_unsupported(Parallelism kind) const override {
    return typeid(*this) == typeid(Gpt2) ? "" : Model::why_unsupported(kind);
  }

 protected:
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& context) override;
  at::Tensor run_layer(std::int64_t index, const at::Tensor& x, const Context& context) override;
  at::Tensor final_norm(const at::Tensor& x) const override { return norm(ln_f_, x); }
  // wte is the head too, so only the positions are a pure look-up.
  const Parameter* lookup_table() const override { return wpe_; }

 private:
  struct Norm {
    const Parameter *weight, *bias;
  };
  struct Layer {
    Norm ln_1, ln_2;
    const Linear *c_attn, *attn_c_proj, *c_fc, *mlp_c_proj;
  };

  Norm add_norm(const std::string& name);
  ops::Recomputable norm(const Norm& norm, const at::Tensor& x) const;

  Gpt2Args args_;
  Parameter *wte_, *wpe_;
  std::vector<Layer> layers_;
  Norm ln_f_;
};

}  // namespace rhea
