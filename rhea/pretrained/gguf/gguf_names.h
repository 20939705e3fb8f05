// The names that llama.cpp gives to the parameters of Rhea's models.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rhea {

// "blk.3.attn_q.weight" -> "layers.3.attention.wq.weight"; none for a name that no parameter has.
std::optional<std::string> name_from_gguf(std::string_view name, bool is_gpt2, std::string_view architecture = {});

// The way back. Only for names that Decoder or Gpt2 has.
std::string name_in_gguf(std::string_view name, std::string_view architecture = {});

// phi3 has q, k and v in one matrix, and w1 with w3: the name of the one that this is part of. Others stay as they are.
std::string whole_in_phi3(std::string name);

}  // namespace rhea
