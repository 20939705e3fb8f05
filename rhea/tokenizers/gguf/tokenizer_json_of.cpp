#include "rhea/core/gguf.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"
#include "rhea/tokenizers/gguf/missing_metadata.h"
#include "rhea/tokenizers/gguf/splitters.h"
#include "rhea/tokenizers/gguf/vocabulary.h"
#include "rhea/tokenizers/subword/subword_model.h"

#include <algorithm>
#include <iterator>
#include <unordered_map>

#include <fmt/ranges.h>

namespace rhea {
namespace {

std::string added_tokens_json(const GgufFile& file, const GgufVocabulary& vocabulary) {
  const GgufValue* name = file.find("general.name");
  const bool strips = name != nullptr && is_name_of_phi3(name->string());
  std::vector<std::string> entries;
  for (std::size_t id = 0; id < vocabulary.tokens.size(); ++id) {
    const std::string_view token = vocabulary.tokens[id];
    const GgufTokenType type = vocabulary.types[id];
    const bool is_special = type == GgufTokenType::kControl || type == GgufTokenType::kUnknown;
    if ((!is_special && type != GgufTokenType::kUserDefined) || token.empty()) {
      continue;
    }
    const bool strips_here = strips && token != "<unk>" && token != "<s>" && token != "<|endoftext|>";
    entries.push_back(added_token_json(id, token, is_special, strips_here));
  }
  return fmt::to_string(fmt::join(entries, ","));
}

// Unused ids are places that were left free, under names such as [PAD151700].
std::string vocab_and_merges(const GgufVocabulary& vocabulary, const std::vector<std::string>& merges) {
  std::vector<std::string> entries;
  for (std::size_t id = 0; id < vocabulary.tokens.size(); ++id) {
    if (vocabulary.types[id] != GgufTokenType::kUnused && !vocabulary.tokens[id].empty()) {
      entries.push_back(fmt::format("{}:{}", json_string(vocabulary.tokens[id]), id));
    }
  }
  return fmt::format(R"("vocab":{{{}}},"merges":[{}]}})", fmt::join(entries, ","), fmt::join(merges, ","));
}

std::vector<std::string> listed_merges(const GgufFile& file) {
  std::vector<std::string> merges;
  std::ranges::transform(file["tokenizer.ggml.merges"].strings(), std::back_inserter(merges), json_string);
  return merges;
}

struct ScoredMerge {
  float score;
  std::string_view left, right;
};

// SentencePiece merges two tokens wherever both together are one, and of several the one with the best score.
std::vector<ScoredMerge> merges_by_score(const GgufFile& file, const GgufVocabulary& vocabulary) {
  const GgufValue& value = file["tokenizer.ggml.scores"];
  const std::vector<double> scores = value.numbers();
  if (scores.size() != vocabulary.tokens.size()) {
    value.refuse("{} scores for {} tokens", scores.size(), vocabulary.tokens.size());
  }
  const auto merges = [&](std::size_t id) {
    return vocabulary.types[id] == GgufTokenType::kNormal || vocabulary.types[id] == GgufTokenType::kUserDefined;
  };
  std::unordered_map<std::string_view, std::size_t> ids;
  for (std::size_t id = 0; id < scores.size(); ++id) {
    if (merges(id)) {
      ids.emplace(vocabulary.tokens[id], id);
    }
  }
  std::vector<ScoredMerge> result;
  for (const auto& [token, id] : ids) {
    for (std::size_t cut = 1; cut < token.size(); ++cut) {
      const std::string_view left = token.substr(0, cut), right = token.substr(cut);
      if (!continues_character(right.front()) && ids.contains(left) && ids.contains(right)) {
        result.push_back({static_cast<float>(scores[id]), left, right});
      }
    }
  }
  // Of equal scores the longer left part goes first: in a run of one character the leftmost pair merges.
  std::sort(result.begin(), result.end(), [](const ScoredMerge& a, const ScoredMerge& b) {
    return std::tuple(-a.score, b.left.size(), a.left, a.right) < std::tuple(-b.score, a.left.size(), b.left, b.right);
  });
  return result;
}

void append_sentencepiece(const GgufFile& file, const GgufVocabulary& vocabulary, std::string& json) {
  const GgufValue* prefix = file.find("tokenizer.ggml.add_space_prefix");
  const bool adds_space = prefix == nullptr || prefix->boolean();
  json += R"("normalizer":{"type":"Sequence","normalizers":[)";
  json += adds_space ? R"({"type":"Prepend","prepend":"▁"},)" : "";
  json += R"({"type":"Replace","pattern":{"String":" "},"content":"▁"}]},"pre_tokenizer":null,)";
  json += R"("decoder":{"type":"Sequence","decoders":[{"type":"Replace","pattern":{"String":"▁"},"content":" "},)";
  json += R"({"type":"ByteFallback"},{"type":"Fuse"})";
  json += adds_space ? R"(,{"type":"Strip","content":" ","start":1,"stop":0})" : "";
  json += R"(]},"model":{"type":"BPE","dropout":null,"unk_token":)" + json_string(vocabulary.tokens[*vocabulary.unknown]);
  json +=
      R"(,"continuing_subword_prefix":null,"end_of_word_suffix":null,"fuse_unk":true,"byte_fallback":true,"ignore_merges":false,)";
  if (file["tokenizer.ggml.model"].string() == "gemma4") {  // its scores are all equal
    json += vocab_and_merges(vocabulary, listed_merges(file));
    return;
  }
  std::vector<std::string> merges;
  for (const ScoredMerge& merge : merges_by_score(file, vocabulary)) {
    merges.push_back(fmt::format("[{},{}]", json_string(merge.left), json_string(merge.right)));
  }
  json += vocab_and_merges(vocabulary, merges);
}

const Splitter& require_splitter(const GgufFile& file) {
  const std::string_view name = pre_tokenizer_name(file);
  if (name == "default") {
    log_warning(
        "{}: tokenizer.ggml.pre names no pre-tokenizer, so text may be tokenized differently from the model's training data. Use "
        "a newer GGUF file or the Hugging Face model",
        file.name());
  }
  const Splitter* splitter = find_splitter(name);
  if (splitter == nullptr) {
    std::vector<std::string_view> names;
    for (const Splitter& each : splitters()) {
      names.insert(names.end(), each.names.begin(), each.names.end());
    }
    std::erase(names, "");
    file["tokenizer.ggml.pre"].refuse("the splitter {:?} is not supported; supported are {}", name, fmt::join(names, ", "));
  }
  return *splitter;
}

void append_byte_level(const GgufFile& file, const GgufVocabulary& vocabulary, std::string& json) {
  const Splitter& splitter = require_splitter(file);
  const GgufValue* nfc = file.find("tokenizer.ggml.normalizer.nfc");
  json += byte_level_stages(splitter, nfc == nullptr ? splitter.composes : nfc->boolean());
  json += vocab_and_merges(vocabulary, listed_merges(file));
}

// <s> ... </s>
std::string post_processor(const GgufVocabulary& vocabulary) {
  const auto before = vocabulary.adds_bos ? vocabulary.bos : std::nullopt;
  const auto after = vocabulary.adds_eos ? vocabulary.eos : std::nullopt;
  if (!before && !after) {
    return "null";
  }
  const auto token = [&](std::int32_t id, int type) {
    return fmt::format(R"({{"SpecialToken":{{"id":{},"type_id":{}}}}})", json_string(vocabulary.tokens[id]), type);
  };
  const auto around = [&](std::string_view name, int type) {
    return fmt::format(R"({}{{"Sequence":{{"id":"{}","type_id":{}}}}}{})", before ? token(*before, type) + "," : "", name, type,
                       after ? "," + token(*after, type) : "");
  };
  std::vector<std::string> special;
  for (const auto& id : {before, after}) {
    if (id && (special.empty() || before != after)) {
      const std::string name = json_string(vocabulary.tokens[*id]);
      special.push_back(fmt::format(R"({0}:{{"id":{0},"ids":[{1}],"tokens":[{0}]}})", name, *id));
    }
  }
  return fmt::format(R"({{"type":"TemplateProcessing","single":[{0}],"pair":[{0},{1}],"special_tokens":{{{2}}}}})",
                     around("A", 0), around("B", 1), fmt::join(special, ","));
}

// One is a string, several are a list with their names.
void append_chat_templates(const GgufFile& file, std::string& json) {
  const GgufValue* plain = file.find("tokenizer.chat_template");
  const GgufValue* names = file.find("tokenizer.chat_templates");
  if (names == nullptr) {
    const std::string_view source = default_chat_template(file);
    json += source.empty() ? "" : fmt::format("  \"chat_template\": {},\n", json_string(source));
    return;
  }
  const auto named = [](std::string_view name, const GgufValue& source) {
    return fmt::format(R"({{"name": {}, "template": {}}})", json_string(name), json_string(source.string()));
  };
  std::vector<std::string> all;
  if (plain != nullptr) {
    all.push_back(named("default", *plain));
  }
  for (const std::string_view name : names->strings()) {
    all.push_back(named(name, file[fmt::format("tokenizer.chat_template.{}", name)]));
  }
  json += fmt::format("  \"chat_template\": [{}],\n", fmt::join(all, ", "));
}

}  // namespace

std::string added_token_json(std::size_t id, std::string_view content, bool is_special, bool strips_right) {
  return fmt::format(R"({{"id":{},"content":{},"single_word":false,"lstrip":false,"rstrip":{},"normalized":false,"special":{}}})",
                     id, json_string(content), strips_right, is_special);
}

std::string byte_level_stages(const Splitter& splitter, bool composes) {
  std::string json = fmt::format(R"("normalizer":{},"pre_tokenizer":{{"type":"Sequence","pretokenizers":[)",
                                 composes ? R"({"type":"NFC"})" : "null");
  for (const std::string_view regex : splitter.regexes) {
    json +=
        fmt::format(R"({{"type":"Split","pattern":{{"Regex":{}}},"behavior":"Isolated","invert":false}},)", json_string(regex));
  }
  constexpr std::string_view kByteLevel =
      R"({"type":"ByteLevel","add_prefix_space":false,"trim_offsets":true,"use_regex":false})";
  json += fmt::format(R"({0}]}},"decoder":{0},"model":{{"type":"BPE","dropout":null,"unk_token":null,)", kByteLevel);
  json += fmt::format(
      R"("continuing_subword_prefix":null,"end_of_word_suffix":null,"fuse_unk":false,"byte_fallback":false,"ignore_merges":{},)",
      splitter.ignores_merges);
  return json;
}

std::string tokenizer_json_of(const GgufFile& file) {
  const GgufVocabulary vocabulary = read_gguf_vocabulary(file);
  std::string json = R"({"version":"1.0","truncation":null,"padding":null,"added_tokens":[)";
  json += added_tokens_json(file, vocabulary);
  json += fmt::format(R"(],"post_processor":{},)", post_processor(vocabulary));
  vocabulary.is_sentencepiece ? append_sentencepiece(file, vocabulary, json) : append_byte_level(file, vocabulary, json);
  json += "}\n";
  return json;
}

std::string tokenizer_config_json_of(const GgufFile& file) {
  const GgufVocabulary vocabulary = read_gguf_vocabulary(file);
  std::string json = "{\n  \"tokenizer_class\": \"PreTrainedTokenizerFast\",\n";
  for (const auto& [name, id] : {std::pair("bos_token", vocabulary.bos), std::pair("eos_token", vocabulary.eos),
                                 std::pair("unk_token", vocabulary.unknown), std::pair("pad_token", vocabulary.padding)}) {
    json += id ? fmt::format("  \"{}\": {},\n", name, json_string(vocabulary.tokens[*id])) : "";
  }
  append_chat_templates(file, json);
  json += fmt::format("  \"add_bos_token\": {},\n  \"add_eos_token\": {},\n  \"clean_up_tokenization_spaces\": false\n}}\n",
                      vocabulary.adds_bos, vocabulary.adds_eos);
  return json;
}

}  // namespace rhea
