// What a model was trained on over all parts of its run, so that none of it is ever validated on as "held out". The split changes
// with validation.share, validation.enable and the data. docs/checkpoint_format.md describes the files.
#pragma once

#include "rhea/data/loader/data_loader_options.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct TrainedExamples {
  // The smallest share that was held out of each dataset; 0: nothing was. A share holds out all that a smaller one does. This
  // recognizes examples by their place or prompt, whatever their template.
  std::map<std::string, double> shares;
  // The document_hash() of each training document, sorted; none of a large corpus. This recognizes examples that have moved.
  std::vector<std::uint64_t> hashes;

  void add(const TrainedExamples& other);
};

// Returns what a loader with these options trains on. `name` identifies the dataset, together with its size.
TrainedExamples trained_examples(const std::string& name, const Corpora& corpora, const DataLoaderOptions& options);

struct HeldOutSet {
  Corpora corpora;  // empty: no example is left
  DataLoaderOptions options;

  [[nodiscard]] std::int64_t num_examples() const;
};

// Returns the document_hash() of those in the set that `earlier` has and `now` lacks, by their tokens, text or row.
std::set<std::uint64_t> trained_documents(const HeldOutSet& set, const TrainedExamples& earlier, const TrainedExamples& now);

// Returns the part of a held-out set that `earlier` does not cover. Duplicates of the training documents of `now` stay in it:
// the validation loader has dealt with those.
HeldOutSet without_trained(HeldOutSet set, const TrainedExamples& earlier, const TrainedExamples& now);

// Returns the files for a checkpoint, by name.
std::map<std::string, std::string> trained_examples_files(const TrainedExamples& examples);
// Returns nothing for a checkpoint of an earlier release.
std::optional<TrainedExamples> read_trained_examples(const std::filesystem::path& checkpoint);

}  // namespace rhea
