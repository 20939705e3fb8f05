#include "rhea/hub/hub_name.h"

#include "rhea/core/error.h"

#include <regex>
#include <string>
#include <string_view>

namespace rhea {
namespace {

constexpr std::size_t kLongest = 1000;  // std::regex recurses for each character

constexpr const char* kRepository = R"((\w(?:[\w.-]*\w)?/\w(?:[\w.-]*\w)?))";
// Of revisions with a slash only those that the hub makes itself: pull requests and data sets converted to Parquet.
constexpr const char* kRevision = R"((?:@((?:refs/(?:pr|convert)/)?[^/:@]+))?)";

// The hub's own rules, which also keep the name from leaving its folder in the cache.
bool is_allowed(const HubName& name) {
  const auto has = [](const std::string& text, const char* part) { return text.find(part) != std::string::npos; };
  return !has(name.repository, "--") && !has(name.repository, "..") && !name.repository.ends_with(".git") &&
         !has(name.revision, "..") && !name.revision.starts_with('.');
}

// Rewrites a browser's URL, or Ollama's hf.co/ORG/NAME:TAG, as ORG/NAME[@REVISION][/FILE].
std::string without_site(const std::string& text) {
  static const std::regex url(R"((?:https?://)?(?:www\.)?(?:huggingface|hf)\.co/([^?#]+?)(?::latest|/)?(?:[?#].*)?)");
  static const std::regex page(R"(^([^/]+/[^/]+)/(?:blob|resolve|tree)/)");
  std::smatch match;
  return std::regex_match(text, match, url) ? std::regex_replace(match[1].str(), page, "$1@") : text;
}

// Completes the names of supported models that predate organizations on the hub.
std::string with_organization(const std::string& text) {
  const std::string_view name = std::string_view(text).substr(0, text.find('@'));
  if (name == "gpt2" || name == "gpt2-medium" || name == "gpt2-large" || name == "gpt2-xl") {
    return "openai-community/" + text;
  }
  return name == "distilgpt2" ? "distilbert/" + text : text;
}

}  // namespace

bool is_commit(const std::string& revision) {
  return revision.size() == 40 && revision.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::optional<HubName> parse_model_name(const std::string& text) {
  static const std::regex form(std::string("(?:hf://(?:models/)?)?") + kRepository + kRevision +
                               R"((?:/(.+\.gguf)|:([\w.-]+))?)");
  const std::string plain = text.size() <= kLongest ? with_organization(without_site(text)) : "";
  std::smatch match;
  if (!std::regex_match(plain, match, form)) {
    return std::nullopt;
  }
  HubName name{.text = text, .repository = match[1], .path = match[3], .quantisation = match[4]};
  if (match[2].matched) {
    name.revision = match[2];
  }
  const bool is_file = name.repository.ends_with(".gguf");
  return is_allowed(name) && !is_file ? std::optional(name) : std::nullopt;
}

HubName parse_dataset_name(const std::string& text) {
  static const std::regex form(std::string("hf://datasets/") + kRepository + kRevision + "(?:/+(.*?)/*)?");
  std::smatch match;
  if (text.size() <= kLongest && std::regex_match(text, match, form)) {
    HubName name{.text = text, .is_dataset = true, .repository = match[1], .path = match[3]};
    if (match[2].matched) {
      name.revision = match[2];
    }
    if (is_allowed(name)) {
      return name;
    }
  }
  fail_usage("{}: a dataset on the hub is named hf://datasets/ORG/NAME, with @REVISION and /FOLDER or /FILE after it if needed",
             text);
}

}  // namespace rhea
