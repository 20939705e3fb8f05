#include "rhea/data/token_files/token_corpus.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/token_files/token_file.h"

#include <algorithm>

namespace rhea {

TokenSpan::TokenSpan(const std::byte* first, std::int64_t count, std::size_t bytes_per_token) {
  if (bytes_per_token == 2) {
    ids_ = std::span(reinterpret_cast<const std::uint16_t*>(first), static_cast<std::size_t>(count));
  } else {
    ids_ = std::span(reinterpret_cast<const std::uint32_t*>(first), static_cast<std::size_t>(count));
  }
}

TokenSpan::TokenSpan(std::uint32_t id, std::size_t bytes_per_token) {
  const auto own = [this](auto number) {
    const auto stored = std::make_shared<const decltype(number)>(number);
    ids_ = std::span(stored.get(), 1);
    owned_ = stored;
  };
  if (bytes_per_token == 2) {
    own(static_cast<std::uint16_t>(id));
  } else {
    own(id);
  }
}

void TokenSpan::copy(std::int64_t first, std::span<std::int64_t> out) const {
  std::visit([&](auto ids) { std::copy_n(ids.begin() + first, out.size(), out.begin()); }, ids_);
}

TokenCorpus::TokenCorpus(std::string name, std::int64_t vocab_size, std::vector<std::unique_ptr<const TokenFile>> files,
                         const IndexCache& cache)
    : name_(std::move(name)), vocab_size_(vocab_size), files_(std::move(files)), first_document_({0}) {
  std::string fingerprints;
  for (const auto& file : files_) {
    first_document_.push_back(first_document_.back() + file->num_documents());
    num_tokens_ += file->num_tokens();
    num_targets_ += file->num_targets();
    fingerprints += fmt::format("{} {} {:x};", file->num_documents(), file->num_tokens(), file->fingerprint());
    if (file->columns().is_weighted()) {
      fingerprints += fmt::format("weights {:x};", file->columns().hash_of_weights());
    }
  }
  fingerprint_ = hash_name(fingerprints);
  index_cache_ = cache.with(fingerprints);
  if (num_tokens_ == 0) {
    fail_usage("{}: the dataset is empty", name_);
  }
  if (num_targets_ == 0) {
    fail_usage("{}: none of the {} tokens is a target to train on", name_, num_tokens_);
  }
}

TokenCorpus::~TokenCorpus() = default;

const EncodingReport& TokenCorpus::report() const {
  return files_.front()->report();  // text has one file
}

std::int64_t TokenCorpus::file_of(std::int64_t document) const {
  return std::upper_bound(first_document_.begin(), first_document_.end(), document) - first_document_.begin() - 1;
}

std::int64_t TokenCorpus::length(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->length(document - first_document_[file]);
}

TokenSpan TokenCorpus::tokens(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->tokens(document - first_document_[file]);
}

TargetSpan TokenCorpus::targets(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->targets(document - first_document_[file]);
}

std::string_view TokenCorpus::columns(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->columns().columns(document - first_document_[file]);
}

double TokenCorpus::weight(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->columns().weight(document - first_document_[file]);
}

const PromptHashes& TokenCorpus::prompt_hashes(std::int64_t document) const {
  const std::int64_t file = file_of(document);
  return files_[file]->columns().hashes(document - first_document_[file]);
}

bool TokenCorpus::holds_indices() const {
  return files_.size() == 1 && files_.front()->holds_indices();
}

bool TokenCorpus::is_weighted() const {
  return std::ranges::any_of(files_, [](const auto& file) { return file->columns().is_weighted(); });
}

}  // namespace rhea
