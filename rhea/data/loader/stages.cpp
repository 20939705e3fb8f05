#include "rhea/data/loader/stages.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/token_hash.h"

#include <algorithm>
#include <sstream>
#include <utility>

namespace rhea {
namespace {

// The parts of DataPosition::stream, as describe_stream() and a streaming loader write it.
constexpr std::string_view kStreamStart = "a stream of";
constexpr std::string_view kSeedStart = " by seed ";
constexpr std::string_view kBetweenDatasets = " and ";

constexpr std::string_view kSampleStart = "; sample ";  // ends a description, with the dataset's part of kTokenSamples

struct StreamParts {
  std::vector<std::string> descriptions;  // of each dataset, without the seed
  std::uint64_t seed = 0;
};

StreamParts parts_of_stream(std::string text) {
  StreamParts parts;
  text.erase(std::min({text.find(", mixed by weights "), text.find(", weights ["), text.size()}));
  for (std::size_t at = text.find(kSeedStart); at != std::string::npos; at = text.find(kSeedStart)) {
    const std::size_t begin = at + kSeedStart.size();
    const std::size_t end = std::min(text.find(',', begin), text.size());
    parts.seed = parse_number<std::uint64_t>(std::string_view(text).substr(begin, end - begin)).value_or(0);
    text.erase(at, end - at);
  }
  std::string shared_order;  // which streams have once, at the end
  if (const std::size_t at = text.find(", ", text.rfind("in windows of ", text.find(", BOS ")));
      text.starts_with(kStreamStart) && at != std::string::npos) {
    shared_order = text.substr(at);
    text.erase(at);
  }
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find(kBetweenDatasets, begin), text.size());
    parts.descriptions.push_back(text.substr(begin, end - begin) + shared_order);
    begin = end + kBetweenDatasets.size();
  }
  return parts;
}

// Compares the descriptions up to `end`, and their samples if both have one.
bool are_alike(std::string_view a, std::string_view b, std::string_view end) {
  const std::size_t in_a = a.find(kSampleStart);
  const std::size_t in_b = b.find(kSampleStart);
  const bool have_samples = std::max(in_a, in_b) != std::string_view::npos;
  return a.substr(0, a.find(end)) == b.substr(0, b.find(end)) && (!have_samples || a.substr(in_a) == b.substr(in_b));
}

// Returns every dataset that has been read, at its present place.
std::vector<StagedDataset> known_datasets(const DataPosition& position) {
  const StreamParts parts = parts_of_stream(position.stream);
  const std::size_t count = parts.descriptions.size();
  std::vector<StagedDataset> known = position.stage.datasets;
  for (std::size_t i = known.size(); i < count; ++i) {
    known.push_back({.document_seed = first_document_seed(parts.seed, i), .row_seed = parts.seed});
  }
  std::istringstream samples(position.revisions.contains(kTokenSamples) ? position.revisions.at(kTokenSamples) : "");
  for (std::size_t i = 0; i < count; ++i) {
    known[i].description = parts.descriptions[i];
    if (std::string sample; samples >> sample) {
      known[i].description.append(kSampleStart).append(sample);
    }
    known[i].seq_len = position.seq_len;
    known[i].place = position.corpora.size() == count ? position.corpora[i] : RowPlace();
  }
  return known;
}

// Only concatenated rows can be cut and ordered anew within an epoch, and a stream's windows keep their seeds.
void carry_on(StagedDataset& dataset, const DataLoaderOptions& options) {
  if (options.packing != Packing::kConcat) {
    return;
  }
  const bool is_stream = dataset.description.starts_with(kStreamStart);
  const std::uint64_t seed = is_stream ? dataset.row_seed : options.seed;
  RowPlace& place = dataset.place;
  if (place.served > 0 && (dataset.seq_len != options.seq_len || dataset.row_seed != seed)) {
    place.earlier.push_back({.seq_len = dataset.seq_len,
                             .seed = is_stream ? std::nullopt : std::optional(dataset.row_seed),
                             .rows = std::exchange(place.served, 0)});
  }
  dataset.row_seed = seed;
  dataset.seq_len = options.seq_len;
}

DatasetFate cause_of_new_start(const StagedDataset& before, const StagedDataset& now) {
  if (!are_alike(before.description, now.description, ", BOS ")) {
    return DatasetFate::kHasOtherSplit;
  }
  const auto is_whole = [](const StagedDataset& dataset) { return dataset.description.find("over-long") != std::string::npos; };
  const bool has_other_rows = is_whole(before) && is_whole(now) && before.seq_len != now.seq_len;
  return has_other_rows ? DatasetFate::kHasOtherLength : DatasetFate::kHasOtherPacking;
}

}  // namespace

std::uint64_t first_document_seed(std::uint64_t seed, std::size_t index) {
  return index == 0 ? seed : stream_key(seed, fmt::format("corpus {}", index));
}

bool is_of_streams(const DataPosition& position) {
  return position.stream.starts_with(kStreamStart);
}

NextStage next_stage(const DataPosition& earlier, const DataPosition& fresh, const DataLoaderOptions& options, StageOptions how) {
  std::vector<StagedDataset> known = known_datasets(earlier);
  NextStage next{.stage = {.first_row = how.is_new_run ? 0 : earlier.rows}, .fates = {}};
  for (StagedDataset dataset : known_datasets(fresh)) {
    const auto same = std::ranges::find_if(
        known, [&](const StagedDataset& other) { return are_alike(other.description, dataset.description, ")"); });
    DatasetFate fate = DatasetFate::kIsNew;
    if (same != known.end() && are_alike(same->description, dataset.description, kSampleStart) && !how.restarts) {
      fate = DatasetFate::kContinues;
      dataset = *same;
      carry_on(dataset, options);
    } else if (same != known.end()) {
      fate = cause_of_new_start(*same, dataset);
      dataset.document_seed = dataset.row_seed = stream_key(same->document_seed, fmt::format("again {}", options.seed));
    }
    if (same != known.end()) {
      known.erase(same);
    }
    next.stage.datasets.push_back(std::move(dataset));
    next.fates.push_back(fate);
  }
  std::ranges::move(known, std::back_inserter(next.stage.datasets));
  for (StagedDataset& dataset : next.stage.datasets) {
    dataset.first_epoch = how.is_new_run ? dataset.place.epoch : dataset.first_epoch;
  }
  return next;
}

}  // namespace rhea
