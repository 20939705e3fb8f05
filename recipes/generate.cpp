// Generating text with a model.
//
//   rhea generate outputs "a kind of" generate.temperature=0.7
//
// What this file is: from a model to text, nothing else. Shape, weights and tokenizer come from the model, whatever form it has.
// Texts go to standard output, everything else to standard error.

#include <rhea/config/generate_config.h>
#include <rhea/config/parse.h>
#include <rhea/core/log.h>
#include <rhea/distributed/world.h>
#include <rhea/inference/generate.h>
#include <rhea/inference/program.h>
#include <rhea/pretrained/description.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/pretrained/text_prompt.h>
#include <rhea/pretrained/writer.h>
#include <rhea/tokenizers/text_stream.h>
#include <rhea/tokenizers/token_decoder.h>
#include <rhea/tokenizers/tokenizer.h>

#include <rhea/chat/terminal_text.h>
#include <unistd.h>
#include <cstdio>
#include <vector>

using namespace rhea;

namespace {

std::vector<std::int32_t> encode_prompt(const Tokenizer& tokenizer, const Pretrained& source, const std::string& prompt) {
  std::vector<std::int32_t> ids;
  if (begins_with_bos(source, tokenizer)) {
    ids.push_back(*tokenizer.bos_id());
  }
  tokenizer.encode(prompt, ids);
  if (ids.empty()) {
    ids.push_back(tokenizer.eos_id().value_or(0));
  }
  return ids;
}

// Pipes and files get the exact text; a terminal gets control characters escaped.
void show(const std::string& raw) {
  const std::string text = isatty(STDOUT_FILENO) != 0 ? terminal_text(raw) : raw;
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

void write_texts(const GenerateConfig& config) {
  const World world({.device = config.device});
  Pretrained source = open_pretrained(config.model);
  apply_text_prompts(describe_model(source), source);
  const auto tokenizer = load_tokenizer(config.tokenizer.empty() ? source.tokenizer.string() : config.tokenizer);
  const auto model = load_writer(config, source, world.device());

  const std::vector<std::int32_t> prompt = encode_prompt(*tokenizer, source, config.prompt);
  GenerateOptions options = generate_options(config, source, *tokenizer);
  TokenCache cache;  // the prompt is read once
  for (std::int64_t sample = 0; sample < config.num_samples; ++sample, ++options.sampling.seed) {
    show(sample > 0 ? "\n---\n\n" : "");
    show(config.prompt);
    TokenDecoder decoder(*tokenizer, prompt.back());
    TextStream text;
    const auto show_token = [&](std::int32_t token) { show(text.push(decoder.decode(token))); };
    generate(*model, prompt, options, show_token, &cache);
    show(text.finish() + "\n");
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_inference_program("generate", [&] {
    GenerateConfig config;
    if (parse_config(config, {"generate", "generate text with a model"}, argc, argv)) {
      check(config);
      write_texts(config);
    }
  });
}
