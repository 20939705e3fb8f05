#include "rhea/data/loader/data_loader.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/work_meter.h"
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/row_mixture.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/streaming/streamed_rows.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <exception>
#include <iterator>
#include <mutex>
#include <thread>

namespace rhea {
namespace {

// The calling thread then waits when all cores compute. Rows are made steps ahead: if they were missing, cores would be free.
void yield_to_math() {
#ifdef __linux__
  constexpr int kNice = 10;  // of one thread: Linux keeps a priority for each
  setpriority(PRIO_PROCESS, static_cast<id_t>(syscall(SYS_gettid)), kNice);
#endif
}

// A description "12 documents, 593 tokens, ..." without the end that it has in common with the other one.
std::string what_differs(std::string_view one, std::string_view other) {
  const auto common = std::mismatch(one.rbegin(), one.rend(), other.rbegin(), other.rend()).first - one.rbegin();
  const std::size_t end = std::min(one.find(", ", one.size() - common), one.size());
  const bool is_list = std::ranges::none_of(one.substr(end), [](unsigned char c) { return std::isalpha(c) != 0; });
  return std::string(is_list ? one : one.substr(0, end));  // the last numbers of a list belong to it
}

// A key of DataPosition::revisions. A run that was saved without it keeps normalizing weights within each step.
constexpr const char* kWeightNormalization = "weight normalization";

// In a mixture, a corpus counts by its fraction of the rows.
double mean_target_weight(const Corpora& corpora, std::span<const std::unique_ptr<RowSource>> sources,
                          const DataLoaderOptions& options) {
  double weight = 0;
  double targets = 0;
  for (std::size_t i = 0; i < corpora.size(); ++i) {
    const TruncationCounts counts = count_truncation({corpora[i], options}, options);
    const auto rows = static_cast<double>(std::max<std::int64_t>(sources[i]->rows_per_epoch(), 1));
    const double epochs = options.weights.empty() ? 1 : options.weights[i] / rows;
    weight += epochs * counts.kept_weight;
    targets += epochs * static_cast<double>(counts.targets - counts.lost_targets);
  }
  return targets > 0 ? weight / targets : 1;
}

void add_mean_weight(std::vector<Batch>& batches, double mean) {
  for (Batch& batch : batches) {
    for (ExampleRecord& example : batch.examples) {
      example.columns.insert(1, fmt::format("{:?}:{:.17e}{}", kMeanWeightColumn, mean, example.columns == "{}" ? "" : ","));
    }
  }
}

}  // namespace

// Reads steps in a thread of its own, some ahead.
class DataLoader::Prefetcher {
 public:
  explicit Prefetcher(DataLoader& loader) : loader_(loader), thread_([this](const std::stop_token& stop) { work(stop); }) {}

  // Waits for the next step; null when the epochs are over. It is valid until next(), since a deque that grows does not move its
  // elements.
  const Step* peek() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !steps_.empty() || finished_; });
    if (steps_.empty() && error_) {
      std::rethrow_exception(error_);
    }
    return steps_.empty() ? nullptr : &steps_.front();
  }

  // Takes that step.
  std::optional<Step> next() {
    if (peek() == nullptr) {
      return std::nullopt;
    }
    const std::lock_guard lock(mutex_);
    Step step = std::move(steps_.front());
    steps_.pop_front();
    changed_.notify_all();
    return step;
  }

  bool wait_until_idle(std::chrono::milliseconds patience) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, patience, [this] { return finished_ || (holds_step_ && !has_space()); });
  }

 private:
  [[nodiscard]] bool has_space() const { return std::ssize(steps_) < loader_.options_.prefetch; }

  void work(const std::stop_token& stop) {
    yield_to_math();
    std::exception_ptr error;
    try {
      while (!stop.stop_requested()) {
        auto step = loader_.read_step();
        std::unique_lock lock(mutex_);
        holds_step_ = true;
        changed_.notify_all();
        if (!step || !changed_.wait(lock, stop, [this] { return has_space(); })) {
          break;
        }
        holds_step_ = false;
        steps_.push_back(std::move(*step));
        changed_.notify_all();
      }
    } catch (...) {
      error = std::current_exception();
    }
    const std::lock_guard lock(mutex_);
    error_ = error;
    finished_ = true;
    changed_.notify_all();
  }

  DataLoader& loader_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Step> steps_;
  std::exception_ptr error_;
  bool holds_step_ = false;  // that is read, but not yet in steps_
  bool finished_ = false;
  std::jthread thread_;  // last: it uses all others, and ends first
};

DataLoader::DataLoader(const Corpora& corpora, const DataLoaderOptions& options) {
  reset(corpora, options);
}

void DataLoader::reset(const Corpora& corpora, const DataLoaderOptions& options) {
  check(options, corpora.size());
  prefetcher_.reset();
  options_ = options;
  corpora_ = corpora;
  streams_.clear();
  skipped_.clear();
  open_sources({});
}

void DataLoader::unpack() {
  prefetcher_.reset();
  options_.packing = Packing::kNone;
  options_.share_prefixes = false;
  open_sources({});
}

// Leaves the loader at the beginning of its sources.
void DataLoader::open_sources(const DataStage& stage) {
  prefetcher_.reset();
  position_ = {.seq_len = options_.seq_len, .stage = stage};
  if (is_streaming()) {
    open_streams();
  } else {
    open_corpora();
  }
  rows_->begin_at(stage.datasets);
  num_rows_ = stage.first_row + rows_->num_rows(options_.epochs);
}

void DataLoader::open_corpora() {
  packing_summary_.clear();
  std::vector<std::unique_ptr<RowSource>> sources;
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    DataLoaderOptions options = options_of_source(i, position_.stage);
    FramedDocuments documents(corpora_[i], options);
    options.seed = position_.stage.datasets.empty() ? options_.seed : position_.stage.datasets[i].row_seed;
    sources.push_back(build_rows(std::move(documents), options));
    if (const std::string summary = sources.back()->summary(); !summary.empty()) {
      packing_summary_ += fmt::format("{}{}{}", packing_summary_.empty() ? "" : "; ",
                                      corpora_.size() > 1 ? corpora_[i]->name() + ": " : "", summary);
    }
  }
  position_.stream = describe_stream(corpora_, options_);
  if (!corpora_.front()->holds_indices()) {
    position_.revisions[kTokenSamples] = token_samples(corpora_);
  }
  if (std::ranges::any_of(corpora_, &TokenCorpus::is_weighted)) {
    mean_weight_ = mean_target_weight(corpora_, sources, options_);
    position_.revisions[kWeightNormalization] = "dataset mean";
  }
  rows_ = std::make_unique<RowMixture>(std::move(sources), options_.weights);
}

DataLoader::DataLoader(std::shared_ptr<const TokenCorpus> corpus, const DataLoaderOptions& options)
    : DataLoader(Corpora{std::move(corpus)}, options) {}

DataLoader::DataLoader(FileStreams streams, const DataLoaderOptions& options) : options_(options), streams_(std::move(streams)) {
  check(options, streams_.size());
  if (options.split != Split::kAll) {
    fail_usage("data loader: a stream cannot hold out documents");
  }
  open_sources({});
}

// The prefetcher may be waiting for a download.
DataLoader::~DataLoader() {
  stop_streams_.request_stop();
}

DataLoaderOptions DataLoader::options_of_source(std::size_t index, const DataStage& stage) const {
  DataLoaderOptions options = options_;
  options.seed = first_document_seed(options_.seed, index);
  if (index < stage.datasets.size()) {
    options.seed = stage.datasets[index].document_seed;
    options.epochs += options.epochs > 0 ? stage.datasets[index].first_epoch : 0;
  }
  return options;
}

void DataLoader::open_streams() {
  std::vector<std::unique_ptr<RowSource>> sources;
  std::vector<std::string> descriptions;
  for (std::size_t i = 0; i < streams_.size(); ++i) {
    sources.push_back(build_streamed_rows(streams_[i], options_of_source(i, position_.stage), stop_streams_.get_token()));
    descriptions.push_back(streams_[i]->description());
    position_.revisions.merge(streams_[i]->revisions());
  }
  rows_ = std::make_unique<RowMixture>(std::move(sources), options_.weights);
  position_.stream =
      fmt::format("{}, {}, weights {}", fmt::join(descriptions, " and "), describe_order(options_), options_.weights);
}

// A dataset may have got new commits since the position was saved.
void DataLoader::pin_revisions(const DataPosition& position) {
  if (!is_streaming() || position.stream.empty() || position.revisions == position_.revisions) {
    return;
  }
  for (auto& stream : streams_) {
    stream = stream->at(position.revisions);
  }
  open_sources({});
}

std::string DataLoader::hash_of_files_read(const std::vector<RowPlace>& places, const DataStage& stage) const {
  std::string identity = fmt::format("{}, weights {}", describe_order(options_), options_.weights);
  for (std::size_t i = 0; i < streams_.size(); ++i) {
    identity += describe_files_read(*streams_[i], options_of_source(i, stage), places.at(i));
  }
  return fmt::format("{:016x}", xxh64(identity));
}

// So a run that a corrupt file has stopped continues once that file is repaired.
bool DataLoader::differs_only_in_unread_files(const DataPosition& position) const {
  return is_streaming() && position.corpora.size() == streams_.size() &&
         position.files_read == hash_of_files_read(position.corpora, position.stage);
}

void DataLoader::skip_microbatches(std::vector<bool> skipped) {
  if (skipped == skipped_) {
    return;
  }
  if (prefetcher_ != nullptr) {
    seek(position_);  // drops the steps that were read ahead
  }
  skipped_ = std::move(skipped);
}

void DataLoader::prefetch() {
  if (prefetcher_ == nullptr) {
    prefetcher_ = std::make_unique<Prefetcher>(*this);
  }
}

bool DataLoader::wait_until_idle(std::chrono::milliseconds patience) {
  return prefetcher_ == nullptr || prefetcher_->wait_until_idle(patience);
}

std::optional<std::vector<Batch>> DataLoader::next_step() {
  prefetch();
  const WorkScope scope(Work::kData);
  const auto start = std::chrono::steady_clock::now();
  std::optional<Step> step = prefetcher_->next();
  waited_ += std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  if (!step) {
    return std::nullopt;
  }
  if (is_streaming() && !std::ranges::equal(step->next, position_.corpora, {}, windows_read, windows_read)) {
    position_.files_read = hash_of_files_read(step->next, position_.stage);
  }
  position_.corpora = std::move(step->next);
  position_.rows += global_batch_size();
  has_ended_ = step->is_last;
  for (std::size_t m = 0; m < step->batches.size(); ++m) {
    if (skips(m)) {
      step->batches[m] = {};
    }
  }
  if (position_.revisions.contains(kWeightNormalization)) {
    add_mean_weight(step->batches, mean_weight_);
  }
  return std::move(step->batches);
}

std::vector<std::int64_t> DataLoader::next_documents() {
  prefetch();
  std::vector<std::int64_t> documents;
  if (const Step* step = prefetcher_->peek()) {
    for (const Batch& batch : step->batches) {
      std::ranges::transform(batch.examples, std::back_inserter(documents), &ExampleRecord::document);
    }
  }
  return documents;
}

bool DataLoader::skips(std::size_t microbatch) const {
  return microbatch < skipped_.size() && skipped_[microbatch];
}

// Rows of other ranks are skipped. Indices cost nothing to read, and next_documents() needs those of skipped microbatches.
std::optional<DataLoader::Step> DataLoader::read_step() {
  if (rows_->ended()) {
    return std::nullopt;
  }
  const bool reads_all = std::ranges::any_of(corpora_, &TokenCorpus::holds_indices);
  Step step;
  for (std::int64_t m = 0; m < options_.microbatches; ++m) {
    const bool is_skipped = !reads_all && skips(static_cast<std::size_t>(m));
    step.batches.emplace_back();
    for (std::int64_t rank = 0; rank < options_.world; ++rank) {
      if (rank == options_.rank && !is_skipped) {
        step.batches.back() = read_microbatch();
        continue;
      }
      for (std::int64_t row = 0; row < options_.local_batch_size; ++row) {
        rows_->skip_row();
      }
    }
  }
  step.next = rows_->places();
  step.is_last = rows_->ended();
  return step;
}

Batch DataLoader::read_microbatch() {
  Batch batch;
  batch.rows = options_.local_batch_size;
  batch.seq_len = options_.seq_len;
  batch.share_prefixes = options_.share_prefixes;
  const auto size = static_cast<std::size_t>(batch.rows * batch.seq_len);
  batch.tokens.resize(size);
  batch.labels.resize(size);
  batch.example_of.resize(size, -1);
  batch.is_weighted = std::ranges::any_of(corpora_, &TokenCorpus::is_weighted);
  batch.document_starts.resize(options_.document_mask ? size : 0);
  for (std::int64_t row = 0; row < batch.rows; ++row) {
    rows_->read_row(batch, row);
  }
  return batch;
}

std::vector<RowPlace> DataLoader::places_of(const DataPosition& position) const {
  const bool is_beginning = position.rows == 0 && position.stage.datasets.empty();
  return is_beginning ? std::vector<RowPlace>(corpora_.size() + streams_.size()) : position.corpora;
}

void DataLoader::enter_stage(const DataStage& stage) {
  if (!stage.datasets.empty() && stage.datasets.size() < corpora_.size() + streams_.size()) {
    fail("data position: its stage has only {} datasets", stage.datasets.size());
  }
  if (stage != position_.stage) {
    open_sources(stage);
  }
}

std::vector<DatasetFate> DataLoader::begin_stage(const DataPosition& earlier, StageOptions how) {
  if (!how.restarts && is_of_streams(earlier)) {
    pin_revisions(earlier);
  }
  enter_stage({});
  const DataPosition fresh{.seq_len = options_.seq_len, .stream = position_.stream, .revisions = position_.revisions};
  auto [stage, fates] = next_stage(earlier, fresh, options_, how);
  open_sources(stage);
  DataPosition position = position_;
  std::ranges::transform(std::span(stage.datasets).first(fates.size()), std::back_inserter(position.corpora),
                         &StagedDataset::place);
  rows_->seek(position.corpora);
  position.corpora = rows_->recounted_places();
  for (std::size_t i = 0; i < fates.size(); ++i) {
    position.stage.datasets[i].place = position.corpora[i];
  }
  position.rows = stage.first_row;
  position.files_read = is_streaming() ? hash_of_files_read(position.corpora, stage) : "";
  seek(std::move(position));
  return fates;
}

void DataLoader::seek(DataPosition position) {
  pin_revisions(position);
  if (position.stream.empty()) {
    position.stream = position_.stream;
    position.revisions = position_.revisions;
  }
  if (position.stream != position_.stream && differs_only_in_unread_files(position)) {
    warn_about("data",
               "files that training has not reached have changed since this run was saved; it continues with their new contents");
    position.stream = position_.stream;
  }
  if (position.stream != position_.stream) {
    fail(
        "the data or their settings have changed since this run was saved. To continue with the new data, from their beginning, "
        "add checkpoint.exclude_from_loading=data; for another run, choose another job.dump_folder. If other files of a folder "
        "are read now, name the earlier ones in dataset.path instead. Saved: {}. Now: {}",
        what_differs(position.stream, position_.stream), what_differs(position_.stream, position.stream));
  }
  const std::vector<RowPlace> places = places_of(position);
  // Rows of an epoch that were served in shuffled order cannot be cut otherwise afterwards.
  const bool mid_epoch = std::any_of(places.begin(), places.end(), [](const RowPlace& place) { return place.served > 0; });
  if (mid_epoch && position.seq_len != options_.seq_len) {
    fail(
        "training.seq_len cannot change from {0} to {1} in the middle of a shuffled epoch. Restore training.seq_len={0}, or "
        "start from the beginning of the data (checkpoint.exclude_from_loading=data)",
        position.seq_len, options_.seq_len);
  }
  prefetcher_.reset();
  const DataPosition before = position_;
  try {
    enter_stage(position.stage);
    rows_->seek(places);
  } catch (const Error&) {
    enter_stage(before.stage);
    rows_->seek(places_of(before));  // some corpora may have moved, and steps that were prepared are gone
    position_ = before;
    throw;
  }
  position.revisions.erase(kTokenSamples);
  position.revisions.insert(position_.revisions.extract(kTokenSamples));
  position_ = std::move(position);
  position_.seq_len = options_.seq_len;
  has_ended_ = rows_->ended();
}

void DataLoader::seek_same_point(const DataPosition& position) {
  pin_revisions(position);
  prefetcher_.reset();
  enter_stage(position.stage);
  rows_->seek_same_point(places_of(position), is_streaming());
  position_.corpora = rows_->places();
  position_.rows = position.rows;
  if (is_streaming()) {
    position_.files_read = hash_of_files_read(position_.corpora, position_.stage);
  }
  has_ended_ = rows_->ended();
}

std::optional<std::int64_t> DataLoader::steps_left() const {
  if (options_.epochs == 0) {
    return std::nullopt;
  }
  if (is_streaming()) {
    return has_ended_ ? std::optional<std::int64_t>(0) : std::nullopt;
  }
  const std::int64_t rows = std::max<std::int64_t>(num_rows_ - position_.rows, 0);
  return (rows + global_batch_size() - 1) / global_batch_size();
}

DataLoaderOptions with_framing(DataLoaderOptions options, const Tokenizer& tokenizer, FramingOptions framing) {
  options.bos_id = framing.add_bos ? tokenizer.bos_id() : std::nullopt;
  options.eos_id = framing.add_eos ? tokenizer.eos_id() : std::nullopt;
  if (framing.add_bos && !options.bos_id) {
    fail_usage("the tokenizer has no BOS token; set dataset.add_bos=false");
  }
  if (framing.add_eos && !options.eos_id) {
    fail_usage("the tokenizer has no EOS token; set dataset.add_eos=false");
  }
  return options;
}

std::unique_ptr<DataLoader> build_validation_loader(const Corpora& corpora, const Tokenizer& tokenizer, FramingOptions framing,
                                                    DataLoaderOptions options) {
  options.epochs = 1;
  options.shuffle = false;
  options.microbatches = 1;
  options.weights = {};
  return std::make_unique<DataLoader>(corpora, with_framing(std::move(options), tokenizer, framing));
}

}  // namespace rhea
