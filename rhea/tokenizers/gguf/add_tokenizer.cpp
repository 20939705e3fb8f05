#include "rhea/tokenizers/gguf/add_tokenizer.h"

#include "rhea/core/files.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/core/json_view.h"
#include "rhea/tokenizers/convert_tokenizer.h"
#include "rhea/tokenizers/gguf/missing_metadata.h"
#include "rhea/tokenizers/gguf/splitters.h"
#include "rhea/tokenizers/gguf/vocabulary.h"
#include "rhea/tokenizers/subword/subword_model.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>
#include <array>
#include <limits>
#include <unordered_map>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kMaxJsonBytes = std::uint64_t{1} << 30;

template <class Stored, class Read>
std::vector<Stored> first_values(const std::vector<Read>& values, std::int64_t count) {
  return {values.begin(), values.begin() + std::min<std::int64_t>(count, std::ssize(values))};
}

// Leaves out tokens without an embedding, which Ollama's Gemma 3 files have and llama.cpp rejects.
void copy_tokenizer(const GgufFile& from, GgufWriter& to, std::int64_t vocab_size) {
  const GgufValue& tokens = from["tokenizer.ggml.tokens"];
  if (static_cast<std::int64_t>(tokens.size()) < vocab_size) {
    tokens.refuse("{} tokens for a model with {}", tokens.size(), vocab_size);
  }
  const bool is_gemma4 = from["tokenizer.ggml.model"].string() == "gemma4";
  for (const auto& [key, value] : from.metadata()) {
    if (key == "tokenizer.ggml.add_bos_token" && is_gemma4) {
      to.add(key, false);  // see add_tokenizer()
    } else if (key == "tokenizer.ggml.tokens") {
      to.add(key, first_values<std::string_view>(value.strings(), vocab_size));
    } else if (key == "tokenizer.ggml.scores") {
      to.add(key, first_values<float>(value.numbers(), vocab_size));
    } else if (key == "tokenizer.ggml.token_type") {
      to.add(key, first_values<std::int32_t>(value.integers(), vocab_size));
    } else if (key.starts_with("tokenizer.") && key != "tokenizer.ggml.pre" && key != "tokenizer.chat_template") {
      to.add(key, value);
    }
  }
  if (!is_gemma4) {
    to.add("tokenizer.ggml.pre", pre_tokenizer_name(from));
  }
  if (const std::string_view source = default_chat_template(from); !source.empty()) {
    to.add("tokenizer.chat_template", source);
  }
}

// Phi-4 and OLMo remove what lies between matches. That equals isolating them if the pattern matches every character.
bool isolates_matches(const JsonView& split) {
  const std::string_view pattern = split["pattern"]["Regex"].string();
  const bool matches_all =
      pattern == kGpt2Pattern || pattern == kLlama3Pattern || pattern == kO200kPattern || pattern == kQwenPattern;
  return split.string("behavior", "") == "Isolated" ||
         (split.string("behavior", "") == "Removed" && split.boolean("invert", false) && matches_all);
}

// The regular expressions that a "pre_tokenizer" cuts with, one after the other. Other stages are refused.
void add_regexes(const JsonView& stage, std::vector<std::string_view>& regexes) {
  const std::string_view type = stage["type"].string();
  if (type == "Sequence") {
    for (const JsonView& part : stage["pretokenizers"].items()) {
      add_regexes(part, regexes);
    }
  } else if (type == "Split" && stage["pattern"].has("Regex") && isolates_matches(stage)) {
    regexes.push_back(stage["pattern"]["Regex"].string());
  } else if (type == "Digits" && stage.boolean("individual_digits", false)) {
    regexes.push_back(kDigit);
  } else if (type != "ByteLevel" || stage.boolean("add_prefix_space", true)) {
    stage.refuse("llama.cpp does not support this");
  } else if (stage.boolean("use_regex", true)) {
    regexes.push_back(kGpt2Pattern);
  }
}

// Tells whether the merges make each token out of its own text. Looking a word up first then gives the same ids.
bool merges_reach_all_tokens(const JsonView& top, const Tokenizer& tokenizer) {
  const auto model = read_bpe_merges(top["model"]);
  WordCache cache;
  std::vector<std::int32_t> ids;
  for (std::int32_t id = 0; id < tokenizer.vocab_size(); ++id) {
    if (!tokenizer.is_added(id) && !tokenizer.token(id).empty()) {
      ids.clear();
      model->encode(tokenizer.token(id), ids, cache);
      if (ids != std::vector{id}) {
        return false;
      }
    }
  }
  return true;
}

std::string_view splitter_name(const JsonView& top, const Tokenizer& tokenizer) {
  std::vector<std::string_view> regexes;
  add_regexes(top["pre_tokenizer"], regexes);
  const bool ignores_merges = top["model"].boolean("ignore_merges", false);
  auto found = std::ranges::find_if(
      splitters(), [&](const Splitter& each) { return each.regexes == regexes && each.ignores_merges == ignores_merges; });
  if (found == splitters().end() && merges_reach_all_tokens(top, tokenizer)) {
    found = std::ranges::find(splitters(), regexes, &Splitter::regexes);
  }
  if (found == splitters().end()) {
    top["pre_tokenizer"].refuse("llama.cpp does not know this way of splitting text, so the tokenizer cannot be written as GGUF");
  }
  return found->names.front();
}

struct WrittenVocabulary {
  std::vector<std::string> tokens;
  std::vector<std::int32_t> types;
};

// llama.cpp prepends a space after every special token or never. The scheme "first" prepends one only at the start of the text,
// which means never for prompts that start with a special token.
bool adds_space_prefix(const JsonView& top, bool starts_with_special_token) {
  const auto mentions = [&](const char* stage, std::string_view word) {
    return top.has(stage) && top[stage].to_json().find(fmt::format("\"{}\"", word)) != std::string::npos;
  };
  return mentions("normalizer", "Prepend") || (mentions("pre_tokenizer", "Metaspace") && !mentions("pre_tokenizer", "never") &&
                                               !(starts_with_special_token && mentions("pre_tokenizer", "first")));
}

// Gemma's runs of spaces, newlines and tabs are added tokens that merges produce too. They are written as normal tokens: Ollama
// 0.24 matches user-defined tokens in vocabulary order, which would split every run into its shortest pieces.
bool is_whitespace_run(std::string_view token, const Tokenizer& tokenizer) {
  for (const std::string_view unit : {kSpaceMark, std::string_view("\n"), std::string_view("\t")}) {
    std::string_view rest = token;
    while (rest.starts_with(unit) && tokenizer.id_of(rest)) {
      rest.remove_prefix(unit.size());
    }
    if (rest.empty()) {
      return true;
    }
  }
  return false;
}

// llama.cpp drops control tokens from a response, and its parser of Gemma 4's tool calls and thoughts needs these.
bool must_be_visible(std::string_view token) {
  constexpr auto kMarks = std::to_array<std::string_view>(
      {"<|channel>", "<channel|>", "<|tool_call>", "<tool_call|>", "<|tool_response>", "<tool_response|>", "<|\"|>"});
  return std::ranges::count(kMarks, token) > 0;
}

// Added tokens may lie beyond the embedding matrix, as Gemma 3 1B's <image_soft_token> does. Other tokens may not.
void mark_added_tokens(const JsonView& top, const Tokenizer& tokenizer, bool is_sentencepiece, WrittenVocabulary& vocabulary) {
  const bool merges_whitespace = is_sentencepiece && !adds_space_prefix(top, false);
  std::int64_t needed = tokenizer.vocab_size();
  for (const JsonView& added : top.has("added_tokens") ? top["added_tokens"].items() : std::vector<JsonView>()) {
    const auto id = static_cast<std::size_t>(added["id"].integer(0, std::numeric_limits<std::int32_t>::max()));
    if (id >= vocabulary.tokens.size()) {
      --needed;
    } else if (added.boolean("special", false) && !must_be_visible(vocabulary.tokens[id])) {
      vocabulary.types[id] = static_cast<std::int32_t>(GgufTokenType::kControl);
    } else if (!merges_whitespace || !is_whitespace_run(vocabulary.tokens[id], tokenizer)) {
      vocabulary.types[id] = static_cast<std::int32_t>(GgufTokenType::kUserDefined);
      if (is_sentencepiece) {
        replace_all(vocabulary.tokens[id], kSpaceMark, " ");  // llama.cpp matches and prints user-defined tokens literally
      }
    }
  }
  if (needed > std::ssize(vocabulary.tokens)) {
    fail("{}: {} tokens for a model with {}", top.file(), tokenizer.vocab_size(), vocabulary.tokens.size());
  }
}

WrittenVocabulary read_vocabulary(const JsonView& top, const Tokenizer& tokenizer, std::int64_t vocab_size,
                                  bool is_sentencepiece) {
  const auto number = [](GgufTokenType type) { return static_cast<std::int32_t>(type); };
  WrittenVocabulary result;
  for (std::int64_t id = 0; id < vocab_size; ++id) {
    const auto token = id < tokenizer.vocab_size() ? tokenizer.token(static_cast<std::int32_t>(id)) : std::string_view();
    const bool is_byte = is_sentencepiece && token.size() == 6 && token.starts_with("<0x");
    result.tokens.push_back(token.empty() ? fmt::format("[PAD{}]", id) : std::string(token));
    result.types.push_back(number(token.empty() ? GgufTokenType::kUnused
                                  : is_byte     ? GgufTokenType::kByte
                                                : GgufTokenType::kNormal));
  }
  mark_added_tokens(top, tokenizer, is_sentencepiece, result);
  return result;
}

// The two tokens of each merge, whichever way they are written.
std::vector<std::array<std::string_view, 2>> read_merges(const JsonView& merges) {
  std::vector<std::array<std::string_view, 2>> result;
  for (const JsonView& merge : merges.items()) {
    if (merge.is_string()) {
      const std::string_view both = merge.string();
      const std::size_t space = std::min(both.find(' '), both.size() - 1);
      result.push_back({both.substr(0, space), both.substr(space + 1)});
    } else {
      result.push_back({merge.items().at(0).string(), merge.items().at(1).string()});
    }
  }
  return result;
}

std::string name_for_llama_cpp(const JsonView& top, std::string_view name) {
  const std::vector<JsonView> added = top.has("added_tokens") ? top["added_tokens"].items() : std::vector<JsonView>();
  const bool is_phi3 = std::ranges::any_of(
      added, [](const JsonView& token) { return token["content"].string() == "</s>" && token.boolean("rstrip", false); });
  if (is_phi3 == is_name_of_phi3(name)) {
    return std::string(name);
  }
  return is_phi3 ? fmt::format("phi-3 {}", name) : "model";
}

void add_merges(const JsonView& top, GgufWriter& writer) {
  std::vector<std::string> merges;
  for (const auto& [left, right] : read_merges(top["model"]["merges"])) {
    merges.push_back(fmt::format("{} {}", left, right));
  }
  writer.add("tokenizer.ggml.merges", std::vector<std::string_view>(merges.begin(), merges.end()));
}

void add_byte_level(const JsonView& top, const Tokenizer& tokenizer, GgufWriter& writer) {
  writer.add("tokenizer.ggml.model", "gpt2");
  writer.add("tokenizer.ggml.pre", splitter_name(top, tokenizer));
  add_merges(top, writer);
  if (top.has("normalizer")) {
    const bool composes = top["normalizer"]["type"].string() == "NFC";
    if (!composes && top["normalizer"].to_json() != R"({"type":"Sequence","normalizers":[]})") {
      top["normalizer"].refuse("llama.cpp does not support this");
    }
    writer.add("tokenizer.ggml.normalizer.nfc", composes);
  }
}

// llama.cpp merges what has the best score, so tokens get worse ones in the order in which they are merged.
void add_sentencepiece(const JsonView& top, const WrittenVocabulary& vocabulary, bool adds_space, bool is_gemma4,
                       GgufWriter& writer) {
  std::unordered_map<std::string, float> scores;
  for (const auto& [left, right] : read_merges(top["model"]["merges"])) {
    scores.try_emplace(std::string(left) += right, -static_cast<float>(scores.size()));
  }
  std::vector<float> by_id;
  for (const std::string& token : vocabulary.tokens) {
    const auto found = scores.find(token);
    by_id.push_back(found == scores.end() ? -static_cast<float>(scores.size()) : found->second);
  }
  writer.add("tokenizer.ggml.model", is_gemma4 ? "gemma4" : "llama");
  if (is_gemma4) {
    add_merges(top, writer);
  } else {
    writer.add("tokenizer.ggml.pre", "default");
  }
  writer.add("tokenizer.ggml.scores", by_id);
  writer.add("tokenizer.ggml.add_space_prefix", adds_space);
}

void add_special_tokens(const Tokenizer& tokenizer, std::span<const std::int32_t> end_tokens, bool adds_bos, GgufWriter& writer) {
  const auto add = [&](std::string_view name, std::int32_t id) {
    writer.add(fmt::format("tokenizer.ggml.{}_token_id", name), static_cast<std::uint32_t>(id));
  };
  if (const auto bos = tokenizer.bos_id()) {
    add("bos", *bos);
  }
  writer.add("tokenizer.ggml.add_bos_token", adds_bos && tokenizer.bos_id().has_value());  // Ollama's default is true
  std::vector<std::int32_t> ends(end_tokens.begin(), end_tokens.end());
  if (const auto eos = tokenizer.eos_id()) {
    std::erase(ends, *eos);
    ends.insert(ends.begin(), *eos);
  }
  constexpr std::array<std::string_view, 3> kNames = {"eos", "eot", "eom"};
  for (std::size_t i = 0; i < std::min(ends.size(), kNames.size()); ++i) {
    add(kNames[i], ends[i]);
  }
  if (ends.size() > 1) {
    writer.add("tokenizer.ggml.eos_token_ids", ends);  // for Ollama
  }
  if (const auto unknown = tokenizer.unknown_id()) {
    add("unknown", *unknown);
  }
}

}  // namespace

void add_tokenizer(GgufWriter& writer, const fs::path& path, std::int64_t vocab_size, std::span<const std::int32_t> end_tokens,
                   bool adds_bos, std::string_view model_name, bool starts_with_special_token, bool is_gemma4) {
  const fs::path file = find_tokenizer_file(path);
  if (is_gguf(file)) {
    const GgufFile gguf(file);
    copy_tokenizer(gguf, writer, vocab_size);
    const GgufValue* name = gguf.find("general.name");
    writer.add("general.name", name == nullptr ? std::string_view("model") : name->string());
    return;
  }
  const std::string name = file.string();
  const std::optional<ConvertedTokenizer> converted = convert_tokenizer(file);
  if (!converted && file.extension() != ".json") {
    fail("{}: only a tokenizer.json can be written as GGUF; save the model's tokenizer in that form first", name);
  }
  std::string text = converted ? converted->json : read_file(file, kMaxJsonBytes);
  JsonParser parser;
  const JsonView top = parser.parse(name, text);
  if (!top.has("model") || top["model"].string("type", "BPE") != "BPE") {
    fail("{}: only byte-pair encodings can be written as GGUF", name);
  }
  writer.add("general.name", name_for_llama_cpp(top, model_name));
  const auto tokenizer = load_tokenizer(file);
  const bool is_sentencepiece = top["model"].boolean("byte_fallback", false);
  const WrittenVocabulary vocabulary = read_vocabulary(top, *tokenizer, vocab_size, is_sentencepiece);
  is_sentencepiece ? add_sentencepiece(top, vocabulary, adds_space_prefix(top, starts_with_special_token), is_gemma4, writer)
                   : add_byte_level(top, *tokenizer, writer);
  writer.add("tokenizer.ggml.tokens", std::vector<std::string_view>(vocabulary.tokens.begin(), vocabulary.tokens.end()));
  writer.add("tokenizer.ggml.token_type", vocabulary.types);
  // For Gemma 4, llama.cpp adds BOS whatever the file says, and Ollama's built-in prompt has one already.
  add_special_tokens(*tokenizer, end_tokens, adds_bos && !is_gemma4, writer);
}

}  // namespace rhea
