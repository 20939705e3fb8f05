#include "rhea/tokenizers/gguf/splitters.h"

#include "rhea/tokenizers/text/regex.h"

#include <algorithm>

namespace rhea {
namespace {

// As its tokenizer.json has it.
constexpr std::string_view kTekkenPattern = R"([^\r\n\p{L}\p{N}]?[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]*[\p{Ll}\p{Lm}\p{Lo}\p{M}]+|)"
                                            R"([^\r\n\p{L}\p{N}]?[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]+[\p{Ll}\p{Lm}\p{Lo}\p{M}]*|)"
                                            R"(\p{N}| ?[^\s\p{L}\p{N}]+[\r\n/]*|\s*[\r\n]+|\s+(?!\S)|\s+)";

constexpr std::string_view kQwen35Pattern = R"((?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?[\p{L}\p{M}]+|\p{N}|)"
                                            R"( ?[^\s\p{L}\p{M}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+)";

constexpr std::string_view kMiniCpm5Pattern = R"((?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}+|)"
                                              R"( ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+)";

}  // namespace

const std::vector<Splitter>& splitters() {
  static const std::vector<Splitter> all = {
      {.names = {"gpt-2", "phi-2", "olmo", "mpt", "mellum", "exaone4", "trillion", "jais"}, .regexes = {kGpt2Pattern}},
      {.names = {"smollm", "starcoder", "refact", "command-r", "codeshell", "exaone", "minerva-7b"},
       .regexes = {kDigit, kGpt2Pattern}},
      {.names = {"llama-bpe", "llama3", "llama-v3", "falcon3", "midm-2.0", "lfm2"},
       .regexes = {kLlama3Pattern},
       .ignores_merges = true,
       .adds_bos = true},
      {.names = {"dbrx", "smaug-bpe"}, .regexes = {kLlama3Pattern}},
      {.names = {"qwen2"}, .regexes = {kQwenPattern}, .composes = true},
      {.names = {"qwen35"}, .regexes = {kQwen35Pattern}, .composes = true},
      {.names = {"deepseek-r1-qwen", "stablelm2", "megrez"}, .regexes = {kQwenPattern}},
      {.names = {"tekken", "pixtral"}, .regexes = {kTekkenPattern}, .ignores_merges = true, .adds_bos = true},
      {.names = {"gpt-4o", "kanana2"}, .regexes = {kO200kPattern}},
      {.names = {"minicpm5"}, .regexes = {R"(\p{N}{1,3})", kMiniCpm5Pattern}, .ignores_merges = true},
      // What llama.cpp does with files that were made before they named their splitter.
      {.names = {"default", ""}, .regexes = {R"([\p{P}\$\+<=>\^~\|]+)", kGpt2Pattern, R"(\p{N}+)", "[0-9][0-9][0-9]"}},
  };
  return all;
}

const Splitter* find_splitter(std::string_view name) {
  const auto found = std::find_if(splitters().begin(), splitters().end(), [&](const Splitter& each) {
    return std::find(each.names.begin(), each.names.end(), name) != each.names.end();
  });
  return found == splitters().end() ? nullptr : &*found;
}

}  // namespace rhea
