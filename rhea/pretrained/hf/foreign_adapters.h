// Folders in which other trainers keep an adapter_config.json, but which are no plain PEFT adapters.
#pragma once

#include "rhea/pretrained/pretrained.h"

namespace rhea {

// Throws UsageError that names the conversion for an adapter of mlx-lm.
void reject_mlx_adapter(const std::filesystem::path& folder);

// Tells whether a folder has both a complete model and an adapter.
bool has_weights_and_adapter(const std::filesystem::path& folder);

// Tells whether those weights contain the adapter, as torchtune writes them. They then hold earlier stages too, which the base
// that the adapter names may lack.
bool has_merged_adapter(const std::filesystem::path& folder);

// Tells whether source.adapter changes an image or audio encoder, which Rhea cannot merge. Training on text alone leaves the
// matrices B of those layers at zero.
bool has_trained_encoder(const Pretrained& source);

// Opens the adapter of a folder on the base that it names, whatever else is there. It is defined in pretrained.cpp.
Pretrained open_as_adapter(const std::filesystem::path& folder);

}  // namespace rhea
