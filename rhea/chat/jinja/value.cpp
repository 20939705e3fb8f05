#include "rhea/chat/jinja/value.h"

#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>

namespace rhea::jinja {
namespace {

bool equal_sequences(const Sequence& left, const Sequence& right) {
  if (left.kind == SequenceKind::kGenerator || left.kind != right.kind) {
    return &left == &right;
  }
  return std::equal(left.items.begin(), left.items.end(), right.items.begin(), right.items.end(), equal);
}

bool equal_dictionaries(const Dictionary& left, const Dictionary& right) {
  return left.items.size() == right.items.size() && std::all_of(left.items.begin(), left.items.end(), [&](const auto& item) {
           const Value* other = right.find(item.first);
           return other != nullptr && equal(item.second, *other);
         });
}

constexpr std::size_t kUnindexedItems = 12;  // as in a message: to search them is faster than to fill `places`

// Returns the number of items if there is no such key.
std::size_t place_of_key(const Dictionary& dictionary, std::string_view key) {
  const auto& items = dictionary.items;
  if (dictionary.places.empty()) {
    return std::ranges::find_if(items, [key](const auto& item) { return item.first.size() == key.size() && item.first == key; }) -
           items.begin();
  }
  const auto found = dictionary.places.find(key);
  return found == dictionary.places.end() ? items.size() : found->second;
}

}  // namespace

void Container::count(const Value& item) {
  constexpr int kDeepest = 200;
  constexpr std::size_t kHeaviest = std::size_t{1} << 50;  // sums of weights grow beyond any memory
  if (item.depth() >= kDeepest) {
    refuse("values are nested deeper than {}", kDeepest);
  }
  depth = std::max(depth, item.depth() + 1);
  weight = std::min(weight + item.weight() + 2, kHeaviest);
}

Value Value::sequence(SequenceKind kind, std::vector<Value> items) {
  auto sequence = std::make_shared<Sequence>();
  sequence->kind = kind;
  for (const Value& item : items) {
    sequence->count(item);
  }
  sequence->items = std::move(items);
  return Variant(std::move(sequence));
}

Value Value::dictionary(std::vector<std::pair<std::string, Value>> items) {
  auto dictionary = std::make_shared<Dictionary>();
  dictionary->items.reserve(items.size());  // so that the keys stay where they are
  for (auto& [key, value] : items) {
    dictionary->count(value);
    dictionary->weight += key.size();
    if (const std::size_t known = place_of_key(*dictionary, key); known < dictionary->items.size()) {
      dictionary->items[known].second = std::move(value);
      continue;
    }
    dictionary->items.emplace_back(std::move(key), std::move(value));
    if (items.size() > kUnindexedItems) {
      dictionary->places.emplace(dictionary->items.back().first, dictionary->items.size() - 1);
    }
  }
  return Variant(std::shared_ptr<const Dictionary>(std::move(dictionary)));
}

const std::string* Value::string() const {
  const auto* markup = get_if<Markup>();
  return markup == nullptr ? shared<const std::string>() : markup->text.get();
}

bool Value::is_list_or_tuple() const {
  return sequence() != nullptr && sequence()->kind <= SequenceKind::kTuple;
}

bool Value::truth() const {
  if (is_undefined() || is_none()) {
    return false;
  }
  if (const auto number = to_number(*this)) {
    return *number != 0;
  }
  if (const std::string* text = string()) {
    return !text->empty();
  }
  if (const Sequence* items = sequence()) {
    return items->kind == SequenceKind::kGenerator || !items->items.empty();
  }
  const Dictionary* items = dictionary();
  return items == nullptr || !items->items.empty();
}

std::string_view Value::kind() const {
  constexpr std::string_view kKinds[] = {"undefined", "None", "bool", "int",       "float",   "str",
                                         "Markup",    "list", "dict", "namespace", "function"};
  constexpr std::string_view kSequences[] = {"list", "tuple", "generator", "view"};
  return sequence() != nullptr ? kSequences[static_cast<std::size_t>(sequence()->kind)] : kKinds[variant_.index()];
}

int Value::depth() const {
  if (const auto* callable = get_if<std::shared_ptr<const Callable>>()) {
    return (*callable)->held.depth;
  }
  return sequence() != nullptr ? sequence()->depth : dictionary() != nullptr ? dictionary()->depth : 0;
}

std::size_t Value::weight() const {
  if (const std::string* text = string()) {
    return text->size();
  }
  return sequence() != nullptr ? sequence()->weight : dictionary() != nullptr ? dictionary()->weight : 1;
}

const Value* Dictionary::find(std::string_view key) const {
  const std::size_t place = place_of_key(*this, key);
  return place == items.size() ? nullptr : &items[place].second;
}

std::string Dictionary::stored_key(const Value& key) {
  return key.is_string() ? *key.string() : "\xff" + (to_integer(key) ? std::to_string(*to_integer(key)) : "");
}

Value Dictionary::given_key(const std::string& stored) {
  return stored.starts_with('\xff') ? Value(std::int64_t{std::stoll(stored.substr(1))}) : Value(stored);
}

void require_defined(const Value& value) {
  if (const auto* undefined = value.get_if<Undefined>()) {
    refuse("{}", *undefined->why);
  }
}

bool equal(const Value& left, const Value& right) {
  const auto left_integer = to_integer(left), right_integer = to_integer(right);
  if (left_integer && right_integer) {
    return *left_integer == *right_integer;
  }
  const auto left_number = to_number(left), right_number = to_number(right);
  if (left_number || right_number) {
    return left_number == right_number;
  }
  if (left.is_string() && right.is_string()) {
    return *left.string() == *right.string();
  }
  if (left.sequence() != nullptr && right.sequence() != nullptr) {
    return equal_sequences(*left.sequence(), *right.sequence());
  }
  if (left.dictionary() != nullptr && right.dictionary() != nullptr) {
    return equal_dictionaries(*left.dictionary(), *right.dictionary());
  }
  if (left.kind() != right.kind()) {
    return false;
  }
  if (const Namespace* space = left.shared<Namespace>()) {
    return space == right.shared<Namespace>();
  }
  if (!left.is_none() && !left.is_undefined()) {
    refuse("comparing a {} is not supported", left.kind());
  }
  return true;
}

std::optional<std::int64_t> to_integer(const Value& value) {
  if (const bool* truth = value.get_if<bool>()) {
    return *truth ? 1 : 0;
  }
  const std::int64_t* integer = value.get_if<std::int64_t>();
  return integer == nullptr ? std::nullopt : std::optional(*integer);
}

std::optional<double> to_number(const Value& value) {
  if (const double* number = value.get_if<double>()) {
    return *number;
  }
  const auto integer = to_integer(value);
  return integer ? std::optional(static_cast<double>(*integer)) : std::nullopt;
}

std::vector<Value> iterate(const Value& value) {
  std::vector<Value> items;
  if (Sequence* sequence = value.sequence()) {
    if (!sequence->is_spent) {
      items = sequence->items;
    }
    if (sequence->kind == SequenceKind::kGenerator) {  // only made by this rendering: others may be shared by threads
      sequence->is_spent = true;
    }
  } else if (const Dictionary* dictionary = value.dictionary()) {
    for (const auto& item : dictionary->items) {
      items.push_back(Dictionary::given_key(item.first));
    }
  } else if (const std::string* text = value.string()) {
    for_each_character(*text, [&](const Character& character) { items.emplace_back(character.bytes); });
  } else if (!value.is_undefined()) {
    refuse("a {} cannot be iterated", value.kind());
  }
  return items;
}

}  // namespace rhea::jinja
