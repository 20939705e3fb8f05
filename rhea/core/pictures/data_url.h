#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Returns "data:TYPE;base64,...".
std::string data_url_of(std::string_view media_type, std::string_view bytes);

}  // namespace rhea
