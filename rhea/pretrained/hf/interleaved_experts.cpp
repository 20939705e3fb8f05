#include "rhea/pretrained/hf/interleaved_experts.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/cpu/task_queue.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/stack.h>

#include <array>
#include <cstring>

namespace rhea {
namespace {

constexpr GgmlBlock kMxfp4 = ggml_block(GgmlType::kMXFP4);
constexpr std::int64_t kCodeBytes = kMxfp4.bytes - 1;

// Our outputs are every `step`-th of theirs, from `first`.
struct Interleaving {
  std::int64_t first = 0;
  std::int64_t step = 1;
};

Interleaving interleaving_of(const TensorRule& rule) {
  return {.first = rule.first_row / rule.shape.front(), .step = rule.their_rows / rule.shape.front()};
}

// Moves each of 8 nibbles into a byte of its own.
std::uint64_t spread_nibbles(const std::uint8_t* four_bytes) {
  std::uint32_t packed = 0;
  std::memcpy(&packed, four_bytes, sizeof(packed));
  std::uint64_t bits = packed;
  bits = (bits | (bits << 16)) & 0x0000FFFF0000FFFFU;
  bits = (bits | (bits << 8)) & 0x00FF00FF00FF00FFU;
  return (bits | (bits << 4)) & 0x0F0F0F0F0F0F0F0FU;
}

void repack_row(const std::uint8_t* codes, const std::uint8_t* scales, std::int64_t blocks, std::uint8_t* to) {
  for (std::int64_t i = 0; i < blocks; ++i, codes += kCodeBytes, to += kMxfp4.bytes) {
    const std::array words = {spread_nibbles(codes) | (spread_nibbles(codes + 8) << 4),
                              spread_nibbles(codes + 4) | (spread_nibbles(codes + 12) << 4)};
    to[0] = scales[i];
    std::memcpy(to + 1, words.data(), kCodeBytes);
  }
}

void check_mxfp4(const at::Tensor& blocks, const at::Tensor& scales, const TensorRule& rule) {
  const std::array shape = {rule.shape[0], rule.shape[1] * interleaving_of(rule).step, rule.shape[2] / kMxfp4.elements,
                            kCodeBytes};
  const at::IntArrayRef of_blocks = shape;
  const bool are_bytes = blocks.scalar_type() == at::kByte && scales.scalar_type() == at::kByte;
  if (!are_bytes || blocks.sizes() != of_blocks || scales.sizes() != of_blocks.slice(0, 3)) {
    fail("{}: expected MXFP4 blocks {} and scales {} in uint8, found {} {} and {} {}", rule.theirs, c10::str(of_blocks),
         c10::str(of_blocks.slice(0, 3)), c10::str(blocks.sizes()), c10::toString(blocks.scalar_type()), c10::str(scales.sizes()),
         c10::toString(scales.scalar_type()));
  }
}

// Of a model on the hub, only the files beside the weights may be here.
bool is_stored_in_mxfp4(const Pretrained& source, const std::string& stack) {
  if (source.weights != nullptr) {
    return source.weights->name_in_file(stack).ends_with(kMxfp4Scales);
  }
  const std::filesystem::path config = source.tokenizer / "config.json";
  return !source.tokenizer.empty() && std::filesystem::exists(config) && declares_mxfp4(JsonFile(config).top());
}

}  // namespace

bool declares_mxfp4(const JsonView& config) {
  const auto quantization = config.find("quantization_config");
  const auto method = quantization && !quantization->is_null() ? quantization->find("quant_method") : std::nullopt;
  return method && method->to_json() == "\"mxfp4\"";
}

at::Tensor from_interleaved(const at::Tensor& theirs, const TensorRule& rule) {
  const auto [first, step] = interleaving_of(rule);
  const std::int64_t experts = rule.interleaved_experts;
  const bool is_bias = rule.shape.size() == 1;
  const std::vector<std::int64_t> shape =
      is_bias ? std::vector{experts, rule.shape[0] / experts * step} : std::vector{experts, rule.shape[2], rule.shape[1] * step};
  if (theirs.sizes() != shape) {
    return theirs.unsqueeze(0);  // it may have our shape
  }
  const at::Tensor own = theirs.slice(-1, first, std::nullopt, step);
  const at::Tensor ours = (is_bias ? own : own.mT()).clone(at::MemoryFormat::Contiguous);
  unmap_pages(theirs);
  return ours.view(rule.shape);
}

at::Tensor from_interleaved_mxfp4(const at::Tensor& blocks, const at::Tensor& scales, const TensorRule& rule) {
  constexpr std::int64_t kRowsPerTask = 256;
  check_mxfp4(blocks, scales, rule);
  const Interleaving rows = interleaving_of(rule);
  const std::int64_t count = scales.size(2);
  at::Tensor ours = at::empty({rule.shape[0], rule.shape[1], count * kMxfp4.bytes}, at::kByte);
  const auto* codes = blocks.const_data_ptr<std::uint8_t>();
  const auto* exponents = scales.const_data_ptr<std::uint8_t>();
  auto* to = ours.mutable_data_ptr<std::uint8_t>();
  ops::cpu::run_ranges(rule.shape[0] * rule.shape[1], kRowsPerTask, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t row = begin; row < end; ++row) {
      const std::int64_t first = ((row * rows.step) + rows.first) * count;
      repack_row(codes + (first * kCodeBytes), exponents + first, count, to + (row * count * kMxfp4.bytes));
    }
  });
  unmap_pages(blocks);
  unmap_pages(scales);
  return ours;
}

at::Tensor to_interleaved(const std::vector<at::Tensor>& parts, std::int64_t experts) {
  if (parts.front().dim() == 1) {
    return at::stack(parts, 1).view({experts, -1});
  }
  return at::stack(parts, 2).flatten(1, 2).mT();
}

at::Tensor interleaved_order(std::int64_t rows_of_each) {
  return at::arange(2 * rows_of_each, at::kLong).view({2, -1}).t().flatten();
}

void plan_mxfp4_experts(Model& shapes, const Pretrained& source) {
  for (Parameter& stack : shapes.parameters()) {
    if (is_of_experts(stack.name) && stack.shape.size() == 3 && is_stored_in_mxfp4(source, stack.name)) {
      const std::array sizes = {stack.shape[0], stack.shape[1], stack.shape[2] / kMxfp4.elements * kMxfp4.bytes};
      stack.tensor = at::empty(sizes, at::TensorOptions(at::kByte).device(at::kMeta));
      stack.blocks = GgmlType::kMXFP4;
    }
  }
}

}  // namespace rhea
