// The commands of `rhea`, and what they share to read their arguments.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli {

using Arguments = std::vector<std::string>;

struct Command {
  std::string_view name;
  std::string_view summary;     // for `rhea --help`
  std::string_view usage;       // for `rhea NAME --help`; empty: the command answers that itself
  int (*function)(Arguments&);  // gets the arguments after the name and returns the exit status
  bool needs_arguments = true;  // without any, the usage is printed
};

extern const Command kCat, kChat, kCheck, kCompletion, kCopy, kData, kDocs, kDoctor, kEval, kExport, kFinetune, kGenerate,
    kLighthouse, kList, kPlot, kPredict, kPretrain, kReport, kResume, kRun, kServe, kTokenize, kTrack, kValidate;

int run(Arguments& arguments);  // for the commands that start a recipe

// For main(): runs it and returns its exit status, or that of its error, which is logged.
int report_errors(const std::function<int()>& body);

int print(std::string_view text);  // to standard output; returns status 0

// The first lines of a usage text, for messages: "usage: rhea cat CONFIG".
std::string_view usage_line(std::string_view usage);
// Throws UsageError unless there are exactly `count` arguments.
void require_count(const Arguments& arguments, std::size_t count, std::string_view usage);

// Takes "--name" out of the arguments; returns whether it was there.
bool take_flag(Arguments& arguments, std::string_view name);
// Takes "--name VALUE" or "--name=VALUE" out of the arguments; returns the last value, or `otherwise`.
std::string take_option(Arguments& arguments, std::string_view name, std::string otherwise = {});
// Throws UsageError, naming `what`, unless the text is an integer in the range.
std::int64_t parse_integer(std::string_view what, const std::string& text, std::int64_t least, std::int64_t most);
// Throws UsageError if an argument starts with "--" but is not among the options.
void refuse_unknown_options(const Arguments& arguments, std::span<const std::string> options, std::string_view usage);

}  // namespace rhea::cli
