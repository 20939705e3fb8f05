// Runs a model on a few fixed tokens, to learn what it computes.
#pragma once

#include "rhea/models/model.h"

namespace rhea {

// Returns random tokens [1, length] on the CPU, always the same.
at::Tensor random_tokens(std::int64_t length, std::int64_t vocab_size);

// While it lives, the model computes in fp32. In 16 bits, rounding would hide a small difference.
class InFp32 {
 public:
  explicit InFp32(Model& model);
  InFp32(const InFp32&) = delete;
  InFp32& operator=(const InFp32&) = delete;
  ~InFp32();

 private:
  Model* model_;
  at::ScalarType dtype_;
  std::vector<ops::IntegerFormats> formats_;
};

// Makes the model decode by full passes if its KV cache gives other hidden states, as it does where a layer mixes tokens outside
// attend(). The model must not be sharded.
void check_kv_cache(Model& model);

}  // namespace rhea
