#include "rhea/checkpoint/index.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

constexpr std::string_view kFormat = "rhea-checkpoint";
constexpr std::int64_t kVersion = 1;

// The first line is all that the checksum does not cover.
constexpr std::size_t kFirstLineBytes = 33;

std::string first_line(std::string_view body) {
  return fmt::format("{{\"checksum\": \"{:016x}\",\n", xxh64(body));
}

std::string to_json(const FileRecord& file) {
  return fmt::format(R"({{"bytes":{},"xxh64":"{:016x}"}})", file.bytes, file.xxh64);
}

std::string to_json(const TensorRecord& tensor) {
  std::vector<std::string> slices;
  for (const Slice& slice : tensor.slices) {
    slices.push_back(fmt::format(R"({{"file":"{}","offset":[{}],"shape":[{}]}})", slice.file, fmt::join(slice.offset, ","),
                                 fmt::join(slice.shape, ",")));
  }
  return fmt::format(R"({{"dtype":"{}","shape":[{}],"slices":[{}]}})", safetensors_dtype(tensor.dtype),
                     fmt::join(tensor.shape, ","), fmt::join(slices, ","));
}

// An object with one member a line, for people who look into the file.
template <class Map>
std::string to_lines(const Map& map) {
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

bool overlap(const Slice& a, const Slice& b) {
  for (std::size_t d = 0; d < a.shape.size(); ++d) {
    if (a.offset[d] + a.shape[d] <= b.offset[d] || b.offset[d] + b.shape[d] <= a.offset[d]) {
      return false;
    }
  }
  return true;
}

// Throws Error unless the slices lie inside the tensor and hold each element exactly once.
void check_coverage(const TensorRecord& tensor, const JsonView& place) {
  const auto total = checked_numel(tensor.shape);
  if (!total) {
    place.refuse("the shape [{}] has more than 2^63 elements", fmt::join(tensor.shape, ", "));
  }
  std::vector<const Slice*> slices;
  std::uint64_t covered = 0;
  for (const Slice& slice : tensor.slices) {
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

TensorRecords parse_tensors(const JsonView& tensors, const std::map<std::string, FileRecord>& files, bool is_part) {
  TensorRecords records;
  for (const auto& [name, tensor] : tensors.fields()) {
    TensorRecord record{.dtype = scalar_type_of(tensor["dtype"]), .shape = tensor["shape"].shape()};
    for (const JsonView& slice : tensor["slices"].items()) {
      record.slices.push_back(
          {.file = std::string(slice["file"].string()), .offset = slice["offset"].shape(), .shape = slice["shape"].shape()});
      if (!files.contains(record.slices.back().file)) {
        slice.refuse("expected a file that \"files\" lists, found {:?}", record.slices.back().file);
      }
    }
    if (!is_part) {
      check_coverage(record, tensor);
    }
    records.emplace(name, std::move(record));
  }
  return records;
}

}  // namespace

std::string to_text(const CheckpointIndex& index) {
  const std::string body = fmt::format(
      "\"format\": \"{}\",\n\"version\": {},\n\"step\": {},\n\"files\": {},\n\"model\": {},\n\"optimizer\": {},\n\"values\": "
      "{}}}\n",
      kFormat, kVersion, index.step, to_lines(index.files), to_lines(index.model), to_lines(index.optimizer), index.values_json);
  return first_line(body) + body;
}

CheckpointIndex parse_index(std::string_view text, const std::string& place, bool is_part) {
  // The checksum comes first: of a damaged text nothing else can be said.
  const std::string_view line = text.substr(0, kFirstLineBytes), body = text.substr(line.size());
  if (line != first_line(body)) {
    fail("{}: expected checksum {:016x} in the first line: the file is corrupt, was edited, or is not the index of a checkpoint",
         place, xxh64(body));
  }
  std::string json(text);
  JsonParser parser;
  const JsonView top = parser.parse(place, json);
  top.refuse_repeated_names();
  if (const std::string_view format = top["format"].string(); format != kFormat) {
    fail("{}: expected \"format\" to be {:?}, found {:?}", place, kFormat, format);
  }
  if (const std::int64_t version = size_of(top["version"]); version > kVersion) {
    fail("{}: format version {} was written by a newer Rhea; this one reads versions up to {}", place, version, kVersion);
  }
  CheckpointIndex index{.step = size_of(top["step"]), .files = parse_files(top["files"])};
  index.model = parse_tensors(top["model"], index.files, is_part);
  index.optimizer = parse_tensors(top["optimizer"], index.files, is_part);
  if (!top["values"].is_object()) {
    top["values"].refuse("expected an object");
  }
  index.values_json = top["values"].to_json();
  return index;
}

}  // namespace rhea
