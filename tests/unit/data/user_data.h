// A fixture that takes a user's file through format detection, a published chat template and the token cache.
#pragma once

#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_format.h"
#include "rhea/data/token_files/token_cache.h"
#include "tests/unit/data/fixtures.h"

namespace rhea::test {

class UserData : public ::testing::Test {
 protected:
  UserData() {
    BpeTrainOptions options{.vocab_size = 259};
    options.special_tokens.emplace_back("<|im_end|>");
    folder_.write("model/tokenizer.json", train_bpe([](std::string&) { return false; }, options));
    tokenizer_ = load_tokenizer(folder_ / "model");
  }

  // Selects one of TRL's copies of published templates, which tools/setup.sh --core-tests installs.
  void use_template(const std::string& name) { options_.chat_template = ".venv/templates/trl/chat_templates/" + name + ".jinja"; }

  // Sets text_ and log_, and returns the targets, with "|" after each run of them.
  std::string read(const std::string& bytes, const std::string& name = "data.jsonl") {
    corpus_.reset();
    std::filesystem::remove_all(folder_ / "cache");
    SourceOptions sources{.paths = {folder_.write(name, bytes)}};
    options_.name = format_.empty() ? detect_format(find_sources(sources), options_.column_map).name : format_;
    if (format_ == "table") {
      const TableSpec table = parse_table_spec(options_.prompt_template);
      sources.format = std::make_shared<TableFormat>(table, table, build_chat_renderer(options_, *tokenizer_, folder_ / "model"));
    } else {
      sources.format = build_sample_format(options_, *tokenizer_, folder_ / "model");
    }
    const LogCapture capture(log_);
    corpus_ = open_corpus(sources, *tokenizer_, folder_ / "cache");
    text_.clear();
    std::string targets;
    for (std::int64_t document = 0; document < corpus_->num_documents(); ++document) {
      decode(*corpus_, document, targets);
    }
    return targets;
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_;
  FormatOptions options_{.chat_template = "chatml"};
  std::string format_;                         // empty: detect it
  std::shared_ptr<const TokenCorpus> corpus_;  // of the last read()
  std::string text_, log_;

 private:
  struct LogCapture {
    explicit LogCapture(std::string& destination) : log(destination) { ::testing::internal::CaptureStderr(); }
    ~LogCapture() { log = ::testing::internal::GetCapturedStderr(); }
    std::string& log;
  };

  void decode(const TokenCorpus& corpus, std::int64_t document, std::string& targets) {
    std::vector<std::int64_t> ids(corpus.length(document));
    corpus.tokens(document).copy(0, ids);
    const TargetSpan mask = corpus.targets(document);
    for (std::int64_t i = 0; i < std::ssize(ids); ++i) {
      const auto id = static_cast<std::int32_t>(ids[i]);
      const std::string token = tokenizer_->decode({&id, 1});
      text_ += token;
      if (mask[i]) {
        targets += token;
        targets += i + 1 == std::ssize(ids) || !mask[i + 1] ? "|" : "";
      }
    }
  }
};

}  // namespace rhea::test
