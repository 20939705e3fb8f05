#include "rhea/data/readers/tables/xlsx_cells.h"

#include "rhea/core/lower_case.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <cmath>

namespace rhea {
namespace {

constexpr std::int64_t kSecondsPerDay = 86'400;

// Removes literals ("kg", \-) and bracketed colors and locales.
std::string format_placeholders(std::string_view code) {
  std::string placeholders;
  for (std::size_t i = 0; i < code.size(); ++i) {
    if (code[i] == '"' || (code[i] == '[' && !code.substr(i).starts_with("[h"))) {
      i = std::min(code.find(code[i] == '"' ? '"' : ']', i + 1), code.size());
    } else if (code[i] == '\\' || code[i] == '_') {
      ++i;
    } else {
      placeholders += code[i];
    }
  }
  return lower_case(placeholders);
}

NumberStyle builtin_number_style(int id) {
  if (id == 9 || id == 10) {
    return NumberStyle::kPercent;
  }
  if ((id >= 18 && id <= 21) || (id >= 45 && id <= 47)) {
    return NumberStyle::kTime;
  }
  if ((id >= 14 && id <= 17) || id == 22) {
    return NumberStyle::kDate;
  }
  return id <= 1 || id == 49 ? NumberStyle::kPlain : NumberStyle::kDecorated;
}

std::string clock_time(std::int64_t seconds) {
  const std::string minutes = fmt::format("{:02}:{:02}", seconds / 3600, seconds / 60 % 60);
  return minutes + (seconds % 60 == 0 ? "" : fmt::format(":{:02}", seconds % 60));
}

std::string calendar_date(std::int64_t serial, bool uses_1904_dates) {
  using namespace std::chrono;
  constexpr int kPhantomLeapDay = 60;  // the 1900 system counts a February 29, 1900
  const sys_days epoch = uses_1904_dates ? year(1904) / 1 / 1 : year(1899) / 12 / (serial < kPhantomLeapDay ? 31 : 30);
  const year_month_day date(epoch + days(serial));
  return fmt::format("{}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()));
}

}  // namespace

NumberStyle classify_number_format(int id, std::string_view code) {
  if (code.empty()) {
    return builtin_number_style(id);
  }
  const std::string placeholders = format_placeholders(code);
  const auto has_any = [&](const char* letters) { return placeholders.find_first_of(letters) != std::string::npos; };
  if (has_any("yd")) {
    return NumberStyle::kDate;
  }
  if (has_any("hs")) {
    return NumberStyle::kTime;
  }
  if (has_any("%")) {
    return NumberStyle::kPercent;
  }
  return lower_case(std::string(code)) == "general" || code == "@" || code == "0" ? NumberStyle::kPlain : NumberStyle::kDecorated;
}

std::string format_cell_number(double value, NumberStyle style, bool uses_1904_dates) {
  constexpr double kYear10000 = 2'958'466;
  if (style == NumberStyle::kPercent) {
    return fmt::format("{:.15g}%", 100 * value);
  }
  if ((style != NumberStyle::kDate && style != NumberStyle::kTime) || !(value >= 0 && value < kYear10000)) {
    return fmt::format("{:.15g}", value);
  }
  const std::int64_t seconds = std::llround(value * kSecondsPerDay), time_of_day = seconds % kSecondsPerDay;
  if (style == NumberStyle::kTime) {
    return clock_time(seconds);
  }
  return calendar_date(seconds / kSecondsPerDay, uses_1904_dates) + (time_of_day == 0 ? "" : " " + clock_time(time_of_day));
}

std::string unescape_cell_text(std::string_view text) {
  constexpr std::size_t kEscapeSize = 7;
  std::string result;
  while (!text.empty()) {
    unsigned code = 0;
    const bool is_escape = text.size() >= kEscapeSize && text.starts_with("_x00") && text[6] == '_' &&
                           std::from_chars(&text[4], &text[6], code, 16).ptr == &text[6] && code < 0x80;
    result += is_escape ? static_cast<char>(code) : text.front();
    text.remove_prefix(is_escape ? kEscapeSize : 1);
  }
  return result;
}

}  // namespace rhea
