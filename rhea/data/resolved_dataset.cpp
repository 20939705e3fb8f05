#include "rhea/data/resolved_dataset.h"

#include "rhea/data/sample_formats/mixed_layouts.h"
#include "rhea/data/table/table_dataset.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <mutex>
#include <utility>

namespace rhea {
namespace {

bool has_text_settings(const DatasetConfig& dataset) {
  return dataset.text_key != DatasetConfig().text_key || !dataset.document_start.empty();
}

// A map that fits no path is a mistake, so it then stays in force for all.
void separate_unmapped(const DatasetConfig& dataset, DatasetLayout& layout) {
  const auto is_mapped = [&](const std::string& path) {
    return begins_with_chat(dataset_files(dataset, {path}), dataset.column_map);
  };
  if (dataset.column_map.empty() || std::ranges::none_of(layout.paths, is_mapped)) {
    return;
  }
  for (const std::string& path : std::exchange(layout.paths, {})) {
    const bool is_unmapped = !is_mapped(path) && begins_with_chat(dataset_files(dataset, {path}), {});
    std::vector<std::string>& list = is_unmapped ? layout.unmapped : layout.paths;
    list.push_back(path);
  }
}

// After a path of text, a text field makes records text, whatever else they have.
DatasetLayout separate_paths(const DatasetConfig& dataset) {
  if (dataset.path.size() < 2) {
    return {.paths = dataset.path};
  }
  DatasetLayout layout;
  bool prefers_text = has_text_settings(dataset);
  for (const std::string& path : dataset.path) {
    const bool is_text = holds_text(dataset_files(dataset, {path}), dataset.column_map, dataset.text_key, prefers_text);
    std::vector<std::string>& list = is_text ? layout.texts : layout.paths;
    list.push_back(path);
    prefers_text = prefers_text || layout.paths.empty();
  }
  separate_unmapped(dataset, layout);
  return layout.paths.empty() ? DatasetLayout{.paths = dataset.path} : layout;
}

void require_chats_in_all_paths_or_none(const DatasetConfig& dataset) {
  const auto has_chats = [&](const std::string& path) {
    const std::vector<SourceFile> files = dataset_files(dataset, {path});
    return is_records(files.front().kind) && begins_with_chat(files, dataset.column_map);
  };
  if (dataset.path.size() < 2 || std::ranges::none_of(dataset.path, has_chats)) {
    return;
  }
  if (const auto other = std::ranges::find_if_not(dataset.path, has_chats); other != dataset.path.end()) {
    reject_other_columns(dataset_files(dataset, {*other}), dataset.column_map);
  }
}

DatasetLayout detect_layout(DatasetConfig dataset) {
  DatasetLayout layout = separate_paths(dataset);
  if (has_text_settings(dataset) && !layout.is_mixed()) {
    layout.format = {.name = "text", .description = "plain text"};
    return layout;
  }
  dataset.path = layout.paths;
  require_chats_in_all_paths_or_none(dataset);
  layout.format = detect_format(dataset_files(dataset, dataset.path), dataset.column_map, reader_version(dataset));
  return layout;
}

// The released functions take only a config, so their callers cannot hand on what was detected.
DatasetLayout detect_layout_once(const DatasetConfig& dataset) {
  std::string key = fmt::format("{} {} {:?} {:?} {:?}", dataset.path, dataset.column_map, dataset.text_key,
                                dataset.document_start, dataset.weight_column);
  for (const std::string& path : dataset.path) {
    for (const SourceFile& file : dataset_files(dataset, {path})) {
      key += fmt::format(" {:?} {:?} {} {}", file.path.string(), file.sheet, file.size, file.modified);
    }
  }
  key += fmt::format(" version {}", dataset.reader_version);
  static std::mutex mutex;
  static std::map<std::string, DatasetLayout> layouts;
  const std::scoped_lock lock(mutex);
  if (!layouts.contains(key)) {
    layouts.emplace(key, detect_layout(dataset));
  }
  return layouts.at(key);
}

// A setting that only one format reads decides without a look at the data.
DatasetLayout find_layout(const DatasetConfig& dataset) {
  if (is_table(dataset)) {
    return {.format = {.name = "chat", .description = "a table, rendered with the chat template"}, .paths = dataset.path};
  }
  if (dataset.prompt_template != DatasetConfig().prompt_template) {
    return {.format = {.name = "instruct", .description = "instruct, since dataset.prompt_template is set"},
            .paths = dataset.path};
  }
  const bool needs_files = dataset.path.size() > 1 || !has_text_settings(dataset);
  return needs_files ? detect_layout_once(dataset) : detect_layout(dataset);
}

}  // namespace

ResolvedDataset resolve_dataset(const DatasetConfig& dataset) {
  if (dataset.format != "auto") {
    return {.config = dataset, .layout = {.format = {.name = dataset.format, .description = ""}, .paths = dataset.path}};
  }
  ResolvedDataset resolved{.config = dataset, .layout = find_layout(dataset)};
  DatasetConfig& config = resolved.config;
  config.format = resolved.layout.format.name;
  if (resolved.layout.is_mixed()) {
    config.path = resolved.layout.paths;
    config.weights.clear();
    config.text_key = DatasetConfig().text_key;
    config.document_start.clear();
  }
  check_dataset(config);
  return resolved;
}

bool mixes_chats_and_text(const DatasetConfig& dataset) {
  return dataset.path.size() > 1 && !resolve_dataset(dataset).layout.texts.empty();
}

std::vector<AnswerList> answer_lists_of(const DatasetConfig& dataset) {
  const auto [chats, layout] = resolve_dataset(dataset);
  if (chats.format != "chat" || is_table(chats)) {
    return {};
  }
  std::vector<AnswerList> lists = read_answer_lists(dataset_files(chats, chats.path), chats.column_map, reader_version(dataset));
  if (!layout.unmapped.empty()) {
    std::ranges::move(read_answer_lists(dataset_files(dataset, layout.unmapped), {}, reader_version(dataset)),
                      std::back_inserter(lists));
  }
  return lists;
}

SourceOptions source_options(const DatasetConfig& dataset, const std::vector<std::string>& paths,
                             std::shared_ptr<const SampleFormat> format) {
  SourceOptions options;
  options.format = std::move(format);
  options.paths = paths;
  options.split = dataset.split;
  options.subset = dataset.subset;
  options.subset_must_apply = paths == dataset.path;
  options.text_field = dataset.text_key;
  options.document_start = dataset.document_start;
  options.columns = dataset.columns;
  options.weight_column = dataset.weight_column;
  return options;
}

std::vector<SourceFile> dataset_files(const DatasetConfig& dataset, const std::vector<std::string>& paths) {
  return find_sources(source_options(dataset, paths), reader_version(dataset), /*names_stray_files=*/false);
}

ReaderVersion reader_version(const DatasetConfig& dataset) {
  // No earlier release read tables, and a schema has the values of the current version.
  return is_table(dataset) ? ReaderVersion::kCurrent : static_cast<ReaderVersion>(dataset.reader_version);
}

}  // namespace rhea
