// Identifies an example by the text of its record, whatever the template and the tokenizer. Saved runs are split by these hashes,
// so other ones need another value of validation.split_by.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct PromptHashes {
  std::uint64_t system = 0;
  std::uint64_t prompt = 0;   // the other messages before the first response to them
  std::uint64_t turns = 0;    // and the later ones that are not responses
  std::uint64_t example = 0;  // and the responses; 0: plain text, which has no hashes

  // Of a table's row, by hash_of_cells(). 0: none.
  std::uint64_t row = 0;  // its key
  std::uint64_t inputs = 0;
  std::uint64_t text_key = 0;  // the key if that is text, and else the inputs

  std::vector<std::uint64_t> exchanges = {};  // of each response with the message before it

  std::uint64_t record = 0;  // of the JSON that its DocumentReader gave, by which the record is found again
};

// Returns the text without white space and the case of ASCII letters.
std::string squeezed_text(std::string text);

PromptHashes hash_messages(std::span<const jinja::Value> messages);
PromptHashes hash_exchange(std::string_view prompt, std::string_view response);

}  // namespace rhea
