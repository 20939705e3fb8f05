#include "rhea/train/run/identity.h"

#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_step.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

namespace rhea {
namespace {

const char* name_of_part(RunIdentity::Part part) {
  constexpr std::array kNames = {"identity.data", "identity.targets", "identity.held_out", "identity.reward", "identity.columns"};
  return kNames.at(static_cast<std::size_t>(part));
}

constexpr std::string_view kInputPrefix = "identity.input.";

// Tells whether the objective reads this part beside the tokens.
bool is_input_part(const std::string& name) {
  return name.starts_with(kInputPrefix) || name == name_of_part(RunIdentity::Part::kColumns);
}

std::string label_of_part(const std::string& name) {
  const std::map<std::string, std::string> labels = {{"identity.data", "dataset tokens"},
                                                     {"identity.targets", "dataset targets"},
                                                     {"identity.held_out", "held-out tokens"},
                                                     {"identity.reward", "reward program"},
                                                     {"identity.columns", "values of dataset.columns"}};
  return name.starts_with(kInputPrefix) ? name.substr(kInputPrefix.size()) : labels.at(name);
}

std::uint64_t hash_of_targets(const DataLoader& loader) {
  std::string fingerprints;
  for (const auto& corpus : loader.corpora()) {
    fingerprints += fmt::format("{:016x}", corpus->fingerprint());
  }
  return xxh64(fingerprints);
}

}  // namespace

RunIdentity RunIdentity::of_checkpoint(const std::filesystem::path& checkpoint) {
  RunIdentity identity;
  if (std::filesystem::exists(checkpoint / kFileName)) {
    const JsonFile file(checkpoint / kFileName);
    for (const auto& [name, value] : file.top().fields()) {
      identity.parts_.emplace(name, value.string());
    }
  } else if (const auto provenance = read_provenance(checkpoint); provenance && !provenance->data_fingerprint.empty()) {
    identity.parts_[name_of_part(Part::kData)] = provenance->data_fingerprint;
  }
  return identity;
}

RunIdentity RunIdentity::of_results(const std::filesystem::path& run) {
  RunIdentity identity;
  identity.parts_ = read_result_record(run).value_or(ResultRecord()).settings;
  return identity;
}

void RunIdentity::set(Part part, std::uint64_t hash) {
  parts_[name_of_part(part)] = fmt::format("{:016x}", hash);
}

void RunIdentity::set_data(const DataLoader& training, const DataLoader* validation) {
  set(Part::kData, hash_of_tokens(training.corpora()));
  set(Part::kTargets, hash_of_targets(training));
  if (const std::uint64_t columns = hash_of_columns(training.corpora()); columns != 0) {
    set(Part::kColumns, columns);
  }
  if (validation != nullptr) {
    const Corpora& held_out = validation->corpora();
    set(Part::kHeldOut, hash_of_tokens(held_out) ^ hash_of_targets(*validation) ^ hash_of_columns(held_out));
  }
}

void RunIdentity::add_input(const std::string& name, std::uint64_t hash) {
  parts_[std::string(kInputPrefix) + name] = fmt::format("{:016x}", hash);
}

std::string RunIdentity::changed_input(const RunIdentity& saved) const {
  for (const auto& [name, hash] : parts_) {
    if (is_input_part(name) && saved.parts_.contains(name) && saved.parts_.at(name) != hash) {
      return label_of_part(name);
    }
  }
  return {};
}

bool RunIdentity::has_inputs() const {
  return std::ranges::any_of(parts_, [](const auto& part) { return is_input_part(part.first); });
}

std::string RunIdentity::describe() const {
  std::string lines;
  for (const auto& [name, hash] : parts_) {
    lines += fmt::format("{} = hash {}\n", label_of_part(name), hash);
  }
  return lines;
}

void RunIdentity::accept_tokens_if(std::function<bool(const std::filesystem::path&)> is_same_data) {
  is_same_data_ = std::move(is_same_data);
}

RunIdentity::Check RunIdentity::check(Part part, const RunIdentity& saved) const {
  const std::string name = name_of_part(part);
  if (!parts_.contains(name) || !saved.parts_.contains(name)) {
    return Check::kNotChecked;
  }
  return parts_.at(name) == saved.parts_.at(name) ? Check::kPassed : Check::kFailed;
}

bool RunIdentity::has_other_data_than(const std::filesystem::path& checkpoint) const {
  if (parts_.empty()) {
    return false;
  }
  const RunIdentity saved = of_checkpoint(checkpoint);
  const bool has_other_tokens = check(Part::kData, saved) == Check::kFailed || check(Part::kTargets, saved) == Check::kFailed;
  return (has_other_tokens && !(is_same_data_ && is_same_data_(checkpoint))) || !changed_input(saved).empty();
}

std::string RunIdentity::json() const {
  return dump_json(nlohmann::json(parts_), 2) + "\n";
}

}  // namespace rhea
