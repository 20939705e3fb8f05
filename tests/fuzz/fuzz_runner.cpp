// The C++ side of fuzz_test.py: reads files from outside and says for each what came of it, a line a file.
//
//   fuzz_runner KIND TOKENIZER FILE...
//   fuzz_runner write_cache "" FILE     writes a good cache of tokens
//
// KIND: text, rows, chat, instruct, preference, tokens, cache, mended_cache (whose hashes are made right
// before), tokenizer, template, config, picture. TOKENIZER is a good one, for those
// that need one. A line is "ok", or "error: " and the message; whatever else happens is a bug.
#include "rhea/chat/chat_template.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/core/files.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/token_files/encode_corpus.h"
#include "rhea/data/token_files/llmc_shard.h"
#include "rhea/data/token_files/megatron.h"
#include "rhea/tokenizers/tokenizer.h"
#include "tests/fuzz/answer.h"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace {

namespace fs = std::filesystem;
using namespace rhea;

constexpr std::string_view kText =
    "The quick  brown fox\n\tjumps: 12,345 \xE4\xBD\xA0\xE5\xA5\xBD \xF0\x9F\x91\x8B\xF0\x9F\x8F\xBD e\xCC\x81 <s>[INST]</s> "
    "\xFF\xC3 end";

void read_text(const fs::path& path) {
  SourceOptions options;
  options.paths = {path};
  options.document_start = "^[A-Z]";
  DocumentPart part;
  for (const auto reader = open_documents(find_sources(options), options); reader->next(part);) {
  }
}

void read_rows(const fs::path& path) {
  const auto records = open_records(find_sources({.paths = {path}}).front());
  for (std::string json; records->next(json);) {
    (void)records->place();
  }
}

class NoWriter : public TokenWriter {
 public:
  void append(std::span<const std::int32_t> /*ids*/, std::span<const std::uint8_t> /*targets*/) override {}
  void end_document() override {}
};

void read_samples(const fs::path& path, const std::string& format, const Tokenizer& tokenizer, const fs::path& tokenizer_path) {
  SourceOptions options;
  options.paths = {path};
  options.format = build_sample_format({.name = format}, tokenizer, tokenizer_path);
  NoWriter writer;
  encode_corpus(*open_documents(find_sources(options), options), tokenizer, writer, {.format = options.format.get()});
}

void read_all(const TokenFile& file) {
  std::vector<std::int64_t> ids;
  for (std::int64_t i = 0; i < file.num_documents(); ++i) {
    ids.resize(static_cast<std::size_t>(file.length(i)));
    file.tokens(i).copy(0, ids);
    (void)file.targets(i)[file.length(i) - 1];
  }
}

// A good one, to be mutated.
void write_cache(const fs::path& path) {
  TokenFileWriter writer(path, 300, 1);
  for (std::int32_t length = 1; length < 20; ++length) {
    const std::vector<std::int32_t> ids(static_cast<std::size_t>(length), length);
    std::vector<std::uint8_t> targets(ids.size(), 1);
    targets.front() = 0;
    writer.append(ids, targets);
    writer.end_document();
  }
  writer.close();
}

// The hashes of what the trailer speaks of, and its own.
void mend_hashes(const fs::path& path) {
  std::string bytes = read_file(path);
  TokenFileTrailer trailer;
  if (bytes.size() < sizeof(trailer)) {
    return;
  }
  const std::size_t end = bytes.size() - sizeof(trailer);
  std::memcpy(&trailer, bytes.data() + end, sizeof(trailer));
  const auto section = [&](std::uint64_t first, std::uint64_t size) {
    first = std::min<std::uint64_t>(first, end);
    return std::string_view(bytes).substr(first, std::min(size, end - first));
  };
  const std::uint64_t bounds = padded_to_8(trailer.num_tokens * trailer.bytes_per_token);
  const std::uint64_t bounds_bytes = (trailer.num_documents + 1) * 8;
  trailer.bounds_hash = hash_name(section(bounds, bounds_bytes));
  trailer.targets_hash = hash_name(section(bounds + bounds_bytes, padded_to_8((trailer.num_tokens + 7) / 8)));
  trailer.hash = trailer.own_hash();
  std::memcpy(bytes.data() + end, &trailer, sizeof(trailer));
  std::ofstream(path) << bytes;
}

void read_tokens(const fs::path& path) {
  const std::vector<std::int32_t> separators = {0, 1};
  const bool is_megatron = fs::exists(fs::path(path).replace_extension(".idx"));
  read_all(is_megatron ? *open_megatron(path, separators) : *open_llmc_shard(path, separators));
}

void read_tokenizer(const fs::path& path) {
  const auto tokenizer = load_tokenizer(path);
  std::vector<std::int32_t> ids;
  tokenizer->encode(kText, ids);
  (void)tokenizer->decode(ids);
  (void)tokenizer->decode(ids, /*skip_special_tokens=*/true);
  (void)tokenizer->encode_located(kText);
  (void)tokenizer->encode_with_special_tokens(kText);
}

// A template's source.
void read_template(const fs::path& path) {
  const std::string source = read_file(path, 1 << 20);
  const ChatTemplate chat(path.string(), source);
  const auto message = [](std::string_view role, std::string_view content) {
    return jinja::Value::dictionary({{"role", role}, {"content", content}});
  };
  ChatInput input;
  input.messages = jinja::Value::list({message("system", "Be brief."), message("user", "Hello"), message("assistant", "Hi")});
  input.variables = {{"bos_token", "<s>"}, {"eos_token", "</s>"}};
  (void)chat.render(input);
}

void read_config(const fs::path& path) {
  PretrainConfig config;
  KeyTable keys = key_table_of(config);
  read_config_file(keys, load_config_file(path));
}

void read(const std::string& kind, const fs::path& path, const fs::path& tokenizer_path, const Tokenizer& tokenizer) {
  if (kind == "text") {
    read_text(path);
  } else if (kind == "rows") {
    read_rows(path);
  } else if (kind == "tokens") {
    read_tokens(path);
  } else if (kind == "mended_cache") {
    mend_hashes(path);
    read_all(TokenFile(path, 1));
  } else if (kind == "cache") {
    read_all(TokenFile(path, 1));
  } else if (kind == "tokenizer") {
    read_tokenizer(path);
  } else if (kind == "template") {
    read_template(path);
  } else if (kind == "picture") {
    (void)store_picture(path.string(), {});
  } else if (kind == "config") {
    read_config(path);
  } else {
    read_samples(path, kind, tokenizer, tokenizer_path);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (std::string_view(argv[1]) == "write_cache") {
    write_cache(argv[3]);
    return 0;
  }
  const auto tokenizer = load_tokenizer(argv[2]);
  test::answer_for_each(argc - 3, argv + 3, [&](const fs::path& path) { read(argv[1], path, argv[2], *tokenizer); });
  return 0;
}
