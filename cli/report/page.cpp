// The document around the sections, and its style sheet.
#include "cli/report/html.h"
#include "cli/report/sections.h"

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
<style>
:root { --ink: #1c2430; --muted: #5f6b7a; --line: #e1e5ea; --good: #0b6b43; --bad: #b3261e; color-scheme: only light; }
* { box-sizing: border-box; }
body { margin: 0; background: #f5f6f8; color: var(--ink); font: 15px/1.5 system-ui, "Segoe UI", Helvetica, Arial, sans-serif; }
main { max-width: 1120px; margin: 0 auto; padding: 28px 20px 64px; }
h1 { margin: 0 0 16px; font-size: 26px; line-height: 1.25; }
h2 { margin: 30px 0 8px; font-size: 19px; }
h3 { margin: 16px 0 6px; font-size: 15px; }
h1, h3, p, summary, dt, dd, .headline { overflow-wrap: anywhere; }
p { margin: 8px 0; }
code, dd, .settings td { font: 13px/1.6 ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace; }
summary { margin: 8px 0; color: #0b5fa5; cursor: pointer; }
.muted { color: var(--muted); font-weight: normal; }
.card { background: #fff; border: 1px solid var(--line); border-radius: 8px; }
.columns, .headline { display: grid; gap: 12px; }
.columns { grid-template-columns: repeat(auto-fill, minmax(min(420px, 100%), 1fr)); align-items: start; }
.headline { grid-template-columns: repeat(auto-fit, minmax(min(260px, 100%), 1fr)); margin-bottom: 12px; }
.headline .card { padding: 14px 18px; }
.card.verdict { margin-bottom: 12px; padding: 6px 18px; border-left: 5px solid; background: #fff; }
.verdict.neutral { border-left-color: #9aa4b1; }
.verdict details { color: var(--ink); }
.standing { font-size: 20px; font-weight: 600; }
.findings { margin: 8px 0; padding: 0; list-style: none; }
.findings li { display: flex; gap: 10px; align-items: baseline; margin: 6px 0; background: none; overflow-wrap: anywhere; }
.findings li:not(.bad) { color: var(--ink); }
.findings .badge { flex: 0 0 60px; text-align: center; }
.ending { margin-bottom: 12px; padding: 4px 18px; border-radius: 8px; }
nav { display: flex; flex-wrap: wrap; gap: 2px 18px; margin: -8px 0 8px; padding: 8px 0; background: #f5f6f8; }
nav a { color: #0b5fa5; text-decoration: none; }
@media (min-width: 900px) {
  nav { position: sticky; top: 0; }
  section { scroll-margin-top: 44px; }
}
.figure { font-size: 30px; font-weight: 600; }
.badge { padding: 2px 9px; border-radius: 12px; background: #e9ecf0; font-size: 12px; font-weight: 600; white-space: nowrap; }
.good { background: #dff3e8; color: var(--good); }
.bad { background: #fbe5e3; color: var(--bad); }
.caution { background: #fff3d6; color: #6b4a00; }
.caveat { padding: 8px 14px; border-radius: 8px; }
.figure .muted { font-size: 15px; }

.table { overflow-x: auto; }
table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { padding: 7px 14px; text-align: left; vertical-align: top; }
th { color: var(--muted); font-size: 13px; font-weight: 600; }
td { border-top: 1px solid var(--line); }
.numbers td + td { white-space: nowrap; }
.runs td + td:last-child { white-space: normal; }
@media (max-width: 640px) {
  #scores th, #scores td { padding: 6px 5px; font-size: 12px; }
  #scores td + td { white-space: normal; }
  #scores .badge { display: table; padding: 1px 6px; white-space: normal; }
}
.confusions td, .settings td + td { overflow-wrap: anywhere; }
.confusions td { font-size: 13px; }
.confusions tr > :last-child { text-align: right; }

.chart > svg { display: block; width: 100%; }
.chart .title { font-size: 15px; font-weight: 600; fill: var(--ink); }
.chart .tick { font-size: 13px; fill: var(--muted); }
.chart .grid { stroke: var(--line); }
.chart .axis { stroke: #9aa4b1; fill: none; }
.legend, .key { display: flex; flex-wrap: wrap; gap: 4px 20px; }
.key { margin: 0 0 10px; justify-content: center; font-size: 13px; }
.legend svg, .key svg { margin-right: 6px; vertical-align: middle; }

article { margin: 10px 0; padding: 10px 14px; break-inside: avoid; }
article header { display: flex; gap: 10px; align-items: center; font-size: 13px; }
dl { display: grid; grid-template-columns: fit-content(25%) minmax(0, 1fr); gap: 4px 14px; margin: 6px 0 2px; }
dt { padding-top: 3px; color: var(--muted); font-size: 13px; }
dd { margin: 0; padding: 2px 8px 2px 24px; border-radius: 4px; white-space: pre-wrap; unicode-bidi: plaintext; }
dd summary, dd ol { margin: 0; }
.wrong-fields { margin: 4px 0 0; padding: 0; list-style: none; font-size: 13px; white-space: normal; overflow-wrap: anywhere; }
.wrong-fields mark { padding: 0 4px; border-radius: 3px; background: #fbd9d5; }
.fields td:first-child { overflow-wrap: anywhere; }
dd.correct { background: #eef8f2; }
dd.wrong { background: #fdf1f0; }
dd.correct::before, dd.wrong::before { float: left; margin-left: -17px; }
dd.correct::before { content: "✓"; color: var(--good); }
dd.wrong::before { content: "✗"; color: var(--bad); }
.loss { float: right; margin-left: 12px; }
dd.only-loss .loss { float: none; margin: 0; }
.cells th, .cells td { padding: 4px 10px; font-size: 13px; }
.cells td { white-space: pre-wrap; }
.cells tbody th { width: 90px; padding-left: 0; border-top: 1px solid var(--line); font-weight: normal; }
.cells td:last-child { width: 130px; text-align: right; }
.cells .wrong, .lost td:last-child { background: #fdf1f0; color: var(--bad); }
.cells .wrong::before { content: "✗ "; }
.lost { table-layout: fixed; }
.lost td, .warnings td + td { overflow-wrap: anywhere; }
.warnings td:first-child { width: 1%; }
</style>
)";

struct LinkedSection {
  std::string_view id, label;
  std::string html;
};

std::vector<LinkedSection> filled_sections(std::span<const Run> runs, std::size_t max_examples) {
  std::vector<LinkedSection> sections = {{"forgetting", "Forgetting", forgetting_section(runs)},
                                         {"warnings", "Warnings", warnings_section(runs)},
                                         {"fields", "Fields", fields_section(runs)},
                                         {"confusions", "Confusions", confusions_section(runs)},
                                         {"confidence", "Confidence", confidence_section(runs)},
                                         {"examples", "Examples", examples_section(runs, max_examples)},
                                         {"scores", "Scores", scores_section(runs)},
                                         {"curves", "Curves", curves_section(runs)},
                                         {"settings", "Settings", settings_section(runs)}};
  std::erase_if(sections, [](const LinkedSection& each) { return each.html.empty(); });
  return sections;
}

}  // namespace

std::string run_heading(const Run& run, std::span<const Run> runs) {
  return runs.size() > 1 ? element("h3", "", text(run.name)) : "";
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
  const std::string body = element("div", "muted", "Rhea report") + element("h1", "", title) + element("nav", "", links) + "\n" +
                           summaries(runs) + runs_section(runs) + best_score(runs) + sections;
  return fmt::format("{}{}<title>{} · Rhea report</title>\n</head>\n<body>\n<main>\n{}</main>\n</body>\n</html>\n", kSignature,
                     kHead, title, body);
}

}  // namespace rhea::cli::report
