// The interface of librhea_xgrammar.so (../module/).
#pragma once

#include "rhea/inference/grammar/grammar.h"

#include <functional>
#include <string>
#include <vector>

namespace rhea {

// Compiles one of XGrammar's structural tags, given as JSON. Throws std::exception if it is invalid, or if a part of it would be
// ignored. One thread at a time.
using CompileGrammar = std::function<std::shared_ptr<const Grammar>(const std::string& structural_tag)>;

// `tokens` has the bytes of each id. Tokens without bytes are never allowed.
using OpenGrammarBackend = void (*)(const std::vector<std::string>& tokens, const std::vector<std::int32_t>& end_tokens,
                                    CompileGrammar& compile);
inline constexpr const char* kOpenGrammarBackend = "rhea_open_grammar_backend";

}  // namespace rhea
