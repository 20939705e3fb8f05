// What a name says that is meant for the hub (hub.h has the forms).
#pragma once

#include <optional>
#include <string>

namespace rhea {

struct HubName {
  std::string text;  // as it was written, for messages
  bool is_dataset = false;
  std::string repository;         // "org/name"
  std::string revision = "main";  // a branch, tag or commit
  std::string path = {};          // in the repository: a GGUF file; of a data set a folder, file or pattern
  std::string quantisation = {};  // of a GGUF file: "Q4_K_M"
};

std::optional<HubName> parse_model_name(const std::string& text);
// Throws UsageError if the name does not have the form of a data set's.
HubName parse_dataset_name(const std::string& text);

// Tells whether a revision is a full commit hash, and so never moves.
bool is_commit(const std::string& revision);

}  // namespace rhea
