// A guessed constraint accepts every training answer, also in columns that only resemble a kind.
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_survey.h"
#include "rhea/eval/constraints/forbidden_answers.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/tokenizers/training/train_bpe.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <algorithm>
#include <random>

namespace rhea::test {
namespace {

// The rows take turns among the usual cells, and one row has the odd one. "#" is the row's number.
struct LookalikeColumn {
  std::vector<std::string> usual;
  std::string odd;
};

std::vector<LookalikeColumn> lookalike_columns() {
  return {{{"K#"}, "none"},
          {{"K#", ""}, "k#"},
          {{"K#"}, "cafe"},  // which the input has only before it is normalized
          {{R"(["O", "LOC"])", R"(["O"])", R"(["LOC"])"}, R"(["O", "LOC", "O"])"},
          {{R"(["a", "b"])", R"(["a"])", R"(["b"])"}, "unknown"},
          {{"x; y", "x", "y"}, "x;y"},
          {{"x, y", "x", "y"}, "x, y, x"},
          {{"E\u0301vora", "Ma\u0301laga"}, "E\u0301vora"},
          {{"a\"b", "c\\d\te"}, "a\"b"},
          {{"0.0", "1.0", "2.0"}, "1.0"},
          {{"#.5", "-#"}, "1e-07"},
          {{"TRUE", "false"}, "True"}};
}

class GuessedConstraints : public ::testing::Test {
 protected:
  GuessedConstraints() {
    std::string json = train_bpe([](std::string&) { return false; }, {.vocab_size = 258});
    json.replace(json.find("null", json.find("\"normalizer\"")), 4, R"({"type": "NFC"})");
    tokenizer_ = folder_.load(json);
  }

  // Sets table_ and rows_, and returns the log.
  std::string fit(std::span<const LookalikeColumn> columns, const std::map<std::string, ColumnKind>& declared = {}) {
    constexpr int kRows = 60;
    std::vector<std::string> names = {"c0", "c1", "c2"};
    names.resize(columns.size());
    TableSurvey survey({"q"}, names);
    rows_.clear();
    for (int i = 0; i < kRows; ++i) {
      TableExample row{.prompt = numbered("to cafe\u0301 K#", 1, i), .cells = {}};
      for (const LookalikeColumn& column : columns) {
        row.cells.push_back(numbered(i == kRows - 1 ? column.odd : column.usual[i % column.usual.size()], 1, i));
      }
      if (!std::ranges::all_of(row.cells, &std::string::empty)) {
        survey.add_row(row.prompt, row.cells, [](std::size_t /*output*/) { return false; }, {});
        rows_.push_back(row);
      }
    }
    table_ = survey.spec({}, /*writes_nulls=*/true);
    survey.describe_columns(table_, {}, declared);
    table_.writes_lines = writes_lines_;
    AnswerChecker checker(*tokenizer_);
    return messages_of([&] { fit_constraints(table_, rows(), checker); });
  }

  [[nodiscard]] VisitRows rows() const {
    return [this](const RowVisitor& visit) {
      for (const TableExample& row : rows_) {
        visit(row, "t.csv");
      }
    };
  }

  void expect_all_writable() const {
    const std::int32_t end = tokenizer_->eos_id().value();
    GrammarCompiler compiler(*tokenizer_, {end});
    for (const TableExample& row : rows_) {
      const auto grammar =
          RowDecoder::of_table(table_, /*constrains_copies=*/true).request({.row = row.prompt}, compiler, {}, {}).grammar;
      if (grammar == nullptr) {
        return;
      }
      const auto state = grammar->start();
      const auto accept = [&state](std::int32_t token) { return state->accept(token); };
      const std::string response = written_response(table_, row.prompt, row.cells);
      ASSERT_TRUE(std::ranges::all_of(tokenizer_->encode(response), accept) && accept(end)) << response;
    }
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_;
  std::vector<TableExample> rows_;
  TableSpec table_;
  bool writes_lines_ = false;
};

TEST_F(GuessedConstraints, AcceptEveryTrainingAnswer) {
  std::vector<LookalikeColumn> columns = lookalike_columns();
  for (const std::size_t width : {1, 2, 3}) {
    std::ranges::shuffle(columns, std::mt19937(width));
    for (std::size_t first = 0; first + width <= columns.size(); first += width) {
      expect_lacks(fit(std::span(columns).subspan(first, width)), "cannot write");
      expect_all_writable();
    }
  }
}

TEST_F(GuessedConstraints, AcceptEveryTrainingAnswerInLines) {
  writes_lines_ = true;
  for (const LookalikeColumn& column : lookalike_columns()) {
    expect_lacks(fit(std::vector<LookalikeColumn>{column, {{"K#"}, "K#"}}), "cannot write");
    expect_all_writable();
    EXPECT_EQ(std::ranges::count(table_.copied, "c1"), 1);
  }
}

TEST_F(GuessedConstraints, OnlyTheWrongGuessIsDropped) {
  const std::vector<LookalikeColumn> columns = {{{"K#"}, "none"}, {{"K#"}, "K#"}, {{"E\u0301"}, "E\u0301"}};
  expect_has(fit(columns), R"("c0": dropped the guess that it is copied*1 of 60 training answers, such as "none")");
  EXPECT_EQ(table_.copied, std::vector<std::string>{"c1"});
  EXPECT_EQ(table_.outputs.at(2).values, std::vector<std::string>{"\u00C9"});

  expect_has(fit(columns, {{"c0", ColumnKind::kCopy}}), R"("c0" has values that the model cannot write*1 of 60 training rows)");
  EXPECT_EQ(table_.copied.size(), 2);
}

TEST_F(GuessedConstraints, ForbiddenAnswersAreCountedByCause) {
  const std::vector<LookalikeColumn> columns = {{{"bills", "post"}, "post"}, {{"x; y", "x", "y"}, "x"}, {{"K#"}, "K#"}};
  EXPECT_EQ(fit(columns), "");
  rows_ = {{"K1", {"law", "x", "K1"}}, {"K1", {"tax", "x; z", "K2"}}, {"K1", {"", "y", "K1"}}, {"K1", {"post", "y; x", "K1"}}};
  const std::string log =
      messages_of([this] { warn_of_forbidden(AnswerChecker(*tokenizer_).find_forbidden(table_, rows()), "rows"); });
  expect_has(log, R"("law", in 2 of 4*"", in 1 of 4*never empty*"x; z", in 1 of 4*a set*"K2", in 1 of 4*copied)");
}

}  // namespace
}  // namespace rhea::test
