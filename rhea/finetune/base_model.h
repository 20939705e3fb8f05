// What fine-tuning settles about its base model before the first step.
#pragma once

#include "rhea/pretrained/provenance.h"

namespace rhea {

class RunFolder;
class SavedRuns;
struct Dataset;
struct FinetuneConfig;

// Opens a model without downloading its safetensors, and then has no `weights`. A GGUF file contains its tokenizer and an adapter
// may use its base's, so these are opened in full.
Pretrained open_model_header(const std::string& name, bool needs_tokenizer, SavedRuns& runs);

// Opens model.path, or only its header for a folder that is not written. A resumed run gets the checkpoint or hub commit that it
// started from.
Pretrained open_base_model(const FinetuneConfig& config, const RunFolder& folder);

// Gives `base` the stop token, prompt settings and model.qat of the run, chooses the tokens whose embeddings are trained, and
// warns if the result cannot be exported. Throws Error if the run resumes with different base weights.
// `fingerprint` is the weights_fingerprint() of the base and its adapter, so that one rank can compute it for all.
Provenance plan_finetune(const FinetuneConfig& config, const RunFolder& folder, Pretrained& base, const Dataset& dataset,
                         const Tokenizer& tokenizer, const std::string& fingerprint);

// The part of it that needs no dataset.
Provenance plan_finetune_without_text(const FinetuneConfig& config, const RunFolder& folder, Pretrained& base,
                                      const std::string& fingerprint, const std::string& data_fingerprint = {});

}  // namespace rhea
