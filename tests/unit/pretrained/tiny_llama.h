// A random Llama of one layer in Hugging Face's format, with ChatML and a token per byte.
#pragma once

#include "rhea/core/files.h"
#include "rhea/core/random.h"
#include "rhea/tokenizers/training/train_bpe.h"

#include <fmt/format.h>

#include <filesystem>
#include <string>
#include <vector>

namespace rhea::test {

inline void write_tiny_llama_weights(const std::filesystem::path& path, std::uint64_t seed) {
  constexpr int kDim = 32;
  std::string header;
  std::vector<float> values;
  const auto add = [&](const std::string& name, int rows) {
    const std::size_t begin = values.size();
    for (int i = 0; i < rows * kDim; ++i) {
      values.push_back(rows == 1 ? 1 : static_cast<float>(uniform(seed, values.size()) - 0.5));
    }
    const std::string shape = rows == 1 ? std::to_string(kDim) : fmt::format("{},{}", rows, kDim);
    header += fmt::format(R"(,"model.{}.weight":{{"dtype":"F32","shape":[{}],"data_offsets":[{},{}]}})", name, shape,
                          sizeof(float) * begin, sizeof(float) * values.size());
  };
  add("embed_tokens", 260);
  for (const char* norm : {"norm", "layers.0.input_layernorm", "layers.0.post_attention_layernorm"}) {
    add(norm, 1);
  }
  for (const char* linear : {"self_attn.q", "self_attn.k", "self_attn.v", "self_attn.o", "mlp.gate", "mlp.up", "mlp.down"}) {
    add(fmt::format("layers.0.{}_proj", linear), kDim);
  }
  const std::uint64_t header_bytes = 2040;
  header = "{" + header.substr(1) + "}";
  header.resize(header_bytes, ' ');
  FileWriter file(path);
  file.write(&header_bytes, sizeof(header_bytes));
  file.write(header);
  file.write(values.data(), sizeof(float) * values.size());
  file.close();
}

// The model has 260 tokens and a context of 256. Returns the folder.
inline std::string write_tiny_llama(const std::filesystem::path& folder, std::uint64_t seed = 1) {
  make_folder(folder);
  const BpeTrainOptions bytes{.vocab_size = 260, .special_tokens = {"<|endoftext|>", "<|im_start|>", "<|im_end|>", "<|unused|>"}};
  write_file(folder / "tokenizer.json", train_bpe([](std::string& /*text*/) { return false; }, bytes));
  write_file(folder / "tokenizer_config.json", R"({"bos_token": "<|endoftext|>", "eos_token": "<|endoftext|>"})");
  write_file(folder / "chat_template.jinja",
             "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}"
             "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}");
  write_file(folder / "config.json", R"({"model_type": "llama", "vocab_size": 260, "hidden_size": 32, "intermediate_size": 32,
      "num_hidden_layers": 1, "num_attention_heads": 2, "max_position_embeddings": 256, "tie_word_embeddings": true,
      "bos_token_id": 0, "eos_token_id": 0, "dtype": "float32"})");
  write_tiny_llama_weights(folder / "model.safetensors", seed);
  return folder;
}

}  // namespace rhea::test
