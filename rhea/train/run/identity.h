// What produced a fine-tune's state, by content. Checkpoints, best weights and results are stamped with it, so that none is taken
// for a run's own because of its folder and step alone. Settings are compared by changed_settings(), and the base by its
// Provenance.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>

namespace rhea {

class DataLoader;

class RunIdentity {
 public:
  // kData covers the training tokens, and kTargets which of them are learned, with what weight. kColumns covers
  // the values of dataset.columns.
  enum class Part : std::uint8_t { kData, kTargets, kHeldOut, kReward, kColumns };
  enum class Check : std::uint8_t { kPassed, kFailed, kNotChecked };
  static constexpr const char* kFileName = "identity.json";  // in a checkpoint

  // Both read as much as the release that wrote the folder has recorded.
  static RunIdentity of_checkpoint(const std::filesystem::path& checkpoint);
  static RunIdentity of_results(const std::filesystem::path& run);

  void set(Part part, std::uint64_t hash);
  void set_data(const DataLoader& training, const DataLoader* validation);
  // Adds an input that only the recipe reads, by a hash of its content, such as xxh64() of a file. A run does not resume, and
  // replicas do not train together, if it differs. Call it before the TrainingRun is made.
  void add_input(const std::string& name, std::uint64_t hash);

  // The tokens and targets of a checkpoint for which `is_same_data` holds count as this run's, whatever their hashes.
  void accept_tokens_if(std::function<bool(const std::filesystem::path&)> is_same_data);

  [[nodiscard]] Check check(Part part, const RunIdentity& saved) const;
  // Tells whether the weights in this checkpoint were last trained on different data.
  [[nodiscard]] bool has_other_data_than(const std::filesystem::path& checkpoint) const;

  // Returns the name of an input of add_input() that differs from the saved one; empty: there is none.
  [[nodiscard]] std::string changed_input(const RunIdentity& saved) const;
  [[nodiscard]] bool has_inputs() const;

  // Returns a line for each part, "NAME = hash VALUE", for ranks and replicas to compare.
  [[nodiscard]] std::string describe() const;
  // Returns the parts as result.json has them among its settings.
  [[nodiscard]] const std::map<std::string, std::string>& stamp() const { return parts_; }
  [[nodiscard]] std::string json() const;

 private:
  std::map<std::string, std::string> parts_;
  std::function<bool(const std::filesystem::path&)> is_same_data_;
};

}  // namespace rhea
