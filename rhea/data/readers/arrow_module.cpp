#include "rhea/core/error.h"
#include "rhea/core/module.h"
#include "rhea/data/readers/record_formats.h"

#include <dlfcn.h>

namespace rhea {
namespace {

std::unique_ptr<RecordReader> open_in_arrow_module(const SourceFile& file, const std::string& column, const ParquetInput* input,
                                                   const ReadOptions& rules) {
  using Open = RecordReader*(const char* path, SourceKind kind, const std::string& column, const ParquetInput* input,
                             const ReadOptions& rules);  // arrow_reader.cpp
  static void* const module = load_module("arrow");
  if (module == nullptr) {
    fail(
        "{}: this build of Rhea cannot read Parquet and Arrow files, because it was built without Arrow. Run tools/setup.sh, "
        "then "
        "build in a new folder (or pass cmake -DRHEA_ARROW_DIR=FOLDER, the folder of the pyarrow package)",
        file.path.string());
  }
  static auto* const open = reinterpret_cast<Open*>(::dlsym(module, "rhea_open_arrow_reader"));
  if (open == nullptr) {
    fail("{}: librhea_arrow.so belongs to another version of Rhea; build Rhea again", file.path.string());
  }
  return std::unique_ptr<RecordReader>(open(file.path.c_str(), file.kind, column, input, rules));
}

}  // namespace

std::unique_ptr<RecordReader> open_arrow_records(const SourceFile& file, const std::string& column, const ReadOptions& rules) {
  return open_in_arrow_module(file, column, nullptr, rules);
}

std::unique_ptr<RecordReader> open_parquet_records(const SourceFile& file, const std::string& column, const ParquetInput& input,
                                                   const ReadOptions& rules) {
  return open_in_arrow_module(file, column, &input, rules);
}

}  // namespace rhea
