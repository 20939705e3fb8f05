// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/models/decoder.h"
#include "rhea/models/llama/sizes.h"

namespace rhea {

class Llama : public Decoder {
 public:
  [[deprecated("use Decoder")]] explicit Llama(const LlamaArgs& args);
  const LlamaArgs& args() const { return llama_args_; }  // NOLINT(bugprone-derived-method-shadowing-base-method)

 private:
  LlamaArgs llama_args_;
};

}  // namespace rhea
