// Byte-level BPE written as a list of tokens by rank, without merges: OpenAI's .tiktoken files (also Llama 3's tokenizer.model
// and Qwen's) and Mistral's tekken.json. Two neighbours merge where both together are a token, the one with the lowest rank
// first.
#include "rhea/core/text.h"
#include "rhea/tokenizers/pipeline.h"
#include "rhea/tokenizers/text/base64.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kCl100kPattern =
    R"('(?i:[sdmt]|ll|ve|re)|[^\r\n\p{L}\p{N}]?+\p{L}++|\p{N}{1,3}+| ?[^\s\p{L}\p{N}]++[\r\n]*+|\s++$|\s*[\r\n]|\s+(?!\S)|\s)";

using SpecialTokens = std::vector<std::pair<std::string, std::int32_t>>;

constexpr std::int32_t kMaxRank = 1 << 20;
constexpr std::size_t kMaxBytes = 1 << 12;  // of a token
constexpr std::int64_t kMaxGap = 1000;      // between ranks: where special tokens are (p50k_base has one)

// What a file with this many tokens leaves unsaid.
struct Encoding {
  std::size_t tokens;
  std::string_view pattern;
  bool composes = false;  // NFC first
  SpecialTokens special;
};

// "prefix0|>" with the id first_id, "prefix1|>", ...
void add_numbered(SpecialTokens& tokens, std::string_view prefix, int count, std::int32_t first_id, int first_number = 0) {
  for (int i = 0; i < count; ++i) {
    tokens.emplace_back(fmt::format("{}{}|>", prefix, first_number + i), first_id + i);
  }
}

SpecialTokens llama3_special_tokens() {
  SpecialTokens tokens = {{"<|begin_of_text|>", 128000},   {"<|end_of_text|>", 128001},   {"<|finetune_right_pad_id|>", 128004},
                          {"<|start_header_id|>", 128006}, {"<|end_header_id|>", 128007}, {"<|eom_id|>", 128008},
                          {"<|eot_id|>", 128009},          {"<|python_tag|>", 128010}};
  constexpr std::string_view kReserved = "<|reserved_special_token_";
  add_numbered(tokens, kReserved, 2, 128002);
  add_numbered(tokens, kReserved, 1, 128005, 2);
  add_numbered(tokens, kReserved, 245, 128011, 3);
  return tokens;
}

SpecialTokens qwen_special_tokens() {
  SpecialTokens tokens = {{"<|endoftext|>", 151643}, {"<|im_start|>", 151644}, {"<|im_end|>", 151645}};
  add_numbered(tokens, "<|extra_", 205, 151646);
  return tokens;
}

std::vector<Encoding> known_encodings() {
  const SpecialTokens gpt2 = {{"<|endoftext|>", 50256}};
  return {{50256, kGpt2Pattern, false, gpt2},
          {50280, kGpt2Pattern, false, gpt2},
          {100256,
           kCl100kPattern,
           false,
           {{"<|endoftext|>", 100257},
            {"<|fim_prefix|>", 100258},
            {"<|fim_middle|>", 100259},
            {"<|fim_suffix|>", 100260},
            {"<|endofprompt|>", 100276}}},
          {199998, kO200kPattern, false, {{"<|endoftext|>", 199999}, {"<|endofprompt|>", 200018}}},
          {128000, kLlama3Pattern, false, llama3_special_tokens()},
          {151643, kQwenPattern, true, qwen_special_tokens()}};
}

struct RankedToken {
  std::string bytes;
  std::int32_t rank = 0;
};

std::optional<RankedToken> read_line(std::string_view line) {
  const std::size_t space = line.find(' ');
  if (space == std::string_view::npos || space == 0) {
    return std::nullopt;
  }
  const auto rank = parse_number<std::int32_t>(line.substr(space + 1, line.find_last_not_of('\r') - space));
  const auto bytes = decode_base64(line.substr(0, space));
  if (rank.value_or(-1) < 0 || !bytes || bytes->empty()) {
    return std::nullopt;
  }
  return RankedToken{.bytes = *bytes, .rank = *rank};
}

// tokens: by id, empty where a special token has it.
std::unique_ptr<TokenizerPipeline> make_pipeline(const std::string& file, const std::vector<std::string>& tokens,
                                                 std::string_view pattern, const SpecialTokens& special) {
  auto pipeline = std::make_unique<TokenizerPipeline>();
  try {
    pipeline->pre_tokenizer.steps.push_back(cut_at_regex(pattern));
  } catch (const Error& error) {  // a tekken.json brings its own
    fail("{}: {}", file, error.what());
  }
  pipeline->model = make_ranked_bpe(file, tokens);
  pipeline->decoder.only_unspells_bytes = true;
  for (const auto& [content, id] : special) {
    pipeline->add_token({.content = content, .written = content, .id = id, .special = true}, pipeline->raw_tokens);
  }
  return pipeline;
}

}  // namespace

bool is_tiktoken(std::string_view contents) {
  return read_line(contents.substr(0, contents.find('\n'))).has_value();
}

std::vector<std::string> read_ranks(const std::string& file, std::string_view contents) {
  std::vector<std::string> tokens;
  std::size_t count = 0;
  while (!contents.empty()) {
    const std::string_view line = contents.substr(0, contents.find('\n'));
    contents.remove_prefix(std::min(line.size() + 1, contents.size()));
    if (line.empty()) {
      continue;
    }
    ++count;
    auto token = read_line(line);
    const auto next = static_cast<std::int64_t>(tokens.size());
    if (!token || token->rank < next || token->rank > next + kMaxGap || token->rank > kMaxRank ||
        token->bytes.size() > kMaxBytes) {
      fail("{}: line {}: expected a base64 token and its rank ({} or slightly more), found \"{}\"", file, count, next,
           line.substr(0, 60));
    }
    tokens.resize(static_cast<std::size_t>(token->rank));
    tokens.push_back(std::move(token->bytes));
  }
  return tokens;
}

std::unique_ptr<TokenizerPipeline> read_tiktoken(const std::string& file, std::string_view contents) {
  const std::vector<std::string> tokens = read_ranks(file, contents);
  const std::size_t count = tokens.size() - static_cast<std::size_t>(std::ranges::count(tokens, std::string()));
  for (const Encoding& encoding : known_encodings()) {
    if (encoding.tokens == count) {
      auto pipeline = make_pipeline(file, tokens, encoding.pattern, encoding.special);
      if (encoding.composes) {
        pipeline->normalizer.steps.emplace_back([](std::string& text) { text = to_normal_form(NormalForm::kNfc, text); });
      }
      return pipeline;
    }
  }
  fail(
      "{}: cannot tell how this tokenizer splits text: none of the known encodings has {} tokens (r50k_base, p50k_base, "
      "cl100k_base, o200k_base, Llama 3, Qwen). Use the model's tokenizer.json",
      file, count);
}

std::unique_ptr<TokenizerPipeline> read_tekken(const JsonView& top) {
  // Of the first files, which do not list theirs.
  constexpr std::string_view kFirstSpecial[] = {"<unk>",
                                                "<s>",
                                                "</s>",
                                                "[INST]",
                                                "[/INST]",
                                                "[AVAILABLE_TOOLS]",
                                                "[/AVAILABLE_TOOLS]",
                                                "[TOOL_RESULTS]",
                                                "[/TOOL_RESULTS]",
                                                "[TOOL_CALLS]",
                                                "[IMG]",
                                                "<pad>",
                                                "[IMG_BREAK]",
                                                "[IMG_END]",
                                                "[PREFIX]",
                                                "[MIDDLE]",
                                                "[SUFFIX]",
                                                "[SYSTEM_PROMPT]",
                                                "[/SYSTEM_PROMPT]",
                                                "[TOOL_CONTENT]"};
  constexpr std::int64_t kMaxTokens = 1 << 20;
  const JsonView config = top["config"];
  const std::int64_t special_count = config["default_num_special_tokens"].integer(0, kMaxTokens);
  const std::int64_t size = config["default_vocab_size"].integer(special_count + 256, kMaxTokens);
  SpecialTokens special;
  for (std::int64_t id = 0; id < special_count; ++id) {
    const bool first = !top.has("special_tokens") && id < std::ssize(kFirstSpecial);
    special.emplace_back(first ? std::string(kFirstSpecial[id]) : fmt::format("<SPECIAL_{}>", id), static_cast<std::int32_t>(id));
  }
  for (const JsonView& token : top.has("special_tokens") ? top["special_tokens"].items() : std::vector<JsonView>()) {
    special[static_cast<std::size_t>(token["rank"].integer(0, special_count - 1))].first = token["token_str"].string();
  }
  std::vector<std::string> tokens(static_cast<std::size_t>(size));
  for (const JsonView& entry : top["vocab"].items()) {
    const std::int64_t id = entry["rank"].integer(0, kMaxTokens) + special_count;
    const auto bytes = decode_base64(entry["token_bytes"].string());
    if (!bytes || bytes->empty() || bytes->size() > kMaxBytes) {
      entry["token_bytes"].refuse("\"{}\" is not base64 of 1 to {} bytes", entry["token_bytes"].string(), kMaxBytes);
    }
    if (id < size) {  // the file holds more than the model uses
      tokens[static_cast<std::size_t>(id)] = *bytes;
    }
  }
  for (std::int64_t id = special_count; id < size; ++id) {
    if (tokens[static_cast<std::size_t>(id)].empty()) {
      top["vocab"].refuse("no token has the rank {}", id - special_count);
    }
  }
  return make_pipeline(top.file(), tokens, config["pattern"].string(), special);
}

}  // namespace rhea
