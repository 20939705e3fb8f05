// Files compressed with gzip, Zstandard or bzip2. Each is one member or several (streams, frames), one after the other.
#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/input_buffer.h"

#include <bzlib.h>
#include <zlib.h>
#include <zstd.h>

#include <new>
#include <string>

namespace rhea {
namespace {

// What one call of a library did.
struct Step {
  std::size_t used = 0, written = 0;  // bytes of the input and of the output
  bool ends_member = false;
  std::string_view error = {};
};

// Calls the library with a z_stream or a bz_stream: their members have the same names.
template <class Stream, class Call>
Step call_with(Stream& stream, std::string_view in, std::span<char> out, const Call& call) {
  stream.next_in = reinterpret_cast<decltype(stream.next_in)>(const_cast<char*>(in.data()));
  stream.avail_in = static_cast<unsigned>(in.size());
  stream.next_out = reinterpret_cast<decltype(stream.next_out)>(out.data());
  const auto capacity = static_cast<unsigned>(std::min<std::size_t>(out.size(), 1U << 30));
  stream.avail_out = capacity;
  call();
  return {in.size() - stream.avail_in, capacity - stream.avail_out};
}

class Gzip {
 public:
  static constexpr std::string_view kName = "gzip";
  Gzip() {
    constexpr int kGzipOnly = 15 + 16;
    if (inflateInit2(&zlib_, kGzipOnly) != Z_OK) {
      throw std::bad_alloc();
    }
  }
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;
  ~Gzip() { inflateEnd(&zlib_); }

  Step decompress(std::string_view in, std::span<char> out) {
    // Zeros may follow the last member: tapes have them.
    if (const std::size_t zeros = std::min(in.find_first_not_of('\0'), in.size()); after_member_ && zeros > 0) {
      return {.used = zeros, .ends_member = true};
    }
    int status = Z_OK;
    Step step = call_with(zlib_, in, out, [&] { status = inflate(&zlib_, Z_NO_FLUSH); });
    step.ends_member = after_member_ = status == Z_STREAM_END;
    if (step.ends_member) {
      inflateReset(&zlib_);
    } else if (status != Z_OK && status != Z_BUF_ERROR) {
      step.error = zlib_.msg != nullptr ? zlib_.msg : "not gzip";
    }
    return step;
  }

 private:
  z_stream zlib_{};
  bool after_member_ = false;
};

class Bzip2 {
 public:
  static constexpr std::string_view kName = "bzip2";
  Bzip2() { begin(); }
  Bzip2(const Bzip2&) = delete;
  Bzip2& operator=(const Bzip2&) = delete;
  ~Bzip2() { BZ2_bzDecompressEnd(&bzip2_); }

  Step decompress(std::string_view in, std::span<char> out) {
    int status = BZ_OK;
    Step step = call_with(bzip2_, in, out, [&] { status = BZ2_bzDecompress(&bzip2_); });
    step.ends_member = status == BZ_STREAM_END;
    if (step.ends_member) {
      BZ2_bzDecompressEnd(&bzip2_);
      begin();
    } else if (status != BZ_OK) {
      step.error = status == BZ_DATA_ERROR_MAGIC ? "not bzip2" : "wrong bits";
    }
    return step;
  }

 private:
  void begin() {
    bzip2_ = {};
    if (BZ2_bzDecompressInit(&bzip2_, /*verbosity=*/0, /*small=*/0) != BZ_OK) {
      throw std::bad_alloc();
    }
  }

  bz_stream bzip2_{};
};

class Zstandard {
 public:
  static constexpr std::string_view kName = "Zstandard";

  Step decompress(std::string_view in, std::span<char> out) {
    ZSTD_inBuffer from = {in.data(), in.size(), 0};
    ZSTD_outBuffer to = {out.data(), out.size(), 0};
    const std::size_t missing = ZSTD_decompressStream(zstd_.get(), &to, &from);
    return {from.pos, to.pos, missing == 0, ZSTD_isError(missing) ? ZSTD_getErrorName(missing) : ""};
  }

 private:
  std::unique_ptr<ZSTD_DStream, decltype(&ZSTD_freeDStream)> zstd_{ZSTD_createDStream(), &ZSTD_freeDStream};
};

template <class Format>
class DecompressingStream : public ByteStream {
 public:
  DecompressingStream(const std::filesystem::path& path, std::unique_ptr<ByteStream> stored)
      : path_(path.string()), input_(std::move(stored)) {}

  std::size_t read(std::span<char> out) override {
    Step step;
    while (step.written == 0) {
      if (!may_hold_output_ && !input_.refill()) {
        if (!complete_) {
          fail("{}: the {} data ends too early, at byte {}: the file was cut short", path_, Format::kName, input_.offset());
        }
        return 0;
      }
      step = format_.decompress(input_.rest(), out);
      input_.use(step.used);
      if (!step.error.empty()) {
        fail("{}: broken {} data near byte {}: {}", path_, Format::kName, input_.offset(), step.error);
      }
      complete_ = step.ends_member;
      may_hold_output_ = !complete_ && step.written == out.size();
    }
    return step.written;
  }

 private:
  std::string path_;
  InputBuffer input_;
  Format format_;
  bool complete_ = false;  // all members so far
  bool may_hold_output_ = false;
};

}  // namespace

bool is_compressed_suffix(std::string_view suffix) {
  const std::string lower = lower_case(std::string(suffix));
  return lower == ".gz" || lower == ".dz" || lower == ".zst" || lower == ".zstd" || lower == ".bz2";
}

std::unique_ptr<ByteStream> decompress_stream(const std::filesystem::path& path, std::unique_ptr<ByteStream> stored) {
  const std::string suffix = lower_case(path.extension().string());
  if (suffix == ".zst" || suffix == ".zstd") {
    return std::make_unique<DecompressingStream<Zstandard>>(path, std::move(stored));
  }
  if (suffix == ".bz2") {
    return std::make_unique<DecompressingStream<Bzip2>>(path, std::move(stored));
  }
  return std::make_unique<DecompressingStream<Gzip>>(path, std::move(stored));
}

}  // namespace rhea
