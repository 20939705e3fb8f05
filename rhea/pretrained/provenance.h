// rhea.json: what a fine-tune started from and how it was prompted. Its checkpoints, adapter and model each hold one.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

inline constexpr const char* kProvenanceName = "rhea.json";

struct Provenance {
  std::string base = {};              // as adapter_config.json or model.path names it
  std::string pinned_base = {};       // the checkpoint or hub commit that this name stood for
  std::string base_fingerprint = {};  // empty: not checked
  std::string system_prompt = {};
  std::string chat_date = {};
  std::vector<std::int32_t> stop_tokens = {};
  std::vector<std::int32_t> trained_tokens = {};       // whose embedding and head rows the run added to the adapter
  std::string data_fingerprint = {};                   // of the training tokens
  std::string quantization = {};                       // that the base was given on load
  RopeFactors rope_factors = RopeFactors::kByContext;  // "short" or "long"; absent without LongRoPE
  std::string thinking = {};                           // empty: written by a release that did not record it
  std::string chat_template_kwargs = {};
  std::string tools = {};
  std::string qat_type = {};
  std::string base_architecture = {};    // as a config.json; empty: not checked
  std::string encoder_fingerprint = {};  // of the base's image encoder, if the run shows it pictures
  std::string base_start = {};           // where the relative path in adapter_config.json starts (home_paths.h)
};

std::string provenance_json(const Provenance& provenance);
// Returns nothing for folders of other programs and of earlier releases.
std::optional<Provenance> read_provenance(const std::filesystem::path& folder);
// Copies the prompt settings and the stop tokens to `source`.
void apply_provenance(const Provenance& provenance, Pretrained& source);

// Hashes every byte of the weights, and of the adapter on top if `with_adapter`.
std::string weights_fingerprint(const Pretrained& source, bool with_adapter);
// Hashes the first elements of each frozen tensor: the value "base" of a checkpoint.
// `with_checkpointed`: earlier releases also hashed what a recipe had frozen, instead of saving it.
std::string frozen_fingerprint(const Model& model, bool with_checkpointed = false);

// Returns the part of a weight that frozen_fingerprint() reads.
at::Tensor fingerprinted_values(const at::Tensor& weight);

// Records what identifies the base. `fingerprint` is that of its weights.
void record_base(const Pretrained& base, const std::string& fingerprint, Provenance& provenance);
// Returns that as lines of "NAME = VALUE", for ranks and replicas to compare.
std::string describe_base(const Provenance& provenance);

// Throws Error unless `base`, which is called `name` and has weights with this fingerprint, is what `folder` recorded.
void require_recorded_base(const Provenance& provenance, const std::filesystem::path& folder, const Pretrained& base,
                           const std::string& name, const std::string& fingerprint);

// Returns the pinned base if it is still there and the user has not changed `name`, else `name`.
std::string base_to_open(const Provenance& provenance, const std::string& name);

}  // namespace rhea
