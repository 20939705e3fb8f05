#include "rhea/data/streaming/streamed_rows.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <limits>
#include <thread>

namespace rhea {
namespace {

struct WindowNumber {
  std::int64_t epoch = 0;
  std::int64_t window = 0;
  bool operator==(const WindowNumber&) const = default;
};

std::vector<StreamWindow> windows_in(const FileStream& stream, const DataLoaderOptions& options, std::int64_t epoch) {
  const std::uint64_t key = stream_key(options.seed, fmt::format("order of files {}", epoch));
  return stream.windows(options.shuffle ? std::optional(key) : std::nullopt);
}

// Prepares a window on a thread, which its destructor or the loader's token stops.
class WindowJob {
 public:
  WindowJob(WindowNumber number, std::shared_ptr<const FileStream> stream, FileStream::Request request,
            const std::stop_token& stop)
      : number_(number),
        task_([stream = std::move(stream), request = std::move(request)](const std::stop_token& own) {
          return stream->open(request, own);
        }),
        corpus_(task_.get_future().share()),
        thread_([this](const std::stop_token& own) { task_(own); }),
        forward_(stop, [source = thread_.get_stop_source()]() mutable { source.request_stop(); }) {}

  [[nodiscard]] WindowNumber number() const { return number_; }
  [[nodiscard]] std::shared_ptr<const TokenCorpus> wait() const { return corpus_.get(); }
  [[nodiscard]] bool has_failed() const {
    try {
      return corpus_.wait_for(std::chrono::seconds(0)) == std::future_status::ready && corpus_.get() == nullptr;
    } catch (const Error&) {
      return true;
    }
  }

 private:
  WindowNumber number_;
  std::packaged_task<std::shared_ptr<const TokenCorpus>(const std::stop_token&)> task_;
  std::shared_future<std::shared_ptr<const TokenCorpus>> corpus_;
  std::jthread thread_;
  std::stop_callback<std::function<void()>> forward_;
};

class StreamedRows final : public RowSource {
 public:
  StreamedRows(std::shared_ptr<const FileStream> stream, DataLoaderOptions options, std::stop_token stop)
      : stream_(std::move(stream)), options_(std::move(options)), stop_(std::move(stop)) {}

  [[nodiscard]] RowPlace place() const override {
    RowPlace place = rows_ != nullptr ? rows_->place() : start_;
    place.epoch = number_.epoch;
    place.window = number_.window;
    return place;
  }

  void seek(const RowPlace& place) override {
    const bool is_past_end = options_.epochs > 0 && place.epoch + (place.window > 0 ? 1 : 0) > options_.epochs;
    if (is_past_end || place.window >= std::ssize(windows_of(place.epoch))) {
      fail("data position: the stream has no window {} in epoch {}", place.window, place.epoch);
    }
    number_ = {.epoch = place.epoch, .window = place.window};
    start_ = {.document = place.document, .token = place.token, .served = place.served};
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

  [[nodiscard]] std::vector<StreamWindow> windows_of(std::int64_t epoch) const { return windows_in(*stream_, options_, epoch); }

  [[nodiscard]] WindowNumber after(WindowNumber number) const {
    if (number.window + 1 < std::ssize(windows_of(number.epoch))) {
      return {.epoch = number.epoch, .window = number.window + 1};
    }
    return {.epoch = number.epoch + 1};
  }

  [[nodiscard]] std::optional<WindowNumber> before(WindowNumber number) const {
    if (number.window > 0) {
      return WindowNumber{.epoch = number.epoch, .window = number.window - 1};
    }
    if (number.epoch == 0) {
      return std::nullopt;
    }
    return WindowNumber{.epoch = number.epoch - 1, .window = std::ssize(windows_of(number.epoch - 1)) - 1};
  }

  // Other ranks and the last checkpoint may be a little behind, so the two windows before it stay in the cache.
  [[nodiscard]] std::unique_ptr<WindowJob> start_job(WindowNumber number, bool is_urgent) const {
    const auto files_of = [this](WindowNumber of) { return windows_of(of.epoch).at(static_cast<std::size_t>(of.window)); };
    FileStream::Request request{.window = files_of(number), .neighbors = {files_of(after(number))}, .is_urgent = is_urgent};
    for (auto earlier = before(number); earlier && request.neighbors.size() < 3; earlier = before(*earlier)) {
      request.neighbors.push_back(files_of(*earlier));
    }
    return std::make_unique<WindowJob>(number, stream_, std::move(request), stop_);
  }

  // A window that failed long before it is needed gets another try.
  std::shared_ptr<const TokenCorpus> wait_for_window() {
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
    DataLoaderOptions options = options_;
    options.epochs = 1;
    options.seed = stream_key(options_.seed, fmt::format("window {} {}", number_.epoch, number_.window));
    auto rows = build_rows(FramedDocuments(wait_for_window(), options), options);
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
  const bool has_begun = place.document > 0 || place.token > 0 || place.served > 0;
  return static_cast<std::size_t>(place.window) + (has_begun ? 1 : 0);
}

std::string describe_files_read(const FileStream& stream, const DataLoaderOptions& options, const RowPlace& place) {
  std::vector<StreamWindow> windows = windows_in(stream, options, /*epoch=*/0);
  windows.resize(std::min(windows.size(), windows_read(place)));
  return stream.identity_of(windows);
}

}  // namespace rhea
