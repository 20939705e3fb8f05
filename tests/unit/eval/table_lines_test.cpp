// A table's response as lines: its text, its grammar and its confidence.
#include "rhea/eval/table_lines.h"

#include "rhea/core/json_string.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/inference/grammar/lines_scanner.h"
#include "rhea/tokenizers/training/train_bpe.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <algorithm>
#include <cmath>
#include <random>

namespace rhea::test {
namespace {

using LineCells = std::vector<std::string>;

TableSpec lines_table(std::vector<OutputColumn> outputs) {
  TableSpec table{.inputs = {"q"}, .outputs = std::move(outputs)};
  table.writes_lines = true;
  return table;
}

TableSpec trips_table() {
  TableSpec table = lines_table({{.name = "kind", .may_be_empty = false, .values = {"bus", "bus stop"}},
                                 {.name = "to", .is_slot = true},
                                 {.name = "seats", .type = CellType::kInteger, .is_slot = true},
                                 {.name = "paid", .type = CellType::kBoolean},
                                 {.name = "tags"},
                                 {.name = "list", .type = CellType::kJson}});
  table.nulls = NullSlots{.otherwise = {"to"}};
  table.copied = {"to"};
  table.rules["tags"] = {.kind = ColumnKind::kSet, .labels = {"x", "y"}, .separator = "; "};
  table.rules["list"] = {.kind = ColumnKind::kSet, .labels = {"x", "y"}};
  return table;
}

bool allows_lines(const TableSpec& table, std::string_view input, std::string_view response, const ThoughtShape& thought = {}) {
  const LinesSource source(std::make_shared<const LinesShape>(lines_shape_of(table)), thought, table.copied, input);
  LinesScanner scanner(source);
  return scanner.append(response) && scanner.may_end();
}

std::string awkward_text(std::mt19937& random) {
  const LineCells pieces = {"a",   "b: ",  ":", " ",  "\n", "\r",     "\t", "\"",  "\\",
                            "\\n", "null", "7", "{}", "<",  "\u00A0", "é",  "\x01"};
  std::string text;
  for (auto count = random() % 5; count > 0; --count) {
    text += pieces[random() % pieces.size()];
  }
  return random() % 6 == 0 ? json_string(text) : text;
}

TableSpec awkward_table(std::mt19937& random) {
  TableSpec table = lines_table({{.name = "b", .is_slot = true}});
  while (table.outputs.size() < 4) {
    if (const std::string name = awkward_text(random); !name.empty() && table.find_output(name) == nullptr) {
      table.outputs.push_back({.name = name, .type = random() % 3 == 0 ? CellType::kInteger : CellType::kText});
    }
  }
  if (random() % 2 == 0) {
    table.nulls = NullSlots{.otherwise = {"b"}};
  }
  return table;
}

TEST(ResponseLines, AnyCellSurvivesTheRoundTrip) {
  for (unsigned seed = 0; seed < 1000; ++seed) {
    std::mt19937 random(seed);
    TableSpec table = awkward_table(random);
    LineCells cells(table.outputs.size());
    std::ranges::generate(cells, [&random] { return awkward_text(random); });
    table.outputs.back().values = {cells.back(), "other"};
    const std::string lines = written_response(table, "", cells);
    const std::string json = json_of_lines(table, " " + lines + "\n");
    ASSERT_EQ(cells_of_response(table, json), cells) << lines;
    ASSERT_EQ(json, table_response(table, "", cells));
    ASSERT_EQ(lines_of_json(table, json), lines);
    ASSERT_TRUE(allows_lines(table, "", lines)) << lines;
  }
}

TEST(ResponseLines, QuotesOnlyWhatCouldBeMisread) {
  const TableSpec table = lines_table({{.name = "a b"}, {.name = "c:"}});
  EXPECT_EQ(written_response(table, "", LineCells{R"("Hi" at 9:30)", "null"}), "a b: \"Hi\" at 9:30\n\"c:\": null");
  EXPECT_EQ(written_response(table, "", LineCells{"x\ny", "z\u00A0"}), "a b: \"x\\ny\"\n\"c:\": \"z\u00A0\"");
  EXPECT_EQ(written_response(table, "", LineCells(2)), "a b:");
}

TEST(ResponseLines, WritesOnlyTheEmptyCellsThatJsonWrites) {
  const std::string lines = written_response(trips_table(), "", LineCells{"bus", "", "", "TRUE", "", ""});
  EXPECT_EQ(lines, "kind: bus\npaid: true\nto:");
  EXPECT_EQ(json_of_lines(trips_table(), lines), R"({"kind": "bus", "paid": true, "to": null})");
}

TEST(ResponseLines, ABrokenResponseIsNoRow) {
  const TableSpec table = trips_table();
  const RowDecoder decoder = RowDecoder::of_table(table, /*constrains_copies=*/true);
  for (const char* text : {"", "Sure: here", "kind: bus\nOhio", "kind: bus\nkind: bus", "\"kind: bus"}) {
    EXPECT_FALSE(cells_of_response(table, decoder.response(text, /*is_cut_off=*/false))) << text;
  }
  EXPECT_TRUE(cells_of_response(table, decoder.response("kind: bus", /*is_cut_off=*/false)));
  EXPECT_FALSE(cells_of_response(table, decoder.response("kind: bus", /*is_cut_off=*/true)));
}

TEST(LinesScanner, EnforcesKeysLabelsSetsAndCopies) {
  const auto allows = [](const std::string& rest) { return allows_lines(trips_table(), "to New\nOhio now", "kind: bus" + rest); };
  for (const char* rest : {"", " stop\n", "\nto: Ohio", "\nto: New Ohio", "\nto: \"New\\nOhio\"",
                           "\nseats: a few\nto:", "\npaid: false", "\ntags: y; x", "\nlist: [\"y\",\"x\"]", "\nlist: []"}) {
    EXPECT_TRUE(allows(rest)) << rest;
  }
  for (const char* rest :
       {" st", "\nkind: bus", "\nfrom: Ohio", "\nto", "\nto:Ohio", "\nto: Oh", "\nto: Oh\n", "\nto: Utah", "\nto: \"Ohio",
        "\nto: \"Ohio\"x", "\n\n", "\npaid: no", "\ntags: x; z", "\ntags: x; y; x", "\nlist: [\"x\""}) {
    EXPECT_FALSE(allows(rest)) << rest;
  }
  for (const char* without_label : {"", "kind:", "to:"}) {
    EXPECT_FALSE(allows_lines(trips_table(), "", without_label)) << without_label;
  }
}

TEST(LinesScanner, BeginsAfterAThought) {
  const ThoughtShape optional{.close = "</think>", .open = "<think>"};
  EXPECT_TRUE(allows_lines(trips_table(), "", "<think>hm</think>\n\nkind: bus", optional));
  EXPECT_TRUE(allows_lines(trips_table(), "", "kind: bus", optional));
  EXPECT_FALSE(allows_lines(trips_table(), "", "kind: bus", {.close = "</think>"}));
}

class LinesInBytes : public ::testing::Test {
 protected:
  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_ = folder_.load(train_bpe([](std::string&) { return false; }, {.vocab_size = 258}));
  std::int32_t end_ = tokenizer_->eos_id().value();
};

TEST_F(LinesInBytes, WhateverTheGrammarAllowsIsARow) {
  TableSpec table = trips_table();
  table.copied.emplace_back("seats");
  const RowDecoder decoder = RowDecoder::of_table(table, /*constrains_copies=*/true);
  GrammarCompiler compiler(*tokenizer_, {end_});
  const std::string input = R"(2 to "Ohio")";
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    const auto state = decoder.request({.row = input}, compiler, {}, {}).grammar->start();
    std::vector<std::int32_t> tokens;
    while (tokens.empty() || tokens.back() != end_) {
      std::vector<float> logits(tokenizer_->vocab_size());
      std::ranges::generate(logits, [&random] { return static_cast<float>(random()); });
      state->mask(logits);
      tokens.push_back(static_cast<std::int32_t>(std::ranges::max_element(logits) - logits.begin()));
      ASSERT_TRUE(state->accept(tokens.back()));
    }
    const std::string text = tokenizer_->decode(tokens, /*skip_special_tokens=*/true);
    const auto cells = cells_of_response(table, decoder.response(text, /*is_cut_off=*/false));
    ASSERT_TRUE(cells && cells->at(0).starts_with("bus") && input.find(cells->at(1)) != std::string::npos) << text;
  }
}

std::vector<TableSpec> tables_of_labels() {
  TableSpec lines = trips_table();
  std::erase_if(lines.outputs, [](const OutputColumn& column) { return column.is_slot; });
  lines.copied.clear();
  for (OutputColumn& column : lines.outputs) {
    column.may_be_empty = false;
  }
  for (char letter = 'a'; letter < 'u'; ++letter) {  // so many that the schema does not count them
    lines.rules["tags"].labels.emplace_back(8, letter);
    lines.rules["list"].labels.emplace_back(8, letter);
  }
  std::vector<TableSpec> tables = {lines};
  lines.writes_lines = false;
  tables.push_back(lines);
  for (const OutputColumn& column : lines.outputs) {
    tables.emplace_back(lines).outputs = {column};
  }
  return tables;
}

// Writes as a model that loves white space and separators, and never ends of its own accord.
std::vector<std::int32_t> dawdle(const Request& request, const Tokenizer& tokenizer, std::int32_t end) {
  const auto state = request.grammar->start();
  std::vector<std::int32_t> tokens;
  while (std::ssize(tokens) < request.max_new_tokens && (tokens.empty() || tokens.back() != end)) {
    std::vector<float> logits(tokenizer.vocab_size());
    logits[end] = -1;
    for (const std::int32_t id : tokenizer.encode(";,")) {
      logits[id] = 1;
    }
    logits[tokenizer.encode(" ").front()] = 2;
    state->mask(logits);
    tokens.push_back(static_cast<std::int32_t>(std::ranges::max_element(logits) - logits.begin()));
    EXPECT_TRUE(state->accept(tokens.back()));
  }
  return tokens;
}

TEST_F(LinesInBytes, AResponseOfLabelsIsCutOffOnlyByTheUsersLimit) {
  GrammarCompiler compiler(*tokenizer_, {end_});
  for (const TableSpec& table : tables_of_labels()) {
    for (const std::int64_t longest : {1, 20, 60}) {
      const RowDecoder decoder = RowDecoder::of_table(table, /*constrains_copies=*/true, {.longest = {.response = longest}});
      const auto tokens = dawdle(decoder.request({}, compiler, {}, {}), *tokenizer_, end_);
      const std::string text = tokenizer_->decode(tokens, /*skip_special_tokens=*/true);
      EXPECT_EQ(tokens.back(), end_) << text;
      EXPECT_TRUE(cells_of_response(table, decoder.response(text, /*is_cut_off=*/false))) << text;
      EXPECT_EQ(decoder.request({}, compiler, {.tokens = 2, .is_given = true}, {}).max_new_tokens, 2);
    }
  }
}

TEST_F(LinesInBytes, DoubtAboutAFurtherLineIsNoDoubtAboutTheLastValue) {
  Completion completion;
  completion.reason = FinishReason::kEndToken;
  for (const std::int32_t id : tokenizer_->encode("a: 1\nb: 2")) {
    completion.tokens.push_back({.id = id, .is_greedy = true});
  }
  completion.tokens.at(3).logprob = std::log(0.9F);
  completion.tokens.push_back({.id = end_, .logprob = std::log(0.6F), .is_greedy = true});
  completion.tokens.back().top = {{tokenizer_->encode("\n").at(0), std::log(0.4F)}};
  const Confidence found = raw_confidence(*tokenizer_, completion, LineCells{"a", "b", "c"}, {}, {}, ResponseForm::kLines);
  constexpr double kFloatError = 1e-6;
  EXPECT_NEAR(found.response, 0.9 * 0.6, kFloatError);
  EXPECT_NEAR(found.fields.at(0).value, 0.9, kFloatError);
  EXPECT_NEAR(found.fields.at(1).value, 1, kFloatError);
  EXPECT_NEAR(found.fields.at(2).value, 0.6, kFloatError);
}

}  // namespace
}  // namespace rhea::test
