#include "rhea/hub/api.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/escape_url.h"
#include "rhea/core/stop_signal.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr int kRequestTries = 2;
constexpr long kSecondsForOneTry = 10;  // as in huggingface_hub
constexpr std::size_t kLongestAnswer = 64 << 20;

// "<https://...>; rel="next"", or nothing on the last page.
std::string next_page(const HttpReply& reply) {
  const std::string link = reply.header("link");
  const std::size_t begin = link.find('<'), end = link.find('>');
  const bool is_next = end != std::string::npos && link.find("rel=\"next\"", end) != std::string::npos;
  return begin < end && is_next ? link.substr(begin + 1, end - begin - 1) : "";
}

// Anyone may list a gated repository, but without access its hashes are asterisks.
bool has_masked_hash(const JsonView& entry) {
  return entry.string("oid", "").starts_with('*') || entry.string("xetHash", "").starts_with('*') ||
         (entry.has("lfs") && entry["lfs"].string("oid", "").starts_with('*'));
}

bool is_folder_entry(const JsonView& entry) {
  return entry["type"].string() != "file";
}

std::string commit_in(const std::string& url, std::string& body) {
  JsonParser parser;
  const JsonView commit = parser.parse(url, body)["sha"];
  if (!is_safe_name(commit.string())) {
    commit.refuse("{:?} is not a commit", commit.string());
  }
  return std::string(commit.string());
}

}  // namespace

std::string HubApi::place() const {
  return settings_.endpoint + (name_.is_dataset ? "/datasets/" : "/") + name_.repository;
}

// The hub's answers name further addresses, which may be anywhere.
std::string HubApi::token_for(const std::string& url) const {
  return url.starts_with(settings_.endpoint + "/") ? settings_.token : "";
}

std::string HubApi::get(const std::string& url, HttpReply& reply, bool retries) {
  std::string body;
  const auto receive = [&](std::uint64_t /*offset*/, std::string_view bytes) {
    body += bytes;
    if (body.size() > kLongestAnswer) {
      fail("{}: the hub's answer is longer than {} bytes", url, kLongestAnswer);
    }
  };
  // Someone without a network, or with a mistyped model path, should not wait minutes for the error.
  Retries brief(kRequestTries);
  Retries patient(kDownloadTries);
  for (;;) {
    body.clear();
    HttpRequest request{.url = url, .token = token_for(url), .receive = receive};
    request.silence_seconds = retries ? request.silence_seconds : kSecondsForOneTry;
    reply = client_.get(request);
    has_answered_ = has_answered_ || reply.is_complete() || (name_.is_dataset && reply.status / 100 == 5);
    if (reply.is_complete() || !retries || !(has_answered_ ? patient : brief).wait(reply)) {
      return body;
    }
  }
}

std::string HubApi::revision_url() const {
  return fmt::format("{}/api/{}/{}/revision/{}", settings_.endpoint, name_.is_dataset ? "datasets" : "models", name_.repository,
                     escape_url(name_.revision));
}

std::string HubApi::find_commit() {
  HttpReply reply;
  std::string body = get(revision_url(), reply);
  if (!reply.is_complete()) {
    refuse(reply);
  }
  return commit_in(revision_url(), body);
}

std::string HubApi::try_find_commit() {
  HttpReply reply;
  std::string body = get(revision_url(), reply, /*retries=*/false);
  return reply.is_complete() ? commit_in(revision_url(), body) : "";
}

HubListing HubApi::list_files(const std::string& commit, const ListingScope& scope) {
  HubListing listing{.scope = scope};
  bool has_folders = false;
  std::string url = fmt::format("{}/api/{}/{}/tree/{}{}?recursive={}&expand=false", settings_.endpoint,
                                name_.is_dataset ? "datasets" : "models", name_.repository, escape_url(commit),
                                scope.folder.empty() ? "" : "/" + escape_url(scope.folder), scope.is_recursive);
  while (!url.empty()) {
    HttpReply reply;
    std::string body = get(url, reply);
    if (reply.status == 404 && !scope.folder.empty()) {
      return list_files(commit, {});
    }
    if (!reply.is_complete()) {
      refuse(reply);
    }
    JsonParser parser;
    const JsonView page = parser.parse(url, body);
    if (std::ranges::any_of(page.items(), has_masked_hash)) {
      refuse({.status = 403, .headers = {{"x-error-code", "GatedRepo"}}});
    }
    append_listed_files(page, listing.files);
    has_folders = has_folders || std::ranges::any_of(page.items(), is_folder_entry);
    url = next_page(reply);
  }
  listing.scope.is_recursive = scope.is_recursive || !has_folders;
  return listing;
}

HttpRequest HubApi::request_for(const std::string& commit, const std::string& path) const {
  const std::string url = fmt::format("{}/resolve/{}/{}", place(), escape_url(commit), escape_url(path, "/"));
  return {.url = url, .token = token_for(url), .receive = {}};
}

// A name's second half is what people remember.
std::string HubApi::similar_names() {
  const std::string kind = name_.is_dataset ? "datasets" : "models";
  const std::string url = fmt::format("{}/api/{}?limit=100&search={}", settings_.endpoint, kind,
                                      escape_url(name_.repository.substr(name_.repository.find('/') + 1)));
  try {
    HttpReply reply;
    std::string body = get(url, reply);
    JsonParser parser;
    std::vector<std::string> names;
    for (const JsonView& found : parser.parse(url, body).items()) {
      names.emplace_back(found["id"].string());
    }
    return suggestion(nearest_names(name_.repository, names));
  } catch (const Stopped&) {
    throw;
  } catch (const Error&) {
    return "";  // the message is about something else
  }
}

void HubApi::refuse(const HttpReply& reply) {
  const std::string code = reply.header("x-error-code"), said = reply.header("x-error-message"), tokens = "/settings/tokens";
  const std::string kind = name_.is_dataset ? "dataset" : "model";
  if (!reply.problem.empty()) {
    fail("{}: it is not in the cache ({}), and {} cannot be reached: {}. Check the network and run the same command again",
         name_.text, settings_.cache.string(), settings_.endpoint, reply.problem);
  }
  const std::string set_token =
      settings_.withholds_token ? "unset HF_HUB_DISABLE_IMPLICIT_TOKEN and set HF_TOKEN" : "set HF_TOKEN";
  if (reply.status == 401 && (said.starts_with("Invalid credentials") || said.find("expired") != std::string::npos)) {
    fail("{}: {} rejects the token in {}: {}make a new one at {}{}", name_.text, settings_.endpoint, settings_.token_place,
         settings_.token_place == "HF_TOKEN" ? "" : "tokens from a browser login expire, so run `hf auth login` again, or ",
         settings_.endpoint, tokens);
  }
  if (reply.status == 429) {
    fail("{}: the rate limit of {} is exceeded: {}run the same command again in five minutes", name_.text, settings_.endpoint,
         settings_.token.empty() ? set_token + " for a higher limit, or " : "");
  }
  if (code == "GatedRepo") {
    fail("{}: its authors ask you to accept conditions first: do so at {}, and {}", name_.text, place(),
         settings_.token.empty() ? fmt::format("{} to a token from {}{}", set_token, settings_.endpoint, tokens)
                                 : fmt::format("use a token of that account in {}", settings_.token_place));
  }
  if (code == "RevisionNotFound") {
    fail("{}: this {} has no revision {:?}: choose one at {}/commits/main, or leave it out", name_.text, kind, name_.revision,
         place());
  }
  if (reply.status == 401 || reply.status == 404) {
    fail("{}: there is no {}public {} of this name at {} (for a private one, {}){}", name_.text,
         name_.is_dataset ? "" : "such file or folder, and no ", kind, settings_.endpoint,
         settings_.token.empty() ? set_token : "give the token in " + settings_.token_place + " access to it", similar_names());
  }
  if (reply.status == 403) {
    fail("{}: {}{} denies access{}: {}", name_.text, name_.is_dataset ? "" : "there is no such file or folder, and ",
         settings_.endpoint, said.empty() ? "" : " (" + said + ")",
         settings_.token.empty() ? fmt::format("{} to a token that may read it, or choose another {}", set_token, kind)
                                 : fmt::format("give the token in {} the permission to read it", settings_.token_place));
  }
  fail("{}: {} answers with status {}{}: wait some minutes and run the same command again", name_.text, settings_.endpoint,
       reply.status, said.empty() ? "" : " (" + said + ")");
}

}  // namespace rhea
