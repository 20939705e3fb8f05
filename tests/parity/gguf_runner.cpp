// The C++ side of tests/parity/gguf_model_test.py.
//
//   gguf_runner logits MODEL INPUTS OUTPUTS    safetensors files: `tokens` [1, seq] -> `logits` [1, seq, vocab] in fp32
//   gguf_runner save MODEL OUTPUT TYPE         a GGUF file; TYPE is F32, F16, BF16, Q8_0 or Q4_0
#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "rhea/pretrained/pretrained.h"

#include <c10/core/GradMode.h>

#include <iostream>
#include <string_view>

using namespace rhea;

namespace {

void write_logits(const char* name, const char* inputs, const char* outputs) {
  const Pretrained source = open_pretrained(name);
  const at::Tensor tokens = SafetensorsFile(inputs).load("tokens");
  const auto model = build_model(source, tokens.size(1));
  load_weights(*model, source, at::kCPU);
  write_safetensors(outputs, {{"logits", model->logits(model->hidden_states({tokens, {}}))}});
}

void save(const char* name, const char* output, std::string_view type) {
  const Pretrained source = open_pretrained(name);
  const auto model = build_model(source);
  load_weights(*model, source, at::kCPU);
  for (const GgmlType each : {GgmlType::kF32, GgmlType::kF16, GgmlType::kBF16, GgmlType::kQ8_0, GgmlType::kQ4_0}) {
    if (ggml_block(each).name == type) {
      save_gguf(output, *model, source, each, describe_model(source));
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  const c10::NoGradGuard no_grad;
  try {
    if (argc != 5) {
      return 2;
    }
    std::string_view(argv[1]) == "save" ? save(argv[2], argv[3], argv[4]) : write_logits(argv[2], argv[3], argv[4]);
  } catch (const Error& error) {
    std::cerr << error.what() << "\n";
    return 1;
  }
  return 0;
}
