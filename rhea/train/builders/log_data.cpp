#include "rhea/train/builders/log_data.h"

#include "rhea/core/error.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/streaming/file_stream.h"

#include <algorithm>

namespace rhea {
namespace {

void log_truncation(const FramedDocuments& documents, const DataLoaderOptions& options) {
  const TruncationCounts counts = count_truncation(documents, options);
  const std::string fraction = fmt::format("{}: {:.2f} % of the target tokens are truncated", documents.split().corpus().name(),
                                           percent(counts.lost_targets, counts.targets));
  if (counts.lost_targets == 0) {
    return log_detail("{}", fraction);
  }
  log_warning("{}, because {} of {} examples are longer than {} tokens. training.seq_len={} fits all of them", fraction,
              with_thousands(counts.overlong_examples), with_thousands(documents.split().num_documents()), options.seq_len,
              counts.seq_len_needed);
}

// A reference is never truncated: finetune/grpo/episodes/sampling_steps.cpp reads it from the corpus.
void warn_of_long_prompts(const FramedDocuments& documents, const DataLoaderOptions& options) {
  std::int64_t too_long = 0;
  for (std::int64_t number = 0; number < documents.num_places(); ++number) {
    if (documents.split().contains(number) && documents.last_targets_begin(number) > options.seq_len) {
      ++too_long;
    }
  }
  if (too_long > 0) {
    log_warning("{}: {} of {} prompts are left out, because they are longer than training.seq_len = {}",
                documents.split().corpus().name(), with_thousands(too_long), with_thousands(documents.split().num_documents()),
                options.seq_len);
  }
}

}  // namespace

// Of a small data set, where each document counts.
void log_held_out(const Corpora& corpora, const DataLoaderOptions& options) {
  constexpr std::int64_t kMany = 10'000;
  const std::int64_t all = total_of(corpora, &TokenCorpus::num_documents);
  if (all > kMany) {
    return;
  }
  const std::int64_t held_out = count_split_examples(corpora, options);
  log_info("{} of {} {} {} kept for validation (validation.share; 0 trains on all)", with_thousands(held_out),
           with_thousands(options.pairs ? all / 2 : all), options.pairs ? "pairs" : "documents", held_out == 1 ? "is" : "are");
}

void log_training_data(const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                       const DataLoaderOptions& options) {
  if (config.format != "text") {
    log_info("a training example; text between \u2039 and \u203A is {}:\n{}",
             config.format == "prompt" ? "the prompt, and the rest its reference answer" : "masked from the loss",
             show_example({dataset.corpora.front(), options}, tokenizer, options.seq_len));
  }
  if (options.overlong == Overlong::kSplit || options.pairs) {
    return;
  }
  for (const auto& corpus : dataset.corpora) {
    if (config.format == "prompt" && options.overlong == Overlong::kTruncate) {
      warn_of_long_prompts({corpus, options}, options);
    } else {
      log_truncation({corpus, options}, options);
    }
  }
}

void reject_streamed_files(const Dataset& dataset, const std::vector<SourceFile>& validation) {
  const auto streamed = std::ranges::count_if(validation, [&dataset](const SourceFile& file) {
    return std::ranges::any_of(dataset.streams, [&file](const auto& stream) { return stream->reads(file); });
  });
  if (streamed > 0) {
    fail_usage("{} of {} validation files are also streamed for training. Leave them out of dataset.path, or validate on others",
               streamed, validation.size());
  }
  log_info("not checked for duplicates of validation examples: the stream. It reads none of the validation files");
}

}  // namespace rhea
