#include "rhea/core/json_view.h"

#include "rhea/core/files.h"
#include "rhea/core/json_element.h"

#include <algorithm>
#include <set>

namespace rhea {
namespace {

JsonView::Element opaque(simdjson::dom::element element) {
  return std::bit_cast<JsonView::Element>(element);
}

template <class T>
T get(const JsonView& view, const char* expected) {
  T value{};
  if (element_of(view).get(value)) {
    view.refuse("expected {}", expected);
  }
  return value;
}

std::optional<simdjson::dom::element> last_member(const JsonView& object, std::string_view name) {
  std::optional<simdjson::dom::element> found;
  for (const simdjson::dom::key_value_pair field : object_of(object)) {
    if (field.key == name) {
      found = field.value;
    }
  }
  return found;
}

// Every view has a key, so formatting it would take much of the time of reading a record.
std::string joined_key(std::initializer_list<std::string_view> pieces) {
  std::string key;
  for (const std::string_view piece : pieces) {
    key += piece;
  }
  return key;
}

void refuse_repeated(const JsonView& top, simdjson::dom::element element) {
  simdjson::dom::array array;
  simdjson::dom::object object;
  if (!element.get(array)) {
    for (const simdjson::dom::element item : array) {
      refuse_repeated(top, item);
    }
  } else if (!element.get(object)) {
    std::set<std::string_view> names;
    for (const simdjson::dom::key_value_pair field : object) {
      if (!names.insert(field.key).second) {
        top.refuse("an object has two fields named {:?}", field.key);
      }
      refuse_repeated(top, field.value);
    }
  }
}

// transformers writes the integer 10^30 for "no limit". simdjson takes it as a real number only, 1000...e0.
std::string with_long_integers_as_reals(std::string_view text) {
  constexpr std::size_t kMostDigits = 18;  // that surely fit into 64 bits
  std::string result;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    result += text[i];
    if (in_string && text[i] == '\\' && i + 1 < text.size()) {
      result += text[++i];
    } else if (text[i] == '"') {
      in_string = !in_string;
    } else if (!in_string && text[i] >= '0' && text[i] <= '9') {
      const std::size_t end = std::min(text.find_first_not_of("0123456789.eE+-", i), text.size());
      const std::string_view number = text.substr(i, end - i);
      result += number.substr(1);
      const bool is_integer = number.find_first_not_of("0123456789") == std::string_view::npos;
      result += is_integer && number.size() > kMostDigits ? "e0" : "";
      i = end - 1;
    }
  }
  return result;
}

}  // namespace

bool JsonView::is_null() const {
  return element_of(*this).is_null();
}
bool JsonView::is_object() const {
  return element_of(*this).is_object();
}
bool JsonView::is_array() const {
  return element_of(*this).is_array();
}
bool JsonView::is_string() const {
  return element_of(*this).is_string();
}

std::vector<std::string_view> JsonView::names() const {
  std::vector<std::string_view> names;
  names.reserve(object_of(*this).size());
  for (const auto field : object_of(*this)) {
    names.push_back(field.key);
  }
  return names;
}

std::optional<JsonView> JsonView::find(std::string_view name) const {
  const auto found = last_member(*this, name);
  if (!found) {
    return std::nullopt;
  }
  return JsonView(*file_, key_of(name), opaque(*found));
}

bool JsonView::has(std::string_view name) const {
  const auto found = last_member(*this, name);
  return found && !found->is_null();
}

JsonView JsonView::operator[](std::string_view name) const {
  auto found = find(name);
  if (!found) {
    refuse("\"{}\" is missing", name);
  }
  return *std::move(found);
}

std::vector<std::pair<std::string_view, JsonView>> JsonView::fields() const {
  std::vector<std::pair<std::string_view, JsonView>> fields;
  for (const simdjson::dom::key_value_pair field : object_of(*this)) {
    fields.emplace_back(field.key, JsonView(*file_, key_of(field.key), opaque(field.value)));
  }
  return fields;
}

std::vector<JsonView> JsonView::items() const {
  std::vector<JsonView> views;
  views.reserve(array_of(*this).size());
  for (const simdjson::dom::element item : array_of(*this)) {
    views.emplace_back(*file_, joined_key({key_, "[", std::to_string(views.size()), "]"}), opaque(item));
  }
  return views;
}

std::vector<std::int64_t> JsonView::shape() const {
  constexpr std::size_t kMaxDimensions = 64;  // libtorch's
  std::vector<std::int64_t> sizes;
  for (const simdjson::dom::element item : array_of(*this)) {
    std::int64_t size = 0;
    if (item.get(size) || size < 0 || sizes.size() == kMaxDimensions) {
      refuse("expected at most {} integers from 0 to 2^63 - 1", kMaxDimensions);
    }
    sizes.push_back(size);
  }
  return sizes;
}

std::string_view JsonView::string() const {
  return get<std::string_view>(*this, "a string");
}

std::int64_t JsonView::integer(std::int64_t least, std::int64_t most) const {
  std::int64_t number = 0;
  if (element_of(*this).get(number) || number < least || number > most) {
    refuse("expected an integer from {} to {}", least, most);
  }
  return number;
}

double JsonView::number() const {
  return get<double>(*this, "a number");
}

bool JsonView::boolean() const {
  return get<bool>(*this, "true or false");
}

std::string JsonView::to_json() const {
  return simdjson::minify(element_of(*this));
}

void JsonView::refuse_repeated_names() const {
  refuse_repeated(*this, element_of(*this));
}

std::string JsonView::key_of(std::string_view name) const {
  return key_.empty() ? std::string(name) : joined_key({key_, ".", name});
}

struct JsonParser::Impl {
  simdjson::error_code parse(std::string& text) {
    text.reserve(text.size() + simdjson::SIMDJSON_PADDING);
    return parser.parse(text).get(top);
  }

  simdjson::dom::parser parser;
  simdjson::dom::element top;
  std::string written;
};

JsonParser::JsonParser() : impl_(std::make_unique<Impl>()) {}
JsonParser::~JsonParser() = default;

JsonView JsonParser::parse(const std::string& file, std::string& text, bool has_long_integers) {
  auto error = impl_->parse(text);
  if (error && has_long_integers) {  // which error that is depends on the version of simdjson
    text = with_long_integers_as_reals(text);
    error = impl_->parse(text);
  }
  if (error) {
    fail("{}: not valid JSON: {}{}", file, simdjson::error_message(error),
         error == simdjson::UTF8_ERROR ? ". Convert the file first (iconv -f latin1 -t utf-8)" : "");
  }
  return {file, "", opaque(impl_->top)};
}

JsonView JsonParser::parse(const JsonView& written) {
  impl_->written = written.string();
  if (const auto error = impl_->parse(impl_->written)) {
    written.refuse("the string is not valid JSON: {}. In Python, write it with json.dumps, not with str",
                   simdjson::error_message(error));
  }
  return {written.file(), written.key(), opaque(impl_->top)};
}

JsonFile::JsonFile(const std::filesystem::path& path)
    : name_(path.string()), text_(read_file(path, std::uint64_t{64} << 20)), top_(parser_.parse(name_, text_, true)) {}

std::string list_fields(const JsonView& object) {
  std::string fields;
  for (const std::string_view name : object.names()) {
    fields += fmt::format("{}\"{}\"", fields.empty() ? "" : ", ", name);
  }
  return fields.empty() ? "none" : fields;
}

}  // namespace rhea
