// The family of a GGUF file, and the family as which a model is written to one.
#pragma once

#include "rhea/core/gguf.h"
#include "rhea/pretrained/family.h"
#include "rhea/pretrained/pretrained.h"

namespace rhea {

// Throws Error for an architecture that no family has.
const Family& family_of_gguf(const GgufFile& file);

enum class GgufOrigin : std::uint8_t { kOutside, kJustWritten };

// Throws Error for a setting that the family does not have; RHEA_ALLOW_UNKNOWN_KEYS=1 allows one in a file from outside.
ModelArgs read_gguf_args(const GgufFile& file, const Family& family, GgufOrigin origin = GgufOrigin::kOutside);

// Returns the first of export_candidates() whose GGUF files can describe `args`, the arguments of `source` as they are exported.
// If there is none, returns the first that has a GGUF architecture.
const Family& gguf_family(const Pretrained& source, const ModelArgs& args);

// Returns the tensor that holds a parameter, alone or with others. Throws Error if llama.cpp has no name for it.
std::string name_in_gguf(std::string_view parameter, const GgufFormat& format);

}  // namespace rhea
