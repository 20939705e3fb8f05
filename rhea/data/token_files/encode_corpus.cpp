#include "rhea/data/token_files/encode_corpus.h"

#include "rhea/core/hash.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/utf8.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/token_files/document_columns.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>
#include <utility>

namespace rhea {
namespace {

// Llama 2's kind encodes "word" as it encodes " word" in the middle of a text.
bool begins_texts_with_space(const Tokenizer& tokenizer) {
  const std::vector<std::int32_t> word = tokenizer.encode("a"), words = tokenizer.encode("a a");
  return words.size() == 2 * word.size() && std::equal(word.begin(), word.end(), words.begin()) &&
         std::equal(word.begin(), word.end(), words.begin() + static_cast<std::ptrdiff_t>(word.size()));
}

bool have_common_body(const Envelopes& a, const Envelopes& b) {
  return (a.request && b.request) || (a.reply && b.reply);
}

Envelopes united(const Envelopes& a, const Envelopes& b) {
  return {.request = a.request || b.request, .reply = a.reply || b.reply};
}

// What a thread makes of a bundle of documents.
struct EncodedDocuments {
  std::uint64_t turn = 0;  // of the bundle
  std::vector<std::int32_t> ids = {};
  std::vector<std::uint8_t> targets = {};         // as many as ids, or empty: all are targets
  std::vector<std::size_t> ends = {};             // of documents, in ids
  std::vector<const DocumentPart*> sources = {};  // of each of those documents
  std::vector<PromptHashes> hashes = {};          // likewise
};

// Something to warn of.
struct Finding {
  std::int64_t count = 0;
  std::string example;  // the place of one, or how it begins

  void describe(std::vector<std::string>& sentences, fmt::format_string<const std::int64_t&, const std::string&> sentence) const {
    if (count > 0) {
      sentences.push_back(fmt::format(sentence, count, example));
    }
  }
};

// Threads take bundles of documents in turn, encode them side by side, and write them in the same order.
class Encoding {
 public:
  Encoding(DocumentReader& documents, const Tokenizer& tokenizer, TokenWriter& writer, const EncodingOptions& options)
      : documents_(documents),
        tokenizer_(tokenizer),
        writer_(writer),
        options_(options),
        begins_with_space_(begins_texts_with_space(tokenizer)) {}

  void work() {
    try {
      JsonParser parser;
      std::vector<DocumentPart> bundle;
      for (std::uint64_t turn = 0; take(bundle, turn);) {
        EncodedDocuments encoded{.turn = turn};
        for (DocumentPart& part : bundle) {
          if (options_.format != nullptr) {
            encode_row(part, read_row(parser, part), encoded);
          } else {
            encode_text(part, encoded);
          }
          encoded.sources.resize(encoded.ends.size(), &part);
          encoded.hashes.resize(encoded.ends.size());
        }
        write(encoded);
      }
    } catch (...) {
      const std::lock_guard lock(write_mutex_);
      if (!error_) {
        error_ = std::current_exception();
      }
      failed_ = true;  // the others take no more
      turn_came_.notify_all();
    }
  }

  EncodingReport finish() const {
    if (error_) {
      std::rethrow_exception(error_);
    }
    for (const auto& [file, missing] : missing_in_kept_rows_) {
      if (have_common_body(missing, envelopes_of_files_.at(file))) {
        throw LateEnvelopes(envelopes_of_files_);
      }
    }
    const std::vector<std::string> of_rows = describe_examples();
    if (documents_written_ == 0 && !of_rows.empty()) {
      fail_usage("there is nothing to train on: {}", fmt::join(of_rows, ". "));
    }
    EncodingReport report = {.changed_texts = changed_.count,
                             .rows_without_target = without_target_.count + skipped_.count,
                             .rows_without_mask = without_mask_.count,
                             .warnings = describe_texts()};
    for (const auto& more : {documents_.warnings(), of_rows}) {
      report.warnings.insert(report.warnings.end(), more.begin(), more.end());
    }
    for (const std::string& warning : report.warnings) {
      warn_about("data", "{}", warning);
    }
    return report;
  }

 private:
  bool take(std::vector<DocumentPart>& bundle, std::uint64_t& turn) {
    throw_if_stop_requested();
    constexpr std::size_t kBundleBytes = std::size_t{1} << 20;
    bundle.clear();
    const std::lock_guard lock(read_mutex_);
    DocumentPart part;
    std::size_t bytes = 0;
    while (!read_all_ && !failed_ && bytes < kBundleBytes) {
      read_all_ = true;  // stays so if reading throws
      read_all_ = !documents_.next(part);
      if (!read_all_) {
        bytes += part.text.size() + 1;
        bundle.push_back(std::move(part));
      }
    }
    turn = taken_++;
    return !bundle.empty();
  }

  void encode_text(const DocumentPart& part, EncodedDocuments& encoded) {
    const std::size_t first = encoded.ids.size();
    std::string_view text = part.text;
    if (part.continues && begins_with_space_ && text.starts_with(' ')) {
      text.remove_prefix(1);  // the tokenizer puts it back
    }
    tokenizer_.encode(text, encoded.ids);
    check_utf8(part);
    check_text(text, std::span(encoded.ids).subspan(first), encoded.turn);
    if (part.ends_document) {
      encoded.ends.push_back(encoded.ids.size());
    }
  }

  RecordSamples read_row(JsonParser& parser, DocumentPart& row) {
    const JsonView view = parser.parse(row.place, row.text);
    if (!view.is_object()) {
      view.refuse("expected an object");
    }
    RecordSamples record = options_.format->read_samples(view);
    const std::string file = row.place.substr(0, row.place.find_last_not_of("0123456789"));
    const std::lock_guard lock(write_mutex_);
    envelopes_of_files_[file] = united(envelopes_of_files_[file], record.envelopes);
    if (have_common_body(record.missing_envelopes, envelopes_of_files_[file])) {
      return skipped_record(
          "it has bare text where other calls of its file have an API's request or reply, as a failed call does. To train on "
          "such text, add mark= to dataset.column_map");
    }
    missing_in_kept_rows_[file] = united(missing_in_kept_rows_[file], record.missing_envelopes);
    return record;
  }

  // A document for each sample, or nothing if one of them has no target or no exact mask.
  void encode_row(const DocumentPart& row, const RecordSamples& record, EncodedDocuments& encoded) {
    const std::vector<Sample>& samples = record.samples;
    std::size_t begin = encoded.ids.size(), document = encoded.ends.size();
    note_warnings(samples, row.place);
    if (record.is_skipped) {
      note(skipped_, row.place);
      return;
    }
    for (const Sample& sample : samples) {
      const MaskResult result = encode_sample(tokenizer_, sample, encoded.ids, encoded.targets);
      if (result != MaskResult::kExact) {
        encoded.ids.resize(begin);
        encoded.targets.resize(begin);
        encoded.ends.resize(document);
        note(result == MaskResult::kNoTarget ? without_target_ : without_mask_, row.place);
        return;
      }
      encoded.ends.push_back(encoded.ids.size());
    }
    const std::uint64_t record_hash = xxh64(row.text);
    for (std::size_t i = 0; i < samples.size(); ++i) {
      const std::size_t end = encoded.ends[document++];
      check_text(samples[i].text, std::span(encoded.ids).subspan(begin, end - begin), encoded.turn);
      begin = end;
      encoded.hashes.push_back(record.sample_hashes.empty() ? record.hashes : record.sample_hashes[i]);
      encoded.hashes.back().record = record_hash;
    }
  }

  void note(Finding& finding, const std::string& example, std::int64_t count = 1) {
    const std::lock_guard lock(write_mutex_);
    if (finding.count == 0) {
      finding.example = example;
    }
    finding.count += count;
  }

  // The two samples of a pair are one example.
  void note_warnings(const std::vector<Sample>& samples, const std::string& place) {
    Sample example{.text = ""};
    for (const Sample& sample : samples) {
      example.warnings.insert(sample.warnings.begin(), sample.warnings.end());
      example.unused_fields.insert(example.unused_fields.end(), sample.unused_fields.begin(), sample.unused_fields.end());
    }
    constexpr std::size_t kMostFields = 32, kLongestName = 80;
    const std::lock_guard lock(write_mutex_);
    ++examples_;
    for (const std::string& warning : example.warnings) {
      ++example_warnings_.try_emplace(warning, Finding{.example = place}).first->second.count;
    }
    for (const std::string& field : example.unused_fields) {
      if (unused_fields_.size() < kMostFields && !is_kept(field)) {
        unused_fields_.insert(shortened(field, kLongestName));
      }
    }
  }

  bool is_kept(const std::string& field) const {
    return std::ranges::any_of(options_.kept_fields, [&](const std::string& kept) {
      return kept == "*" || canonical_field_name(kept) == canonical_field_name(field);
    });
  }

  std::vector<std::string> describe_examples() const {
    std::vector<std::string> sentences;
    without_target_.describe(sentences, "{} records are left out: they have nothing to train on. One of them is {}");
    without_mask_.describe(sentences,
                           "{} records are left out: they do not show exactly where the text to train on begins or ends, because "
                           "this tokenizer changes the text there. One of them is {}");
    for (const auto& [warning, found] : example_warnings_) {
      sentences.push_back(fmt::format("{} of {} examples: {} (see {})", with_thousands(found.count), with_thousands(examples_),
                                      warning, found.example));
    }
    if (!unused_fields_.empty()) {
      sentences.push_back(fmt::format("unused fields, which the model does not see: {:?}", fmt::join(unused_fields_, ", ")));
    }
    return sentences;
  }

  // Tokenizers keep such bytes, so a crawl goes on; but nobody should train on a text in Latin-1 without knowing.
  void check_utf8(const DocumentPart& part) {
    const std::size_t valid_bytes = valid_utf8_prefix(part.text);
    if (valid_bytes < part.text.size()) {
      std::int64_t count = 0;
      for_each_utf8_run(part.text, [&](std::string_view run, bool valid) { count += valid ? 0 : std::ssize(run); });
      note(not_utf8_, fmt::format("{} at byte {}", part.place, part.offset + valid_bytes), count);
    }
  }

  void check_text(std::string_view text, std::span<const std::int32_t> ids, std::uint64_t turn) {
    // The first bundle shows what a tokenizer does. To decode all would take as long as to encode.
    if (turn == 0 && !has_picture(text) && tokenizer_.decode(ids) != text) {
      note(changed_, std::string(text.substr(0, valid_utf8_prefix(text.substr(0, 80)))));
    }
  }

  std::vector<std::string> describe_texts() const {
    std::vector<std::string> sentences;
    not_utf8_.describe(
        sentences,
        "{} bytes of the text are not valid UTF-8, for example in {}. They are kept unchanged. If the text has another encoding, "
        "convert it first (iconv -f latin1 -t utf-8)");
    changed_.describe(
        sentences,
        "this tokenizer changes at least {} texts: their tokens do not decode to the original text. One of them begins with "
        "{:?}");
    return sentences;
  }

  void write(const EncodedDocuments& encoded) {
    std::unique_lock lock(write_mutex_);
    turn_came_.wait(lock, [&] { return written_ == encoded.turn || error_; });
    if (error_) {
      return;
    }
    std::size_t done = 0;
    for (std::size_t i = 0; i < encoded.ends.size(); ++i) {
      const bool is_stored = append(encoded, done, encoded.ends[i], /*ends_document=*/true);
      if (is_stored && options_.columns != nullptr) {
        options_.columns->add(encoded.sources[i]->columns, encoded.sources[i]->weight, encoded.hashes[i]);
      }
      ++documents_written_;
      done = encoded.ends[i];
    }
    if (done < encoded.ids.size()) {  // of a document that goes on in the next turn
      append(encoded, done, encoded.ids.size(), /*ends_document=*/false);
    }
    ++written_;
    turn_came_.notify_all();
  }

  // Returns false for an empty document, which the writer leaves out.
  bool append(const EncodedDocuments& encoded, std::size_t begin, std::size_t end, bool ends_document) {
    if (begins_document_ && begin < end && encoded.ids[begin] == options_.bos_id) {
      ++begin;
    }
    if (ends_document && begin < end && encoded.ids[end - 1] == options_.eos_id) {
      --end;
    }
    if (begins_document_ && begin < end) {
      append_framing(options_.bos_id);
    }
    const bool is_empty = begins_document_ && begin == end;
    begins_document_ = ends_document;
    const std::span<const std::uint8_t> targets = encoded.targets;
    writer_.append(std::span(encoded.ids).subspan(begin, end - begin),
                   targets.empty() ? targets : targets.subspan(begin, end - begin));
    if (ends_document) {
      append_framing(is_empty ? std::nullopt : options_.eos_id);
      writer_.end_document();
    }
    return !is_empty;
  }

  void append_framing(std::optional<std::int32_t> id) {
    if (options_.stores_framing && id) {
      writer_.append(std::span(&*id, 1), {});
    }
  }

  DocumentReader& documents_;
  const Tokenizer& tokenizer_;
  TokenWriter& writer_;
  const EncodingOptions& options_;
  const bool begins_with_space_;  // of texts, by the tokenizer's own doing
  std::mutex read_mutex_;
  bool read_all_ = false;
  std::uint64_t taken_ = 0;
  std::mutex write_mutex_;
  std::condition_variable turn_came_;
  std::uint64_t written_ = 0;
  bool begins_document_ = true;  // what is written next
  std::exception_ptr error_;
  std::atomic<bool> failed_ = false;
  Finding not_utf8_, changed_;                       // texts, but of not_utf8_ bytes
  Finding without_target_, without_mask_, skipped_;  // rows
  std::map<std::string, Finding> example_warnings_;
  std::map<std::string, Envelopes> envelopes_of_files_ = options_.envelopes;
  std::map<std::string, Envelopes> missing_in_kept_rows_;  // by file
  std::set<std::string> unused_fields_;
  std::int64_t examples_ = 0, documents_written_ = 0;
};

}  // namespace

EncodingReport encode_corpus(DocumentReader& documents, const Tokenizer& tokenizer, TokenWriter& writer,
                             const EncodingOptions& options) {
  Encoding encoding(documents, tokenizer, writer, options);
  {
    std::vector<std::jthread> workers;
    for (int i = 0; i < options.threads; ++i) {
      workers.emplace_back([&] { encoding.work(); });
    }
  }
  return encoding.finish();
}

}  // namespace rhea
