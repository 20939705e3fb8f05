#include "rhea/pretrained/quantize_on_load.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/ops/quantize.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/pretrained/hf/interleaved_experts.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kWithExperts = "+experts";

// One at a time, since a whole stack in fp32 would take gigabytes.
at::Tensor quantize_experts(const at::Tensor& stack, GgmlType type) {
  const at::Tensor first = ops::quantize(stack[0], type);
  at::Tensor blocks = first.new_empty({stack.size(0), first.size(0), first.size(1)});
  for (std::int64_t expert = 0; expert < stack.size(0); ++expert) {
    blocks[expert].copy_(expert == 0 ? first : ops::quantize(stack[expert], type));
  }
  return blocks;
}

}  // namespace

std::optional<GgmlType> quantization_type(const std::string& name) {
  if (name.empty() || name == "none") {
    return std::nullopt;
  }
  const std::string type = name.ends_with(kWithExperts) ? name.substr(0, name.size() - kWithExperts.size()) : name;
  if (type != "q4_0" && type != "q8_0") {
    fail("unknown quantization {:?}: expected q4_0 or q8_0", name);
  }
  return type == "q4_0" ? GgmlType::kQ4_0 : GgmlType::kQ8_0;
}

bool is_quantizable(const Model& model, const Parameter& parameter) {
  const bool is_layer = is_expert_stack(parameter) || std::ranges::count(model.linears(), &parameter, &Linear::weight) > 0;
  return is_layer && parameter.shape.back() % ggml_block(GgmlType::kQ4_0).elements == 0;
}

ops::Weight load_weight(const Pretrained& source, const Model& model, const Parameter& parameter) {
  ops::Weight stored = source.weights->load(parameter.name);
  const auto type = quantization_type(source.quantization);
  const bool is_stack = is_expert_stack(parameter);
  if (!type || stored.blocks || !is_quantizable(model, parameter) || stored.tensor.sizes() != parameter.shape ||
      (is_stack && !source.quantization.ends_with(kWithExperts))) {
    return stored;
  }
  ops::Weight quantized(is_stack ? quantize_experts(stored.tensor, *type) : ops::quantize(stored.tensor, *type), type);
  PageUnmapper()(stored.tensor);
  return quantized;
}

void request_quantization(Pretrained& source, const std::string& name, const std::string& earlier) {
  const auto shapes = build_model(source);
  const auto count = std::ranges::count_if(shapes->linears(), [&](const Linear& linear) {
    return is_quantizable(*shapes, *linear.weight) && !source.weights->load(linear.weight->name).blocks;
  });
  if (count == 0) {
    fail_usage("model.quantize={}: the layers of {} are quantized already, or their widths are no multiples of 32. Leave it out",
               name, source.name);
  }
  plan_mxfp4_experts(*shapes, source);
  const auto stacks = std::ranges::count_if(shapes->parameters(), is_expert_stack);
  const auto quantized_stacks = std::ranges::count_if(shapes->parameters(), [&](const Parameter& parameter) {
    return earlier != name && is_expert_stack(parameter) && is_quantizable(*shapes, parameter) && !parameter.blocks;
  });
  log_info("QLoRA: {} of {} linear layers{} are quantized to {} on load", count, shapes->linears().size(),
           stacks > 0 ? fmt::format(" and {} of {} stacks of experts", quantized_stacks, stacks) : "", name);
  source.quantization = quantized_stacks > 0 ? name + std::string(kWithExperts) : name;
}

}  // namespace rhea
