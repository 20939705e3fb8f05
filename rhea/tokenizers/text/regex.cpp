#define PCRE2_CODE_UNIT_WIDTH 8
#include "rhea/tokenizers/text/regex.h"

#include "rhea/core/error.h"

#include <pcre2.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

std::string reason_of(int error) {
  std::array<PCRE2_UCHAR, 256> text{};
  pcre2_get_error_message(error, text.data(), text.size());
  return reinterpret_cast<const char*>(text.data());
}

// What matching needs to write to, whatever the pattern: one for each thread.
struct Workspace {
  static constexpr std::size_t kStackStart = 32 << 10, kStackMax = 8 << 20;
  Workspace() { pcre2_jit_stack_assign(context.get(), nullptr, stack.get()); }
  std::shared_ptr<pcre2_match_data> bounds{pcre2_match_data_create(1, nullptr), pcre2_match_data_free};
  std::shared_ptr<pcre2_match_context> context{pcre2_match_context_create(nullptr), pcre2_match_context_free};
  std::shared_ptr<pcre2_jit_stack> stack{pcre2_jit_stack_create(kStackStart, kStackMax, nullptr), pcre2_jit_stack_free};
};

}  // namespace

Regex::Regex(std::string pattern, Lines lines) : pattern_(std::move(pattern)) {
  int error = 0;
  std::size_t place = 0;
  const std::uint32_t options = PCRE2_UTF | PCRE2_UCP | (lines == Lines::kMultiline ? PCRE2_MULTILINE : 0);
  pcre2_code* code =
      pcre2_compile(reinterpret_cast<PCRE2_SPTR>(pattern_.data()), pattern_.size(), options, &error, &place, nullptr);
  if (code == nullptr) {
    fail_usage("regular expression \"{}\": {} (at byte {})", pattern_, reason_of(error), place);
  }
  code_ = std::shared_ptr<pcre2_code>(code, pcre2_code_free);
  pcre2_jit_compile(code, PCRE2_JIT_COMPLETE);
}

std::optional<TextSpan> Regex::find(std::string_view text, std::size_t from) const {
  thread_local const Workspace workspace;
  const auto* code = static_cast<const pcre2_code*>(code_.get());
  const auto* subject = reinterpret_cast<PCRE2_SPTR>(text.data());
  pcre2_match_data* data = workspace.bounds.get();
  pcre2_match_context* context = workspace.context.get();
  int found = pcre2_jit_match(code, subject, text.size(), from, PCRE2_NO_UTF_CHECK, data, context);
  if (found == PCRE2_ERROR_JIT_BADOPTION) {  // the machine does not allow the JIT
    found = pcre2_match(code, subject, text.size(), from, PCRE2_NO_UTF_CHECK, data, context);
  }
  if (found == PCRE2_ERROR_NOMATCH) {
    return std::nullopt;
  }
  if (found < 0) {
    fail("regular expression \"{}\" failed on a text of {} bytes at byte {}: {}", pattern_, text.size(), from, reason_of(found));
  }
  const std::size_t* bounds = pcre2_get_ovector_pointer(data);
  // \K in a look-around can put the start behind the end.
  return TextSpan{std::min(bounds[0], bounds[1]), bounds[1]};
}

std::vector<std::string> Regex::capture_all(std::string_view text) const {
  const auto* code = static_cast<const pcre2_code*>(code_.get());
  const std::shared_ptr<pcre2_match_data> data(pcre2_match_data_create_from_pattern(code, nullptr), pcre2_match_data_free);
  const std::size_t* bounds = pcre2_get_ovector_pointer(data.get());
  std::vector<std::string> captures;
  for (std::size_t from = 0; from < text.size(); from = bounds[1]) {
    const int found =
        pcre2_match(code, reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(), from, PCRE2_NOTEMPTY, data.get(), nullptr);
    if (found == PCRE2_ERROR_NOMATCH) {
      break;
    }
    if (found < 0) {
      fail("regular expression \"{}\" failed on a text of {} bytes: {}", pattern_, text.size(), reason_of(found));
    }
    std::string& capture = captures.emplace_back();
    for (std::ptrdiff_t group = pcre2_get_ovector_count(data.get()) > 1 ? 1 : 0; group < found && capture.empty(); ++group) {
      const std::size_t begin = bounds[2 * group], end = bounds[2 * group + 1];
      capture = begin < end ? text.substr(begin, end - begin) : "";
    }
  }
  return captures;
}

std::string Regex::replace_all(std::string_view text, std::string_view replacement) const {
  const std::string subject(text), inserted(replacement);  // never null pointers
  std::string result(text.size() + 1, '\0');
  for (;;) {
    std::size_t size = result.size();
    const int status = pcre2_substitute(
        static_cast<const pcre2_code*>(code_.get()), reinterpret_cast<PCRE2_SPTR>(subject.data()), subject.size(), 0,
        PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_OVERFLOW_LENGTH | PCRE2_SUBSTITUTE_UNSET_EMPTY, nullptr, nullptr,
        reinterpret_cast<PCRE2_SPTR>(inserted.data()), inserted.size(), reinterpret_cast<PCRE2_UCHAR*>(result.data()), &size);
    if (status < 0 && (status != PCRE2_ERROR_NOMEMORY || size <= result.size())) {
      fail("regular expression \"{}\": cannot replace with \"{}\": {}", pattern_, replacement, reason_of(status));
    }
    result.resize(size);  // the length of the result, or the space that it needs
    if (status >= 0) {
      return result;
    }
  }
}

}  // namespace rhea
