// A model as a command holds it: opened and described once, and then handed on.
#pragma once

#include "rhea/config/spec/run_spec.h"
#include "rhea/pretrained/description.h"

namespace rhea {

struct DescribedModel {
  Pretrained source;
  Description description = {};
  std::shared_ptr<SavedRuns> runs = std::make_shared<SavedRuns>();  // that were read for it
};

DescribedModel open_described_model(const std::string& name,
                                    const std::shared_ptr<SavedRuns>& runs = std::make_shared<SavedRuns>());
DescribedModel with_description(Pretrained source, const std::shared_ptr<SavedRuns>& runs = std::make_shared<SavedRuns>());

// These read each run through `runs`, and so only once.
Pretrained open_pretrained(const std::string& model, SavedRuns& runs);
// Opens the model under an adapter, or the model that a full fine-tuning run started from. Returns nothing for other models.
// Throws Error if the base is gone.
std::optional<Pretrained> open_base_model(const Pretrained& source, SavedRuns& runs);
// Derives a description from the config.toml of run_of_model() alone.
Description describe_run(const std::filesystem::path& model, SavedRuns& runs);

}  // namespace rhea
