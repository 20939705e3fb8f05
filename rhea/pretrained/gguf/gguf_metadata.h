// What a model is, as the metadata and the few extra tensors of a GGUF file.
#pragma once

#include "rhea/core/gguf_writer.h"
#include "rhea/models/model_args.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class EncoderWeights;

// Adds keys under the architecture's prefix.
struct ArchitectureWriter {
  GgufWriter* writer;
  std::string_view architecture;
  const EncoderWeights* encoder = nullptr;  // that is exported beside the model

  template <class Value>
  void add(std::string_view name, const Value& value) const {
    writer->add(fmt::format("{}.{}", architecture, name), value);
  }
  void count(std::string_view name, std::int64_t number) const { add(name, static_cast<std::uint32_t>(number)); }
};

// Adds the settings that all decoders have. `has_two_ropes`: also the RoPE base of the layers with a window.
void add_decoder_settings(const ArchitectureWriter& out, const DecoderArgs& args, bool has_two_ropes);

// By what the frequency of each pair is divided, under the names of tensors; empty for most models.
std::map<std::string, std::vector<float>> rope_factors(const DecoderArgs& args);

// Whether a file that says `read` holds a model that computes what `written` says. Numbers in files have the precision of fp32.
bool is_same_model(const ModelArgs& written, const ModelArgs& read);

}  // namespace rhea
