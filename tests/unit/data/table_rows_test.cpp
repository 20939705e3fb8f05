// How a table's row becomes a prompt and a response, and a response becomes cells again.
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_example.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/core/parsed_json.h"
#include "tests/unit/data/user_data.h"

namespace rhea::test {
namespace {

using Cells = std::vector<std::string>;

TableSpec trip_table() {
  return {.inputs = {"text"},
          .outputs = {{.name = "to", .is_slot = true},
                      {.name = "from", .is_slot = true},
                      {.name = "seats", .type = CellType::kInteger},
                      {.name = "paid", .type = CellType::kBoolean, .values = {"FALSE", "TRUE"}}}};
}

TEST(TableCells, AreTheSameFromEveryKindOfFile) {
  for (const auto& [json, cell] : {std::pair{"3.0", "3"},
                                   {R"("3.0")", "3.0"},
                                   {"3.5", "3.5"},
                                   {"null", ""},
                                   {R"(" a\r\nb ")", "a\nb"},
                                   {R"("2025-02-03 00:00:00")", "2025-02-03"},
                                   {R"("2025-02-03T00:00:00")", "2025-02-03"},
                                   {R"("2025-02-03 00:00:01")", "2025-02-03 00:00:01"},
                                   {R"("closing at 00:00:00")", "closing at 00:00:00"}}) {
    EXPECT_EQ(table_cell(ParsedJson(std::string(R"({"Cell":)") + json + "}").top(), "cell"), cell);
  }
}

TEST(TableCells, AreQuotedOnlyAsWholeWords) {
  EXPECT_EQ(find_quotation("Romeo in Rome", "Rome"), 9);
  EXPECT_EQ(find_quotation("Rome, Rome", "Rome"), 0);
  EXPECT_EQ(find_quotation("Rome, Rome", "Rome", 1), 6);
  EXPECT_EQ(find_quotation("room 112", "12"), std::string::npos);
}

TEST(TableCells, KeepTheirHashWhenTheFileIsSavedAgain) {
  const auto hash = [](const char* record) { return hash_of_cells(ParsedJson(record).top(), Cells{"a", "b"}); };
  EXPECT_EQ(hash(R"({"a": "1.50", "b": " cafe\u0301"})"), hash(R"({"b": "caf\u00e9", "a": 1.5, "c": 1})"));
  EXPECT_NE(hash(R"({"a": "x", "b": "yz"})"), hash(R"({"a": "xy", "b": "z"})"));
  EXPECT_NE(hash(R"({"a": "9007199254740992"})"), hash(R"({"a": "9007199254740993"})"));
  EXPECT_EQ(hash(R"({"a": "", "c": 1})"), 0);
}

TEST(TablePrompt, NamesTheFilledInputsIfThereAreSeveral) {
  EXPECT_EQ(table_prompt(Cells{"a"}, Cells{"Hi"}), "Hi");
  EXPECT_EQ(table_prompt(Cells{"a", "b", "c"}, Cells{"Hi", "", "TRUE"}), "a: Hi\nc: true");
}

TEST(TableResponse, HasTypedValuesAndThenTheSlots) {
  TableSpec table = trip_table();
  const Cells cells = {"Oslo", "Rome", "2", "TRUE"};
  EXPECT_EQ(table_response(table, "Rome to Oslo", cells), R"({"seats": 2, "paid": true, "from": "Rome", "to": "Oslo"})");
  EXPECT_EQ(table_response(table, "Hi", Cells{"", "", "02", ""}), R"({"seats": "02"})");
  table.nulls = NullSlots{.label = "seats", .by_label = {{"1", {"from"}}}, .otherwise = {"to"}};
  EXPECT_EQ(table_response(table, "Rome to Oslo", cells), R"({"seats": 2, "paid": true, "to": "Oslo", "from": "Rome"})");
  EXPECT_EQ(table_response(table, "Hi", Cells{"", "", "1", ""}), R"({"seats": 1, "from": null})");
  EXPECT_EQ(table_response(table, "Hi", Cells{"", "", "3", ""}), R"({"seats": 3, "to": null})");
}

TEST(TableResponse, IsReadBackInTheSpellingOfTheFile) {
  TableSpec table = trip_table();
  EXPECT_EQ(cells_of_response(table, R"({"paid": false, "to": null, "seats": 2})").value(), (Cells{"", "", "2", "FALSE"}));
  for (const char* broken : {"Oslo", "[]", R"({"to": "Os)", R"({"to": "a", "to": "b"})"}) {
    EXPECT_FALSE(cells_of_response(table, broken).has_value()) << broken;
  }
  table.outputs = {table.outputs.back()};
  EXPECT_EQ(table_response(table, "Hi", Cells{"TRUE"}), "true");
  EXPECT_EQ(cells_of_response(table, "true").value(), Cells{"TRUE"});
}

TEST(RenamedColumns, PairUpByNameAndThenByOrder) {
  const Cells trained = {"a", "b"};
  EXPECT_EQ(renamed_inputs({"b", "a"}, trained), trained);
  EXPECT_EQ(renamed_inputs({"a", "x"}, trained), (Cells{"a", "x"}));
  EXPECT_SAYS(renamed_inputs({"x", "a"}, trained), R"("a" would be read as "b")");
  EXPECT_SAYS(renamed_inputs({"a"}, trained), "Name a column for each");
  EXPECT_EQ(renamed_outputs({"x", "a"}, trained), (Cells{"a", "x"}));
  EXPECT_EQ(renamed_outputs({"*"}, trained), trained);
  EXPECT_EQ(renamed_outputs({"x"}, trained), Cells());
}

TEST(PredictedSheet, TheUsersLabelWinsOverThePrediction) {
  const Cells outputs = {"a", "b"};
  const ParsedJson corrected(R"({"a": "x", "b": "", "predicted_a": "y", "predicted_b": "z", "prediction_note": ""})");
  EXPECT_EQ(labelled_columns(corrected.top(), outputs), outputs);
  const ParsedJson open(R"({"a": "", "predicted_a": "'=y", "predicted_b": "'z", "confidence": 1, "prediction_note": ""})");
  EXPECT_EQ(labelled_cells(open.top(), labelled_columns(open.top(), outputs)), (Cells{"=y", "'z"}));
  EXPECT_EQ(labelled_columns(open.top(), outputs, /*fills_empty_rows=*/false), (Cells{"a", "predicted_b"}));
  EXPECT_EQ(prediction_columns(open.top()), (Cells{"predicted_a", "predicted_b", "confidence", "prediction_note"}));
  EXPECT_EQ(labelled_columns(ParsedJson(R"({"predicted_a": "y"})").top(), outputs), outputs);
}

TEST_F(UserData, ATableTrainsOnlyOnTheResponsesOfUsableRows) {
  const std::string rows = "text,to,from,seats,paid\nHi,,,2,\nunlabelled,,,,\nbroken,,,#REF!,\n,,,3,\n";
  TableSpec table = trip_table();
  format_ = "table";
  options_.prompt_template = table_spec_json(table);
  EXPECT_EQ(read(rows, "t.csv"), "{\"seats\": 2}<|im_end|>\n|");
  expect_has(text_, "user\nHi<|im_end|>");
  for (const char* reason : {"the row has no output", "#REF!", "the input is empty"}) {
    expect_has(log_, reason);
  }
  table.skips_empty_rows = false;
  options_.prompt_template = table_spec_json(table);
  EXPECT_EQ(read(rows, "t.csv"), "{\"seats\": 2}<|im_end|>\n|{}<|im_end|>\n|");
}

}  // namespace
}  // namespace rhea::test
