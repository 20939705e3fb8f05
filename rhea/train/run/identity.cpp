#include "rhea/train/run/identity.h"

#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_step.h"

#include <fmt/format.h>
#include <array>
#include <nlohmann/json.hpp>

namespace rhea {
namespace {

const char* name_of_part(RunIdentity::Part part) {
  constexpr std::array kNames = {"identity.data", "identity.targets", "identity.held_out", "identity.reward"};
  return kNames.at(static_cast<std::size_t>(part));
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
  if (validation != nullptr) {
    set(Part::kHeldOut, hash_of_tokens(validation->corpora()) ^ hash_of_targets(*validation));
  }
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
  return check(Part::kData, saved) == Check::kFailed || check(Part::kTargets, saved) == Check::kFailed;
}

std::string RunIdentity::json() const {
  return dump_json(nlohmann::json(parts_), 2) + "\n";
}

}  // namespace rhea
