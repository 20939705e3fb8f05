#pragma once

#include <string>

namespace rhea {

// Returns the text as one word of a shell's command line. It gets quotes only if it needs them.
std::string shell_word(std::string text);

}  // namespace rhea
