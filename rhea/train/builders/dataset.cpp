#include "rhea/train/builders/dataset.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/mixed_layouts.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/streaming/file_stream.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/train/build.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

namespace rhea {
namespace {

TrainOn train_on(const DatasetConfig& dataset) {
  return dataset.train_on == "last" ? TrainOn::kLast : dataset.train_on == "all" ? TrainOn::kAll : TrainOn::kAssistant;
}

// A chat template puts BOS and EOS where they belong.
FramingOptions framing(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  if (uses_chat_template(dataset)) {
    return {.add_bos = false, .add_eos = false};
  }
  return {.add_bos = dataset.add_bos == "auto" ? tokenizer.adds_bos() : dataset.add_bos == "true", .add_eos = dataset.add_eos};
}

ChatLimit chat_limit(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  return {.tokenizer = &tokenizer, .tokens = spec_of(dataset).chat_tokens};
}

// All paths together, or each on its own where they have weights.
Corpora open_corpora(const DatasetConfig& dataset,
                     const std::function<Corpora::value_type(const std::vector<std::string>&)>& open) {
  if (dataset.weights.empty()) {
    return {open(dataset.path)};
  }
  if (!dataset.subset.empty()) {
    dataset_files(dataset, dataset.path);  // rejects a subset that none of the paths has
  }
  const double sum = std::accumulate(dataset.weights.begin(), dataset.weights.end(), 0.0);
  Corpora corpora;
  for (std::size_t i = 0; i < dataset.path.size(); ++i) {
    corpora.push_back(open({dataset.path[i]}));
    log_info("mixture: {:.2f} % of the sequences from {}, {} tokens in {} documents", 100 * dataset.weights[i] / sum,
             dataset.path[i], with_thousands(corpora[i]->num_tokens()), with_thousands(corpora[i]->num_documents()));
  }
  return corpora;
}

// Where chats and texts share a path, a record's own error would advise the format that the others lack.
Corpora open_or_explain(const DatasetConfig& dataset,
                        const std::function<Corpora::value_type(const std::vector<std::string>&)>& open) {
  try {
    return open_corpora(dataset, open);
  } catch (const InputError&) {
    if ((dataset.format == "chat" && !is_table(dataset)) || dataset.format == "text") {
      reject_chats_among_texts(dataset_files(dataset, dataset.path), dataset.column_map, dataset.text_key);
    } else if (dataset.format == "auto") {  // a mixture, whose paths may differ
      for (const std::string& path : dataset.path) {
        reject_chats_among_texts(dataset_files(dataset, {path}), dataset.column_map, dataset.text_key);
      }
    }
    throw;
  }
}

Dataset build_mixed_dataset(const DatasetConfig& config, const DatasetConfig& chats, const DatasetLayout& mixed,
                            const Tokenizer& tokenizer) {
  if (!mixed.texts.empty()) {
    log_info("detected dataset formats: chats in {}; plain text in {}", fmt::join(mixed.paths, ", "),
             fmt::join(mixed.texts, ", "));
  }
  if (!mixed.unmapped.empty()) {
    log_info("dataset.column_map does not apply to {}, whose fields have the usual names", fmt::join(mixed.unmapped, ", "));
  }
  DatasetConfig texts = config;
  texts.format = "text";
  FormatOptions options = format_options(chats, tokenizer);
  const auto build = [&] {
    return build_sample_format(options, tokenizer, tokenizer.file(), read_options(config), {}, chat_limit(config, tokenizer));
  };
  const auto format = build();
  options.column_map.clear();
  const auto unmapped = mixed.unmapped.empty() ? nullptr : build();
  const auto open = [&](const std::vector<std::string>& paths) {
    std::vector<SourceOptions> parts;
    for (const std::string& path : paths) {
      const bool is_text = std::ranges::count(mixed.texts, path) > 0;
      const auto& own = std::ranges::count(mixed.unmapped, path) > 0 ? unmapped : format;
      parts.push_back(is_text ? framed_sources(texts, {path}, tokenizer, nullptr)
                              : framed_sources(chats, {path}, tokenizer, own));
      parts.back().subset_must_apply = false;
    }
    std::ranges::stable_partition(parts, [](const SourceOptions& part) { return part.format != nullptr; });
    return open_mixed_corpus(parts, tokenizer, config.cache_folder, read_options(config));
  };
  return {.corpora = open_or_explain(config, open), .framing = framing(chats, tokenizer), .format = format};
}

// All paths are one stream, unless they have weights.
Dataset build_streamed_dataset(const DatasetConfig& config, const Tokenizer& tokenizer) {
  constexpr std::uint64_t kBytesPerMb = 1'000'000;
  Dataset dataset{.corpora = {}, .framing = framing(config, tokenizer), .format = nullptr};
  const auto add = [&](const std::vector<std::string>& paths) {
    const StreamOptions options{.sources = framed_sources(config, paths, tokenizer, nullptr),
                                .cache_folder = config.cache_folder,
                                .window_bytes = static_cast<std::uint64_t>(config.streaming_window_mb) * kBytesPerMb,
                                .rules = read_options(config)};
    dataset.streams.push_back(std::make_shared<const FileStream>(options, tokenizer));
    log_info("{}: {}", fmt::join(paths, ", "), dataset.streams.back()->description());
  };
  if (config.weights.empty()) {
    add(config.path);
    return dataset;
  }
  list_sources(source_options(config, config.path), {},
               /*names_stray_files=*/false);  // rejects a subset that none of the paths has
  for (const std::string& path : config.path) {
    add({path});
  }
  return dataset;
}

std::optional<std::string> common_to_chats(const DatasetConfig& config, const TextOfChat& text_of) {
  const auto [chats, layout] = resolve_dataset(config);
  if (!uses_chat_template(chats)) {
    return std::nullopt;
  }
  if (is_table(chats)) {  // whose rows have no system prompt and no tools of their own
    const std::string text = text_of({.messages = {make_message("user", "")}});
    return text.empty() ? std::nullopt : std::optional(text);
  }
  auto common =
      find_common_text(dataset_files(config, chats.path), chats.column_map, chats.format, text_of, read_options(config));
  if (!layout.unmapped.empty() &&
      find_common_text(dataset_files(config, layout.unmapped), {}, chats.format, text_of, read_options(config)) != common) {
    return std::nullopt;
  }
  return common;
}

}  // namespace

FormatOptions format_options(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  FormatOptions options;
  options.name = dataset.format;
  options.train_on = train_on(dataset);
  options.prompt_template = dataset.prompt_template;
  options.column_map = dataset.column_map;
  options.chat_template = dataset.chat_template;
  options.chat_date = dataset.chat_date;
  options.thinking = uses_chat_template(dataset) ? choose_thinking(dataset, tokenizer) : options.thinking;
  options.system_prompt = dataset.system_prompt;
  options.chat_template_kwargs = dataset.chat_template_kwargs;
  options.tools = dataset.tools;
  return options;
}

std::shared_ptr<const SampleFormat> build_format(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  const FormatOptions options = format_options(dataset, tokenizer);
  if (is_table(dataset)) {
    const TableSpec table = table_spec_of(dataset);
    return std::make_shared<TableFormat>(table, with_file_columns(table, dataset),
                                         build_chat_renderer(options, tokenizer, tokenizer.file()), dataset.column_map);
  }
  return build_sample_format(options, tokenizer, tokenizer.file(), read_options(dataset), {.table = table_of_lines(dataset)},
                             chat_limit(dataset, tokenizer));
}

// Whose documents will be framed.
SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format) {
  SourceOptions options = source_options(dataset, paths, format);
  const FramingOptions frame = framing(dataset, tokenizer);
  options.bos_id = frame.add_bos ? tokenizer.bos_id() : std::nullopt;
  options.eos_id = frame.add_eos ? tokenizer.eos_id() : std::nullopt;
  return options;
}

Dataset build_dataset(const DatasetConfig& config, const Tokenizer& tokenizer) {
  if (config.streaming) {
    return build_streamed_dataset(config, tokenizer);
  }
  const bool keeps_columns = !config.columns.empty() || !config.weight_column.empty();
  if (keeps_columns && std::ranges::none_of(dataset_files(config, config.path), is_records, &SourceFile::kind)) {
    fail_usage("dataset.columns and dataset.weight_column need records, such as JSONL, CSV or Parquet");
  }
  if (config.format == "auto") {
    const auto [resolved, layout] = resolve_dataset(config);
    if (layout.is_mixed()) {
      return build_mixed_dataset(config, resolved, layout, tokenizer);
    }
    log_info("detected dataset format: {}", layout.format.description);
    return build_dataset(resolved, tokenizer);
  }
  if (uses_chat_template(config) && (config.add_bos != DatasetConfig().add_bos || !config.add_eos)) {
    warn_about("settings",
               "dataset.add_bos and dataset.add_eos have no effect with chats: the chat template places these tokens");
  }
  if (reads_pictures(config)) {
    check_pictures(config);
  }
  const auto format = build_format(config, tokenizer);
  if (config.format.starts_with("preference")) {
    reject_unpaired_preferences(dataset_files(config, config.path), config.column_map);
  }
  const auto open = [&](const std::vector<std::string>& paths) {
    return open_corpus(framed_sources(config, paths, tokenizer, format), tokenizer, config.cache_folder, /*threads=*/0,
                       read_options(config), format == nullptr ? spec_of(config).passage_bytes : 0);
  };
  return {.corpora = open_or_explain(config, open), .framing = framing(config, tokenizer), .format = format};
}

DatasetConfig resolve_format(const DatasetConfig& config) {
  return resolve_dataset(config).config;
}

bool uses_chat_template(const DatasetConfig& config) {
  return config.format == "chat" || config.format == "preference" || config.format == "prompt";
}

bool has_preference_pairs(const DatasetConfig& config) {
  return !is_table(config) && has_preference_fields(dataset_files(config, config.path), config.column_map);
}

std::optional<std::string> common_system_prompt(const DatasetConfig& config) {
  return common_to_chats(config, system_prompt_of_chat);
}

std::string common_tools(const DatasetConfig& config) {
  const jinja::Value fallback = read_default_tools(config.tools, "dataset.tools");
  const auto tools_of = [&fallback](const ChatRecord& chat) {
    const jinja::Value& tools = chat.tools.is_none() ? fallback : chat.tools;
    return tools.is_none() ? "" : jinja::to_json(tools, {});
  };
  return common_to_chats(config, tools_of).value_or("");
}

void require_embeddings(const Dataset& dataset, const Tokenizer& tokenizer, const Model& model) {
  const std::int64_t entries = model.shape().vocab_size;
  if (tokenizer.vocab_size() <= entries) {
    return;
  }
  const auto largest_of_text = [](const auto& ids) -> std::int64_t {
    return std::ranges::max(ids, {}, [](std::int64_t id) { return is_picture_token(id) ? -1 : id; });
  };
  for (const auto& corpus : dataset.corpora) {
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      const std::int64_t largest = std::visit(largest_of_text, corpus->tokens(document).ids());
      if (largest >= entries) {
        fail_usage(
            "{}: document {} has the token {:?}, for which the model has no embedding: its vocabulary size is {}, the "
            "tokenizer's {}. Take it out of the data",
            corpus->name(), document + 1, tokenizer.token(static_cast<std::int32_t>(largest)), entries, tokenizer.vocab_size());
      }
    }
  }
}

DataPlan plan_data(const TrainConfig& config) {
  DataPlan plan;
  const SourceOptions sources = source_options(config.dataset, config.dataset.path);
  const auto count = [&plan](const SourceFile& file) {
    ++plan.files;
    plan.bytes += file.size;
  };
  if (config.dataset.streaming) {
    std::ranges::for_each(list_sources(sources, {}, /*names_stray_files=*/false), count, &ListedFile::file);
  } else {
    std::ranges::for_each(dataset_files(config.dataset, config.dataset.path), count);
  }
  if (!config.tokenizer.path.empty()) {
    const auto tokenizer = load_tokenizer(config.tokenizer.path);
    build_format(resolve_format(config.dataset), *tokenizer);
    plan.tokenizer_entries = tokenizer->vocab_size();
  }
  return plan;
}

}  // namespace rhea
