#include "rhea/checkpoint/foreign/distributed_checkpoint.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <algorithm>

namespace rhea {

void reject_distributed_checkpoint(const std::filesystem::path& folder) {
  if (std::ranges::any_of(names_in(folder), [](const std::string& name) { return name.ends_with(".distcp"); })) {
    fail_usage(
        "{} is a PyTorch distributed checkpoint (DCP), which Rhea does not read. Convert it to a Hugging Face folder with the "
        "trainer that wrote it, such as with torchtitan's convert_to_hf.py, and add the model's config.json and tokenizer",
        folder.string());
  }
}

}  // namespace rhea
