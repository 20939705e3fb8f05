// A model family: how the files of transformers and llama.cpp describe its models. Each family is one file in families/ and one
// row in families/families.cpp; no other code names a family. rhea/pretrained/README.md shows how to add one.
//
// A reader throws Error for whatever it does not understand. A writer need not check anything, because what it writes is read
// back and compared with the model.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/models/model_args.h"
#include "rhea/pretrained/name_table.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace rhea {

class GgufKeys;             // gguf/gguf_keys.h
struct ArchitectureWriter;  // gguf/gguf_metadata.h

using ConfigReader = std::function<ModelArgs(const JsonView&)>;
using ConfigWriter = std::function<void(const ModelArgs&, nlohmann::ordered_json&)>;
using GgufSettingsReader = std::function<ModelArgs(GgufKeys&)>;
using GgufSettingsWriter = std::function<void(const ArchitectureWriter&, const ModelArgs&)>;
using ModelTest = std::function<bool(const ModelArgs&)>;
using TensorTest = bool (*)(std::string_view name_in_file, const ModelArgs&);

// The family in a Hugging Face folder.
struct HfFormat {
  std::string_view class_name = {};  // "architectures" in config.json
  ConfigReader read = {};
  ConfigWriter write = {};                  // null: only a published config.json describes such a model
  TensorNames names = hf_decoder_names();   // parameters with the same name are one matrix in the file, in the model's order
  TensorTest is_unused = nullptr;           // tensors that loading skips
  std::string_view multimodal_type = {};    // model_type of the class that holds this one as text_config
  bool multimodal_is_tied = false;          // that class's default for tie_word_embeddings
  std::optional<double> norm_offset = {};   // that transformers adds to every norm's weight; unset: DecoderArgs::norm_offset
  std::string_view body_prefix = "model.";  // which names lack in a file that was saved without the head
  bool transposes_linears = false;          // the matrices of the layers are [in, out]
  bool multimodal_loads_as_text = false;    // AutoModelForCausalLM gives the text-only class for a multimodal checkpoint
  std::string_view decoder_module = "language_model.";  // within the multimodal class
  bool has_image_encoder = false;                       // in rhea/vision
  std::string_view other_type = {};                     // a model_type that means the same, and that transformers lacks
  bool interleaves_experts = false;                     // and may have them in MXFP4: see hf/interleaved_experts.h
};

// The family in a GGUF file.
struct GgufFormat {
  std::string_view architecture = {};  // empty: llama.cpp does not have this family
  GgufSettingsReader read = {};        // null: its files open as another family
  GgufSettingsWriter write = {};
  TensorNames names = gguf_decoder_names();
  std::vector<TensorName> fused = {};  // parameters that are written as rows of a matrix with this name
  TensorTest is_unused = nullptr;      // tensors that loading skips
  ops::RopeLayout rope_layout = ops::RopeLayout::kHalves;
  bool (*claims)(GgufKeys&) = nullptr;       // recognizes its files where families share an architecture; null: all that have it
  bool has_long_rope = false;                // llama.cpp loads LongRoPE's two lists of factors instead of rope_freqs
  bool lists_merges = false;                 // llama.cpp wants the merges of its SentencePiece-style tokenizer as a list
  std::string_view ignores_adapter_of = {};  // a tensor to which llama.cpp applies no adapter
  bool has_4bit_experts = false;             // as published, so rounding them to fewer than 8 bits would undo their fine-tuning
  bool tiles_value_heads = true;             // of its gated delta nets: see ops::DeltaHeads::tiled
};

struct Family {
  std::string_view model_type;  // of config.json; also the value of Pretrained::family
  HfFormat hf;
  GgufFormat gguf = {};
  // Tells whether a model without a stored family, such as one pre-trained by Rhea, may be exported as this one. Null: never.
  ModelTest matches = {};
};

// Returns the table.
std::span<const Family> all_families();

// Returns null if there is no such family.
const Family* find_family(std::string_view model_type);

// Returns the families as which a model may be exported, best first: the stored one, if any, and then those that match `args`.
// There is at least one. Throws UsageError for an unknown `stored`.
std::vector<const Family*> export_candidates(const ModelArgs& args, std::string_view stored);

// Returns a test that only decoders can pass.
ModelTest decoder_with(bool (*test)(const DecoderArgs&));

// A TensorTest for the layers of multi-token prediction, in a folder or a GGUF file.
bool is_after_last_layer(std::string_view name, const ModelArgs& args);

// Throws Error for a model of another class.
const DecoderArgs& decoder_args(const ModelArgs& args);

}  // namespace rhea
