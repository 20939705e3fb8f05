// Translates between the names of Rhea's parameters and those of the tensors in other programs' files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct TensorName {
  std::string_view ours;
  std::string_view theirs;
};

struct TensorNames {
  TensorName layers;  // what precedes the number of a layer
  // What follows that number, or the full name outside the layers. An entry without ".weight" or ".bias" stands for both. The
  // first entry that fits applies.
  std::vector<TensorName> parts;

  // Both return an empty string for a name that is not in the table.
  [[nodiscard]] std::string theirs(std::string_view ours) const;
  [[nodiscard]] std::string ours(std::string_view theirs) const;
  // Adds names that take precedence over the others.
  void prepend(const std::vector<TensorName>& own) { parts.insert(parts.begin(), own.begin(), own.end()); }
};

// Return the names that most decoders have, with a family's `own` taking precedence. In a Hugging Face name, * stands for the
// number of an expert. "moe.experts" and "moe.gate" are what adapters name: the module of the experts in transformers, and the
// router's parameter or linear module.
TensorNames hf_decoder_names(std::vector<TensorName> own = {});
TensorNames gguf_decoder_names(std::vector<TensorName> own = {});

// Returns 3 for "blk.3.attn_q.weight" and "blk."; nothing for a name outside the layers.
std::optional<std::int64_t> layer_in_name(std::string_view name, std::string_view layers);

}  // namespace rhea
