#include "rhea/pretrained/quantize_on_load.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/ops/quantize.h"

#include <algorithm>

namespace rhea {

std::optional<GgmlType> quantization_type(const std::string& name) {
  if (name.empty() || name == "none") {
    return std::nullopt;
  }
  if (name != "q4_0" && name != "q8_0") {
    fail("unknown quantization {:?}: expected q4_0 or q8_0", name);
  }
  return name == "q4_0" ? GgmlType::kQ4_0 : GgmlType::kQ8_0;
}

bool is_quantizable(const Model& model, const Parameter& parameter) {
  return std::ranges::find(model.linears(), &parameter, &Linear::weight) != model.linears().end() &&
         parameter.shape.back() % ggml_block(GgmlType::kQ4_0).elements == 0;
}

ops::Weight load_weight(const Pretrained& source, const Model& model, const Parameter& parameter) {
  ops::Weight stored = source.weights->load(parameter.name);
  const auto type = quantization_type(source.quantization);
  if (!type || stored.blocks || !is_quantizable(model, parameter) || stored.tensor.dim() != 2) {
    return stored;
  }
  ops::Weight quantized(ops::quantize(stored.tensor, *type), type);
  release_pages(stored.tensor);
  return quantized;
}

void request_quantization(Pretrained& source, const std::string& name) {
  const auto shapes = build_model(source);
  const auto count = std::ranges::count_if(shapes->linears(), [&](const Linear& linear) {
    return is_quantizable(*shapes, *linear.weight) && !source.weights->load(linear.weight->name).blocks;
  });
  if (count == 0) {
    fail_usage("model.quantize={}: the layers of {} are quantized already, or their widths are no multiples of 32. Leave it out",
               name, source.name);
  }
  log_info("QLoRA: {} of {} linear layers are quantized to {} on load", count, shapes->linears().size(), name);
  if (const auto* decoder = std::get_if<DecoderArgs>(&source.args); decoder != nullptr && decoder->moe.experts > 0) {
    log_warning(
        "model.quantize leaves the experts as they are stored, and they are most of this model. To quantize them, fine-tune a "
        "GGUF "
        "file: rhea export {} NAME.gguf --type Q4_K_M",
        source.name);
  }
  source.quantization = name;
}

}  // namespace rhea
