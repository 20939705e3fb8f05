// The document around the sections.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "cli/report/seeds.h"

#include <fmt/format.h>

namespace rhea::cli::report {
namespace {

constexpr std::string_view kSignature = "<!DOCTYPE html>\n<!-- Written by rhea report -->\n";

// The policy forbids scripts and requests, in case some text should ever miss its escaping.
constexpr std::string_view kHead = R"(<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<meta name="viewport" content="width=device-width, initial-scale=1">
)";

struct LinkedSection {
  std::string_view id, label;
  std::string html;
};

std::vector<LinkedSection> filled_sections(std::span<const Run> runs, std::size_t max_examples) {
  std::vector<LinkedSection> sections = {{"examples", "Examples", examples_section(runs, max_examples)},
                                         {"forgetting", "Forgetting", forgetting_section(runs)},
                                         {"warnings", "Warnings", warnings_section(runs)},
                                         {"fields", "Fields", fields_section(runs)},
                                         {"confusions", "Confusions", confusions_section(runs)},
                                         {"scores", "Scores", scores_section(runs)},
                                         {"confidence", "Confidence", confidence_section(runs)},
                                         {"curves", "Curves", curves_section(runs)},
                                         {"settings", "Settings", settings_section(runs)}};
  std::erase_if(sections, [](const LinkedSection& each) { return each.html.empty(); });
  return sections;
}

}  // namespace

std::string for_each_run(std::span<const Run> runs, const std::function<std::string(const Run&)>& html_of) {
  std::string html;
  for (const Run& run : runs) {
    const std::string own = html_of(run);
    html += own.empty() || runs.size() == 1 ? own : element("h3", "", text(run.name)) + own;
  }
  return html;
}

std::string for_each_evaluation(std::span<const Run> runs, const std::function<std::string(const Evaluation&)>& html_of) {
  return for_each_run(runs, [&html_of](const Run& run) { return run.evaluation ? html_of(*run.evaluation) : ""; });
}

bool is_report(std::string_view content) {
  return content.starts_with(kSignature);
}

std::string render_page(std::span<const Run> runs, std::size_t max_examples) {
  const std::string title = runs.size() == 1 ? text(runs[0].name) : fmt::format("{} runs", runs.size());
  std::string links = R"(<a href="#top">Summary</a>)";
  std::string sections;
  for (const LinkedSection& each : filled_sections(runs, max_examples)) {
    links += fmt::format(R"( <a href="#{}">{}</a>)", each.id, each.label);
    sections += each.html;
  }
  std::string body = element("div", "muted", "Rhea report") + element("h1", "", title);
  const std::string nav = element("nav", "", links) + "\n";
  const std::string seeds = section("seeds", "Seeds", ablation_html(compare_seed_groups(runs)));
  body += runs.size() == 1 ? run_facts(runs[0]) + nav : nav + seeds + runs_table(runs) + (seeds.empty() ? best_score(runs) : "");
  body += summaries(runs) + sections;
  return fmt::format(
      "{}{}<style>{}</style>\n<title>{} · Rhea report</title>\n</head>\n<body>\n<main>\n{}</main>\n</body>\n</html>\n",
      kSignature, kHead, style_sheet(), title, body);
}

}  // namespace rhea::cli::report
