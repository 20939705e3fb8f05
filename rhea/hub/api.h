// What the hub's web interface answers.
#pragma once

#include "rhea/hub/http.h"
#include "rhea/hub/hub_name.h"
#include "rhea/hub/path_pattern.h"
#include "rhea/hub/repository_files.h"
#include "rhea/hub/settings.h"

#include <string>
#include <vector>

namespace rhea {

inline constexpr int kDownloadTries = 6;  // over two minutes

struct HubListing {
  ListingScope scope;
  std::vector<RepositoryFile> files = {};
};

// Throws Error with what to do when the hub refuses, or cannot be reached.
class HubApi {
 public:
  HubApi(const HubName& name, const HubSettings& settings) : name_(name), settings_(settings) {}

  // The commit that the revision is now.
  std::string find_commit();
  // The same from one request, for those who have a commit in the cache. Empty if the hub does not give it.
  std::string try_find_commit();
  // Lists the scope or a larger one: the whole repository if the hub does not know the folder.
  HubListing list_files(const std::string& commit, const ListingScope& scope);
  // From first_byte on, or from where the server likes.
  HttpRequest request_for(const std::string& commit, const std::string& path) const;
  [[noreturn]] void refuse(const HttpReply& reply);
  HttpClient& client() { return client_; }

 private:
  // The whole answer to a GET; `reply` gets the rest.
  std::string get(const std::string& url, HttpReply& reply, bool retries = true);
  std::string revision_url() const;
  std::string place() const;  // "/datasets/org/name" on the hub's site
  std::string similar_names();
  std::string token_for(const std::string& url) const;

  const HubName& name_;
  const HubSettings& settings_;
  HttpClient client_;
  bool has_answered_ = false;
};

}  // namespace rhea
