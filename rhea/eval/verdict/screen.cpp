// The end of a run or an evaluation on a terminal.
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/utf8.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/verdict/summary.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr int kScreenColumns = 80;
constexpr std::int64_t kScreenLines = 23;  // the shell's prompt takes the last one

std::int64_t count_screen_lines(std::string_view text) {
  return std::ranges::count(text, '\n');
}

// Returns one line of at most this many columns. East Asian characters and emoji take two.
std::string clipped_line(std::string text, int columns) {
  std::ranges::replace(text, '\n', ' ');
  text = printable(text);
  constexpr unsigned char kFirstWideLead = 0xE3;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (!continues_character(text[i])) {
      columns -= static_cast<unsigned char>(text[i]) >= kFirstWideLead ? 2 : 1;
    }
    if (columns < 1) {
      return text.substr(0, i) + "…";
    }
  }
  return text;
}

std::string screen_paragraph(const std::string& text, std::string_view color = "") {
  const std::string lines = wrapped(clipped_line(text, 4 * kScreenColumns), kScreenColumns);
  if (color.empty() || !wants_colour(STDOUT_FILENO)) {
    return lines + "\n";
  }
  return fmt::format("\033[{}m{}\033[0m\n", color, lines);
}

std::string_view color_of(Standing standing) {
  switch (standing) {
    case Standing::kBetter: return "1;32";
    case Standing::kMixed:
    case Standing::kWorse: return "1;31";
    case Standing::kScored: return "1";
    default: return "1;33";
  }
}

std::string finding_paragraph(const Finding& finding) {
  switch (finding.level) {
    case FindingLevel::kHarm: return screen_paragraph("  ! " + finding.text + ".", "31");
    case FindingLevel::kDoubt: return screen_paragraph("  ? " + finding.text + ".", "33");
    default: return screen_paragraph("  - " + finding.text + ".");
  }
}

std::string finding_block(const Verdict& verdict, std::span<const std::string> advice, std::int64_t room) {
  std::vector<std::string> paragraphs;
  std::ranges::transform(verdict.findings, std::back_inserter(paragraphs), finding_paragraph);
  const auto notes = std::ranges::count(verdict.findings, FindingLevel::kNote, &Finding::level);
  for (const std::string& sentence : advice) {
    paragraphs.insert(paragraphs.end() - notes, screen_paragraph("  - " + sentence));
  }
  std::string text;
  for (std::size_t i = 0; i < paragraphs.size(); ++i) {
    const int for_the_rest = i + 1 < paragraphs.size() ? 1 : 0;
    if (i > 0 && count_screen_lines(text + paragraphs[i]) + for_the_rest > room) {
      return text + fmt::format("  - The report has {} more.\n", paragraphs.size() - i);
    }
    text += paragraphs[i];
  }
  return text;
}

std::string score_block(const Scoreboard& board, const Verdict& verdict) {
  constexpr int kNameColumns = 34;
  constexpr int kMostRivals = 3;
  const Metric& main = *verdict.main.after;
  const std::int64_t examples = std::ssize(board.models.front().outcomes);
  std::string text =
      screen_paragraph(fmt::format("The {} on {} example{}{}:", traits_of(main.name, board.kind).label, with_thousands(examples),
                                   examples == 1 ? "" : "s", main.higher_is_better() ? "" : " (lower is better)"));
  int rivals = 0;
  for (const auto& [role, name, metric] : shown_scores(board, verdict)) {
    rivals += role == "rival" ? 1 : 0;
    if (role == "rival" && rivals > kMostRivals) {
      continue;
    }
    text += fmt::format("  {:{}} {:>9}", elide_middle(printable(name), kNameColumns), kNameColumns, number_text(*metric));
    if (const std::string interval = interval_in_words(main); metric == &main && !interval.empty()) {
      text += clipped_line("  95 % interval: " + interval, kScreenColumns - kNameColumns - 12);
    }
    text += '\n';
  }
  return text;
}

std::string wrong_cells(const Outcome& outcome, std::string FieldOutcome::* side) {
  std::vector<std::string> cells;
  for (const FieldOutcome& field : outcome.fields) {
    if (field.expected != field.predicted) {
      cells.push_back(fmt::format("{}: {}", field.name, (field.*side).empty() ? "(empty)" : field.*side));
    }
  }
  return fmt::to_string(fmt::join(cells, ", "));
}

std::string example_row(std::string_view title, const std::string& text) {
  constexpr int kTitleColumns = 11;
  return fmt::format("{:{}}{}\n", title, kTitleColumns,
                     clipped_line(text.empty() ? "(empty)" : text, kScreenColumns - kTitleColumns));
}

// Leaves out a long beginning that both share, so that the difference is on the screen.
std::string differing_rows(const std::string& expected, const std::string& written) {
  constexpr std::size_t kMostShared = 50;
  constexpr std::size_t kKeptShared = 30;
  const auto shared = static_cast<std::size_t>(std::ranges::mismatch(expected, written).in1 - expected.begin());
  std::size_t from = shared > kMostShared ? shared - kKeptShared : 0;
  while (from > 0 && continues_character(expected[from])) {
    --from;
  }
  const std::string mark = from > 0 ? "…" : "";
  return example_row("  expected", mark + expected.substr(from)) + example_row("  it wrote", mark + written.substr(from));
}

// Shows the first mistake, or where answers are not right or wrong, the first response.
std::string example_block(const Scoreboard& board, const Verdict& verdict) {
  if (board.kind == TaskKind::kText || board.kind == TaskKind::kCompletion) {
    return {};
  }
  const ModelResults& model = board.models[verdict.model];
  const bool is_graded =
      board.kind == TaskKind::kMultipleChoice || (!board.is_prose() && response_metric(model, board.kind) == verdict.main.after);
  const auto mistake = std::ranges::find(model.outcomes, false, &Outcome::correct);
  const bool is_mistake = is_graded && mistake != model.outcomes.end();
  const Outcome& outcome = is_mistake ? *mistake : model.outcomes.front();
  std::string text = "\n" + example_row(is_mistake ? "A mistake:" : "A prompt:", with_picture_names(outcome.question));
  const auto has_value = [](const FieldOutcome& field) { return !field.predicted.empty(); };
  const std::string expected = wrong_cells(outcome, &FieldOutcome::expected);
  if (is_mistake && !expected.empty() && std::ranges::any_of(outcome.fields, has_value)) {
    return text + differing_rows(expected, wrong_cells(outcome, &FieldOutcome::predicted));
  }
  if (is_mistake && !outcome.reference.empty()) {
    return text + differing_rows(outcome.reference, response_of(outcome, board.kind));
  }
  if (!outcome.reference.empty()) {
    text += example_row("  expected", outcome.reference);
  }
  text += example_row("  it wrote", response_of(outcome, board.kind));
  if (!is_mistake && board.details.compares_with_base) {
    text += example_row("  its base", response_of(board.models.front().outcomes.front(), board.kind));
  }
  return text;
}

}  // namespace

std::string verdict_screen(const Scoreboard& board, std::span<const std::string> advice, const std::string& commands) {
  const Verdict verdict = verdict_of(board);
  const std::string head = "\n" + screen_paragraph("Verdict: " + headline_of(board, verdict) + ".", color_of(verdict.standing));
  const std::string tail =
      fmt::format("\n{}{}\n{}", score_block(board, verdict), example_block(board, verdict), wrapped(commands, kScreenColumns));
  return head + finding_block(verdict, advice, kScreenLines - count_screen_lines(head + tail)) + tail;
}

}  // namespace rhea
