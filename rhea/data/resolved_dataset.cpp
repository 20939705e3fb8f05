#include "rhea/data/resolved_dataset.h"

#include "rhea/core/hash.h"
#include "rhea/data/sample_formats/mixed_layouts.h"
#include "rhea/data/table/table_dataset.h"

#include <fmt/ranges.h>

#include <algorithm>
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
  layout.format = detect_format(dataset_files(dataset, dataset.path), dataset.column_map, read_options(dataset));
  return layout;
}

DatasetLayout layout_of_spec(const DatasetConfig& dataset, const DatasetSpec& spec) {
  DatasetLayout layout{.format = {.name = name_of(spec.format), .description = spec.format_description}};
  for (std::size_t i = 0; i < dataset.path.size(); ++i) {
    switch (i < spec.roles.size() ? spec.roles[i] : PathRole::kUsual) {
      case PathRole::kUsual: layout.paths.push_back(dataset.path[i]); break;
      case PathRole::kText: layout.texts.push_back(dataset.path[i]); break;
      case PathRole::kUnmapped: layout.unmapped.push_back(dataset.path[i]); break;
    }
  }
  return layout;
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
  const DatasetSpec* spec = current_spec(dataset);
  return spec != nullptr ? layout_of_spec(dataset, *spec) : detect_layout(dataset);
}

}  // namespace

std::uint64_t stamp_of(const DatasetConfig& dataset) {
  const bool may_be_detected = dataset.format == "auto" || dataset.format == "chat";
  const bool has_template = dataset.prompt_template != DatasetConfig().prompt_template;
  std::string text = fmt::format("{} {} {} {} {} {:?} {:?} {:?} {}", may_be_detected ? "" : dataset.format, has_template,
                                 dataset.column_map, dataset.inputs, dataset.outputs, dataset.text_key, dataset.document_start,
                                 dataset.weight_column, reading_identity(dataset));
  text += dataset.empty_rows + dataset.picture_folder;
  text += dataset.response_form == "json" ? "" : dataset.response_form;
  for (const std::string& path : dataset.path) {
    text += '\n';
    for (const SourceFile& file : dataset_files(dataset, {path})) {
      const std::string name = std::filesystem::absolute(file.path).lexically_normal().string();
      text += fmt::format(" {:?} {:?} {} {}", name, file.sheet + file.sheet_of_rows, file.size, file.modified);
    }
  }
  return xxh64(text);
}

const DatasetSpec* current_spec(const DatasetConfig& dataset) {
  const DatasetSpec* spec = dataset.spec.get();
  if (spec == nullptr || spec->stamp == 0 || (dataset.format != "auto" && dataset.format != name_of(spec->format))) {
    return nullptr;
  }
  return spec->stamp == stamp_of(dataset) ? spec : nullptr;
}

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
    if (const DatasetSpec* whole = current_spec(dataset)) {
      set_spec(
          config,
          {.stamp = stamp_of(config), .format = whole->format, .thinking = whole->thinking, .has_pictures = whole->has_pictures});
    }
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
  std::vector<AnswerList> lists = read_answer_lists(dataset_files(chats, chats.path), chats.column_map, read_options(dataset));
  if (!layout.unmapped.empty()) {
    std::ranges::move(read_answer_lists(dataset_files(dataset, layout.unmapped), {}, read_options(dataset)),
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
  options.hub_commits = spec_of(dataset).hub_commits;
  return options;
}

std::vector<SourceFile> dataset_files(const DatasetConfig& dataset, const std::vector<std::string>& paths) {
  return find_sources(source_options(dataset, paths), /*names_stray_files=*/false);
}

}  // namespace rhea
