// Records in the forms that other programs write: with NaN, as a bare list of messages, or inside one enclosing object.
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"

#include <algorithm>
#include <deque>

namespace rhea {
namespace {

// Python's json module writes these words, and pandas uses NaN for an empty cell.
void replace_non_finite_numbers(std::string& json) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kWords = {
      {{"NaN", "null"}, {"Infinity", "\"Infinity\""}, {"-Infinity", "\"-Infinity\""}}};
  if (json.find("NaN") == std::string::npos && json.find("Infinity") == std::string::npos) {
    return;
  }
  std::string result;
  bool in_string = false;
  for (std::string_view rest = json; !rest.empty();) {
    const auto* word = std::ranges::find_if(kWords, [&](const auto& each) { return rest.starts_with(each.first); });
    if (!in_string && word != kWords.end()) {
      result += word->second;
      rest.remove_prefix(word->first.size());
      continue;
    }
    const std::string_view next = rest.substr(0, in_string && rest.front() == '\\' ? 2 : 1);
    in_string = in_string != (next == "\"");
    result += next;
    rest.remove_prefix(next.size());
  }
  json = std::move(result);
}

// Returns the field that holds the records, unless the object may be a record itself, or has several arrays to choose from.
std::optional<JsonView> enclosed_records(const JsonView& object) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"data", "dataset", "records", "rows", "examples", "samples", "items", "instances", "questions", "pairs", "train"});
  std::vector<JsonView> arrays;
  for (const auto& [name, value] : object.fields()) {
    if (has_known_field_name(std::array{std::string(name)})) {
      return std::nullopt;
    }
    const std::vector<JsonView> items = value.is_array() ? value.items() : std::vector<JsonView>();
    if (!items.empty() && items.front().is_object() && !items.front().has("role") && !items.front().has("from")) {
      arrays.push_back(value);
    }
  }
  if (arrays.size() != 1 || !is_one_of_fields(arrays.front().key(), kNames)) {
    return std::nullopt;
  }
  return arrays.front();
}

class JsonVariants : public RecordFilter {
 public:
  JsonVariants(std::unique_ptr<RecordReader> records, bool may_be_wrapped)
      : RecordFilter(std::move(records)), may_be_wrapped_(may_be_wrapped) {}

  bool next(std::string& json) override {
    if (std::exchange(may_be_wrapped_, false)) {
      unwrap();
    }
    if (ahead_.empty()) {
      place_.clear();
      return read(json);
    }
    json = std::move(ahead_.front().json);
    place_ = std::move(ahead_.front().place);
    ahead_.pop_front();
    return true;
  }

  [[nodiscard]] std::string place() const override { return place_.empty() ? source().place() : place_; }

 private:
  struct Record {
    std::string json;
    std::string place;
  };

  bool read(std::string& json) {
    if (!source().next(json)) {
      return false;
    }
    replace_non_finite_numbers(json);
    if (trimmed(json).starts_with('[') && trimmed(trimmed(json).substr(1)).starts_with('{')) {
      json = "{\"messages\":" + json + "}";
    }
    return true;
  }

  bool read_ahead() {
    std::string json;
    if (!read(json)) {
      return false;
    }
    ahead_.push_back({.json = std::move(json), .place = source().place()});
    return true;
  }

  void unwrap() {
    if (!read_ahead() || ahead_.front().json.find('[') == std::string::npos) {
      return;
    }
    Record first = ahead_.front();
    JsonParser parser;
    const JsonView object = parser.parse(first.place, first.json);
    const auto enclosed = object.is_object() ? enclosed_records(object) : std::nullopt;
    if (!enclosed || read_ahead()) {
      return;
    }
    ahead_.clear();
    for (const JsonView& record : enclosed->items()) {
      ahead_.push_back({.json = record.to_json(), .place = fmt::format("{}: {}", first.place, record.key())});
    }
  }

  bool may_be_wrapped_;
  std::deque<Record> ahead_;
  std::string place_;  // of a record that was read ahead
};

}  // namespace

std::unique_ptr<RecordReader> with_json_variants(std::unique_ptr<RecordReader> records, bool may_be_wrapped) {
  return std::make_unique<JsonVariants>(std::move(records), may_be_wrapped);
}

}  // namespace rhea
