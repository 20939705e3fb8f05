#include "rhea/ft/torchft/pickle.h"

#include "rhea/core/error.h"
#include "rhea/core/printable.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <unordered_map>

namespace rhea {
namespace {

template <class Value>
const Value& get(const PickleValue& value, std::string_view what) {
  const auto* found = std::get_if<Value>(&value.value);
  if (found == nullptr) {
    fail("something else is where {} should be", what);
  }
  return *found;
}

[[noreturn]] void refuse(std::string_view problem) {
  fail("the pickle is corrupt: {}", problem);
}

}  // namespace

std::int64_t PickleValue::integer() const {
  return get<std::int64_t>(*this, "an integer");
}

const std::string& PickleValue::text() const {
  return get<std::string>(*this, "a text");
}

const PickleValue::List& PickleValue::list() const {
  return get<List>(*this, "a list");
}

const PickleValue::Dict& PickleValue::dict() const {
  return get<Dict>(*this, "a dictionary");
}

const PickleValue::Object& PickleValue::object(std::string_view name) const {
  const Object& object = get<Object>(*this, name);
  if (object.name != name) {
    fail("a {} is where a {} should be", object.name, name);
  }
  return object;
}

const PickleValue& PickleValue::operator[](std::string_view key) const {
  for (const auto& [name, found] : dict()) {
    const auto* text = std::get_if<std::string>(&name->value);
    if (text != nullptr && *text == key) {
      return *found;
    }
  }
  fail("there is no \"{}\"", key);
}

// The stack machine that a pickle is a program for. What it would call is kept as data.
class PickleReader {
 public:
  PickleReader(Pickle& pickle, std::span<const std::byte> bytes, std::span<const std::string_view> known)
      : pickle_(pickle), bytes_(bytes), known_(known) {}

  void read() {
    if (take<std::uint8_t>() != 0x80 || take<std::uint8_t>() != 2) {
      refuse("it is not a pickle of protocol 2");
    }
    for (char code = take<char>(); code != '.'; code = take<char>()) {
      run(code);
    }
    pickle_.root_ = pop();
    pickle_.size_ = next_;
  }

 private:
  using Value = PickleValue;

  std::string_view take_bytes(std::size_t count) {
    if (count > bytes_.size() - next_) {
      refuse("it ends too early");
    }
    const auto* begin = reinterpret_cast<const char*>(bytes_.data()) + next_;
    next_ += count;
    return {begin, count};
  }

  template <class Number>
  Number take() {
    Number number;
    const std::string_view bytes = take_bytes(sizeof number);
    std::memcpy(&number, bytes.data(), bytes.size());
    return number;
  }

  std::string_view take_line() {
    const auto rest = std::string_view(reinterpret_cast<const char*>(bytes_.data()), bytes_.size()).substr(next_);
    const std::size_t end = rest.find('\n');
    if (end == std::string_view::npos) {
      refuse("it ends too early");
    }
    return take_bytes(end + 1).substr(0, end);
  }

  void push(decltype(Value::value) value) { stack_.push_back(&pickle_.values_.emplace_back(Value{std::move(value)})); }

  Value& top() {
    if (stack_.empty()) {
      refuse("a value is missing");
    }
    return *stack_.back();
  }

  Value* pop() {
    Value* value = &top();
    if (!marks_.empty() && marks_.back() == stack_.size()) {
      refuse("a value is missing");
    }
    stack_.pop_back();
    return value;
  }

  // The values since the last mark.
  Value::List pop_marked() {
    if (marks_.empty()) {
      refuse("a mark is missing");
    }
    const auto first = stack_.begin() + static_cast<std::ptrdiff_t>(marks_.back());
    Value::List values(first, stack_.end());
    stack_.erase(first, stack_.end());
    marks_.pop_back();
    return values;
  }

  Value::List pop_some(std::size_t count) {
    Value::List values(count);
    for (std::size_t i = count; i > 0; --i) {
      values[i - 1] = pop();
    }
    return values;
  }

  template <class Container>
  Container& container() {
    auto* found = std::get_if<Container>(&top().value);
    if (found == nullptr) {
      refuse("a list or dictionary is missing");
    }
    return *found;
  }

  void append(const Value::List& values) {
    auto& list = container<Value::List>();
    list.insert(list.end(), values.begin(), values.end());
  }

  void set_items(const Value::List& values) {
    auto& dict = container<Value::Dict>();
    if (values.size() % 2 != 0) {
      refuse("a dictionary's key has no value");
    }
    for (std::size_t i = 0; i < values.size(); i += 2) {
      dict.emplace_back(values[i], values[i + 1]);
    }
  }

  void push_name() {
    const std::string_view module = take_line();
    std::string name = std::string(module) + "." + std::string(take_line());
    if (std::ranges::find(known_, name) == known_.end()) {
      fail("it has a {}, which is not read here", printable(name));
    }
    push(Value::Name{std::move(name)});
  }

  void push_object() {
    const Value::List* arguments = &pop()->list();
    const std::string name = get<Value::Name>(*pop(), "a class or function").text;
    decltype(Value::value) made = Value::Object{name, arguments};
    if (name == "collections.OrderedDict") {
      made = Value::Dict{};
    }
    push(std::move(made));
  }

  // A dictionary may get attributes too, as those of modules do; they mean nothing here.
  void set_state() {
    const Value* state = pop();
    if (auto* object = std::get_if<Value::Object>(&top().value)) {
      object->state = state;
    }
  }

  std::int64_t take_long() {
    const auto size = take<std::uint8_t>();
    if (size > sizeof(std::int64_t)) {
      refuse("a number is too large");
    }
    const std::string_view digits = take_bytes(size);
    std::int64_t number = !digits.empty() && digits.back() < 0 ? -1 : 0;
    std::memcpy(&number, digits.data(), digits.size());
    return number;
  }

  void recall(std::uint32_t place) {
    const auto found = memory_.find(place);
    if (found == memory_.end()) {
      refuse("it refers to a value that is not there");
    }
    stack_.push_back(found->second);
  }

  // NOLINTBEGIN(bugprone-branch-clone): the branches push values of different types
  void run(char code) {
    switch (code) {
      case '(': marks_.push_back(stack_.size()); return;
      case '}': return push(Value::Dict{});
      case ']':
      case ')': return push(Value::List{});
      case 'N': return push(std::monostate{});
      case '\x88': return push(true);
      case '\x89': return push(false);
      case 'K': return push(std::int64_t{take<std::uint8_t>()});
      case 'M': return push(std::int64_t{take<std::uint16_t>()});
      case 'J': return push(std::int64_t{take<std::int32_t>()});
      case '\x8a': return push(take_long());
      case 'G': return push(std::bit_cast<double>(__builtin_bswap64(take<std::uint64_t>())));
      case 'X': return push(std::string(take_bytes(take<std::uint32_t>())));
      case 't': return push(pop_marked());
      case '\x85': return push(pop_some(1));
      case '\x86': return push(pop_some(2));
      case '\x87': return push(pop_some(3));
      case 'a': return append(pop_some(1));
      case 'e': return append(pop_marked());
      case 's': return set_items(pop_some(2));
      case 'u': return set_items(pop_marked());
      case 'q': memory_[take<std::uint8_t>()] = &top(); return;
      case 'r': memory_[take<std::uint32_t>()] = &top(); return;
      case 'h': return recall(take<std::uint8_t>());
      case 'j': return recall(take<std::uint32_t>());
      case 'c': return push_name();
      case 'R':
      case '\x81': return push_object();
      case 'b': return set_state();
      case 'Q': return push(Value::Object{"persistent", &pop()->list()});
      default: refuse(fmt::format("unknown instruction {:#04x}", static_cast<unsigned char>(code)));
    }
  }
  // NOLINTEND(bugprone-branch-clone)

  Pickle& pickle_;
  std::span<const std::byte> bytes_;
  std::span<const std::string_view> known_;
  std::size_t next_ = 0;
  std::vector<Value*> stack_;
  std::vector<std::size_t> marks_;  // heights of the stack
  std::unordered_map<std::uint32_t, Value*> memory_;
};

Pickle::Pickle(std::span<const std::byte> bytes, std::span<const std::string_view> known) {
  PickleReader(*this, bytes, known).read();
}

void PickleWriter::integer(std::int64_t number) {
  bytes_ += "\x8a\x08";
  bytes_.append(reinterpret_cast<const char*>(&number), sizeof number);
}

void PickleWriter::number(double number) {
  const std::uint64_t reversed = __builtin_bswap64(std::bit_cast<std::uint64_t>(number));
  bytes_ += 'G';
  bytes_.append(reinterpret_cast<const char*>(&reversed), sizeof reversed);
}

void PickleWriter::text(std::string_view text) {
  const auto size = static_cast<std::uint32_t>(text.size());
  bytes_ += 'X';
  bytes_.append(reinterpret_cast<const char*>(&size), sizeof size);
  bytes_ += text;
}

void PickleWriter::name(std::string_view module, std::string_view name) {
  bytes_ += 'c';
  bytes_.append(module) += '\n';
  bytes_.append(name) += '\n';
}

}  // namespace rhea
