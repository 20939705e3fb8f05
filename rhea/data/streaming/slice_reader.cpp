#include "rhea/data/streaming/slice_reader.h"

#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/hub/remote_file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <exception>
#include <fstream>

namespace rhea {
namespace {

// The stored bytes of a file, and the slice that is being read.
class SlicedFile {
 public:
  explicit SlicedFile(const ListedFile& listed) : source_(listed.file) {
    if (listed.hub != nullptr && !std::filesystem::exists(source_.path)) {
      remote_.emplace(*listed.hub, source_.path);
      source_.path = listed.hub->repository_path(source_.path);  // for messages
      return;
    }
    local_.open(source_.path, std::ios::binary);
    if (!local_) {
      const int code = errno;
      fail_io(code, fmt::format("{}: cannot be opened: {}", source_.path.string(), std::strerror(code)));
    }
  }

  [[nodiscard]] const SourceFile& source() const { return source_; }
  [[nodiscard]] const FileSlice& slice() const { return slice_; }
  [[nodiscard]] std::uint64_t position() const { return position_; }  // after the last read

  void select(const FileSlice& slice, WindowWork& work) {
    slice_ = slice;
    work_ = &work;
  }

  void read(std::uint64_t offset, std::span<char> out) {
    try {
      work_->throw_if_stopped();
      if (remote_) {
        remote_->read(offset, out, work_->stop.get_token());
      } else if (!local_.seekg(static_cast<std::streamoff>(offset)).read(out.data(), std::ssize(out))) {
        fail("{}: cannot be read at byte {}. Has it changed since the run began?", source_.path.string(), offset);
      }
    } catch (const Error&) {
      failure_ = std::current_exception();
      throw;
    }
    work_->bytes_read += out.size();
    position_ = offset + out.size();
  }

  // Arrow reports a failed or stopped read as a corrupt file.
  void rethrow_failure() const {
    if (failure_) {
      std::rethrow_exception(failure_);
    }
  }

 private:
  SourceFile source_;
  std::optional<RemoteFile> remote_;
  std::ifstream local_;
  FileSlice slice_;
  WindowWork* work_ = nullptr;
  std::uint64_t position_ = 0;
  std::exception_ptr failure_;
};

// No read crosses a possible end of a slice, so a record's slice depends neither on buffer sizes nor on the network.
class AlignedStream final : public ByteStream {
 public:
  explicit AlignedStream(SlicedFile& file) : file_(&file) {}

  std::size_t read(std::span<char> out) override {
    const std::uint64_t offset = file_->position();
    const auto count =
        std::min<std::uint64_t>({out.size(), kSliceAlignment - (offset % kSliceAlignment), file_->source().size - offset});
    file_->read(offset, out.first(count));
    return count;
  }

 private:
  SlicedFile* file_;
};

class SequentialSlices final : public RecordFilter {
 public:
  explicit SequentialSlices(SlicedFile& file)
      : RecordFilter(open_stored_records(file.source(), std::make_unique<AlignedStream>(file))), file_(&file) {}

  bool next(std::string& json) override {
    while (!has_pending_ || file_->position() <= file_->slice().begin) {
      has_pending_ = source().next(pending_);
      if (!has_pending_) {
        return false;
      }
    }
    if (file_->position() > file_->slice().end) {
      return false;
    }
    json.swap(pending_);
    has_pending_ = false;
    return true;
  }

 private:
  SlicedFile* file_;
  std::string pending_;  // the record that was read last; it may belong to a later slice
  bool has_pending_ = false;
};

class ParquetSlices final : public RecordReader {
 public:
  ParquetSlices(SlicedFile& file, const std::string& column, const ReadOptions& rules) : file_(&file) {
    const auto read = [&file](std::uint64_t offset, std::span<char> out) { file.read(offset, out); };
    const auto first_row = [this](std::int64_t num_rows) {
      num_rows_ = num_rows;
      row_ = row_at(file_->slice().begin);
      return row_;
    };
    const ParquetInput input{.size = file.source().size, .read = read, .first_row = first_row};
    records_ = open_in_arrow_module(file.source(), column, &input, rules);
  }

  bool next(std::string& json) override {
    const bool is_last = file_->slice().end == file_->source().size;  // reads on, so that a wrong row count is noticed
    if (!is_last && row_ >= row_at(file_->slice().end)) {
      return false;
    }
    ++row_;
    return records_->next(json);
  }

  [[nodiscard]] std::string place() const override { return records_->place(); }
  [[nodiscard]] std::vector<std::string> warnings() const override { return records_->warnings(); }

 private:
  [[nodiscard]] std::int64_t row_at(std::uint64_t byte) const {
    return static_cast<std::int64_t>(static_cast<__uint128_t>(num_rows_) * byte / file_->source().size);
  }

  SlicedFile* file_;
  std::int64_t num_rows_ = 0;
  std::int64_t row_ = 0;
  std::unique_ptr<RecordReader> records_;
};

class SliceDocuments final : public SliceReader {
 public:
  SliceDocuments(const ListedFile& listed, const StreamOptions& options) : file_(listed), options_(&options) {}

  [[nodiscard]] bool can_reach(const FileSlice& slice) const override {
    return is_parquet() ? slice.begin == file_.slice().end : slice.begin >= file_.slice().end;
  }

  void select(const FileSlice& slice, WindowWork& work) override { file_.select(slice, work); }

  bool next(DocumentPart& part) override {
    try {
      if (documents_ == nullptr) {
        documents_ = open_text_field(file_.source(), options_->sources, options_->rules,
                                     [this](const std::string& column) { return open(column); });
      }
      return documents_->next(part);
    } catch (const Error&) {
      file_.rethrow_failure();
      throw;
    }
  }

  [[nodiscard]] std::vector<std::string> warnings() const override {
    return documents_ != nullptr ? documents_->warnings() : std::vector<std::string>();
  }

 private:
  [[nodiscard]] bool is_parquet() const { return file_.source().kind == SourceKind::kParquet; }

  std::unique_ptr<RecordReader> open(const std::string& column) {
    if (is_parquet()) {
      return std::make_unique<ParquetSlices>(file_, column, options_->rules);
    }
    return std::make_unique<SequentialSlices>(file_);
  }

  SlicedFile file_;
  const StreamOptions* options_;
  std::unique_ptr<DocumentReader> documents_;
};

}  // namespace

void WindowWork::throw_if_stopped() const {
  throw_if_stop_requested();
  if (stop.stop_requested()) {
    throw Stopped("the data is no longer needed");
  }
}

std::unique_ptr<SliceReader> open_slice_reader(const FileStream& stream, std::size_t file) {
  return std::make_unique<SliceDocuments>(stream.files()[file], stream.options());
}

}  // namespace rhea
