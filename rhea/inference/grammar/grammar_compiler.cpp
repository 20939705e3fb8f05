#include "rhea/inference/grammar/grammar_compiler.h"

#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/module.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/text.h"
#include "rhea/inference/grammar/closing_grammar.h"
#include "rhea/inference/grammar/copy_grammar.h"
#include "rhea/inference/grammar/grammar_backend.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/inference/grammar/schema_examples.h"
#include "rhea/inference/grammar/structural_tag.h"
#include "rhea/tokenizers/token_decoder.h"

#include <dlfcn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <list>
#include <mutex>

namespace rhea {
namespace {

constexpr std::size_t kCachedGrammars = 16;
constexpr int kCompileSeconds = 2;  // of CPU time

OpenGrammarBackend load_grammar_backend() {
  void* module = load_module("xgrammar");
  if (module == nullptr) {
    fail_usage("this build of Rhea has no constrained decoding, because XGrammar could not be downloaded (packaging/README.md)");
  }
  return reinterpret_cast<OpenGrammarBackend>(dlsym(module, kOpenGrammarBackend));
}

// Returns what each token adds to a text. Of the special tokens, only the marks of thoughts and tool calls may be written.
std::vector<std::string> writable_tokens(const Tokenizer& tokenizer, const ResponseFormat& format,
                                         std::span<const std::int32_t> end_tokens) {
  const std::vector<std::int32_t> before = tokenizer.encode("a");
  const TokenDecoder inside_text(tokenizer, before.empty() ? std::nullopt : std::optional(before.back()));
  std::vector<std::string> tokens(tokenizer.vocab_size());
  for (std::int32_t id = 0; id < tokenizer.vocab_size(); ++id) {
    const std::string_view name = tokenizer.token(id);
    if (tokenizer.is_special(id)) {
      const bool is_mark = format.is_thought_mark(tokenizer, name) || format.is_call_mark(name);
      tokens[id] = is_mark && std::ranges::count(end_tokens, id) == 0 ? name : "";
    } else if (!name.empty() && id != tokenizer.unknown_id()) {
      tokens[id] = TokenDecoder(inside_text).decode(id);
    }
  }
  return tokens;
}

std::filesystem::path trial_program(const std::filesystem::path& module_folder) {
  constexpr const char* kName = "rhea-try-grammar";
  return std::filesystem::exists(module_folder / kName) ? module_folder / kName : module_folder / "../bin" / kName;
}

// A regular expression can take exponential time to compile, and only a process can be stopped. So a child tries first.
void require_quick_compilation(OpenGrammarBackend open, const std::string& tag) {
  Dl_info module{};
  dladdr(reinterpret_cast<const void*>(open), &module);
  const std::filesystem::path program = trial_program(std::filesystem::path(module.dli_fname).parent_path());
  const Descriptor file(memfd_create("grammar", MFD_CLOEXEC));
  if (pwrite(file.get(), tag.data(), tag.size(), 0) != std::ssize(tag)) {
    fail("cannot pass the schema to {}: {}", program.string(), std::generic_category().message(errno));
  }
  const int child = spawn_process({program, module.dli_fname, std::to_string(kCompileSeconds)}, file, file, /*group=*/0);
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) {
      fail("cannot wait for {}: {}. Do not start Rhea with SIGCHLD ignored", program.string(),
           std::generic_category().message(errno));
    }
  }
  if (WIFSIGNALED(status)) {
    fail_usage("the schema is too complex to compile within {} s. Simplify its patterns", kCompileSeconds);
  }
  if (WEXITSTATUS(status) != 0) {
    fail("{} failed with exit code {}", program.string(), WEXITSTATUS(status));
  }
}

}  // namespace

struct GrammarCompiler::State {
  using Entry = std::pair<std::string, std::shared_ptr<const Grammar>>;

  const Tokenizer* tokenizer = nullptr;
  std::vector<std::int32_t> end_tokens;
  std::shared_ptr<const ResponseFormat> format;
  std::mutex mutex;  // guards the members below
  CompileGrammar compile;
  std::list<Entry> recent;  // the latest first
  std::shared_ptr<const CopyVocabulary> vocabulary;

  std::shared_ptr<const CopyVocabulary> copy_vocabulary() {
    const std::scoped_lock lock(mutex);
    if (vocabulary == nullptr) {
      vocabulary = std::make_shared<const CopyVocabulary>(
          writable_tokens(*tokenizer, ResponseFormat::or_common(format), end_tokens), end_tokens);
    }
    return vocabulary;
  }

  std::shared_ptr<const Grammar> find(const std::string& tag) {
    const std::scoped_lock lock(mutex);
    const auto found = std::ranges::find(recent, tag, &Entry::first);
    if (found == recent.end()) {
      return nullptr;
    }
    recent.splice(recent.begin(), recent, found);
    return found->second;
  }

  std::shared_ptr<const Grammar> add(OpenGrammarBackend open, const std::string& tag, const std::string& schema) {
    const std::scoped_lock lock(mutex);
    if (!compile) {
      open(writable_tokens(*tokenizer, ResponseFormat::or_common(format), end_tokens), end_tokens, compile);
    }
    try {
      recent.emplace_front(tag, with_examples(compile(tag), schema, *tokenizer));
    } catch (const std::exception& error) {
      fail_usage("the schema cannot be enforced: {}", elide_middle(printable(error.what()), 300));
    }
    recent.resize(std::min(recent.size(), kCachedGrammars));
    return recent.front().second;
  }

  std::shared_ptr<const Grammar> find_or_add(const ResponseShape& shape) {
    const std::string tag = structural_tag(shape);
    if (auto grammar = find(tag)) {
      return grammar;
    }
    const OpenGrammarBackend open = load_grammar_backend();
    require_quick_compilation(open, tag);
    return add(open, tag, shape.json_schema);
  }
};

GrammarCompiler::GrammarCompiler(const Tokenizer& tokenizer, std::vector<std::int32_t> end_tokens,
                                 std::shared_ptr<const ResponseFormat> format)
    : state_(std::make_unique<State>()) {
  state_->tokenizer = &tokenizer;
  state_->format = std::move(format);
  state_->end_tokens = std::move(end_tokens);
}

GrammarCompiler::~GrammarCompiler() = default;

std::shared_ptr<const Grammar> GrammarCompiler::compile(const ResponseShape& shape) {
  if (state_->end_tokens.empty()) {
    fail_usage("constrained decoding needs a model with an EOS token");
  }
  try {
    return state_->find_or_add(shape);
  } catch (const UsageError&) {
    if (std::ranges::all_of(shape.tools, &ToolSchema::is_strict)) {
      throw;
    }
  }
  ResponseShape loose = shape;
  for (ToolSchema& tool : loose.tools) {
    tool.parameters = tool.is_strict ? tool.parameters : loosened_schema(tool.parameters);
  }
  return state_->find_or_add(loose);
}

std::shared_ptr<const Grammar> GrammarCompiler::compile_with_copies(const ResponseShape& shape,
                                                                    std::span<const std::string> copied, std::string_view input) {
  std::shared_ptr<const Grammar> grammar = shape.json_schema.empty() ? nullptr : compile(shape);
  if (copied.empty()) {
    return grammar;
  }
  const Tokenizer& tokenizer = *state_->tokenizer;
  const std::string normalized = tokenizer.decode(tokenizer.encode(input));  // as the model sees it
  CopySource source(trimmed(normalized), grammar != nullptr ? copied : copied.first(0), shape.thought);
  return with_copies(std::move(grammar), std::move(source), state_->copy_vocabulary());
}

std::shared_ptr<const Grammar> GrammarCompiler::compile_lines(const std::shared_ptr<const LinesShape>& shape,
                                                              const ThoughtShape& thought, std::span<const std::string> copied,
                                                              std::string_view input) {
  const Tokenizer& tokenizer = *state_->tokenizer;
  auto grammar = with_examples(lines_grammar(LinesSource(shape, thought, {}, ""), state_->copy_vocabulary()), *shape, tokenizer);
  if (copied.empty()) {
    return grammar;
  }
  const std::string normalized = tokenizer.decode(tokenizer.encode(input));
  return with_copies(std::move(grammar), LinesSource(shape, thought, copied, trimmed(normalized)), state_->copy_vocabulary());
}

std::shared_ptr<const Grammar> GrammarCompiler::with_closing(std::shared_ptr<const Grammar> grammar, const ClosingRule& rule) {
  return closing_grammar(std::move(grammar), rule, state_->copy_vocabulary());
}

}  // namespace rhea
