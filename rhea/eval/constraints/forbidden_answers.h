// Finds the right answers that a table model cannot write, by feeding their tokens to the grammar under which it decodes.
#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/data/table/table_format.h"
#include "rhea/inference/grammar/grammar_compiler.h"

namespace rhea {

// kLayout is the form that a response needs in order to be read at all.
enum class TableConstraint : std::uint8_t { kLabels, kSet, kCopy, kRequired, kLayout };

struct ForbiddenAnswers {
  std::string column;  // empty: the response as a whole
  TableConstraint constraint = TableConstraint::kLayout;
  std::string first_cell = {};
  std::string first_place = {};
  std::int64_t rows = 0;
  std::int64_t all_rows = 0;
};

class AnswerChecker {
 public:
  // The tokenizer must outlive the checker.
  explicit AnswerChecker(const Tokenizer& tokenizer);

  // Returns an entry for each column and constraint that forbids an answer.
  std::vector<ForbiddenAnswers> find_forbidden(const TableSpec& table, const VisitRows& rows);
  // Returns the text as the model reads and writes it, unless the tokenizer lacks one of its characters.
  [[nodiscard]] std::string as_tokenized(const std::string& text) const;

 private:
  struct Form {
    explicit Form(TableSpec spec);

    TableSpec table;
    std::string schema;
    std::shared_ptr<const LinesShape> shape;
  };

  std::vector<ForbiddenAnswers> check_row(const Form& form, const TableExample& row);
  bool accepts_row(const Form& form, const std::string& prompt, std::span<const std::string> cells);
  [[nodiscard]] bool follows(const Grammar& grammar, const std::string& response) const;
  bool accepts(const std::string& schema, const std::string& response);

  const Tokenizer* tokenizer_;
  std::int32_t end_token_;
  GrammarCompiler compiler_;
  std::map<std::string, std::shared_ptr<const Grammar>> grammars_;  // by schema; null: it cannot be compiled
};

// `rows` says what they are, as in "held-out rows".
void warn_of_forbidden(std::span<const ForbiddenAnswers> found, std::string_view rows);

// Returns the table without the constraints that dataset.constrain_copies lifts.
TableSpec as_decoded(TableSpec table, const DatasetConfig& dataset);

// Visits the usable rows of a table, or those that `is_wanted` chooses. The format must outlive the result.
VisitRows rows_of_table(const std::shared_ptr<const TableRecords>& records, const TableFormat& format,
                        const std::function<bool(const JsonView&)>& is_wanted = {});

// Warns of the rows of a dataset that a model with this table cannot get right.
void warn_of_forbidden_rows(const DatasetConfig& dataset, const TableSpec& table, const Tokenizer& tokenizer);

// Spells the table's labels as the tokenizer does, and drops each guessed constraint that forbids a training answer. Logs those,
// and warns of the answers that stay forbidden. The responses keep their layout.
void fit_constraints(TableSpec& table, const VisitRows& training, AnswerChecker& checker);

}  // namespace rhea
