#include "rhea/vision/unseen_pictures.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/failure.h"
#include "rhea/core/pictures/picture_format.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/tokenizers/text/pattern.h"

#include <fmt/ranges.h>
#include <algorithm>
#include <map>
#include <set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns the suffix with which the path is a picture, or an empty text.
std::string lacking_picture_suffix(const fs::path& path) {
  for (const char* suffix : {".jpg", ".png", ".jpeg", ".webp", ".tif", ".tiff", ".bmp", ".JPG", ".PNG", ".JPEG"}) {
    if (is_picture_file(path.string() + suffix)) {
      return suffix;
    }
  }
  return {};
}

constexpr const char* kMovePicture = R"(move each path out of there, into a field "image" of the record)";

struct UnseenPicture {
  std::string name;
  std::string remedy = {};  // empty: the name is all of its cell
};

// Lists each folder once, so that a cell costs no call to the file system unless it may name a file.
class FolderListings {
 public:
  // Tells whether the text is the name of a file, with or without its suffix.
  bool has_file(const std::string& text, const fs::path& folder) {
    constexpr std::size_t kLongestPath = 1024;
    if (text.size() > kLongestPath || text.find('\n') != std::string::npos) {
      return false;
    }
    const std::size_t name = text.find_last_of("/\\") + 1;
    const std::pair key(folder.string(), text.substr(0, name));
    if (!names_.contains(key)) {
      std::error_code error;
      for (const fs::path& entry : fs::directory_iterator(picture_path(key.second, folder), error)) {
        names_[key].insert({entry.filename().string(), entry.stem().string()});
      }
    }
    return names_.contains(key) && names_.at(key).contains(text.substr(name));
  }

 private:
  std::map<std::pair<std::string, std::string>, std::set<std::string>> names_;
};

struct PictureSearch {
  fs::path folder;
  FolderListings* listings = nullptr;
  bool takes_parts = false;  // of a text, and names without a suffix
};

std::optional<UnseenPicture> picture_named_in(const std::string& text, const PictureSearch& search) {
  constexpr std::string_view kSeparators = " \t\r\n<>|\"'()[]=,";
  const fs::path& folder = search.folder;
  const bool is_listed = search.listings->has_file(text, folder);
  if (is_listed && is_picture_file(picture_path(text, folder))) {
    return UnseenPicture{text};
  }
  if (!search.takes_parts) {
    return std::nullopt;
  }
  if (const std::string suffix = is_listed ? lacking_picture_suffix(picture_path(text, folder)) : ""; !suffix.empty()) {
    return UnseenPicture{text + suffix, fmt::format("add {} to the names", suffix)};
  }
  for (std::size_t begin = 0, end = 0; end != std::string::npos; begin = end + 1) {
    end = text.find_first_of(kSeparators, begin);
    const std::string word = text.substr(begin, end - begin);
    if (word.find('.') != std::string::npos && ends_like_picture(word) && is_picture_file(picture_path(word, folder))) {
      return UnseenPicture{word, kMovePicture};
    }
  }
  return std::nullopt;
}

std::optional<UnseenPicture> picture_named_within(const JsonView& value, const PictureSearch& search) {
  std::vector<JsonView> parts = value.is_array() ? value.items() : std::vector<JsonView>();
  if (value.is_object() && !search.takes_parts) {
    return std::nullopt;
  }
  if (value.is_object()) {
    std::ranges::transform(value.fields(), std::back_inserter(parts), [](const auto& field) { return field.second; });
  } else if (!value.is_array() && !value.is_null()) {
    return picture_named_in(value.is_string() ? std::string(trimmed(value.string())) : value.to_json(), search);
  }
  std::optional<UnseenPicture> found;
  for (auto part = parts.begin(); !found && part != parts.end(); ++part) {
    found = picture_named_within(*part, search);
  }
  if (found && found->remedy.empty() && value.is_object()) {
    found->remedy = kMovePicture;
  }
  return found;
}

std::string way_to_show(const UnseenPicture& picture, const DatasetConfig& dataset, bool is_input) {
  std::vector<std::string> steps = {picture.remedy};
  if (!is_input) {
    steps.emplace_back("add that column to dataset.inputs");
  } else if (dataset.inputs.empty() && picture.remedy != kMovePicture) {
    steps.emplace_back(R"(rename that field to "image")");
  } else if (picture.remedy == kMovePicture && !dataset.inputs.empty()) {
    steps.emplace_back("add that to dataset.inputs");
  }
  std::erase(steps, "");
  return steps.empty() ? "give the files their suffix, such as .png" : fmt::to_string(fmt::join(steps, ", and "));
}

// Where the model gets other pictures or can see none, only a cell that is a picture's path is certain to need it.
UnseenFinding finding_in_field(const JsonView& field, const DatasetConfig& dataset, bool model_sees_pictures,
                               FolderListings& listings) {
  const ReadOptions rules = read_options(dataset);
  const fs::path folder = folder_of_pictures(field, rules);
  const bool is_named = std::ranges::count(dataset.inputs, field.key()) > 0;
  const bool is_input = dataset.inputs.empty() || is_named;
  const bool lacks_pictures = model_sees_pictures && !reads_pictures(dataset);
  if (!lacks_pictures && !is_input) {
    return {};
  }
  const bool may_be_chance = !model_sees_pictures && dataset.inputs.empty();  // as with an id, or code that saves a plot
  if (const auto picture =
          picture_named_within(field, {.folder = folder, .listings = &listings, .takes_parts = !may_be_chance})) {
    const bool is_prompt = field.key() == "prompt" || field.key() == "input";  // a reader of pictures has its own errors for it
    const bool is_needed = model_sees_pictures ? is_named || !is_prompt : is_named || is_prompt;
    return {.text = fmt::format(
                "the picture {:?}, which the model does not see. To show such pictures, {}", picture->name,
                model_sees_pictures ? way_to_show(*picture, dataset, is_input) : "fine-tune a vision model (docs/finetuning.md)"),
            .is_certain = lacks_pictures || (is_needed && field.is_string() && picture->remedy.empty())};
  }
  const std::vector<std::string> names = lacks_pictures ? picture_references(field, rules) : std::vector<std::string>();
  return {.text = names.empty() ? "" : failure_of([&] { store_picture(names.front(), folder); }).value_or("")};
}

}  // namespace

UnseenFinding find_unseen_picture(const DatasetConfig& dataset, bool model_sees_pictures, bool only_inputs) {
  UnseenFinding found;
  FolderListings listings;
  const auto search = [&](const JsonView& record) {
    for (const auto& [name, field] : record.fields()) {
      if (only_inputs && !dataset.inputs.empty() && std::ranges::count(dataset.inputs, name) == 0) {
        continue;
      }
      const UnseenFinding own = finding_in_field(field, dataset, model_sees_pictures, listings);
      const bool is_certain = own.is_certain && !has_picture(record.to_json());
      if (!own.text.empty() && (found.text.empty() || (is_certain && !found.is_certain))) {
        found = {.text = fmt::format("{}: {:?} names {}", record.file(), name, own.text), .is_certain = is_certain};
      }
    }
    return !found.is_certain;
  };
  if (dataset.read_pictures) {
    failure_of([&] { table_records(dataset)->visit(search); });  // building the dataset reports it, with advice
  }
  return found;
}

void UnseenFinding::report(bool may_stop, std::string_view otherwise) const {
  if (is_certain && may_stop) {
    fail_usage("{}. {}", text, otherwise);
  }
  if (!text.empty()) {
    warn_about("data", "{}", text);
  }
}

void reject_folder_of_pictures(const DatasetConfig& dataset) {
  for (const std::string& path : dataset.path) {
    std::error_code error;  // also for a path that is no folder
    for (const fs::directory_entry& entry :
         fs::recursive_directory_iterator(path, fs::directory_options::skip_permission_denied, error)) {
      if (ends_like_picture(entry.path().filename().string()) && is_picture_file(entry.path())) {
        fail_usage(
            "the model can see pictures, but would get none of those in {}, such as {}. List them in a table with a column "
            "\"image\". To train on the text alone, add dataset.read_pictures=false",
            path, entry.path().string());
      }
    }
  }
}

void reject_captions_beside_pictures(const DatasetConfig& dataset) {
  const std::vector<SourceFile> files = dataset_files(dataset, dataset.path);
  const auto is_caption = [](const SourceFile& file) {
    return file.kind == SourceKind::kText && !is_picture_file(file.path) &&
           !lacking_picture_suffix(fs::path(file.path).replace_extension()).empty();
  };
  if (!std::ranges::all_of(files, is_caption)) {
    return;
  }
  const fs::path first = files.front().path;
  std::string script = fmt::format(
      R"(import json, pathlib; [print(json.dumps(dict(image=str(p), text=p.with_suffix({:?}).read_text().strip()))) )"
      R"(for p in sorted(pathlib.Path({:?}).rglob("*{}"))])",
      first.extension().string(), fs::is_directory(dataset.path.front()) ? dataset.path.front() : files.front().folder().string(),
      lacking_picture_suffix(fs::path(first).replace_extension()));
  replace_all(script, "'", R"('\'')");
  fail_usage(
      "each of these {} texts lies beside a picture, which the model would not see. Make a table of them:\n  python3 -c '{}' > "
      "captions.jsonl\n"
      "Then give dataset.path=captions.jsonl dataset.inputs=image dataset.outputs=text. For the texts alone, add "
      "dataset.read_pictures=false",
      files.size(), script);
}

}  // namespace rhea
