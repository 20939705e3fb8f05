// From a file or folder to a Tokenizer: finds the file, and sees from its contents which reader it needs.
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/random.h"
#include "rhea/core/text.h"
#include "rhea/tokenizers/convert_tokenizer.h"
#include "rhea/tokenizers/pipeline.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kMaxFileBytes = std::uint64_t{1} << 30;  // Llama 3's is 9 MB

// Of models as they are published, the most complete first.
constexpr const char* kFileNames[] = {"tokenizer.json", "tekken.json", "tokenizer.model", "spiece.model", "tiktoken.model"};

fs::path find_tiktoken_file(const fs::path& folder) {
  fs::path found;
  for (const auto& entry : fs::directory_iterator(folder)) {
    if (entry.path().extension() == ".tiktoken") {
      if (!found.empty()) {
        fail("{}: this folder has more than one .tiktoken file; name the one to use", folder.string());
      }
      found = entry.path();
    }
  }
  return found;
}

std::unique_ptr<TokenizerPipeline> read_json(const std::string& file, std::string& text) {
  JsonParser parser;
  const JsonView top = [&] {
    try {
      return parser.parse(file, text);
    } catch (const Error& error) {
      fail("{}; expected a tokenizer.json, a SentencePiece .model, a .tiktoken file or a tekken.json", error.what());
    }
  }();
  const bool is_tekken = top.has("config") && top.has("vocab") && !top.has("model");
  return is_tekken ? read_tekken(top) : read_tokenizer_json(top);
}

// Hugging Face's library gives some families other ids than their .model does. Nothing in the .model shows that.
void refuse_changed_ids(const fs::path& model) {
  const fs::path added = model.parent_path() / "added_tokens.json", config = model.parent_path() / "tokenizer_config.json";
  if (fs::exists(added)) {
    fail("{}: tokens added to a SentencePiece model are not supported; use the model's tokenizer.json", added.string());
  }
  const std::string settings = fs::exists(config) ? read_file(config, kMaxFileBytes) : std::string();
  for (const std::string_view family : {"XLMRoberta", "MBart", "Nllb", "Camembert", "Pegasus", "M2M100"}) {
    if (settings.find(fmt::format("\"{}", family)) != std::string::npos) {
      fail(
          "{}: {} tokenizers renumber the pieces of a SentencePiece model, which is not supported; use the model's "
          "tokenizer.json",
          config.string(), family);
    }
  }
}

// The text of a tokenizer's file, and of the tokenizer_config.json that belongs to it.
struct TokenizerText {
  std::string text;
  fs::path config_path;
  std::optional<std::string> config;
};

TokenizerText read_texts(const fs::path& file) {
  if (auto converted = convert_tokenizer(file)) {
    return {std::move(converted->json), file, std::move(converted->config)};
  }
  const fs::path config = file.parent_path() / "tokenizer_config.json";
  return {read_file(file, kMaxFileBytes), config,
          fs::exists(config) ? std::optional(read_file(config, kMaxFileBytes)) : std::nullopt};
}

std::optional<std::int32_t> find_usual(const TokenizerPipeline& pipeline, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (const auto id = pipeline.id_of(name)) {
      return id;
    }
  }
  return std::nullopt;
}

// bos_token or eos_token: a string, an object with the string in it, or null, whatever a token may be called.
std::optional<std::int32_t> read_token(const JsonView& token, const TokenizerPipeline& pipeline) {
  if (token.is_null()) {
    return std::nullopt;
  }
  const std::string_view content = token.is_object() ? token["content"].string() : token.string();
  const auto id = pipeline.id_of(content);
  if (!id) {
    token.refuse("the tokenizer in this folder has no token \"{}\"", content);
  }
  return id;
}

// Sets bos_id, eos_id and adds_bos to what the text of a tokenizer_config.json says, if there is one. Ids that nothing sets
// become those of the tokens with a usual name (<|begin_of_text|>, <s>, <|endoftext|>, ...).
void find_bos_and_eos(TokenizerPipeline& pipeline, const std::string& config_file, std::optional<std::string> config_text) {
  if (!pipeline.bos_id) {
    pipeline.bos_id = find_usual(pipeline, {"<|begin_of_text|>", "<s>", "<bos>", "<|endoftext|>"});
  }
  if (!pipeline.eos_id) {
    pipeline.eos_id = find_usual(pipeline, {"<|end_of_text|>", "</s>", "<eos>", "<|endoftext|>"});
  }
  if (!config_text) {
    return;
  }
  JsonParser parser;
  const JsonView config = parser.parse(config_file, *config_text, /*has_long_integers=*/true);
  if (const auto token = config.find("bos_token")) {
    pipeline.bos_id = read_token(*token, pipeline);
  }
  if (const auto token = config.find("eos_token")) {
    pipeline.eos_id = read_token(*token, pipeline);
  }
  if (config.has("add_bos_token")) {
    pipeline.adds_bos = config["add_bos_token"].boolean();
  }
}

// Text needs no processor, so a broken one is reported only when a picture comes.
void find_image_processor(TokenizerPipeline& pipeline, const fs::path& file) {
  std::shared_ptr<const ImageProcessor> processor;
  failure_of([&] { processor = read_image_processor(file.parent_path()); });
  if (processor != nullptr && !is_gguf(file) && pipeline.id_of(processor->pad_token())) {
    pipeline.image_processor = std::move(processor);
  }
}

}  // namespace

fs::path tokenizer_file_in(const fs::path& folder) {
  for (const char* name : kFileNames) {
    if (fs::exists(folder / name)) {
      return folder / name;
    }
  }
  return fs::is_directory(folder) ? find_tiktoken_file(folder) : fs::path();
}

fs::path find_tokenizer_file(const fs::path& path) {
  if (!fs::exists(path)) {
    fail_usage("{}: no such file or folder{}; expected a tokenizer file or a folder with one (Rhea does not download tokenizers)",
               path.string(), looked_for(path));
  }
  if (!fs::is_directory(path)) {
    return path;
  }
  if (const fs::path file = tokenizer_file_in(path); !file.empty()) {
    return file;
  }
  if (fs::is_directory(path / "tokenizer")) {
    return find_tokenizer_file(path / "tokenizer");
  }
  fail("{}: no tokenizer in this folder (looked for tokenizer.json, tekken.json, tokenizer.model, spiece.model and *.tiktoken)",
       path.string());
}

std::unique_ptr<Tokenizer> load_tokenizer(const fs::path& path) {
  const fs::path found = find_tokenizer_file(path);
  const std::string file = found.string();
  auto [text, config_path, config] = read_texts(found);
  const std::uint64_t hash = hash_name(text);
  const std::size_t begin = text.find_first_not_of(kSpaces);
  std::unique_ptr<TokenizerPipeline> pipeline;
  if (found.extension() == ".json" || (begin != std::string::npos && text[begin] == '{')) {
    pipeline = read_json(file, text);
  } else if (is_tiktoken(text)) {
    pipeline = read_tiktoken(file, text);
  } else {
    refuse_changed_ids(found);
    pipeline = read_sentencepiece(file, text);
  }
  pipeline->hash = hash;
  pipeline->file = file;
  find_bos_and_eos(*pipeline, config_path.string(), std::move(config));
  find_image_processor(*pipeline, found);
  return std::make_unique<Tokenizer>(std::move(pipeline));
}

}  // namespace rhea
