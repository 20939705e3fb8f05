// The C++ side of tests of files of tokens.
//
//   token_runner PATH TOKENIZER CACHE_FOLDER     each document as a JSON list of ids on standard output
#include "rhea/core/error.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>

#include <cstdint>
#include <iostream>
#include <vector>

int main(int argc, char** argv) {
  try {
    if (argc != 4) {
      rhea::fail_usage("token_runner PATH TOKENIZER CACHE_FOLDER");
    }
    const auto tokenizer = rhea::load_tokenizer(argv[2]);
    const auto corpus = rhea::open_corpus({.paths = {argv[1]}}, *tokenizer, argv[3]);
    for (std::int64_t i = 0; i < corpus->num_documents(); ++i) {
      std::vector<std::int64_t> ids(static_cast<std::size_t>(corpus->length(i)));
      corpus->tokens(i).copy(0, ids);
      std::cout << fmt::format("[{}]\n", fmt::join(ids, ", "));
    }
  } catch (const rhea::Error& error) {
    std::cerr << error.what() << "\n";
    return 1;
  }
  return 0;
}
