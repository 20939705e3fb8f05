// What the rows of a table decide about its columns, and what the user is told about them.
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/data/table/refined_table.h"
#include "rhea/data/table/table_example.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/data/fixtures.h"

namespace rhea::test {
namespace {

class DerivedTable : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  DerivedTable() {
    dataset_.format = "chat";
    dataset_.inputs = {"q"};
    dataset_.outputs = {"*"};
  }

  TableSpec derive(const std::string& content, const std::string& name = "t.csv") {
    dataset_.path = {folder_.write(name, content)};
    set_spec(dataset_, {.writes_nulls = true, .earlier = {.table = earlier_}});
    return derive_table_spec(dataset_, held_out_);
  }

  [[nodiscard]] TableRecords rows() const { return {dataset_, TableRecords::Reads::kOnce}; }

  std::string checked(void (*check_rows)(const TableRecords&, const TableSpec&), const std::string& csv) {
    const TableSpec table = derive(csv);
    return messages_of([&] { check_rows(rows(), table); });
  }

  const std::string teams_ = "q,team\n" + numbered("a#,bills\nb#,post\n", 30);
  Folder folder_;
  DatasetConfig dataset_;
  TableSpec earlier_;
  std::set<std::uint64_t> held_out_;
};

TEST_F(DerivedTable, ATypeHoldsEveryCellAsItIsWritten) {
  const TableSpec table = derive("q,count,size,zip,ok,list\na,1,1,10115,TRUE,[1]\nb,-2,2.5,02138,FALSE,[]\nc,#N/A,,,,\n");
  const std::array types = {CellType::kInteger, CellType::kNumber, CellType::kText, CellType::kBoolean, CellType::kJson};
  for (std::size_t i = 0; i < types.size(); ++i) {
    EXPECT_TRUE(table.outputs.at(i).type == types[i]) << table.outputs[i].name;
  }
  EXPECT_TRUE(derive(R"({"q": "a", "n": "1"})", "t.jsonl").outputs.at(0).type == CellType::kText);
}

TEST_F(DerivedTable, ClearCasesGetTheirKinds) {
  for (const auto& [lines, kind] : {std::pair{"a#,bills\nb#,post\n", "label"},
                                    {"a#,x; y\nb#,x\nc#,y\n", "set"},
                                    {"order K#,K#\n", "copy"},
                                    {"a#,#.5\n", "amount"},
                                    {"a#,we will call you about case #\n", "prose"},
                                    {"a#,SELECT name FROM users WHERE age > #\n", "exact"},
                                    {"a#,1.12.20#\n", "exact"}}) {
    EXPECT_EQ(name_of(derive("q,out\n" + numbered(lines, 60, 10)).rule("out").kind), kind) << lines;
  }
}

TEST_F(DerivedTable, ASetHasItsLabelsAndSeparator) {
  const ColumnRule rule = derive("q,tags\n" + numbered("a#,y; x\nb#,x\nc#,y\n", 20)).rule("tags");
  EXPECT_EQ(rule.labels, (Names{"x", "y"}));
  EXPECT_EQ(rule.separator, "; ");
}

TEST_F(DerivedTable, TheLabelsOfASetMayBeUnseen) {
  const TableSpec trained = derive("q,tags\n" + numbered("a#,y; x\nb#,x; z\nc#,y\nd#,x\ne#,z\n", 20));
  derive("q,tags\na,X; y\n");
  EXPECT_EQ(unseen_labels(rows(), trained).at(0).values, Names{"z"});
}

TEST_F(DerivedTable, AnAmountHasOneDecimalMarkAndAMedian) {
  dataset_.output_kinds = {"price=amount"};
  EXPECT_EQ(derive("q;price\na;1.300.000 €\nb;950,50 €\nc;1.200 €\n").rule("price").median, 1200);
  EXPECT_EQ(derive("q,price\na,9\nb,1\nc,4\nd,2\n").rule("price").median, 3);
}

TEST_F(DerivedTable, HeldOutAndRepeatedRowsAreNoEvidence) {
  held_out_ = {hash_exchange("secret", "").prompt};
  const TableSpec table = derive(teams_ + "secret,leak\n");
  EXPECT_EQ(table.outputs.at(0).values, (Names{"bills", "post"}));
  EXPECT_EQ(derive("q,team\n" + numbered("a,bills\nb,post\n", 30)).outputs.at(0).values, Names());
}

TEST_F(DerivedTable, TheLabelDecidesWhichSlotsAreWrittenAsNull) {
  const TableSpec table = derive("q,intent,city,song\n" + numbered("to C#,fly,C#,\nhear S#,play,,S#\n", 30));
  EXPECT_EQ(table.copied, (Names{"city", "song"}));
  EXPECT_FALSE(table.outputs.at(0).may_be_empty);
  EXPECT_TRUE(table.outputs.at(1).may_be_empty);
  EXPECT_EQ(table_response(table, "", Names{"fly", "", ""}), R"({"intent": "fly", "city": null})");
  EXPECT_EQ(table_response(table, "", Names{"other", "", ""}), R"({"intent": "other", "city": null, "song": null})");
  EXPECT_EQ(table_spec_json(parse_table_spec(table_spec_json(table))), table_spec_json(table));
}

TEST_F(DerivedTable, AnEmptyRowIsAnAnswerIfAllOutputsAreSlots) {
  const std::string slots = "q,a,b\nx y,x,y\nHi,,\n";
  const std::string labels = "q,a,b\nx y,x,z\nHi,,\n";
  EXPECT_FALSE(derive(slots).skips_empty_rows);
  EXPECT_TRUE(derive(labels).skips_empty_rows);
  dataset_.empty_rows = "skip";
  EXPECT_TRUE(derive(slots).skips_empty_rows);
  dataset_.empty_rows = "answer";
  EXPECT_FALSE(derive(labels).skips_empty_rows);
  EXPECT_SAYS(derive(teams_), "needs several outputs");
}

TEST_F(DerivedTable, ABlockOfEmptyRowsIsUnlabelled) {
  const std::string labelled = "q,a,b\n" + numbered("x# y,x#,y\n", 40);
  expect_has(checked(reject_unlabelled_rows, labelled + numbered("z#,,\n", 40)), "exit 2*t.csv:42: 40 of 80 rows have no output");
  EXPECT_EQ(checked(reject_unlabelled_rows, labelled + numbered("z#,,\nv#,v#,\n", 40)), "");
}

TEST_F(DerivedTable, WrongColumnsAreRejected) {
  const auto error_with = [this](const Names& outputs, const Names& kinds = {}) {
    dataset_.outputs = outputs;
    dataset_.output_kinds = kinds;
    return messages_of([this] {
      const TableSpec table = derive(teams_);
      require_table_columns(rows(), table);
    });
  };
  expect_has(error_with({"taem"}), R"(exit 2*did you mean "team")");
  expect_has(error_with({"team", "Q"}), "exit 2*named twice");
  expect_has(error_with({"team"}, {"team=amount"}), "exit 2*no numbers");
  expect_has(error_with({"team"}, {"tem=set"}), "exit 2*no output");
  expect_has(error_with({"team"}, {"team=text"}), "exit 2*not a kind");
  dataset_.inputs = {"q", "text"};
  expect_has(error_with({"team"}), R"(exit 2*no column "text")");
}

TEST_F(DerivedTable, TheWildcardLeavesOutWeightsAndPredictions) {
  dataset_.weight_column = "w";
  EXPECT_EQ(derive("b,q,w,a,confidence,prediction_note\nx,y,1,z,0.5,\n").output_names(), (Names{"b", "a"}));
}

TEST_F(DerivedTable, DirtyCellsAreNamedWithTheirRow) {
  EXPECT_EQ(checked(check_dirty_cells, teams_), "");
  for (const auto& [row, warning] : {std::pair{"c,Post\n", R"(t.csv:62*"Post" in 1 of its rows and "post" in 30)"},
                                     {"c,bilsl\n", R"(t.csv:62*"bilsl" in 1 of its rows and "bills" in 30)"},
                                     {"c,TODO\n", R"(t.csv:62*"TODO". If the value is missing)"}}) {
    expect_has(checked(check_dirty_cells, teams_ + row), warning);
  }
}

TEST_F(DerivedTable, TheEndOfReasoningIsNamedOnlyAmongSeveralOutputs) {
  expect_has(checked(check_dirty_cells, "q,a,b\nc,x,y\nd,x,y</think>z\n"), R"(t.csv:3*"b" has a mark that ends reasoning)");
  EXPECT_EQ(checked(check_dirty_cells, "q,a,b\nc,x,y\nd,x,y</thing>z\n"), "");
  EXPECT_EQ(checked(check_dirty_cells, "q,a\nc,x\nd,<think>y</think>z\n"), "");
}

TEST_F(DerivedTable, TheKeyIsTheColumnThatTellsRowsApart) {
  dataset_.outputs = {"team"};
  const std::string mails = "id,q,body,team\n" + numbered("#,Help,where is parcel #,post\n", 20);
  const RowKey text = derive(mails).key;
  EXPECT_EQ(text.columns, Names{"body"});
  EXPECT_TRUE(text.is_text && text.covers_history);
  EXPECT_EQ(derive("q,b,team\n1,1,w\n1,2,x\n2,1,y\n2,2,z\n").key.columns, (Names{"b", "q"}));
  earlier_ = derive("id,q,team\n" + numbered("#,Help,post\n", 20));
  EXPECT_FALSE(earlier_.key.is_text);
  EXPECT_EQ(derive(mails).key.columns, Names{"id"});
}

TEST_F(DerivedTable, FurtherTrainingWidensColumnsAndKeepsTheirOrder) {
  const std::string first = "q,team,size\n" + numbered("a#,bills,#.5\nb#,post,1\n", 30);
  earlier_ = derive(first);
  EXPECT_EQ(table_spec_json(derive(first)), table_spec_json(earlier_));
  const TableSpec next = derive("q,size,team\nc,1,law\nd,,law\n");
  EXPECT_EQ(next.outputs.at(0).values, (Names{"bills", "law", "post"}));
  EXPECT_TRUE(next.outputs.at(1).type == CellType::kNumber && next.outputs.at(1).may_be_empty);
}

TEST_F(DerivedTable, ARenamedOutputIsRecognizedByItsLabels) {
  const TableSpec trained = derive(teams_);
  EXPECT_TRUE(has_table_columns(dataset_, trained));
  derive("q,mood,group\na,glad,Post\n");
  EXPECT_EQ(name_of(match_earlier_outputs(dataset_, trained).rule("group").kind), "label");
  derive("q,mood\na,glad\n");
  expect_has(messages_of([&] { match_earlier_outputs(dataset_, trained); }), R"("team", but the new one will not)");
}

TEST_F(DerivedTable, PairsKeepTheTableUnlessTheyAreAnotherTask) {
  const TableSpec trained = derive(teams_);
  DatasetConfig pairs;
  pairs.format = "preference";
  pairs.path = {folder_.write("labels.csv", "prompt,chosen,rejected\n" + numbered("a#,law,spam\n", 20))};
  EXPECT_EQ(refined_table(pairs, trained).value().outputs.at(0).values, (Names{"bills", "law", "post"}));
  pairs.path = {folder_.write("poems.csv", "prompt,chosen,rejected\n" + numbered("a#,poem #,no\n", 20))};
  EXPECT_FALSE(refined_table(pairs, trained).has_value());
}

TEST_F(DerivedTable, RecordsComeFromAllFilesInOrder) {
  dataset_.path = {folder_.write("a.csv", "q,r,s\n1,,\n2,,\n"), folder_.write("b.csv", "s,r,q\nx,,3\n,,4\n")};
  for (const auto reads : {TableRecords::Reads::kOnce, TableRecords::Reads::kEachTime}) {
    std::string seen;
    TableRecords(dataset_, reads).visit([&seen](const JsonView& record) {
      seen += table_cell(record, "q");
      return seen.size() < 3;
    });
    EXPECT_EQ(seen, "123");
  }
  EXPECT_EQ(empty_inputs(rows(), {.inputs = {"q", "r", "s"}}), Names{"r"});
}

TEST_F(DerivedTable, BorderlineCasesGetTheirKinds) {
  for (const auto& [rows, kind] : {std::pair{numbered("a#,1\nb#,2\n", 10), "label"},
                                   {numbered("a#,1\nb#,2\n", 9), "amount"},
                                   {numbered("a#,1.5\nb#,2.5\n", 30), "amount"},
                                   {numbered("a#,4912345#\n", 30, 10), "exact"},
                                   {numbered("a#,49#\n", 30, 10), "amount"},
                                   {numbered("a#,#.5\n", 9) + "b,ask\n", "amount"},
                                   {numbered("a#,#.5\n", 8) + "b,ask\n", "exact"},
                                   {numbered("to K#,K#\n", 10), "copy"},
                                   {numbered("to K#,K#\n", 9), "exact"},
                                   {numbered("to K#,K#\n", 12) + "b,typo\n", "copy"},
                                   {numbered("to K#,K#\n", 12) + numbered("b#,other#\n", 4), "exact"},
                                   {numbered("a#,bills\n", 40) + "b,bilsl\nc,Bills\nd,bils\ne,NaN\nf,todo\n", "label"},
                                   {numbered("a#,x; y\nb#,z; w\n", 30), "label"}}) {
    EXPECT_EQ(name_of(derive("q,out\n" + rows).rule("out").kind), kind) << rows;
  }
}

TEST_F(DerivedTable, AHeldOutRowDecidesTheTypeButNotTheMedian) {
  held_out_ = {hash_exchange("secret", "").prompt};
  const TableSpec table = derive("q,n\na,1\nb,3\nsecret,9.5\n");
  EXPECT_TRUE(table.outputs.at(0).type == CellType::kNumber);
  EXPECT_EQ(table.rule("n").median, 2);
}

TEST_F(DerivedTable, FurtherTrainingKeepsSeparatorsAndDecimalMarks) {
  earlier_ = derive("q\ttags\tsum\n" + numbered("a#\ty; x\t#,5\nb#\tx\t#,25\nc#\ty\t#,75\n", 20), "t.tsv");
  const TableSpec next = derive("q,tags,sum\nd,z;x,7\n");
  EXPECT_EQ(next.rule("tags").labels, (Names{"x", "y", "z"}));
  EXPECT_EQ(next.rule("tags").separator, "; ");
  EXPECT_TRUE(next.rule("sum").has_decimal_comma);
}

TEST_F(DerivedTable, FurtherTrainingOnlyTakesConstraintsAway) {
  earlier_ = derive("q,team,code,free\n" + numbered("to K#,post,K#,x#\n", 60));
  const TableSpec next = derive("q,team,code,free\n" + numbered("at L#,t#,M#,L#\n", 60));
  for (const auto& [name, before] : {std::pair{"team", "label"}, {"code", "copy"}, {"free", "exact"}}) {
    EXPECT_EQ(name_of(earlier_.rule(name).kind), before);
    EXPECT_EQ(name_of(next.rule(name).kind), "exact") << name;
  }
}

TEST_F(DerivedTable, ANamedKindOpensOrClosesAColumn) {
  dataset_.output_kinds = {"Team=exact"};
  EXPECT_EQ(derive(teams_).outputs.at(0).values, Names());
  dataset_.output_kinds = {"team=label"};
  EXPECT_EQ(derive("q,team\na,y\nb,x\n").outputs.at(0).values, (Names{"x", "y"}));
}

TEST_F(DerivedTable, ManyClassNumbersAreClosedUnlessDeclaredAmounts) {
  std::string csv = "q,n\n";
  for (int i = 0; i < 250; ++i) {
    csv += fmt::format("a{},{}\n", i, i % 25);
  }
  earlier_ = derive(csv);
  EXPECT_EQ(earlier_.outputs.at(0).values.size(), 25);
  EXPECT_EQ(derive("q,n\na,77\n").outputs.at(0).values.size(), 26);
  dataset_.output_kinds = {"n=amount"};
  EXPECT_EQ(derive(csv).outputs.at(0).values, Names());
}

TEST_F(DerivedTable, RecurringCodesAreLabelsButAgesAreNot) {
  std::string csv = "q,account,zip,age\n";
  for (int i = 0; i < 155; ++i) {
    csv += fmt::format("a{0},40{1},021{1},{1}\n", i, 20 + (i % 31));
  }
  const TableSpec table = derive(csv);
  EXPECT_EQ(table.outputs.at(0).values.size(), 31);
  EXPECT_EQ(table.outputs.at(1).values.size(), 31);
  EXPECT_EQ(table.outputs.at(2).values, Names());
}

TEST_F(DerivedTable, ADeclaredKindOutlastsFurtherTraining) {
  earlier_ = derive("q,team,code\n" + numbered("to K#,post,K#\n", 60));
  earlier_.mark_declared({"Code=copy"});
  const TableSpec next = derive("q,team,code\n" + numbered("at L#,post,M#\n", 60));
  EXPECT_EQ(next.copied, Names{"code"});
  EXPECT_TRUE(next.rule("code").is_declared);
  EXPECT_FALSE(next.rule("team").is_declared);
}

TEST_F(DerivedTable, AnEmptyAnswerLetsEveryColumnBeEmpty) {
  const std::string rows = "q,a,b\n" + numbered("q#,x,y\n", 60) + "Hi,,\n";
  EXPECT_FALSE(derive(rows).outputs.at(0).may_be_empty);
  dataset_.empty_rows = "answer";
  EXPECT_TRUE(derive(rows).outputs.at(0).may_be_empty);
}

TEST_F(DerivedTable, ASplitColumnChoosesRowsAndIsNoOutput) {
  dataset_.split = "Train";
  const TableSpec table = derive("q,n,split\na,1,train\nb,3,TRAIN \nc,9,test\n");
  EXPECT_EQ(table.output_names(), Names{"n"});
  EXPECT_EQ(table.rule("n").median, 2);
}

TEST_F(DerivedTable, AnEmptySplitCellTrainsExceptInEarlierRuns) {
  const std::string csv = "q,n,split\na,1,train\nb,3,\nc,9,test\n";
  dataset_.split = "train";
  EXPECT_EQ(derive(csv).rule("n").median, 2);
}

TEST_F(DerivedTable, WeightsAndOutputsAreNoKey) {
  dataset_.weight_column = "w";
  EXPECT_EQ(derive("w,out,q\n" + numbered("#,b#,a#\n", 20)).key.columns, Names{"q"});
}

}  // namespace
}  // namespace rhea::test
