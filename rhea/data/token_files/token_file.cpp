#include "rhea/data/token_files/token_file.h"

#include "rhea/core/counting_hash.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <stdexcept>

namespace rhea {
namespace {

template <class Number>
std::uint64_t hash_of(std::span<const Number> numbers) {
  return hash_name({reinterpret_cast<const char*>(numbers.data()), numbers.size_bytes()});
}

// The size of the section of targets.
std::uint64_t bytes_of_bits(std::uint64_t count) {
  return padded_to_8((count + 7) / 8);
}

std::vector<std::int64_t> with_tokens_and_hash(std::vector<std::int64_t> bounds) {
  std::int64_t tokens = 0;
  for (std::size_t i = 0; i < bounds.size(); i += 2) {
    tokens += bounds[i + 1] - bounds[i];
  }
  const std::uint64_t hash = hash_of<std::int64_t>(bounds);
  bounds.push_back(tokens);
  bounds.push_back(static_cast<std::int64_t>(hash));
  return bounds;
}

}  // namespace

TokenFile::TokenFile(const std::filesystem::path& path, std::uint64_t key, DocumentColumns columns, const IndexCache& cache)
    : name_(path.string()),
      mapped_(std::make_unique<const MappedFile>(path)),
      verifier_(path, mapped_->bytes(), ChecksummedFile::kCached),
      first_token_(mapped_->bytes().data()),
      columns_(std::move(columns)) {
  const auto bytes = mapped_->bytes();
  TokenFileTrailer trailer;
  if (bytes.size() < sizeof(trailer)) {
    fail("{}: {} bytes are too few for a token file", name_, bytes.size());
  }
  std::memcpy(&trailer, bytes.data() + bytes.size() - sizeof(trailer), sizeof(trailer));
  if (trailer.magic != TokenFileTrailer().magic || trailer.hash != trailer.own_hash()) {
    fail("{}: the end of the file is corrupt", name_);
  }
  if (trailer.version != TokenFileTrailer().version) {
    fail("{}: the file has format version {}; Rhea reads version {}", name_, trailer.version, TokenFileTrailer().version);
  }
  if (trailer.key != key) {
    fail("{}: the file was made from other text, with other options or with another tokenizer", name_);
  }
  const std::uint64_t size = bytes.size();
  const bool plausible = (trailer.bytes_per_token == 2 || trailer.bytes_per_token == 4) && trailer.num_tokens <= size / 2 &&
                         trailer.num_documents <= size / 8 && trailer.num_targets <= trailer.num_tokens;
  const std::uint64_t bounds_at = padded_to_8(trailer.num_tokens * trailer.bytes_per_token);
  const std::uint64_t targets_at = bounds_at + ((trailer.num_documents + 1) * 8);
  const bool has_targets = trailer.num_targets < trailer.num_tokens;
  const std::uint64_t target_bytes = has_targets ? bytes_of_bits(trailer.num_tokens) : 0;
  if (!plausible || targets_at + target_bytes + sizeof(trailer) != size) {
    fail("{}: {} tokens of {} bytes each and {} documents do not fit into a file of {} bytes", name_, trailer.num_tokens,
         trailer.bytes_per_token, trailer.num_documents, size);
  }
  bounds_ = {reinterpret_cast<const std::int64_t*>(bytes.data() + bounds_at), trailer.num_documents + 1};
  if (has_targets) {
    target_bits_ = reinterpret_cast<const std::uint8_t*>(bytes.data() + targets_at);
  }
  stored_tokens_ = static_cast<std::int64_t>(trailer.num_tokens);
  verify(trailer, cache);
  if (!columns_.fits(static_cast<std::int64_t>(trailer.num_documents))) {
    fail("{}: the file of its columns has another number of documents", name_);
  }
  bytes_per_token_ = trailer.bytes_per_token;
  num_documents_ = static_cast<std::int64_t>(trailer.num_documents);
  num_tokens_ = stored_tokens_;
  num_targets_ = static_cast<std::int64_t>(trailer.num_targets);
  fingerprint_ = trailer.bounds_hash ^ trailer.targets_hash;
  report_ = {static_cast<std::int64_t>(trailer.changed_texts), static_cast<std::int64_t>(trailer.rows_without_target),
             static_cast<std::int64_t>(trailer.rows_without_mask)};
}

void TokenFile::verify(const TokenFileTrailer& trailer, const IndexCache& cache) const {
  struct Checks {
    std::uint64_t bounds_hash = 0;
    std::uint64_t targets_hash = 0;
    std::int64_t ascending_bounds = 0;
  };
  const Checks checks = cache.value("checks", [&] {
    const std::size_t target_bytes = target_bits_ != nullptr ? bytes_of_bits(trailer.num_tokens) : 0;
    return Checks{.bounds_hash = hash_of(bounds_),
                  .targets_hash = hash_of(std::span(target_bits_, target_bytes)),
                  .ascending_bounds = std::ranges::adjacent_find(bounds_, std::greater_equal<>()) - bounds_.begin()};
  });
  if (checks.bounds_hash != trailer.bounds_hash) {
    fail("{}: the document boundaries are corrupt", name_);
  }
  if (checks.ascending_bounds != std::ssize(bounds_) || bounds_.front() != 0 || bounds_.back() != stored_tokens_) {
    fail("{}: the document boundaries are corrupt: they must ascend from 0 to {}", name_, trailer.num_tokens);
  }
  if (target_bits_ != nullptr && checks.targets_hash != trailer.targets_hash) {
    fail("{}: the loss mask is corrupt", name_);
  }
  if (!cache.stores_results()) {  // the file is small, and can still be replaced without ending the run
    verifier_.verify_all();
  }
}

TokenFile::TokenFile(const std::filesystem::path& path, std::unique_ptr<const MappedFile> file, std::size_t first,
                     std::size_t bytes_per_token, const IndexCache& cache, const IndexCache::Build& find_bounds)
    : name_(path.string()),
      mapped_(std::move(file)),
      verifier_(path, mapped_->bytes(), ChecksummedFile::kShard),
      first_token_(mapped_->bytes().data() + first),
      bytes_per_token_(bytes_per_token),
      stored_tokens_(static_cast<std::int64_t>((mapped_->bytes().size() - first) / bytes_per_token)) {
  index_ = cache.array("documents", [&] {
    if (cache.stores_results()) {
      throw_if_stop_requested();
      log_info("indexing the documents of {}", name_);
    }
    verifier_.verify(mapped_->bytes().data(), mapped_->bytes().size());
    return with_tokens_and_hash(find_bounds());
  });
  const std::int64_t num_bounds = index_.size() - 2;
  num_documents_ = num_bounds / 2;
  num_tokens_ = index_[num_bounds];
  num_targets_ = num_tokens_;
  fingerprint_ = static_cast<std::uint64_t>(index_[num_bounds + 1]);
}

TokenFile::TokenFile(std::int32_t indices, const IndexCache& cache)
    : verifier_({}, {}, ChecksummedFile::kCached),
      first_token_(nullptr),
      bytes_per_token_(cached_token_bytes(indices)),
      num_documents_(indices),
      num_tokens_(indices),
      num_targets_(indices),
      fingerprint_(cache.value("bounds", [indices] { return hash_name_of_counting(static_cast<std::uint32_t>(indices)); })) {}

// Checks the bounds again, because it may be long since they were verified.
TokenFile::Extent TokenFile::extent_of(std::int64_t document) const {
  if (holds_indices()) {
    return {.first = document, .length = 1};
  }
  const std::int64_t begin = bounds_.empty() ? index_[2 * document] : bounds_[document];
  const std::int64_t end = bounds_.empty() ? index_[(2 * document) + 1] : bounds_[document + 1];
  if (begin < 0 || begin >= end || end > stored_tokens_) {
    fail("{}: the boundaries of document {} are corrupt. Remove the folder index/ in dataset.cache_folder", name_, document);
  }
  return {.first = begin, .length = end - begin};
}

TokenSpan TokenFile::tokens(std::int64_t document) const {
  if (holds_indices()) {
    return {static_cast<std::uint32_t>(document), bytes_per_token_};
  }
  const Extent extent = extent_of(document);
  const std::byte* first = first_token_ + (static_cast<std::size_t>(extent.first) * bytes_per_token_);
  if (!bounds_.empty()) {
    verifier_.verify(&bounds_[document], 2 * sizeof(std::int64_t));
  }
  verifier_.verify(first, static_cast<std::size_t>(extent.length) * bytes_per_token_);
  return {first, extent.length, bytes_per_token_};
}

TargetSpan TokenFile::targets(std::int64_t document) const {
  const Extent extent = extent_of(document);
  if (target_bits_ != nullptr) {
    verifier_.verify(target_bits_ + (extent.first / 8), ((extent.first % 8) + extent.length + 7) / 8);
  }
  return {target_bits_, extent.first};
}

TokenFileWriter::TokenFileWriter(const std::filesystem::path& path, std::int64_t vocab_size, std::uint64_t key)
    : file_(path), bytes_per_token_(cached_token_bytes(vocab_size)), key_(key) {}

void TokenFileWriter::append(std::span<const std::int32_t> ids, std::span<const std::uint8_t> targets) {
  if (!targets.empty() && targets.size() != ids.size()) {
    throw std::logic_error("TokenFileWriter::append: expected as many targets as ids");
  }
  append_targets(ids.size(), targets);
  if (bytes_per_token_ == 2) {
    narrow_.assign(ids.begin(), ids.end());
    file_.write(narrow_.data(), narrow_.size() * sizeof(std::uint16_t));
  } else {
    file_.write(ids.data(), ids.size_bytes());
  }
  num_tokens_ += ids.size();
}

// Bits begin with the first token that is not a target.
void TokenFileWriter::append_targets(std::size_t count, std::span<const std::uint8_t> targets) {
  const auto only_read = static_cast<std::size_t>(std::ranges::count(targets, 0));
  num_targets_ += count - only_read;
  if (only_read == 0 && target_bits_.empty()) {
    return;
  }
  if (target_bits_.empty()) {
    target_bits_.assign(num_tokens_ / 8, 0xFF);
    if (num_tokens_ % 8 > 0) {
      target_bits_.push_back(static_cast<std::uint8_t>((1U << (num_tokens_ % 8)) - 1));
    }
  }
  target_bits_.resize((num_tokens_ + count + 7) / 8);
  for (std::size_t i = 0; i < count; ++i) {
    const std::uint64_t bit = num_tokens_ + i;
    if (targets.empty() || targets[i] != 0) {
      target_bits_[bit / 8] |= static_cast<std::uint8_t>(1U << (bit % 8));
    }
  }
}

void TokenFileWriter::end_document() {
  if (num_tokens_ > bounds_.back()) {
    bounds_.push_back(num_tokens_);
  }
}

void TokenFileWriter::close(const EncodingReport& report) {
  end_document();
  const std::uint64_t bytes = num_tokens_ * bytes_per_token_;
  const std::array<char, 8> zeros{};
  file_.write(zeros.data(), padded_to_8(bytes) - bytes);
  file_.write(bounds_.data(), bounds_.size() * sizeof(std::uint64_t));
  if (!target_bits_.empty()) {
    target_bits_.resize(bytes_of_bits(num_tokens_));
    file_.write(target_bits_.data(), target_bits_.size());
  }
  TokenFileTrailer trailer;
  trailer.targets_hash = target_bits_.empty() ? 0 : hash_of(std::span<const std::uint8_t>(target_bits_));
  trailer.changed_texts = static_cast<std::uint64_t>(report.changed_texts);
  trailer.rows_without_target = static_cast<std::uint64_t>(report.rows_without_target);
  trailer.rows_without_mask = static_cast<std::uint64_t>(report.rows_without_mask);
  trailer.num_targets = num_targets_;
  trailer.bytes_per_token = bytes_per_token_;
  trailer.num_tokens = num_tokens_;
  trailer.num_documents = bounds_.size() - 1;
  trailer.key = key_;
  trailer.bounds_hash = hash_of(std::span<const std::uint64_t>(bounds_));
  trailer.hash = trailer.own_hash();
  file_.write(&trailer, sizeof(trailer));
  file_.close();
}

}  // namespace rhea
