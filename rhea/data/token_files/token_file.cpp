#include "rhea/data/token_files/token_file.h"

#include "rhea/core/error.h"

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

}  // namespace

TokenFile::TokenFile(const std::filesystem::path& path, std::uint64_t key, DocumentColumns columns)
    : mapped_(std::make_unique<const MappedFile>(path)), first_token_(mapped_->bytes().data()), columns_(std::move(columns)) {
  const std::string name = path.string();
  const auto bytes = mapped_->bytes();
  TokenFileTrailer trailer;
  if (bytes.size() < sizeof(trailer)) {
    fail("{}: {} bytes are too few for a token file", name, bytes.size());
  }
  std::memcpy(&trailer, bytes.data() + bytes.size() - sizeof(trailer), sizeof(trailer));
  if (trailer.magic != TokenFileTrailer().magic || trailer.hash != trailer.own_hash()) {
    fail("{}: the end of the file is corrupt", name);
  }
  if (trailer.version != TokenFileTrailer().version) {
    fail("{}: the file has format version {}; Rhea reads version {}", name, trailer.version, TokenFileTrailer().version);
  }
  if (trailer.key != key) {
    fail("{}: the file was made from other text, with other options or with another tokenizer", name);
  }
  const std::uint64_t size = bytes.size();
  const bool plausible = (trailer.bytes_per_token == 2 || trailer.bytes_per_token == 4) && trailer.num_tokens <= size / 2 &&
                         trailer.num_documents <= size / 8 && trailer.num_targets <= trailer.num_tokens;
  const std::uint64_t bounds_at = plausible ? padded_to_8(trailer.num_tokens * trailer.bytes_per_token) : 0;
  const std::uint64_t targets_at = bounds_at + (plausible ? (trailer.num_documents + 1) * 8 : 0);
  const bool has_targets = trailer.num_targets < trailer.num_tokens;
  const std::uint64_t target_bytes = plausible && has_targets ? bytes_of_bits(trailer.num_tokens) : 0;
  if (!plausible || targets_at + target_bytes + sizeof(trailer) != size) {
    fail("{}: {} tokens of {} bytes each and {} documents do not fit into a file of {} bytes", name, trailer.num_tokens,
         trailer.bytes_per_token, trailer.num_documents, size);
  }
  bounds_ = {reinterpret_cast<const std::uint64_t*>(bytes.data() + bounds_at), trailer.num_documents + 1};
  if (hash_of(bounds_) != trailer.bounds_hash) {
    fail("{}: the document boundaries are corrupt", name);
  }
  const bool ascending = std::adjacent_find(bounds_.begin(), bounds_.end(), std::greater_equal<>()) == bounds_.end();
  if (!ascending || bounds_.front() != 0 || bounds_.back() != trailer.num_tokens) {
    fail("{}: the document boundaries are corrupt: they must ascend from 0 to {}", name, trailer.num_tokens);
  }
  if (has_targets) {
    target_bits_ = reinterpret_cast<const std::uint8_t*>(bytes.data() + targets_at);
    if (hash_of(std::span(target_bits_, target_bytes)) != trailer.targets_hash) {
      fail("{}: the loss mask is corrupt", name);
    }
  }
  if (!columns_.fits(static_cast<std::int64_t>(trailer.num_documents))) {
    fail("{}: the file of its columns has another number of documents", name);
  }
  bytes_per_token_ = trailer.bytes_per_token;
  num_documents_ = static_cast<std::int64_t>(trailer.num_documents);
  num_tokens_ = static_cast<std::int64_t>(trailer.num_tokens);
  num_targets_ = static_cast<std::int64_t>(trailer.num_targets);
  fingerprint_ = trailer.bounds_hash ^ trailer.targets_hash;
  report_ = {static_cast<std::int64_t>(trailer.changed_texts), static_cast<std::int64_t>(trailer.rows_without_target),
             static_cast<std::int64_t>(trailer.rows_without_mask)};
}

TokenFile::TokenFile(std::unique_ptr<const MappedFile> file, std::size_t first, std::size_t bytes_per_token,
                     std::vector<std::uint64_t> bounds)
    : mapped_(std::move(file)),
      first_token_(mapped_->bytes().data() + first),
      bytes_per_token_(bytes_per_token),
      own_bounds_(std::move(bounds)),
      bounds_(own_bounds_),
      stride_(2),
      num_documents_(std::ssize(own_bounds_) / 2),
      fingerprint_(hash_of(bounds_)) {
  for (std::int64_t i = 0; i < num_documents_; ++i) {
    num_tokens_ += length(i);
  }
  num_targets_ = num_tokens_;
}

TokenSpan TokenFile::tokens(std::int64_t document) const {
  return {first_token_ + static_cast<std::size_t>(begin(document)) * bytes_per_token_, length(document), bytes_per_token_};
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
  const auto is_target = [](std::uint8_t target) { return target != 0; };
  const bool all = std::all_of(targets.begin(), targets.end(), is_target);
  num_targets_ += all ? count : static_cast<std::size_t>(std::count_if(targets.begin(), targets.end(), is_target));
  if (all && target_bits_.empty()) {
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
    if (targets.empty() || is_target(targets[i])) {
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
