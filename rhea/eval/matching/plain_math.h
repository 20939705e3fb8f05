// Rewrites the many ways to write a number in Unicode, LaTeX and Markdown as one in ASCII.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Returns valid UTF-8 in which "４２" is "42", "9{,}875" is "9,875", "-\$15" is "-15", "\frac{1}{2}" and "½" are "1/2", and
// "1.2 × 10³" and "1.2 thousand" are "1.2e3". Other mathematics stays recognizable as such: "2²" is "2^2", where NFKC gives "22".
std::string plain_math(std::string_view text);

}  // namespace rhea
