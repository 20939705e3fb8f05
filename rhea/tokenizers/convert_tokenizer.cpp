#include "rhea/tokenizers/convert_tokenizer.h"

#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"
#include "rhea/tokenizers/gguf/splitters.h"
#include "rhea/tokenizers/pipeline.h"
#include "rhea/tokenizers/stages/byte_level.h"

#include <fmt/ranges.h>

#include <unordered_set>

namespace rhea {
namespace {

std::string kimi_added_tokens(const JsonView& config, std::size_t first_id) {
  constexpr std::size_t kReserved = 256;
  std::vector<std::string> entries;
  for (std::size_t id = first_id; id < first_id + kReserved; ++id) {
    const std::optional<JsonView> named = config["added_tokens_decoder"].find(std::to_string(id));
    const std::string content = named ? std::string((*named)["content"].string()) : fmt::format("<|reserved_token_{}|>", id);
    entries.push_back(added_token_json(id, content, named && named->boolean("special", false)));
  }
  return fmt::format("{}", fmt::join(entries, ","));
}

// Two neighbors merge where both together are a token, the one with the lowest rank first.
std::string ranked_vocab_and_merges(const std::vector<std::string>& tokens) {
  const std::unordered_set<std::string_view> known(tokens.begin(), tokens.end());
  const auto quoted = [](std::string_view bytes) { return json_string(spell_bytes(bytes)); };
  std::vector<std::string> vocab;
  std::vector<std::string> merges;
  for (const std::string_view token : tokens) {
    vocab.push_back(fmt::format("{}:{}", quoted(token), vocab.size()));
    for (std::size_t cut = 1; cut < token.size(); ++cut) {
      if (known.contains(token.substr(0, cut)) && known.contains(token.substr(cut))) {
        merges.push_back(fmt::format("[{},{}]", quoted(token.substr(0, cut)), quoted(token.substr(cut))));
      }
    }
  }
  return fmt::format(R"("vocab":{{{}}},"merges":[{}])", fmt::join(vocab, ","), fmt::join(merges, ","));
}

// Names a class of transformers instead of the Python file.
std::string without_own_class(const JsonView& config) {
  std::string json = R"({"tokenizer_class":"PreTrainedTokenizerFast")";
  for (const auto& [name, value] : config.fields()) {
    if (name != "tokenizer_class" && name != "auto_map" && name != "model_max_length") {
      json += fmt::format(",{}:{}", json_string(name), value.to_json());
    }
  }
  return json + "}\n";
}

ConvertedTokenizer convert_kimi_tokenizer(const std::filesystem::path& file) {
  const std::vector<std::string> tokens = read_ranks(file.string(), read_file(file));
  const std::string config_name = file.parent_path() / "tokenizer_config.json";
  std::string text = read_file(config_name);
  JsonParser parser;
  const JsonView config = parser.parse(config_name, text, /*has_long_integers=*/true);
  return {.json = fmt::format(R"({{"version":"1.0","added_tokens":[{}],{}{}}}}})", kimi_added_tokens(config, tokens.size()),
                              byte_level_stages(*find_splitter("kimi-k2"), /*composes=*/false), ranked_vocab_and_merges(tokens)),
          .config = without_own_class(config)};
}

}  // namespace

// Other models have a file of that name too, and other patterns.
bool is_kimi_tokenizer(const std::filesystem::path& file) {
  const std::filesystem::path config = file.parent_path() / "tokenizer_config.json";
  return file.filename() == "tiktoken.model" && std::filesystem::exists(config) &&
         read_file(config).find("<|im_middle|>") != std::string::npos;
}

std::optional<ConvertedTokenizer> convert_tokenizer(const std::filesystem::path& file) {
  if (is_gguf(file)) {
    const GgufFile gguf(file);
    return ConvertedTokenizer{.json = tokenizer_json_of(gguf), .config = tokenizer_config_json_of(gguf)};
  }
  return is_kimi_tokenizer(file) ? std::optional(convert_kimi_tokenizer(file)) : std::nullopt;
}

}  // namespace rhea
