// How responses are compared with references.
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/task.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

struct NumberCase {
  const char* response;
  const char* reference;
};

TEST(MatchesNumber, ReadsANumberWhole) {
  const std::vector<NumberCase> cases = {{R"(So \boxed{12{,}345}.)", "12345"},
                                         {R"(12,\!345)", "12345"},
                                         {R"($12\,345$)", "12345"},
                                         {"12345", "12{,}345"},
                                         {"Cela fait 12 345 euros.", "12345"},
                                         {"12\u202F345,5 €", "12345.5"},
                                         {"12'345", "12345"},
                                         {"12,34,567", "1234567"},
                                         {"1.234,5", "1234.5"},
                                         {"1.234.567", "1234567"},
                                         {"2,5", "2.5"},
                                         {"1,250", "1,25"},
                                         {"0,125", "1/8"},
                                         {"It is -$27.", "-27"},
                                         {"$-27", "-27"},
                                         {R"(\boxed{-\$27})", "-27"},
                                         {"\u221227 °C", "-27"},
                                         {"negative 27", "-27"},
                                         {"答案是-27。", "-27"},
                                         {"x = - 27", "-27"},
                                         {"- 27", "27"},
                                         {"**27**", "27"},
                                         {R"(\(27\))", "27"},
                                         {"Step 2: 27", "27"},
                                         {"答えは７３です。", "73"},
                                         {"٧٣", "73"},
                                         {"७३", "73"},
                                         {"１，２５０円", "1250"},
                                         {"有3个，4个", "4"},
                                         {"The share is 3/4.", "0.75"},
                                         {R"(\frac{3}{4})", "6/8"},
                                         {R"($-\dfrac34$)", "-0.75"},
                                         {"¾", "0.75"},
                                         {"1½", "1.5"},
                                         {"1 1/2 cups", "3/2"},
                                         {R"(2\frac{1}{4})", "2.25"},
                                         {"1.2E+03", "1200"},
                                         {R"(\boxed{1.2\times10^3})", "1200"},
                                         {"5 × 10⁻²", "0.05"},
                                         {"1.5 million", "1,500,000"},
                                         {"$5M", "5000000"},
                                         {"-$2.5 bn", "-2500000000"},
                                         {"£3m", "3000000"},
                                         {R"(The distance is $12\text{ m}$.)", "12"},
                                         {R"($5 \text{ mm}$)", "5"},
                                         {R"($2\,\mathrm{K}$)", "2"},
                                         {"40K users", "40000"},
                                         {"2 lakh", "200000"},
                                         {"5m of rope", "5"},
                                         {"300 K", "300"},
                                         {"3万", "30000"},
                                         {"25 m²", "25"},
                                         {"42 kg of CO2", "42"},
                                         {R"(\boxed{25\text{ cm}^2})", "25"},
                                         {R"(90^\circ)", "90"},
                                         {"50%", "50"},
                                         {"$15/hour", "15"},
                                         {"a 5-year plan", "5"},
                                         {"#### 64\nI checked it 3 times.", "64"},
                                         {"#### 64 (8 rows of 8)", "64"},
                                         {R"(\boxed{x = 64}, in 2 steps)", "64"},
                                         {"#### 1. Multiply\n8 * 8 = 64", "64"},
                                         {"<answer>64</answer> 2", "64"},
                                         {"The answer is 64. It took 2 steps.", "64"},
                                         {"The answer is 64 because 8 times 8.", "64"},
                                         {"Answer: 8 rows of 8 make 64", "64"},
                                         {"8*8=<<8*8=64>>64", "64"},
                                         {"64", "8 * 8 = <<8*8=64>>64\n#### 64"},
                                         {"He paid with 2 $100 bills", "100"},
                                         {"8", R"(["eight","8"])"}};
  for (const NumberCase& each : cases) {
    EXPECT_TRUE(matches_number(each.response, each.reference)) << each.response << " against " << each.reference;
  }
}

TEST(MatchesNumber, UnfinishedReasoningHasNoAnswer) {
  EXPECT_FALSE(matches_number("<think>It is 42", "42"));
  EXPECT_FALSE(matches_number("<|channel>thought\nIt is 42", "42"));
  EXPECT_TRUE(matches_number("<think>Or 41?</think>42", "42"));
}

TEST(MatchesNumber, NeverTakesAFragment) {
  for (const char* response : {"1/2",
                               "2/3",
                               R"(\frac{1}{2})",
                               R"(\frac{x}{2})",
                               R"(\frac{2}{x})",
                               R"(\frac{\pi}{2})",
                               R"(\sqrt{2})",
                               R"(3\sqrt2)",
                               "√2",
                               R"(\sqrt[3]{2})",
                               "sqrt(2)",
                               R"(2\pi)",
                               "2π",
                               "2x",
                               "x^2",
                               "3^2",
                               "3²",
                               "3^{2}",
                               "2^n",
                               "3**2",
                               "9-2",
                               "9 - 2",
                               "9 + 2",
                               "x+2",
                               "3 × 2",
                               "3x2",
                               R"(3 \cdot 2)",
                               "1:2",
                               "-2",
                               "-$2",
                               "0.2",
                               "1,2",
                               "1,2,2",
                               "1.1.2",
                               "1/1/2",
                               "1e2",
                               "1 002",
                               "(1, 2)",
                               "The point is (1, 2).",
                               "1, 2",
                               R"(\boxed{1, 2})",
                               R"(\boxed{1 \text{ or } 2})",
                               R"(\pm 2)",
                               "x > 2",
                               "2 million",
                               "$2M",
                               "2 millions",
                               "2 dozen",
                               "H2O",
                               R"(\boxed{3} after 2)",
                               R"(2 gives \boxed{y})",
                               "#### 3\nIn 2",
                               "2/0",
                               "\u18122"}) {
    EXPECT_FALSE(matches_number(response, "2")) << response;
  }
  EXPECT_FALSE(matches_number("345", "12{,}345"));
  EXPECT_FALSE(matches_number("0.3333333333333333", "1/3"));
  EXPECT_FALSE(matches_number("(1,2)", "1.2"));
}

TEST(MatchesNumber, SurvivesResponsesThatRepeatWithoutEnd) {
  for (const char* piece :
       {"1", "1,", "1 ", " 111", "1/", "1e", "{", R"(\boxed{)", R"(\frac{1}{)", "(1, ", "#", "-", " ", "\xff"}) {
    std::string response;
    while (response.size() < 20000) {
      response += piece;
    }
    EXPECT_FALSE(matches_number(response, "2")) << piece;
    EXPECT_TRUE(matches_number(response + "\n#### 2", "2")) << piece;
  }
}

TEST(References, AnAmbiguousNumberNeedsADecimalCommaElsewhere) {
  using References = std::vector<std::string>;
  EXPECT_EQ(find_ambiguous_number(References{"7", "2.996", "3,5"}).value().index, 1);
  EXPECT_EQ(find_ambiguous_number(References{"1.234,5", "7", "2,996"}).value().index, 2);
  EXPECT_FALSE(find_ambiguous_number(References{"2.996", "3.5", "1,250"}));
  EXPECT_FALSE(find_ambiguous_number(References{"0.996", "3,5", "2996"}));
}

TEST(References, AListMeansAnyOfItsStrings) {
  const AnswerMatcher matcher{TaskConfig()};
  const std::string list = R"(["Bern", "Berne, \"CH\"",""])";
  EXPECT_TRUE(matcher.matches("Bern", list));
  EXPECT_TRUE(matcher.matches(R"(Berne, "CH")", list));
  EXPECT_TRUE(matcher.matches(list, list));
  EXPECT_FALSE(matcher.matches("Berne", list));
  EXPECT_FALSE(matcher.matches("", list));
  EXPECT_DOUBLE_EQ(matcher.best_token_f1("Berne", list), 2.0 / 3);
}

TEST(References, AnArrayCanBeTheAnswer) {
  const AnswerMatcher matcher{TaskConfig()};
  for (const char* array : {R"(["a",1])", R"(["a","b")"}) {
    EXPECT_FALSE(matcher.matches("a", array)) << array;
    EXPECT_TRUE(matcher.matches(array, array)) << array;
  }
  EXPECT_FALSE(matcher.matches(R"(["x"])", R"(["x", "y"])"));
  EXPECT_DOUBLE_EQ(matcher.best_token_f1(R"(["x"])", R"(["x", "y"])"), 2.0 / 3);
  const std::string wrapped = R"(["[\"a\",\"b\"]"])";
  EXPECT_TRUE(matcher.matches(R"(["a","b"])", wrapped));
  EXPECT_FALSE(matcher.matches("a", wrapped));
}

TEST(References, TextIsComparedInNormalForm) {
  const AnswerMatcher matcher{TaskConfig()};
  EXPECT_TRUE(matcher.matches("Hue\u0302\u0301", "Hu\u1EBF"));
  EXPECT_TRUE(matcher.matches("a\nb", "a\r\nb"));
  EXPECT_FALSE(matcher.matches("2²", "22"));
  EXPECT_DOUBLE_EQ(token_f1("Hue\u0302\u0301", "Hu\u1EBF"), 1);
}

TEST(TokenF1, CountsCharactersInScriptsWithoutSpaces) {
  EXPECT_DOUBLE_EQ(token_f1("こんにちは。", "こんばんは"), 0.6);
  EXPECT_DOUBLE_EQ(token_f1("カメラ", "カメ"), 0.8);
  EXPECT_DOUBLE_EQ(token_f1("แมว", "แมวดำ"), 0.75);
  EXPECT_DOUBLE_EQ(token_f1("서울 시", "서울"), 2.0 / 3);  // Korean has spaces
}

TEST(TokenF1, KeepsNumbersWhole) {
  for (const char* other : {"-15", "-$15", "1.5", "1,5", "1/5", "1:5"}) {
    EXPECT_EQ(token_f1(other, "15"), 0) << other;
  }
  EXPECT_EQ(token_f1("1,500.", "1500"), 1);
}

TEST(Labels, AreLimitedInCharactersNotBytes) {
  const std::vector<std::string> labels = {"посылка до сих пор не пришла в пункт выдачи",
                                           "оплата не прошла из-за ошибки банка покупателя"};
  EXPECT_EQ(find_labels(ScoringConfig(), 8, [&](std::int64_t i) { return labels[i % 2]; }).size(), 2);
  EXPECT_TRUE(find_labels(ScoringConfig(), 8, [&](std::int64_t i) { return labels[i % 2] + labels[0]; }).empty());
}

}  // namespace
}  // namespace rhea
