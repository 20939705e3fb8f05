#include "cli/commands.h"
#include "rhea/config/parse.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <cstdio>
#include <exception>

namespace rhea::cli {

int report_errors(const std::function<int()>& body) {
  int status = kExitFailed;
  try {
    status = body();
  } catch (const Error& error) {
    log_error("{}", error.what());
    status = error.status();
  } catch (const std::exception& error) {
    log_error("{}", error.what());
  }
  record_exit(status);
  return status;
}

int print(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  return kExitDone;
}

std::string_view usage_line(std::string_view usage) {
  return usage.substr(0, usage.find("\n\n"));
}

void require_count(const Arguments& arguments, std::size_t count, std::string_view usage) {
  if (arguments.size() != count) {
    fail_usage("expected {} argument{}, got {}; {}", count == 0 ? "no" : std::to_string(count), count == 1 ? "" : "s",
               arguments.size(), usage_line(usage));
  }
}

bool take_flag(Arguments& arguments, std::string_view name) {
  return std::erase(arguments, std::string(name)) > 0;
}

std::string take_option(Arguments& arguments, std::string_view name, std::string otherwise) {
  std::vector<std::string> values = take_values(arguments, name);
  return values.empty() ? std::move(otherwise) : std::move(values.back());
}

std::int64_t parse_integer(std::string_view what, const std::string& text, std::int64_t least, std::int64_t most) {
  const auto value = parse_number<std::int64_t>(text);
  if (!value || *value < least || *value > most) {
    fail_usage("{}: expected an integer from {} to {}, got \"{}\"", what, least, most, text);
  }
  return *value;
}

void refuse_unknown_options(const Arguments& arguments, std::span<const std::string> options, std::string_view usage) {
  for (const std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    if (name.starts_with("--") && std::find(options.begin(), options.end(), name) == options.end()) {
      fail_usage("there is no option {}{}\n{}", name, did_you_mean(name, options), usage_line(usage));
    }
  }
}

}  // namespace rhea::cli
