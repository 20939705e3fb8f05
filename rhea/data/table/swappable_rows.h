// Finds the values of a table that are swapped. Runs resume by these rules, which catch only the plainest ways to falsify a row:
//   - Nothing is swapped unless the text around the values predicts each label, since a label may follow from the values.
//   - A column stays if its inputs often list other values of it too, since the task is then to choose among them.
//   - A value stays if its input has it or a name in it twice, or if it overlaps another cell.
//   - Only rows that agree in their labels, and in all cells that are not copied, exchange values.
// A label that depends on a few of the values goes unnoticed, as does a slot that is chosen by comparing them.
#pragma once

#include "rhea/data/table/table_format.h"

namespace rhea {

struct Mention {
  std::size_t output = 0;
  std::size_t begin = 0;  // in the prompt
  std::size_t end = 0;
};

struct SwappableRow {
  TableExample row;
  std::vector<Mention> mentions = {};    // that may be replaced, from left to right
  std::vector<std::string> labels = {};  // the cells that are not copied
  std::string context = {};              // the prompt, with the copied cells blanked out
};

using SwappableRows = std::map<std::uint64_t, SwappableRow>;  // by PromptHashes::example, and so in a random order

// Sets the other members from each `row`.
void find_swappable_mentions(const TableSpec& schema, SwappableRows& rows);

}  // namespace rhea
