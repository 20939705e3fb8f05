// rhea tokenize: see tokens, count them, encode corpora to shards, train tokenizers.
#include "cli/commands.h"
#include "rhea/config/parse.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/cpus.h"
#include "rhea/core/utf8.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/token_files/encode_corpus.h"
#include "rhea/data/token_files/shard_writer.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <cstdlib>
#include <nlohmann/json.hpp>
#include "rhea/core/json_text.h"

namespace rhea::cli {
namespace {

constexpr std::string_view kTokenizeUsage =
    "usage: rhea tokenize TOKENIZER TEXT                       show the tokens of a text and their ids\n"
    "       rhea tokenize TOKENIZER --count PATH...            count documents, bytes and tokens\n"
    "       rhea tokenize TOKENIZER --output FOLDER PATH...    tokenize a dataset into shards, for dataset.path=FOLDER\n"
    "       rhea tokenize --train N --output FOLDER PATH...    train a byte-level BPE tokenizer with vocabulary size N\n\n"
    "TOKENIZER is a tokenizer.json, a SentencePiece .model, a .tiktoken file, a tekken.json, a folder with one, or a run's\n"
    "folder.\n"
    "PATH is text, .jsonl, .json, .csv or .tsv (each also compressed: .gz, .dz, .zst, .bz2), .parquet, .arrow, a folder or a\n"
    "pattern. If --output is interrupted, run the same command again: it continues after the last complete shard.\n\n"
    "  rhea tokenize outputs/mine --count my_texts/\n\n"
    "  --text-key NAME           the field that holds the text (text)\n"
    "  --split NAME              which split of a Hugging Face dataset to read (train, if it has splits)\n"
    "  --subset NAME             which subset of a Hugging Face dataset, or sheet of an .xlsx file, to read (dataset.subset)\n"
    "  --document-start REGEX    a new document starts at each match in a text file (each file is one document)\n"
    "  --tokens-per-shard N      start a new shard after the document that reaches N tokens (100000000)\n"
    "  --threads N               how many threads to use (one per core)\n"
    "  --special TOKEN           with --train, a special token, such as those of a chat template; may be repeated\n";

const std::vector<std::string> kOptions = {"--count",   "--output", "--train",          "--text-key",
                                           "--split",   "--subset", "--document-start", "--tokens-per-shard",
                                           "--threads", "--special"};

constexpr std::int64_t kLeastEntries = 258;  // the bytes, BOS and EOS

struct Options {
  std::filesystem::path tokenizer;
  SourceOptions sources;
  std::string output;
  bool count = false;
  std::int64_t train = 0;  // entries of the tokenizer to train; 0: none
  std::int64_t tokens_per_shard = 0;
  int threads = 0;
  std::vector<std::string> special_tokens;  // of the tokenizer to train, behind BOS and EOS
};

Options parse(Arguments arguments) {
  Options options;
  options.count = take_flag(arguments, "--count");
  options.output = take_option(arguments, "--output");
  options.sources.text_field = take_option(arguments, "--text-key", "text");
  options.sources.text_field_option = "--text-key ";
  options.sources.split = take_option(arguments, "--split");
  options.sources.subset = take_option(arguments, "--subset");
  options.sources.document_start = take_option(arguments, "--document-start");
  const std::string tokens = take_option(arguments, "--tokens-per-shard", "100000000");
  options.tokens_per_shard = parse_integer("--tokens-per-shard", tokens, 1, 2'000'000'000);
  const std::string threads = take_option(arguments, "--threads", std::to_string(num_usable_cpus()));
  options.threads = static_cast<int>(parse_integer("--threads", threads, 1, 4096));
  if (const std::string entries = take_option(arguments, "--train"); !entries.empty()) {
    options.train = parse_integer("--train", entries, kLeastEntries, 1 << 24);
  }
  options.special_tokens = take_values(arguments, "--special");
  refuse_unknown_options(arguments, kOptions, kTokenizeUsage);
  if (options.train > 0) {
    if (options.output.empty() || options.count || arguments.empty()) {
      fail_usage("rhea tokenize --train: expected --output FOLDER and paths\n{}", usage_line(kTokenizeUsage));
    }
    options.sources.paths = std::move(arguments);
    return options;
  }
  if (!options.special_tokens.empty()) {
    fail_usage("rhea tokenize: --special works only with --train\n{}", usage_line(kTokenizeUsage));
  }
  if (options.count && !options.output.empty()) {
    fail_usage("rhea tokenize: --count and --output cannot be combined\n{}", usage_line(kTokenizeUsage));
  }
  if (arguments.size() < 2) {
    fail_usage("rhea tokenize: expected a tokenizer, then a text or paths\n{}", usage_line(kTokenizeUsage));
  }
  options.tokenizer = arguments.front();
  options.sources.paths.assign(arguments.begin() + 1, arguments.end());
  return options;
}

std::vector<SourceFile> text_sources(const SourceOptions& options) {
  std::vector<SourceFile> files = find_sources(options);
  if (files.front().kind == SourceKind::kTokenShard) {
    fail_usage("{}: this file already contains tokens; rhea tokenize needs text", files.front().path.string());
  }
  return files;
}

// Shows the bytes of a token that is only a part of a character as <E2>.
std::string readable(std::string_view token) {
  std::string shown;
  for_each_utf8_run(token, [&](std::string_view run, bool valid) {
    if (valid) {
      shown += run;
      return;
    }
    for (const char byte : run) {
      shown += fmt::format("<{:02X}>", static_cast<unsigned char>(byte));
    }
  });
  return shown;
}

// Separates tokens by their background colour, or by bars.
int show(const Tokenizer& tokenizer, const std::string& text) {
  constexpr int kBackgrounds[] = {44, 42, 45, 46, 43};
  const bool colour = wants_colour(STDOUT_FILENO);
  const std::vector<std::int32_t> ids = tokenizer.encode(text);
  std::string line;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const std::string shown = readable(tokenizer.decode({&ids[i], 1}));
    line += colour ? fmt::format("\x1b[30;{}m{}\x1b[0m", kBackgrounds[i % std::size(kBackgrounds)], shown)
                   : fmt::format("{}{}", i > 0 ? "|" : "", shown);
  }
  print(fmt::format("{}\n{}\n{} tokens, {} bytes\n", line, fmt::join(ids, " "), ids.size(), text.size()));
  if (tokenizer.decode(ids) != text) {
    log_warning("these tokens do not decode to the original text, because the tokenizer changes some characters");
  }
  return kExitDone;
}

class CountingReader : public DocumentReader {
 public:
  explicit CountingReader(DocumentReader& reader) : reader_(reader) {}
  bool next(DocumentPart& part) override {
    const bool more = reader_.next(part);
    bytes += more ? part.text.size() : 0;
    return more;
  }
  std::vector<std::string> warnings() const override { return reader_.warnings(); }
  std::uint64_t bytes = 0;

 private:
  DocumentReader& reader_;
};

class CountingWriter : public TokenWriter {
 public:
  void append(std::span<const std::int32_t> ids, std::span<const std::uint8_t> /*targets*/) override {
    tokens += std::ssize(ids);
  }
  void end_document() override { ++documents; }
  std::int64_t tokens = 0, documents = 0;
};

int count(const Tokenizer& tokenizer, const Options& options) {
  const auto files = text_sources(options.sources);
  const auto documents = open_documents(files, options.sources);
  CountingReader reader(*documents);
  CountingWriter writer;
  const double start = monotonic_seconds();
  const EncodingReport report = encode_corpus(reader, tokenizer, writer, {.threads = options.threads});
  const double seconds = monotonic_seconds() - start;
  const auto bytes = static_cast<double>(reader.bytes);
  print(fmt::format("documents  {}\nbytes      {}\ntokens     {}, {:.3f} bytes each\n", with_thousands(writer.documents),
                    with_thousands(static_cast<std::int64_t>(reader.bytes)), with_thousands(writer.tokens),
                    bytes / static_cast<double>(std::max<std::int64_t>(writer.tokens, 1))));
  print(fmt::format("speed      {:.1f} MB/s with {} thread{}, reading included\n", bytes / 1e6 / seconds, options.threads,
                    options.threads == 1 ? "" : "s"));
  if (report.changed_texts > 0) {
    print(fmt::format("changed    at least {} texts are not the same when decoded\n", with_thousands(report.changed_texts)));
  }
  return kExitDone;
}

// Everything that the ids depend on, so that shards of other work are recognised.
std::vector<std::pair<std::string, std::string>> describe_work(std::span<const SourceFile> files, const Options& options,
                                                               const Tokenizer& tokenizer) {
  std::vector<std::pair<std::string, std::string>> work = {{"tokenizer", fmt::format("{:016x}", tokenizer.hash())},
                                                           {"--text-key", options.sources.text_field},
                                                           {"--document-start", options.sources.document_start},
                                                           {"--tokens-per-shard", std::to_string(options.tokens_per_shard)}};
  if (!options.sources.subset.empty()) {
    work.emplace_back("--subset", options.sources.subset);
  }
  for (const SourceFile& file : files) {
    work.emplace_back(std::filesystem::absolute(file.path).lexically_normal().string(),
                      fmt::format("{} bytes, modified at {}", file.size, file.modified));
  }
  return work;
}

std::int32_t separator(const Tokenizer& tokenizer) {
  const auto id = tokenizer.eos_id() ? tokenizer.eos_id() : tokenizer.bos_id();
  if (!id) {
    fail_usage("shards need an EOS or BOS token between documents, but this tokenizer has neither; use another tokenizer");
  }
  return *id;
}

std::string summary(const ShardWriter& writer) {
  return fmt::format("{} documents, {} tokens in {} shard{}", with_thousands(writer.num_documents()),
                     with_thousands(writer.num_tokens()), writer.num_shards(), writer.num_shards() == 1 ? "" : "s");
}

int encode(const Tokenizer& tokenizer, const Options& options) {
  const auto files = text_sources(options.sources);
  ShardWriter writer({.folder = options.output,
                      .vocab_size = tokenizer.vocab_size(),
                      .separator = separator(tokenizer),
                      .tokens_per_shard = options.tokens_per_shard,
                      .tokenizer = {options.tokenizer.string(), tokenizer.hash()},
                      .work = describe_work(files, options, tokenizer)});
  limit_readers(options.output, local_files_of(files));
  if (writer.is_complete()) {
    return print(fmt::format("already complete: {}\n", summary(writer)));
  }
  const auto documents = open_documents(files, options.sources);
  if (writer.num_documents() > 0) {
    log_info("continuing after document {}", with_thousands(writer.num_documents()));
    skip_documents(*documents, writer.num_documents());
  }
  const double start = monotonic_seconds();
  encode_corpus(*documents, tokenizer, writer,
                {.threads = options.threads, .bos_id = tokenizer.bos_id(), .eos_id = tokenizer.eos_id()});
  writer.close();
  return print(fmt::format("{}, {:.1f} s; train on them with dataset.path={} tokenizer.path={}\n", summary(writer),
                           monotonic_seconds() - start, options.output, options.tokenizer.string()));
}

// tokenizer_config.json, with which transformers loads the folder.
std::string tokenizer_config(const std::string& bos, const std::string& eos) {
  const nlohmann::ordered_json config = {{"tokenizer_class", "PreTrainedTokenizerFast"},
                                         {"bos_token", bos},
                                         {"eos_token", eos},
                                         {"clean_up_tokenization_spaces", false}};
  return dump_json(config, /*indent=*/2) + "\n";
}

int train(const Options& options) {
  const auto path = std::filesystem::path(options.output) / "tokenizer.json";
  require_writable_folder(options.output, "the folder for the tokenizer");
  if (std::filesystem::exists(path)) {
    fail_usage("{} already exists; choose another folder or remove it", path.string());
  }
  const auto files = text_sources(options.sources);
  const double start = monotonic_seconds();
  const auto documents = open_documents(files, options.sources);
  BpeTrainOptions training{.vocab_size = options.train, .threads = options.threads};
  const std::string bos = training.special_tokens.at(0), eos = training.special_tokens.at(1);
  training.special_tokens.insert(training.special_tokens.end(), options.special_tokens.begin(), options.special_tokens.end());
  const std::string tokenizer = train_tokenizer(*documents, training);
  write_file_atomically(path.parent_path() / "tokenizer_config.json", tokenizer_config(bos, eos));
  write_file_atomically(path, tokenizer);
  return print(fmt::format("{}: {} tokens, {:.1f} s; train with tokenizer.path={}\n", path.string(),
                           with_thousands(load_tokenizer(path)->vocab_size()), monotonic_seconds() - start, options.output));
}

int tokenize(Arguments& arguments) {
  const Options options = parse(std::move(arguments));
  if (options.train > 0) {
    return train(options);
  }
  const auto tokenizer = load_tokenizer(options.tokenizer);
  if (options.count) {
    return count(*tokenizer, options);
  }
  return options.output.empty() ? show(*tokenizer, fmt::format("{}", fmt::join(options.sources.paths, " ")))
                                : encode(*tokenizer, options);
}

}  // namespace

constexpr Command kTokenize = {"tokenize", "show or count tokens, tokenize a dataset in advance, or train a tokenizer",
                               kTokenizeUsage, tokenize};

}  // namespace rhea::cli
