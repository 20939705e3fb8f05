#include "rhea/data/pictures/unreadable_pictures.h"

#include "rhea/core/failure.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_examples.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns a folder within `start` that has the file, or an empty path.
fs::path folder_with_file(const fs::path& start, const std::string& name) {
  constexpr int kMostEntries = 100'000;
  constexpr int kDeepest = 2;
  std::error_code error;
  fs::recursive_directory_iterator entry(start, fs::directory_options::skip_permission_denied, error);
  fs::path folder = start;
  for (int seen = 0; !fs::is_regular_file(folder / name, error); ++seen, entry.increment(error)) {
    if (seen == kMostEntries || entry == fs::end(entry)) {
      return {};
    }
    folder = entry->is_directory(error) ? entry->path() : folder;
    if (entry.depth() == kDeepest || entry->path().filename().string().starts_with('.')) {
      entry.disable_recursion_pending();
    }
  }
  return folder;
}

std::string advice_on_missing_picture(const std::string& name, const fs::path& root) {
  for (const fs::path& start : {root, root.parent_path()}) {
    if (const fs::path found = folder_with_file(start, name); !found.empty()) {
      return fmt::format(". Another folder has a file {:?}. If that is the picture, add {}", name,
                         shell_setting("dataset.picture_folder", fs::proximate(found).string()));
    }
  }
  return ". If the pictures are in another folder, add dataset.picture_folder=FOLDER. A fine-tune reads such names as text with "
         "dataset.read_pictures=false";
}

}  // namespace

void UnreadablePictures::add(const std::string& reference, const JsonView& record) {
  constexpr std::size_t kListedPerCause = 3;
  constexpr std::size_t kBytesOfCause = 14;
  const fs::path folder = folder_of_pictures(record, rules_);
  const std::optional<std::string> failure = failure_of([&] { store_picture(reference, folder); });
  if (!failure) {
    return;
  }
  ++count_;
  const std::string cause = failure->substr(failure->find("\": ") + 3, kBytesOfCause);
  if (std::vector<std::string>& listed = listed_[cause]; listed.size() < kListedPerCause) {
    listed.push_back(fmt::format("\n  {}: {}", record.file(), *failure));
  }
  if (advice_.empty() && cause.starts_with("there is no")) {
    advice_ = advice_on_missing_picture(reference, root_of_pictures(folder));
  }
}

void UnreadablePictures::add_row(const JsonView& record, std::span<const std::string> columns) {
  for (const std::string& column : columns) {
    const std::string text(trimmed(field_text(record, column)));
    if (text.empty() || text == "[]" || has_picture(text)) {
      continue;
    }
    const std::vector<std::string> references = picture_references(field_at(record, column), rules_);
    for (const std::string& reference : references.empty() ? std::vector{text} : references) {
      add(reference, record);
    }
  }
}

void UnreadablePictures::add_chat(const JsonView& record) {
  const std::int64_t before = count_;
  with_tagged_parts(record, [&](std::string_view reference) {
    if (!reference.empty()) {
      add(std::string(reference), record);
    }
    return std::string();
  });
  if (count_ > before || !record.is_object()) {
    return;
  }
  JsonParser parser;
  std::string json = with_tagged_pictures(record, rules_);
  const JsonView tagged = parser.parse(record.file(), json);
  for (const auto& [name, field] : tagged.fields()) {
    for (const std::string& reference :
         is_needed_picture_field(tagged, field) ? picture_references(field, rules_) : std::vector<std::string>()) {
      add(reference, record);
    }
  }
}

void UnreadablePictures::require_none() const {
  std::string list;
  for (const auto& [cause, listed] : listed_) {
    list += fmt::to_string(fmt::join(listed, ""));
  }
  if (const auto others = count_ - std::ranges::count(list, '\n'); others > 0) {
    list += fmt::format("\n  and {} more", others);
  }
  if (count_ > 0) {
    fail("{} picture{} cannot be read{}{}", count_, count_ == 1 ? "" : "s", advice_, list);
  }
}

}  // namespace rhea
