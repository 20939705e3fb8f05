#include "rhea/models/probe.h"

#include "rhea/core/log.h"
#include "rhea/core/random.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <utility>

namespace rhea {

at::Tensor random_tokens(std::int64_t length, std::int64_t vocab_size) {
  at::Tensor tokens = at::empty({1, length}, at::kLong);
  auto* ids = tokens.mutable_data_ptr<std::int64_t>();
  for (std::int64_t i = 0; i < length; ++i) {
    ids[i] = static_cast<std::int64_t>(uniform_below(stream_key(0, "probe"), i, vocab_size));
  }
  return tokens;
}

InFp32::InFp32(Model& model) : model_(&model), dtype_(model.compute_dtype()) {
  for (Parameter& parameter : model.parameters()) {
    formats_.push_back(std::exchange(parameter.formats, {}));
  }
  model.set_compute_dtype(at::kFloat);
}

InFp32::~InFp32() {
  model_->set_compute_dtype(dtype_);
  for (std::size_t i = 0; i < formats_.size(); ++i) {
    model_->parameters()[i].formats = formats_[i];
  }
}

void check_kv_cache(Model& model) {
  constexpr std::int64_t kTokens = 136;  // the decoded ones lie beyond the usual sizes of chunks and short windows
  constexpr std::int64_t kDecoded = 8;
  constexpr double kRounding = 1e-3;
  const std::int64_t length = std::min(kTokens, model.shape().max_seq_len);
  if (model.needs_full_passes() || length < 2) {
    return;
  }
  const c10::NoGradGuard no_grad;
  const InFp32 in_fp32(model);
  const at::Tensor tokens = ops::to_device(random_tokens(length, model.shape().vocab_size), model.device());
  KeyValueCache cache;
  const std::int64_t prompt = std::max(length / 2, length - kDecoded);
  model.hidden_states_cached(tokens.narrow(1, 0, prompt).contiguous(), cache);
  std::vector<at::Tensor> decoded;
  while (cache.length < length) {
    decoded.push_back(model.hidden_states_cached(tokens.narrow(1, cache.length, 1).contiguous(), cache));
  }
  const at::Tensor whole = model.hidden_states({.tokens = tokens, .document_starts = {}}).slice(1, prompt);
  if (at::cat(decoded, 1).sub(whole).norm().item<double>() > kRounding * whole.norm().item<double>()) {
    log_info("the model disagrees with its KV cache, so it is decoded by full passes");
    model.use_full_passes();
  }
}

}  // namespace rhea
