#include "rhea/data/streaming/streamed_rows.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/random.h"
#include "rhea/data/streaming/window_cache.h"
#include "rhea/data/streaming/window_plan.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <limits>
#include <map>

namespace rhea {
namespace {

struct WindowNumber {
  std::int64_t epoch = 0;
  std::int64_t window = 0;
  bool operator==(const WindowNumber&) const = default;
};

WindowPlan plan_of_epoch(const FileStream& stream, const DataLoaderOptions& options, std::int64_t epoch) {
  const std::uint64_t key = stream_key(options.seed, fmt::format("order of files {}", epoch));
  return {stream, options.shuffle ? std::optional(key) : std::nullopt};
}

// Prepares a window on a thread, which its destructor or the loader's token stops.
class WindowJob {
 public:
  WindowJob(WindowNumber number, StreamWindow window, WindowCache& cache, bool is_urgent, const std::stop_token& stop)
      : number_(number), window_(std::move(window)), cache_(&cache), forward_(stop, [this] { work_.stop.request_stop(); }) {
    work_.is_urgent = is_urgent;
    corpus_ = std::async(std::launch::async, [this] { return cache_->open(window_, work_); }).share();
  }
  WindowJob(const WindowJob&) = delete;
  WindowJob& operator=(const WindowJob&) = delete;
  ~WindowJob() {
    work_.stop.request_stop();
    corpus_.wait();
  }

  [[nodiscard]] WindowNumber number() const { return number_; }

  std::shared_ptr<const TokenCorpus> wait() {
    constexpr std::chrono::seconds kFirstPause(2);
    constexpr std::chrono::seconds kLongestPause(30);
    work_.is_urgent = true;
    for (auto pause = kFirstPause; corpus_.wait_for(pause) != std::future_status::ready;
         pause = std::min(2 * pause, kLongestPause)) {
      // Ranks other than 0 log only warnings, and rank 0 may have a cache of its own.
      const bool holds_up_rank_0 = log_rank() != 0 && work_.has_begun && pause == kLongestPause;
      log_line(holds_up_rank_0 ? LogLevel::kWarning : LogLevel::kInfo,
               "waiting for data: " + cache_->progress_of(window_, work_));
    }
    return corpus_.get();
  }

  [[nodiscard]] bool has_failed() const {
    try {
      if (corpus_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
        corpus_.get();
      }
      return false;
    } catch (const Error&) {
      return true;
    }
  }

 private:
  WindowNumber number_;
  StreamWindow window_;
  WindowCache* cache_;
  WindowWork work_;
  std::stop_callback<std::function<void()>> forward_;
  std::shared_future<std::shared_ptr<const TokenCorpus>> corpus_;
};

class StreamedRows final : public RowSource {
 public:
  StreamedRows(std::shared_ptr<const FileStream> stream, DataLoaderOptions options, std::stop_token stop)
      : stream_(std::move(stream)),
        options_(std::move(options)),
        stop_(std::move(stop)),
        cache_(*stream_, options_.shuffle ? std::optional(options_.seed) : std::nullopt) {}

  [[nodiscard]] RowPlace place() const override {
    RowPlace place = rows_ != nullptr ? rows_->place() : start_;
    place.epoch = number_.epoch;
    place.window = number_.window;
    return place;
  }

  void seek(const RowPlace& place) override {
    const bool is_past_end = options_.epochs > 0 && place.epoch + (place.window > 0 ? 1 : 0) > options_.epochs;
    if (is_past_end || find_window({.epoch = place.epoch, .window = place.window}) == nullptr) {
      fail("data position: the stream has no window {} in epoch {}", place.window, place.epoch);
    }
    number_ = {.epoch = place.epoch, .window = place.window};
    start_ = {.document = place.document, .token = place.token, .served = place.served, .earlier = place.earlier};
    rows_.reset();
  }

  [[nodiscard]] bool ended() const override { return is_after_end(number_); }

  void skip_row() override {
    if (!ended()) {
      current().skip_row();
      advance();
    }
  }

  void read_row(Batch& batch, std::int64_t row) override {
    if (ended()) {
      std::fill_n(batch.tokens.begin() + (row * batch.seq_len), batch.seq_len, options_.eos_id.value_or(0));
      std::fill_n(batch.labels.begin() + (row * batch.seq_len), batch.seq_len, kIgnoredLabel);
      return;
    }
    current().read_row(batch, row);
    advance();
  }

  [[nodiscard]] std::int64_t rows_per_epoch() const override { return 0; }  // unknown

 private:
  [[nodiscard]] bool is_after_end(WindowNumber number) const { return options_.epochs > 0 && number.epoch >= options_.epochs; }

  const StreamWindow* find_window(WindowNumber number) {
    if (!plans_.contains(number.epoch)) {
      std::erase_if(plans_, [this](const auto& plan) { return plan.first != number_.epoch; });
      plans_.emplace(number.epoch, plan_of_epoch(*stream_, options_, number.epoch));
    }
    return plans_.at(number.epoch).find(static_cast<std::size_t>(number.window));
  }

  WindowNumber after(WindowNumber number) {
    const WindowNumber next{.epoch = number.epoch, .window = number.window + 1};
    return find_window(next) != nullptr ? next : WindowNumber{.epoch = number.epoch + 1};
  }

  std::unique_ptr<WindowJob> start_job(WindowNumber number, bool is_urgent) {
    return std::make_unique<WindowJob>(number, *find_window(number), cache_, is_urgent, stop_);
  }

  // A window that failed long before it is needed gets another try.
  std::shared_ptr<const TokenCorpus> wait_for_window() {
    cache_.pin(*find_window(number_));
    cache_.pin(*find_window(after(number_)));
    if (next_ != nullptr && next_->number() == number_ && !next_->has_failed()) {
      return std::exchange(next_, nullptr)->wait();
    }
    if (next_ != nullptr && next_->number() != after(number_)) {
      next_.reset();
    }
    return start_job(number_, /*is_urgent=*/true)->wait();
  }

  RowSource& current() {
    if (rows_ != nullptr) {
      return *rows_;
    }
    auto corpus = wait_for_window();
    while (corpus == nullptr) {  // never an epoch's last window
      number_ = after(number_);
      corpus = wait_for_window();
    }
    DataLoaderOptions options = options_;
    options.epochs = 1;
    options.seed = stream_key(options_.seed, fmt::format("window {} {}", number_.epoch, number_.window));
    auto rows = build_rows(FramedDocuments(corpus, options), options);
    rows->seek(start_);
    rows_ = std::move(rows);
    if (next_ == nullptr && !is_after_end(after(number_))) {
      next_ = start_job(after(number_), /*is_urgent=*/false);
    }
    return *rows_;
  }

  void advance() {
    if (rows_->ended()) {
      number_ = after(number_);
      start_ = {};
      rows_.reset();
    }
  }

  std::shared_ptr<const FileStream> stream_;
  DataLoaderOptions options_;
  std::stop_token stop_;
  WindowCache cache_;
  std::map<std::int64_t, WindowPlan> plans_;  // of the current epoch and one more
  WindowNumber number_;
  RowPlace start_;  // in that window, until it is open
  std::unique_ptr<RowSource> rows_;
  std::unique_ptr<WindowJob> next_;
};

}  // namespace

std::unique_ptr<RowSource> build_streamed_rows(std::shared_ptr<const FileStream> stream, const DataLoaderOptions& options,
                                               std::stop_token stop) {
  return std::make_unique<StreamedRows>(std::move(stream), options, std::move(stop));
}

std::size_t windows_read(const RowPlace& place) {
  if (place.epoch > 0) {
    return std::numeric_limits<std::size_t>::max();
  }
  const bool has_begun = place.document > 0 || place.token > 0 || place.served > 0 || !place.earlier.empty();
  return static_cast<std::size_t>(place.window) + (has_begun ? 1 : 0);
}

std::string describe_files_read(const FileStream& stream, const DataLoaderOptions& options, const RowPlace& place) {
  WindowPlan plan = plan_of_epoch(stream, options, /*epoch=*/0);
  std::vector<StreamWindow> windows;
  while (windows.size() < windows_read(place) && plan.find(windows.size()) != nullptr) {
    windows.push_back(*plan.find(windows.size()));
  }
  return stream.identity_of(windows);
}

}  // namespace rhea
