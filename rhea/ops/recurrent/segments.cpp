#include "rhea/ops/recurrent/segments.h"

#include "rhea/core/error.h"
#include "rhea/ops/device/host_copy.h"

namespace rhea::ops {

Segments document_segments(std::int64_t batch, std::int64_t seq, const at::Tensor& document_starts) {
  Segments segments;
  if (!document_starts.defined()) {
    for (std::int64_t row = 0; row < batch; ++row) {
      segments.push_back({.first = row * seq, .tokens = seq});
    }
    return segments;
  }
  if (document_starts.scalar_type() != at::kInt || document_starts.sizes() != at::IntArrayRef{batch, seq}) {
    fail("expected document_starts [{}, {}] int32, got {}", batch, seq, c10::str(document_starts.sizes()));
  }
  const at::Tensor on_cpu = on_host(document_starts);
  const auto starts = on_cpu.accessor<std::int32_t, 2>();
  for (std::int64_t row = 0; row < batch; ++row) {
    for (std::int64_t t = 0; t < seq; ++t) {
      if (starts[row][t] == t) {
        segments.push_back({.first = row * seq + t});
      } else if (t == 0 || starts[row][t] != starts[row][t - 1]) {
        fail("recurrent layers need disjoint documents, but token {} of sequence {} starts at {}", t, row, starts[row][t]);
      }
      ++segments.back().tokens;
    }
  }
  return segments;
}

}  // namespace rhea::ops
