#include "rhea/data/table/swappable_rows.h"

#include "rhea/core/lower_case.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/table_example.h"

#include <algorithm>
#include <bitset>
#include <cctype>
#include <sstream>

namespace rhea {
namespace {

constexpr std::size_t kRowsToJudgeSwaps = 200;

std::vector<Mention> find_mentions(const TableExample& row) {
  std::vector<Mention> mentions;
  for (std::size_t i = 0; i < row.cells.size(); ++i) {
    const std::string& cell = row.cells[i];
    std::size_t at = cell.empty() ? std::string::npos : find_quotation(row.prompt, cell);
    for (; at != std::string::npos; at = find_quotation(row.prompt, cell, at + 1)) {
      mentions.push_back({.output = i, .begin = at, .end = at + cell.size()});
    }
  }
  std::ranges::stable_sort(mentions, {}, &Mention::begin);
  return mentions;
}

// A label is a column whose values recur, even if the prompt happens to contain them.
std::set<std::size_t> find_label_columns(const TableSpec& schema, const SwappableRows& rows) {
  constexpr std::size_t kRowsPerLabel = 5;
  std::set<std::size_t> labels;
  for (std::size_t i = 0; i < schema.outputs.size(); ++i) {
    std::set<std::string_view> values;
    for (const auto& [hash, each] : rows) {
      values.insert(each.row.cells[i]);
    }
    if (!schema.outputs[i].is_slot && kRowsPerLabel * values.size() <= rows.size()) {
      labels.insert(i);
    }
  }
  return labels;
}

// Tells whether the context repeats the value in another case, or a part of it that may be a name.
bool is_mentioned_again(const std::string& value, const std::string& context) {
  constexpr std::size_t kShortestName = 3;
  const std::string lowered = lower_case(context);
  const auto recurs = [&lowered](const std::string& text) {
    return text.size() >= kShortestName && find_quotation(lowered, lower_case(text)) != std::string::npos;
  };
  const bool marks_names = context != lowered || value != lower_case(value);
  std::istringstream words(value);
  for (std::string word; words >> word;) {
    word.erase(word.find_last_not_of(",.") + 1);
    if (recurs(word) && (!marks_names || std::islower(static_cast<unsigned char>(word.front())) == 0)) {
      return true;
    }
  }
  return recurs(value);
}

void mark_mentions(const TableSpec& schema, const std::set<std::size_t>& labels, SwappableRow& each) {
  each.labels = each.row.cells;
  each.context = each.row.prompt;
  const std::vector<Mention> mentions = find_mentions(each.row);
  for (const Mention& mention : mentions) {
    if (labels.contains(mention.output)) {
      continue;
    }
    each.labels[mention.output].clear();
    each.context.replace(mention.begin, mention.end - mention.begin, mention.end - mention.begin, ' ');
    const auto conflicts = [&mention](const Mention& other) {
      return other.output == mention.output || (other.begin < mention.end && mention.begin < other.end);
    };
    if (schema.outputs[mention.output].is_slot && std::ranges::count_if(mentions, conflicts) == 1) {
      each.mentions.push_back(mention);
    }
  }
  std::erase_if(each.mentions,
                [&each](const Mention& mention) { return is_mentioned_again(each.row.cells[mention.output], each.context); });
}

bool is_choice_among_values(const SwappableRows& rows, std::size_t output) {
  std::vector<const SwappableRow*> sample;
  for (const auto& [hash, each] : rows) {
    if (!each.row.cells[output].empty() && sample.size() < kRowsToJudgeSwaps) {
      sample.push_back(&each);
    }
  }
  const auto lists_another_value = [&](const SwappableRow* own) {
    return std::ranges::any_of(sample, [&](const SwappableRow* other) {
      return find_quotation(own->context, other->row.cells[output]) != std::string::npos;
    });
  };
  return 3 * std::ranges::count_if(sample, lists_another_value) > std::ssize(sample);
}

struct LabelledContext {
  static constexpr std::size_t kBuckets = 8191;  // a prime

  LabelledContext(const SwappableRow& each, std::size_t output) : label(each.row.cells[output]) {
    std::uint32_t window = 0;
    for (const unsigned char c : comparable_text(each.context)) {
      window = (window << 8U) | c;
      ngrams.set(window % kBuckets);
    }
  }

  [[nodiscard]] double jaccard_index(const LabelledContext& other) const {
    const std::size_t all = std::max<std::size_t>((ngrams | other.ngrams).count(), 1);
    return static_cast<double>((ngrams & other.ngrams).count()) / static_cast<double>(all);
  }

  std::string_view label;
  std::bitset<kBuckets> ngrams;  // of four bytes, hashed
};

// Tells whether the row with the most similar context has another label at most a third as often as a random row has.
bool context_predicts_label(const SwappableRows& rows, std::size_t output) {
  std::vector<LabelledContext> sample;
  for (auto each = rows.begin(); each != rows.end() && sample.size() < kRowsToJudgeSwaps; ++each) {
    sample.emplace_back(each->second, output);
  }
  std::int64_t errors = 0;
  std::int64_t differing_pairs = 0;
  for (const LabelledContext& own : sample) {
    const auto similarity = [&own](const LabelledContext& other) { return &other == &own ? -1 : own.jaccard_index(other); };
    errors += std::ranges::max_element(sample, {}, similarity)->label == own.label ? 0 : 1;
    differing_pairs += std::ssize(sample) - std::ranges::count(sample, own.label, &LabelledContext::label);
  }
  return 3 * errors * std::ssize(sample) <= differing_pairs;
}

}  // namespace

void find_swappable_mentions(const TableSpec& schema, SwappableRows& rows) {
  const std::set<std::size_t> labels = find_label_columns(schema, rows);
  for (auto& [hash, each] : rows) {
    mark_mentions(schema, labels, each);
  }
  const bool keeps_labels_true = std::ranges::all_of(labels, [&rows](std::size_t i) { return context_predicts_label(rows, i); });
  for (std::size_t i = 0; i < schema.outputs.size(); ++i) {
    if (!schema.outputs[i].is_slot || (keeps_labels_true && !is_choice_among_values(rows, i))) {
      continue;
    }
    for (auto& [hash, each] : rows) {
      std::erase_if(each.mentions, [i](const Mention& mention) { return mention.output == i; });
    }
  }
}

}  // namespace rhea
