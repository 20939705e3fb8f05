// The style sheet of the report.
#include "cli/report/sections.h"

namespace rhea::cli::report {
namespace {

constexpr std::string_view kWideStyle = R"(
:root { --ink: #1c2430; --muted: #5f6b7a; --line: #e1e5ea; --good: #0b6b43; --bad: #b3261e; color-scheme: only light; }
* { box-sizing: border-box; }
body { margin: 0; background: #f5f6f8; color: var(--ink); font: 15px/1.5 system-ui, "Segoe UI", Helvetica, Arial, sans-serif; }
main { max-width: 1120px; margin: 0 auto; padding: 28px 20px 64px; }
h1 { margin: 0; font-size: 26px; line-height: 1.25; }
h2 { margin: 30px 0 8px; font-size: 19px; }
h3 { margin: 16px 0 6px; font-size: 15px; }
h1, h3, p, summary, dt, dd, .headline { overflow-wrap: anywhere; }
p { margin: 8px 0; }
a { color: #0b5fa5; text-decoration: none; }
code, .settings td { font: 13px/1.6 ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace; }
summary { margin: 8px 0; color: #0b5fa5; cursor: pointer; }
.muted { color: var(--muted); font-weight: normal; }
.card { background: #fff; border: 1px solid var(--line); border-radius: 8px; }
.columns, .headline { display: grid; gap: 12px; }
.columns { grid-template-columns: repeat(auto-fill, minmax(min(420px, 100%), 1fr)); align-items: start; }
.headline { grid-template-columns: repeat(auto-fit, minmax(min(260px, 100%), 1fr)); margin-bottom: 12px; }
.headline .card { padding: 10px 18px; }
.headline .interval, .facts { font-size: 13px; }
.facts { margin: 2px 0; }
.facts span { display: inline-block; }
.measure::first-letter { text-transform: uppercase; }
.card.verdict { margin-bottom: 12px; padding: 6px 18px; border-left: 5px solid; background: #fff; }
.verdict.neutral { border-left-color: #9aa4b1; }
.verdict details { color: var(--ink); }
.standing { font-size: 20px; font-weight: 600; }
.findings { margin: 8px 0; padding: 0; list-style: none; }
.findings li { display: flex; gap: 10px; align-items: baseline; margin: 6px 0; background: none; overflow-wrap: anywhere; }
.findings li:not(.bad) { color: var(--ink); }
.findings .badge { flex: 0 0 60px; text-align: center; }
.ending { margin-bottom: 12px; padding: 4px 18px; border-radius: 8px; }
nav { display: flex; flex-wrap: wrap; gap: 2px 18px; margin: 4px 0; padding: 8px 0; background: #f5f6f8; }
@media (min-width: 900px) {
  nav { position: sticky; top: 0; z-index: 1; }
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
.confusions, .lost { table-layout: fixed; }
.confusions td, .lost td, .warnings td + td, .settings td + td { overflow-wrap: anywhere; }
.confusions td { font-size: 13px; }
.confusions tr > :last-child { width: 70px; text-align: right; }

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
dd { margin: 0; padding: 2px 8px 2px 24px; border-radius: 4px; font-size: 14px; white-space: pre-wrap; unicode-bidi: plaintext; }
dd summary, dd ol { margin: 0; }
.wrong-fields { margin: 4px 0 0; padding: 0; list-style: none; font-size: 13px; white-space: normal; overflow-wrap: anywhere; }
.wrong-fields mark { padding: 0 4px; border-radius: 3px; background: #fbd9d5; }
.fields td:first-child { overflow-wrap: anywhere; }
dd.correct { background: #eef8f2; }
dd.wrong { background: #fdf1f0; }
dd.correct::before, dd.wrong::before { float: left; margin-left: -17px; }
dd.correct::before { content: "✓"; color: var(--good); }
dd.wrong::before { content: "✗"; color: var(--bad); }
.loss { float: right; margin-left: 12px; font-size: 12px; }
dd.only-loss .loss { float: none; margin: 0; }
.cells th, .cells td { padding: 4px 10px; font-size: 13px; }
.cells td { white-space: pre-wrap; }
.cells tbody th { width: 90px; padding-left: 0; border-top: 1px solid var(--line); font-weight: normal; }
.cells td:last-child { width: 130px; text-align: right; }
.cells .wrong, .lost td:last-child { background: #fdf1f0; color: var(--bad); }
.cells .wrong span::before { content: "✗ "; }
.lost td { font-size: 14px; white-space: pre-wrap; }
.warnings td:first-child { width: 1%; }
)";

// No table may scroll or break a word on a phone. A row of a wide one becomes a block, whose cells show their column's name.
constexpr std::string_view kPhoneStyle = R"(
@media (max-width: 640px) {
  main { padding: 16px 12px 40px; }
  h1 { font-size: 22px; }
  nav { gap: 2px 14px; font-size: 14px; }
  .card.verdict, article { padding-inline: 12px; }
  .standing { font-size: 18px; }
  .findings li { display: block; }
  .headline { grid-template-columns: 1fr; gap: 6px; }
  .headline .card { display: grid; grid-template-columns: 1fr auto; column-gap: 12px; align-items: center; padding: 6px 12px; }
  .headline .figure { grid-area: 1 / 2 / span 2; font-size: 22px; }
  .headline .name:nth-last-child(2) { grid-row: span 2; }
  .figure .muted { display: block; font-size: 12px; }
  th, td { padding: 6px; font-size: 13px; }
  th { font-size: 11px; }
  .numbers td + td { white-space: normal; }
  .numbers td .muted { display: inline-block; font-size: 12px; white-space: pre-wrap; }
  .chart .title { font-size: 19px; }
  .chart .tick { font-size: 15px; }

  dl { display: block; }
  dt { padding-top: 6px; }
  dd { position: relative; padding-left: 0; }
  dd.correct, dd.wrong { padding-left: 24px; }
  dt:has(+ dd:not(.only-loss) .loss) { padding-right: 170px; }
  dd:not(.only-loss) .loss { position: absolute; right: 0; bottom: 100%; white-space: nowrap; }

  .stacked, .stacked :is(tbody, tr, th, td) { display: block; }
  .stacked thead { display: none; }
  .stacked tr { padding: 8px 12px; }
  .stacked tr + tr { border-top: 1px solid var(--line); }
  .stacked.stacked tbody :is(th, td) { width: auto; padding: 1px 0; border: 0; text-align: left; overflow-wrap: anywhere; }
  .stacked.stacked tbody tr > :first-child { font-weight: 600; }
  .stacked.stacked tbody td[data-label] { display: flex; flex-wrap: wrap; column-gap: 8px; }
  .stacked td[data-label] > span { flex: 1 1 200px; min-width: 0; }
  .stacked.stacked td[data-label]::before { content: attr(data-label); min-width: var(--label, 96px); color: var(--muted); }
  .stacked.warnings td[data-label]::before { content: none; }
  .lost { --label: 48px; }
  .cells { --label: 84px; }
  .cells tr { position: relative; padding-inline: 0; }
  .stacked.cells tbody tr th { padding-right: 100px; }
  .stacked.cells tbody td.same { display: none; }
  .cells tr:has(.same):not(:has(td[data-label]:not(.same))) th::after { content: " ✓ as expected"; color: var(--good); }
  .cells td:last-child { position: absolute; top: 8px; right: 0; font-size: 12px; }
}
)";

}  // namespace

std::string style_sheet() {
  return std::string(kWideStyle).append(kPhoneStyle);
}

}  // namespace rhea::cli::report
