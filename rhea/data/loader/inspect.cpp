#include "rhea/data/loader/inspect.h"

#include "rhea/core/printable.h"
#include "rhea/tokenizers/text_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <vector>

namespace rhea {
namespace {

constexpr std::string_view kGrey = "\x1b[90m", kReset = "\x1b[0m";

// A stretch of one kind, decoded as a whole: a character may be spread over tokens.
std::string show_stretch(const Tokenizer& tokenizer, std::span<const std::int32_t> ids, bool is_target, bool colour) {
  std::string text = printable(to_valid_text(tokenizer.decode(ids)));
  if (is_target) {
    return text;
  }
  return colour ? fmt::format("{}{}{}", kGrey, text, kReset) : fmt::format("\u2039{}\u203A", text);
}

}  // namespace

std::int64_t CorpusStatistics::quantile(double share) const {
  const auto wanted = static_cast<std::int64_t>(std::ceil(share * static_cast<double>(documents)));
  std::int64_t seen = 0;
  for (const auto& [length, count] : by_length) {
    seen += count;
    if (seen >= wanted) {
      return length;
    }
  }
  return 0;
}

CorpusStatistics survey(const Corpora& corpora, std::optional<std::int32_t> unknown_id) {
  CorpusStatistics statistics;
  std::vector<std::int64_t> tokens;
  for (const auto& corpus : corpora) {
    statistics.documents += corpus->num_documents();
    statistics.tokens += corpus->num_tokens();
    statistics.targets += corpus->num_targets();
    statistics.report.changed_texts += corpus->report().changed_texts;
    statistics.report.rows_without_target += corpus->report().rows_without_target;
    statistics.report.rows_without_mask += corpus->report().rows_without_mask;
    for (std::int64_t i = 0; i < corpus->num_documents(); ++i) {
      ++statistics.by_length[corpus->length(i)];
      if (unknown_id) {
        tokens.resize(static_cast<std::size_t>(corpus->length(i)));
        corpus->tokens(i).copy(0, tokens);
        statistics.unknown += std::count(tokens.begin(), tokens.end(), *unknown_id);
      }
    }
  }
  return statistics;
}

std::string length_histogram(const CorpusStatistics& statistics, int width) {
  std::map<int, std::int64_t> by_power;  // documents of 2^(power - 1) + 1 to 2^power tokens
  std::int64_t most = 0;
  for (const auto& [length, count] : statistics.by_length) {
    most = std::max(most, by_power[std::bit_width(static_cast<std::uint64_t>(length - 1))] += count);
  }
  std::string text;
  for (int power = most > 0 ? by_power.begin()->first : 1; most > 0 && power <= by_power.rbegin()->first; ++power) {
    const std::int64_t last = std::int64_t{1} << power, first = power == 0 ? 1 : last / 2 + 1;
    const std::int64_t count = by_power[power];
    text += fmt::format("{:>9} to {:<9} {:\u2588<{}} {}\n", with_thousands(first), with_thousands(last), "",
                        (count * width + most - 1) / most, with_thousands(count));
  }
  return text;
}

std::string show_tokens(const Tokenizer& tokenizer, std::span<const std::int32_t> ids, std::span<const std::uint8_t> targets,
                        const ShowOptions& options) {
  const auto shown = std::min(ids.size(), static_cast<std::size_t>(options.most_tokens));
  std::string text;
  for (std::size_t begin = 0; begin < shown;) {
    std::size_t end = begin + 1;
    while (end < shown && (targets[end] != 0) == (targets[begin] != 0)) {
      ++end;
    }
    text += show_stretch(tokenizer, ids.subspan(begin, end - begin), targets[begin] != 0, options.colour);
    begin = end;
  }
  if (shown < ids.size()) {
    text += fmt::format("\n... and {} tokens more", with_thousands(static_cast<std::int64_t>(ids.size() - shown)));
  }
  return text;
}

std::string show_row(const Tokenizer& tokenizer, const Batch& batch, std::int64_t row, const ShowOptions& options) {
  std::string text;
  std::int64_t left = options.most_tokens;
  const std::int64_t first = row * batch.seq_len;
  const auto start_of = [&](std::int64_t i) { return batch.document_starts.empty() ? 0 : batch.document_starts[first + i]; };
  for (std::int64_t begin = 0, end = 0; begin < batch.seq_len; begin = end) {
    if (left <= 0) {
      text += fmt::format("-- positions {} to {}: not shown\n", begin, batch.seq_len - 1);
      break;
    }
    while (end < batch.seq_len && start_of(end) == start_of(begin)) {
      ++end;
    }
    const auto labels = std::span(batch.labels).subspan(first + begin, end - begin);
    const bool is_read = std::any_of(labels.begin(), labels.end(), [](std::int64_t label) { return label != kIgnoredLabel; });
    const std::string place = fmt::format("{} to {}", begin, end - 1);
    if (!is_read && end == batch.seq_len) {
      text += fmt::format("-- positions {}: padding, or a document without a target\n", place);
      break;
    }
    // Position i holds token i, and its label is token i + 1: the last token of a document may be a label only.
    const auto tokens = std::span(batch.tokens).subspan(first + begin, labels.size());
    std::vector<std::int32_t> ids(tokens.begin(), tokens.end());
    std::vector<std::uint8_t> targets(ids.size(), 0);
    for (std::size_t i = 1; i < ids.size(); ++i) {
      targets[i] = labels[i - 1] != kIgnoredLabel ? 1 : 0;
    }
    if (labels.back() != kIgnoredLabel) {
      ids.push_back(static_cast<std::int32_t>(labels.back()));
      targets.push_back(1);
    }
    const ShowOptions rest{.colour = options.colour, .most_tokens = left};
    text +=
        fmt::format("-- positions {}: {} tokens, {} targets\n{}\n", place, with_thousands(static_cast<std::int64_t>(ids.size())),
                    with_thousands(std::count(targets.begin(), targets.end(), 1)), show_tokens(tokenizer, ids, targets, rest));
    left -= static_cast<std::int64_t>(ids.size());
  }
  return text;
}

}  // namespace rhea
