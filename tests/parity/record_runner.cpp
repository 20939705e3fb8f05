// The C++ side of tests of files of rows.
//
//   record_runner PATH [SPLIT]     each row as a JSON line on standard output
//   record_runner --check FILE...  for each file a line: how many rows it has, or what is wrong
//   record_runner --text FIELD FILE...   the same, but of the documents that this field holds: how many, and their bytes
#include "rhea/core/error.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/record_reader.h"

#include <algorithm>
#include <iostream>
#include <string>
#include <string_view>

namespace {

std::int64_t read(const char* path, const char* split, std::ostream* out) {
  std::int64_t rows = 0;
  for (const rhea::SourceFile& file : rhea::find_sources({.paths = {path}, .split = split})) {
    const auto records = rhea::open_records(file);
    for (std::string json; records->next(json); ++rows) {
      if (out != nullptr) {
        *out << json << "\n";
      }
    }
  }
  return rows;
}

std::string count_rows(const char* path) {
  return fmt::format("{} rows", read(path, "", nullptr));
}

std::string count_documents(const char* path, const char* field) {
  const rhea::SourceOptions options{.paths = {path}, .text_field = field};
  const auto reader = rhea::open_documents(rhea::find_sources(options), options);
  std::int64_t documents = 0;
  std::size_t bytes = 0;
  for (rhea::DocumentPart part; reader->next(part); ++documents) {
    bytes += part.text.size();
  }
  return fmt::format("{} documents of {} bytes", documents, bytes);
}

template <class Count>
int check(int first, int argc, char** argv, const Count& count) {
  for (int i = first; i < argc; ++i) {
    try {
      std::cout << count(argv[i]) << std::endl;
    } catch (const rhea::Error& error) {
      std::string message = error.what();
      std::replace_if(message.begin(), message.end(), [](unsigned char c) { return c < 0x20; }, ' ');  // one line each
      std::cout << "error: " << message << std::endl;
    }
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == "--check") {
    return check(2, argc, argv, count_rows);
  }
  if (argc > 2 && std::string_view(argv[1]) == "--text") {
    return check(3, argc, argv, [&](const char* path) { return count_documents(path, argv[2]); });
  }
  try {
    read(argv[1], argc > 2 ? argv[2] : "", &std::cout);
  } catch (const rhea::Error& error) {
    std::cerr << error.what() << "\n";
    return 1;
  }
  return 0;
}
