// Models in GGUF files, as llama.cpp and Ollama run them, both ways.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>

namespace rhea {

struct Description;
struct ExportPrompt;  // export_prompt.h

// Reads the header, no weights; those are the mapped file, and quantised matrices stay quantised. Throws Error for an
// architecture or a setting that Rhea does not know: nothing that changes the model's results is passed over.
Pretrained open_gguf(const std::filesystem::path& path);

// Writes a GGUF file for llama.cpp and Ollama, complete or absent: with tokenizer, chat template and end tokens. `type` is
// F32, F16, BF16, Q8_0, Q6_K, Q5_K (as Q5_K_M), Q4_K (as Q4_K_M) or Q4_0. Throws UsageError for another type, and Error for a
// model that llama.cpp has no architecture for.
void save_gguf(const std::filesystem::path& path, const Model& model, const Pretrained& source, GgmlType type,
               const Description& trained);

// Throws the Error that save_gguf() would throw for this architecture and tokenizer. Reads no weights.
void check_gguf_export(const Pretrained& source, const ExportPrompt& prompt);

}  // namespace rhea
