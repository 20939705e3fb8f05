#include "rhea/data/files/working_folder.h"

#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/mixed_layouts.h"

#include <algorithm>
#include <array>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;
using FolderFiles = std::vector<fs::path>;

// What cannot be read is not what `test` looks for.
bool passes_if_readable(const std::function<bool()>& test) {
  try {
    return test();
  } catch (const InputError&) {
    return false;
  }
}

bool is_binary_file(const fs::path& file) {
  constexpr std::size_t kLooked = 8000;  // as by the reader of text
  return passes_if_readable([&file] {
    std::string bytes(kLooked, '\0');
    bytes.resize(open_byte_stream(file)->read(bytes));
    return bytes.find('\0') != std::string::npos;
  });
}

bool is_fixture(const DatasetRoot& root, const fs::path& file) {
  constexpr auto kNames = std::to_array<std::string_view>({"tests", "test", "testdata", "fixtures", "examples", "docs"});
  const fs::path folders = file.lexically_relative(root.path).parent_path();
  return std::any_of(folders.begin(), folders.end(),
                     [&](const fs::path& name) { return std::ranges::count(kNames, name.string()) > 0; });
}

std::vector<SourceFile> as_sources(const fs::path& file) {
  return {{.path = file, .kind = kind_of(file), .size = fs::file_size(file)}};
}

bool has_text_field(const fs::path& file, const std::string& text_field) {
  return passes_if_readable([&] { return holds_text(as_sources(file), {}, text_field, /*prefers_text=*/true); });
}

bool has_chats_or_pairs(const fs::path& file) {
  const auto has_chats = [&file] { return begins_with_chat(as_sources(file), {}); };
  return passes_if_readable(has_chats) || passes_if_readable([&file] { return has_preference_fields(as_sources(file), {}); });
}

// A .json file of records has several.
bool is_json_settings(const fs::path& file) {
  if (file.extension() != ".json") {
    return false;
  }
  return !passes_if_readable([&file] {
    int records = 0;
    visit_records(as_sources(file), {}, [&records](const JsonView& /*record*/) { return ++records < 2; });
    return records > 1;
  });
}

// Reading it will say what is wrong. Settings often have comments, and fixtures may be broken on purpose.
bool is_broken_data(const DatasetRoot& root, const fs::path& file) {
  const auto read_first = [&file] { visit_records(as_sources(file), {}, [](const JsonView& /*record*/) { return false; }); };
  return file.extension() != ".json" && !is_fixture(root, file) && failure_of(read_first).has_value();
}

// Goes by names alone, since a dataset may have very many files.
struct FolderContents {
  FolderFiles texts;
  FolderFiles records;
  FolderFiles unsupported;  // they may hold the very text that is meant
  FolderFiles without_text;

  FolderFiles& list_for(const fs::path& file) {
    const std::string suffix = format_suffix(is_compressed_suffix(file.extension().string()) ? file.stem() : file);
    if (is_media_file(file)) {
      return without_text;
    }
    if (is_unsupported_suffix(suffix) || suffix == ".bin" || suffix == ".idx") {
      return unsupported;
    }
    return has_record_format(file) ? records : texts;
  }
};

// Source files and settings are called "train" or "test" too, and are no splits.
bool has_split_files(const DatasetRoot& root, const FolderContents& contents) {
  std::multiset<std::string> splits;
  for (const FolderFiles* files : {&contents.texts, &contents.records}) {
    for (const fs::path& file : *files) {
      const std::string split = has_data_format(file) ? split_of(file.lexically_relative(root.path)) : "";
      if (!split.empty() && !is_json_settings(file)) {
        splits.insert(split);
      }
    }
  }
  const std::size_t training = splits.count("train");
  return (training > 0 && training < splits.size()) || 2 * splits.size() > contents.texts.size();
}

bool is_dataset_tooling(const fs::path& file) {
  const std::string name = file.filename().string();
  return is_tooling_file(file) || name.starts_with("README") || name.starts_with("LICENSE");
}

bool has_records_to_train_on(const DatasetRoot& root, const FolderContents& contents, const std::string& text_field) {
  const bool has_only_tooling = std::ranges::all_of(contents.texts, is_dataset_tooling);
  std::size_t datasets = 0;
  for (const fs::path& file : contents.records) {
    const bool has_chats = has_chats_or_pairs(file);
    if (!has_chats && is_json_settings(file) && !has_text_field(file, text_field)) {
      continue;
    }
    const bool is_meant = (has_chats || has_only_tooling) && !is_fixture(root, file);
    if (is_meant || ++datasets >= contents.texts.size()) {
      return true;
    }
  }
  return false;
}

bool may_be_dataset(const DatasetRoot& root, const FolderContents& contents, const std::string& text_field) {
  const bool is_saved_dataset = fs::exists(root.path / "dataset_dict.json") || fs::exists(root.path / "dataset_info.json");
  return is_saved_dataset || 3 * contents.unsupported.size() >= contents.texts.size() || has_split_files(root, contents) ||
         has_records_to_train_on(root, contents, text_field);
}

void warn_of_skipped(const DatasetRoot& root, const FolderFiles& files, std::string_view what) {
  if (!files.empty()) {
    warn_about("data", "{}: skipping {}: {}", root.name, what, some_file_names(root, files));
  }
}

}  // namespace

std::optional<FolderFiles> files_of_working_folder(const DatasetRoot& root, const FolderFiles& files,
                                                   const std::string& text_field, bool warns) {
  FolderContents contents;
  for (const fs::path& file : files) {
    contents.list_for(file).push_back(file);
  }
  const bool has_only_documents =
      contents.records.empty() && contents.unsupported.empty() && std::ranges::all_of(contents.texts, has_data_format);
  if (has_only_documents || may_be_dataset(root, contents, text_field)) {
    return std::nullopt;
  }
  const auto is_binary = [](const fs::path& file) { return !has_data_format(file) && is_binary_file(file); };
  std::ranges::move(take_files_if(contents.texts, is_binary), std::back_inserter(contents.without_text));
  skip_stray_files(root, contents.texts, warns);
  if (contents.texts.empty()) {
    return std::nullopt;
  }
  const auto is_read = [&](const fs::path& file) { return has_text_field(file, text_field) || is_broken_data(root, file); };
  std::ranges::move(take_files_if(contents.records, is_read), std::back_inserter(contents.texts));
  if (warns) {
    warn_of_skipped(root, contents.without_text, "files without text");
    warn_of_skipped(root, contents.unsupported, "files in formats that are not supported");
    warn_of_skipped(root, contents.records, fmt::format("settings, and records without the field {:?}", text_field));
  }
  std::ranges::sort(contents.texts);
  return contents.texts;
}

}  // namespace rhea
