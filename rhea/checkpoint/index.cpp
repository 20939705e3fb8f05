#include "rhea/checkpoint/index.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kFormat = "rhea-checkpoint";
constexpr std::int64_t kVersion = 2;  // adds "shardings"; an index without them is written as version 1

// The first line is all that the checksum does not cover.
constexpr std::size_t kFirstLineBytes = 33;

std::string first_line(std::string_view body) {
  return fmt::format("{{\"checksum\": \"{:016x}\",\n", xxh64(body));
}

std::string file_json(const FileRecord& file) {
  return fmt::format(R"({{"bytes":{},"xxh64":"{:016x}"}})", file.bytes, file.xxh64);
}

std::string slices_json(const std::vector<Slice>& slices) {
  std::string json = "[";
  for (const Slice& slice : slices) {
    json += json.size() > 1 ? "," : "";
    json += R"({"file":)";
    append_json_string(slice.file, json);
    json += fmt::format(R"(,"offset":[{}],"shape":[{}]}})", fmt::join(slice.offset, ","), fmt::join(slice.shape, ","));
  }
  return json + "]";
}

// The lists of several slices, each written once.
struct WrittenShardings {
  std::map<SharedSlices, std::size_t> numbers;
  std::vector<std::string> lines;
};

std::string tensor_json(const SavedTensor& tensor, WrittenShardings& shardings) {
  const std::string type =
      fmt::format(R"("dtype":"{}","shape":[{}])", safetensors_dtype(tensor.dtype), fmt::join(tensor.shape, ","));
  if (tensor.slices->size() <= 1) {
    return fmt::format(R"({{{},"slices":{}}})", type, slices_json(*tensor.slices));
  }
  const auto [found, is_new] = shardings.numbers.try_emplace(tensor.slices, shardings.lines.size());
  if (is_new) {
    shardings.lines.push_back(slices_json(*tensor.slices));
  }
  return fmt::format(R"({{{},"sharding":{}}})", type, found->second);
}

// An object with one member a line, for people who look into the file.
template <class Map, class ToJson>
std::string to_lines(const Map& map, const ToJson& to_json) {
  std::string json = "{\n";
  for (const auto& [name, value] : map) {
    json += json.size() > 2 ? ",\n" : "";
    append_json_string(name, json);
    json += ": " + to_json(value);
  }
  return json + "}";
}

std::string describe(const Slice& slice) {
  return fmt::format("[{}] at [{}]", fmt::join(slice.shape, ", "), fmt::join(slice.offset, ", "));
}

bool is_inside(const Slice& slice, const std::vector<std::int64_t>& shape) {
  bool inside = slice.offset.size() == shape.size() && slice.shape.size() == shape.size();
  for (std::size_t d = 0; inside && d < shape.size(); ++d) {
    inside = slice.offset[d] <= shape[d] && slice.shape[d] <= shape[d] - slice.offset[d];
  }
  return inside;
}

// Throws Error unless the slices lie inside the tensor and hold each element exactly once.
void check_coverage(const SavedTensor& tensor, const JsonView& place) {
  const auto total = checked_numel(tensor.shape);
  if (!total) {
    place.refuse("the shape [{}] has more than 2^63 elements", fmt::join(tensor.shape, ", "));
  }
  std::vector<const Slice*> slices;
  std::uint64_t covered = 0;
  for (const Slice& slice : *tensor.slices) {
    if (!is_inside(slice, tensor.shape)) {
      place.refuse("the slice {} does not lie in the shape [{}]", describe(slice), fmt::join(tensor.shape, ", "));
    }
    // Inside a shape that fits into 63 bits, so it fits too. The sum may wrap only when slices overlap.
    const std::uint64_t elements = *checked_numel(slice.shape);
    covered += elements;
    if (elements > 0) {
      slices.push_back(&slice);
    }
  }
  // In the order of the first dimension, only slices that meet in it can overlap.
  std::ranges::sort(slices, {}, &Slice::offset);
  for (std::size_t i = 0; i < slices.size(); ++i) {
    for (std::size_t j = i + 1; j < slices.size(); ++j) {
      if (!tensor.shape.empty() && slices[j]->offset[0] >= slices[i]->offset[0] + slices[i]->shape[0]) {
        break;
      }
      if (overlap(*slices[i], *slices[j])) {
        place.refuse("the slices {} and {} overlap", describe(*slices[i]), describe(*slices[j]));
      }
    }
  }
  if (covered != *total) {
    place.refuse("the slices hold {} of the {} elements of the shape [{}]", covered, *total, fmt::join(tensor.shape, ", "));
  }
}

std::int64_t size_of(const JsonView& value) {
  return value.integer(0, std::numeric_limits<std::int64_t>::max());
}

std::map<std::string, FileRecord> parse_files(const JsonView& files) {
  std::map<std::string, FileRecord> records;
  for (const auto& [name, file] : files.fields()) {
    // Names must not lead out of the checkpoint's folder.
    if (name.empty() || name == "." || name == ".." || name.find_first_of(std::string_view("/\\\0", 3)) != std::string::npos) {
      files.refuse("expected the name of a file in the same folder, found {:?}", name);
    }
    const std::string hex(file["xxh64"].string());
    if (hex.size() != 16 || hex.find_first_not_of("0123456789abcdef") != std::string::npos) {
      file.refuse("expected \"xxh64\" to be 16 hexadecimal digits, found {:?}", hex);
    }
    records[std::string(name)] = {.bytes = static_cast<std::uint64_t>(size_of(file["bytes"])),
                                  .xxh64 = std::stoull(hex, nullptr, 16)};
  }
  return records;
}

// Parses the tensors of an index. Each distinct list of slices is kept and checked once.
class TensorParser {
 public:
  TensorParser(const JsonView& top, const std::map<std::string, FileRecord>& files, bool is_part)
      : files_(&files), is_part_(is_part) {
    if (const auto shardings = top.find("shardings")) {
      for (const JsonView& slices : shardings->items()) {
        shardings_.push_back(parse_slices(slices));
      }
    }
  }

  SavedTensors parse(const JsonView& section) {
    SavedTensors tensors;
    for (const auto& [name, json] : section.fields()) {
      SavedTensor tensor{.dtype = scalar_type_of(json["dtype"]), .shape = json["shape"].shape(), .slices = slices_of(json)};
      if (!is_part_ && checked_.emplace(tensor.slices, tensor.shape).second) {
        check_coverage(tensor, json);
      }
      tensors.emplace(name, std::move(tensor));
    }
    return tensors;
  }

 private:
  SharedSlices slices_of(const JsonView& tensor) {
    if (!tensor.has("sharding")) {
      return parse_slices(tensor["slices"]);
    }
    if (tensor.has("slices")) {
      tensor.refuse(R"(expected "slices" or "sharding", found both)");
    }
    const auto number = static_cast<std::size_t>(size_of(tensor["sharding"]));
    if (number >= shardings_.size()) {
      tensor.refuse("there is no sharding {} among the {} of this index", number, shardings_.size());
    }
    return shardings_[number];
  }

  SharedSlices parse_slices(const JsonView& list) {
    std::vector<Slice> slices;
    for (const JsonView& slice : list.items()) {
      slices.push_back(
          {.file = std::string(slice["file"].string()), .offset = slice["offset"].shape(), .shape = slice["shape"].shape()});
      if (!files_->contains(slices.back().file)) {
        slice.refuse("expected a file that \"files\" lists, found {:?}", slices.back().file);
      }
    }
    return pool_.intern(std::move(slices));
  }

  const std::map<std::string, FileRecord>* files_;
  bool is_part_;
  SlicePool pool_;
  std::vector<SharedSlices> shardings_;
  std::set<std::pair<SharedSlices, std::vector<std::int64_t>>> checked_;  // with the shape that they cover
};

}  // namespace

std::string to_text(const CheckpointIndex& index) {
  WrittenShardings shardings;
  const auto json_of = [&shardings](const SavedTensor& tensor) { return tensor_json(tensor, shardings); };
  const std::string model = to_lines(index.model, json_of);
  const std::string optimizer = to_lines(index.optimizer, json_of);
  std::string body = fmt::format("\"format\": \"{}\",\n\"version\": {},\n\"step\": {},\n\"files\": {},\n", kFormat,
                                 shardings.lines.empty() ? 1 : kVersion, index.step, to_lines(index.files, file_json));
  if (!shardings.lines.empty()) {
    body += fmt::format("\"shardings\": [\n{}],\n", fmt::join(shardings.lines, ",\n"));
  }
  body += fmt::format("\"model\": {},\n\"optimizer\": {},\n\"values\": {}}}\n", model, optimizer, index.values_json);
  return first_line(body) + body;
}

CheckpointIndex parse_index(std::string text, const std::string& place, bool is_part) {
  if (text.size() > kMaxIndexBytes) {
    fail("{}: an index has at most {} bytes, but this one has {}", place, kMaxIndexBytes, text.size());
  }
  // The checksum comes first: of a damaged text nothing else can be said.
  const std::string_view line = std::string_view(text).substr(0, kFirstLineBytes);
  const std::string_view body = std::string_view(text).substr(line.size());
  if (line != first_line(body)) {
    fail("{}: expected checksum {:016x} in the first line: the file is corrupt, was edited, or is not the index of a checkpoint",
         place, xxh64(body));
  }
  JsonParser parser;
  const JsonView top = parser.parse(place, text);
  top.refuse_repeated_names();
  if (const std::string_view format = top["format"].string(); format != kFormat) {
    fail("{}: expected \"format\" to be {:?}, found {:?}", place, kFormat, format);
  }
  if (const std::int64_t version = size_of(top["version"]); version > kVersion) {
    fail("{}: format version {} was written by a newer Rhea; this one reads versions up to {}", place, version, kVersion);
  }
  CheckpointIndex index{.step = size_of(top["step"]), .files = parse_files(top["files"])};
  TensorParser tensors(top, index.files, is_part);
  index.model = tensors.parse(top["model"]);
  index.optimizer = tensors.parse(top["optimizer"]);
  if (!top["values"].is_object()) {
    top["values"].refuse("expected an object");
  }
  index.values_json = top["values"].to_json();
  return index;
}

}  // namespace rhea
